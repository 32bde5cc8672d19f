# shellcheck shell=bash disable=SC2154,SC2016 source-path=SCRIPTDIR
# Follows the manual section by section, injects the faults, and checks the outcomes.
# `raft-kv/deploy/rehearse` starts this file in its own namespaces, and sets its variables.
set -Eeuo pipefail
[ $$ = 1 ] || { echo "error: run raft-kv/deploy/rehearse instead" >&2 && exit 2; }
. "$deploy/rehearsal/hosts.sh"

pages=("$deploy"/../../book/src/reference/{operating,maintenance,recovery}.md)
# .ci/container covers the first of these sections, and the others have no commands.
exempt_sections=(
    Containers
    "Damaged data"
    "Move members"
    Users
    "When the leader fails"
    "Who may join"
)
secret=a-value-that-no-log-may-contain
time_limit=10m

# Runs the `sh` blocks under a heading of the manual.
follow() {
    printf '\n== %s (at %s s)\n' "$1" $SECONDS
    local commands
    commands=$(awk -v heading="## $1" '
        FNR == 1 || /^## / { in_section = $0 == heading }
        /^```/ { in_block = $0 == "```sh"; next }
        in_section && in_block && !/^cargo install/' "${pages[@]}")
    [ -n "$commands" ] || fail "the manual has no commands under \"$1\""
    echo "$1" >>followed
    eval "$commands"
}

fail() {
    echo "FAILED: $*" >&2
    exit 1
}

# check CLAIM COMMAND…
check() {
    "${@:2}" >/dev/null || fail "$1"
    echo "ok: $1"
}

# Repeats a command until it succeeds, for at most a minute.
eventually() {
    local deadline=$((SECONDS + 60))
    while ((SECONDS < deadline)); do
        "$@" &>/dev/null && return
        sleep 0.2
    done
    "$@"
}

not() { ! "$@"; }

boot() {
    for host; do create_host "$host"; done
    for host; do eventually ssh "root@$host" true; done
}

on_all_hosts() {
    for host in $HOSTS; do "$1" "$host" "${@:2}" || return; done
}

has_color() {
    [ "$(ETCDCTL_ENDPOINTS=https://$1:2379 etcdctl get color --print-value-only)" = "$2" ]
}

is_voter() {
    raft-kv members kv1:2380 --gossip-key-file certs/gossip.key |
        grep -E " $1:2380 +(voter|leader) "
}

is_listed() { etcdctl member list | grep "//$1:2380"; }

runs_new_program() {
    ssh "root@$1" 'tail -c 3 /proc/$(systemctl show -P MainPID raft-kv)/exe' | grep -x new
}

process_id() { ssh "root@$1" systemctl show -P MainPID raft-kv; }

serves_current_certificate() {
    for port in 2379 2380; do
        openssl s_client -connect "$1:$port" -cert "certs/$1/tls.crt" -key "certs/$1/tls.key" \
            </dev/null >handshake
        openssl x509 <handshake | cmp - "certs/$1/tls.crt" || return
    done
}

accepts_client() {
    curl -fs --cacert certs/ca.crt --cert "$2/tls.crt" --key "$2/tls.key" "https://$1:2379/livez"
}

refuses_client() { ! accepts_client "$@"; }

revision() { etcdctl get color --write-out json | jq .header.revision; }

# Whether a Prometheus query has a result that is a number.
has_samples() {
    curl -fsS http://127.0.0.1:9090/api/v1/query --data-urlencode "query=$1" |
        jq -e 'any(.data.result[]; .value[1] != "NaN")'
}

# Follows a section while a client writes one key after another, without retrying.
follow_while_writing() {
    touch writing
    (
        count=0
        while [ -e writing ]; do
            etcdctl put "$1/$((++count))" $secret >/dev/null
            echo $count >written
        done
    ) &
    local writer=$! stored
    follow "$1"
    rm writing
    check "no write was refused" wait $writer
    stored=$(etcdctl get --prefix "$1/" --write-out json | jq .count)
    check "all $(<written) writes are stored" test "$stored" = "$(<written)"
}

# Records the current keys and command lines for `check_secrets`.
record_secrets() {
    awk 'length == 64' certs/ca.key certs/*/tls.key >>secrets
    { base64 certs/gossip.key && od -An -tx1 certs/gossip.key | tr -d ' '; } >>secrets
    ps -C raft-kv -ww -o args e >>visible
}

rehearse_setup() {
    boot kv1 kv2 kv3
    follow "Set up three hosts"
    check "all members have the key" on_all_hosts has_color blue
    check "all members are voters" eventually on_all_hosts is_voter
    record_secrets
    follow Monitoring 2>prometheus.log &
    check "Prometheus scrapes all members" eventually has_samples 'sum(up) == 3'
}

rehearse_replacement() {
    lose_host kv3
    check "Prometheus notices the lost voter" eventually \
        has_samples 'ALERTS{alertname="RaftKvNoFailureTolerance"}'
    check "Prometheus names the lost host" eventually \
        has_samples 'ALERTS{alertname="RaftKvMemberDown", instance="kv3:2381"}'
    boot kv4
    follow "Replace a lost host"
    check "kv4 is a voter" eventually is_voter kv4
    check "kv4 has the key" has_color kv4 blue
}

rehearse_upgrade() {
    # Extra bytes do not affect the program, but show which file a member runs.
    printf new >>"$work/bin/raft-kv"
    follow_while_writing Upgrade
    check "all members run the new program" on_all_hosts runs_new_program
}

check_monitoring() {
    check "the alerts pass their test" promtool test rules raft-kv/deploy/alerts.test.yml
    grep -oE '\w+\{[^}]*\}' raft-kv/deploy/alerts.yml | sort -u >queries
    jq -r '.panels[].targets[].expr' raft-kv/deploy/dashboard.json | sed 's/$__rate_interval/5m/' >>queries
    while read -r query; do
        eventually has_samples "$query" || fail "no data for $query"
    done <queries
    echo "ok: all $(wc -l <queries) metrics of the alerts and queries of the dashboard have data"
}

rehearse_certificates() {
    local before
    before=$(on_all_hosts process_id)
    cp certs/kv1/tls.crt previous.crt
    follow "Renew the certificates"
    check "the certificates are new" not cmp certs/kv1/tls.crt previous.crt
    check "both ports serve them" eventually on_all_hosts serves_current_certificate
    check "no member has restarted" test "$(on_all_hosts process_id)" = "$before"
    record_secrets

    follow "Replace the authority"
    check "new clients are accepted" on_all_hosts accepts_client certs/client
    check "old clients are refused" on_all_hosts refuses_client certs.old/client
}

rehearse_undelete() {
    local revision
    follow "Undo a deletion"
    etcdctl put order/1 old
    etcdctl put order/2 old
    etcdctl del --prefix order/
    etcdctl put order/2 new
    revision=$(deletions order/ | awk '{ print $NF }')
    etcdctl get --prefix order/ --rev $((revision - 1)) --write-out json >deleted.json
    put_back deleted.json
    check "the deleted key is back, and the later write is kept" \
        test "$(etcdctl get --prefix order/ --print-value-only | xargs)" = "old new"
}

rehearse_restore() {
    local before
    etcdctl put color red
    before=$(revision)
    follow "Restore a backup"
    check "all members have the value from the backup" on_all_hosts has_color blue
    check "the revision has not gone back" test "$(revision)" -gt "$before"
}

rehearse_salvage() {
    ETCDCTL_ENDPOINTS=https://kv1:2379 etcdctl put color green
    lose_host kv2
    lose_host kv4
    boot kv5 kv6
    check "the survivor is not ready" not curl -fs http://kv1:2381/readyz
    check "the survivor is live" curl -fs http://kv1:2381/livez
    follow "After losing a majority"
    check "all members have the last write" on_all_hosts has_color green
    check "all members are voters" eventually on_all_hosts is_voter
    check "the new cluster accepts writes" etcdctl put color yellow
}

rehearse_space() {
    curl -fsS --cacert certs/client/ca.crt --cert certs/client/tls.crt --key certs/client/tls.key \
        https://kv1:2379/v3/maintenance/alarm -o /dev/null \
        --data '{"action": "ACTIVATE", "memberID": 1, "alarm": "NOSPACE"}'
    check "the alarm stops puts" eventually not etcdctl put color yellow
    follow "Disk space"
    check "the cluster accepts puts again" eventually etcdctl put color yellow
}

rehearse_damage() {
    follow "Replace a member's data"
    check "the member has the data again" has_color kv1 yellow
    check "all members are voters" eventually on_all_hosts is_voter
}

rehearse_learner() {
    boot kv7
    follow "Add a learner"
    check "the new member is gone again" eventually not is_listed kv7
    check "all members are voters" eventually on_all_hosts is_voter
}

check_secrets() {
    etcdctl user add "root:$secret"
    etcdctl user grant-role root root
    etcdctl auth enable
    check "a user can log in" etcdctl --user "root:$secret" put color $secret
    echo $secret >>secrets
    record_secrets
    for host in $HOSTS; do ssh "root@$host" journalctl --sync; done
    for host in kv{1..7}; do journal "$host"; done >>visible
    check "ps shows the members" grep -e --tls-dir visible
    check "the journals have their logs" grep 'serving clients' visible
    check "neither shows a private key, password or value" not grep -Ff secrets visible
    check "no member has crashed" not grep -E 'panicked|raft-kv.service: Failed' visible
}

check_coverage() {
    sed -n 's/^## //p' "${pages[@]}" >sections
    printf '%s\n' "${exempt_sections[@]}" >>followed
    check "no section was left out" not grep -vxFf followed sections
}

rehearse() {
    trap 'fail "$BASH_COMMAND"' ERR
    create_workstation
    rehearse_setup
    follow "Before you begin"
    rehearse_replacement
    follow "Take a backup"
    rehearse_upgrade
    rehearse_certificates
    check_monitoring
    rehearse_undelete
    rehearse_restore
    rehearse_salvage
    rehearse_space
    rehearse_damage
    rehearse_learner
    check_secrets
    check_coverage
}

print_logs() {
    for disk in "$work"/kv?; do
        printf '\n== The console and the log of %s\n' "${disk##*/}"
        tail -n 3 "$disk/console" && echo
        journal "${disk##*/}" --unit raft-kv --lines 40 --output cat
    done
}

install -D "$program" "$work/bin/raft-kv"
mkdir -m 700 "$work/workstation"
cd "$work/workstation"
mkdir raft-kv
ln -s "$deploy" raft-kv/deploy

rehearse &
{ sleep $time_limit && fail "the rehearsal took longer than $time_limit"; } &
if ! wait -n; then
    print_logs || true
    fail "to repeat this run: $deploy/rehearse $program"
fi
printf '\nThe rehearsal passed in %s s.\n' $SECONDS
