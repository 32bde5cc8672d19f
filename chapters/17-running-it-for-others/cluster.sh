# shellcheck shell=bash
# Three members of raft-kv on one machine, and an audit of what writer.sh has recorded.
# Load this file with `source`, in a folder that holds the program raft-kv.

# ANCHOR: client
# Forget any settings for another cluster.
unset "${!ETCDCTL_@}"
export ETCDCTL_ENDPOINTS=https://127.0.0.1:12379,https://127.0.0.1:22379,https://127.0.0.1:32379
export ETCDCTL_CACERT=certs/client/ca.crt
export ETCDCTL_CERT=certs/client/tls.crt ETCDCTL_KEY=certs/client/tls.key
export client="--cacert $ETCDCTL_CACERT --cert $ETCDCTL_CERT --key $ETCDCTL_KEY"
# ANCHOR_END: client

peers=m1=https://127.0.0.1:12380,m2=https://127.0.0.1:22380,m3=https://127.0.0.1:32380

# ANCHOR: members
# start N: starts member N in the background.
start() {
    if is_running "$1"; then echo "m$1 is already running" >&2; return 1; fi
    ./raft-kv --name "m$1" --tls-dir "certs/m$1" \
        --listen-client-urls "https://127.0.0.1:${1}2379" \
        --listen-peer-urls "https://127.0.0.1:${1}2380" \
        --listen-metrics-urls "http://127.0.0.1:${1}2381" \
        --initial-cluster "$peers" >>"m$1.log" 2>&1 &
    echo $! >"m$1.pid"
}

# stop N [SIGNAL]: signals member N, and waits until it has exited.
stop() {
    if ! is_running "$1"; then echo "m$1 is not running" >&2; return 1; fi
    kill "${2:--TERM}" "$(<"m$1.pid")"
    # `wait` works only in the terminal that started the member.
    wait "$(<"m$1.pid")" 2>/dev/null
    while is_running "$1"; do sleep 0.2; done
}
# ANCHOR_END: members

# is_running N: looks at the command too, because an old process id may have a new owner.
is_running() {
    [[ -s m$1.pid && $(ps -ww -o args= -p "$(<"m$1.pid")") == *"raft-kv --name m$1 "* ]]
}

# metric N NAME: prints a metric of member N.
metric() {
    curl -s "http://127.0.0.1:${1}2381/metrics" | awk -v name="$2" '$1 == name { print $2 }'
}

# Prints one line about each member.
health() {
    local n state
    for n in 1 2 3; do
        if ! curl -fs "http://127.0.0.1:${n}2381/livez" >/dev/null; then
            state=down
        elif ! curl -fs "http://127.0.0.1:${n}2381/readyz" >/dev/null; then
            state="live, but not ready"
        else
            state="ready, failure tolerance $(metric $n raft_kv_failure_tolerance)"
        fi
        echo "m$n: $state"
    done
}

# wait_for N: waits until member N is ready.
wait_for() {
    until health | grep "m$1: ready" >/dev/null; do sleep 0.5; done
}

# Waits until all three members are ready, and the cluster can lose one of them.
wait_for_cluster() {
    until [ "$(health | grep -c 'tolerance 1')" = 3 ]; do sleep 0.5; done
}

# audit [FILE]: waits for three more writes, and then prints the orders in FILE that the store lacks.
audit() {
    local goal=$(($(wc -l <acknowledged) + 3))
    until (($(wc -l <acknowledged) >= goal)); do sleep 0.2; done
    # Copy the list first. Otherwise, an order that is written after the read would count as lost.
    cp "${1:-acknowledged}" expected
    etcdctl get --prefix order/ --keys-only >stored || return
    awk '
        function end_gap() { if (first) print "LOST: orders " first " to " last; first = 0 }
        FILENAME == "stored" { stored[$0]; next }
        ("order/" $0) in stored { end_gap(); next }
        { lost++; last = $0; if (!first) first = $0 }
        END { end_gap(); print FNR " acknowledged, " lost + 0 " lost" }
    ' stored expected
}

# revision_of COMMAND...: runs a command of etcdctl, and prints the revision in its answer.
revision_of() {
    etcdctl "$@" -w fields | awk '$1 == "\"Revision\"" { print $3 }'
}

# Reads the output of `etcdctl get`, in which each key and value must be one plain word, and creates
# the keys that are missing. Each transaction checks again that all of its 100 keys still are.
put_back() {
    local word='[[:alnum:]/][[:alnum:]/_.:-]*'
    paste - - >pairs
    if grep -qvxE "${word}[[:blank:]]$word" pairs; then
        echo "nothing put back: a key or a value is not one plain word. Use the manual's put_back" >&2
        return 1
    fi
    etcdctl get --prefix "" --keys-only >stored || return
    # shellcheck disable=SC2016 # The inner shell expands "$@".
    awk 'FILENAME == "stored" { stored[$0]; next } !($1 in stored)' stored pairs |
        xargs -r -n 200 bash -c '{
            printf "mod(\"%s\") = \"0\"%.0s\n" "$@"; echo
            printf "put %s %s\n" "$@"; echo; echo
        } | etcdctl txn || echo FAILURE' put_back |
        awk '
            $0 == "OK" { count++ }
            $0 == "FAILURE" { failed = 1 }
            END { print count + 0 " keys put back" (failed ? ", but not all: run this again" : ""); exit failed }
        '
}

# expire_in SECONDS: gives the members certificates with this lifetime. `raft-kv certs` counts in days.
expire_in() {
    local n end=$(($(date +%s) + $1)) format=+%y%m%d%H%M%SZ
    # The first form is for Linux, and the second for macOS.
    end=$(date -u -d "@$end" $format 2>/dev/null || date -u -r "$end" $format)
    mkdir -p issued
    : >issued/index
    cat >issued/config <<END
[authority]
certificate = certs/ca.crt
private_key = certs/ca.key
database = issued/index
serial = issued/serial
new_certs_dir = issued
default_md = sha256
policy = names
x509_extensions = member
[names]
commonName = supplied
[member]
subjectAltName = IP:127.0.0.1
extendedKeyUsage = serverAuth, clientAuth
END
    for n in 1 2 3; do
        if ! openssl req -new -key certs/m$n/tls.key -subj /CN=m$n -out issued/request ||
            ! openssl ca -batch -notext -create_serial -config issued/config -name authority \
                -enddate "$end" -in issued/request -out issued/tls.crt 2>issued/log; then
            cat issued/log >&2
            return 1
        fi
        mv issued/tls.crt certs/m$n/tls.crt
    done
}
