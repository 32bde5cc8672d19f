#!/usr/bin/env bash
# Four customers pay 400 times, while all three nodes of PROGRAM are killed ten times.
# It uses the ports 4001 to 4003 and a temporary folder, and leaves nothing behind.
# The exit code is 0 if the sum is 400, 1 if it is not, and 2 if the run could not be finished.

if [ $# != 1 ] || [ ! -f "$1" ] || [ ! -x "$1" ]; then
    echo "usage: bash payments.sh PROGRAM, an executable file such as target/debug/small" >&2
    exit 2
fi
data=$(mktemp -d "${TMPDIR:-/tmp}/payments-XXXXXXXX") || exit 2
small=$data/small
first=127.0.0.1:4001
nodes=()

clean_up() {
    trap '' HUP INT TERM
    for job in $(jobs -p); do kill -9 "$job"; done
    wait
    # A customer that is killed leaves its client behind. Only this run uses this copy.
    pkill -9 -f "${data##*/}/small"
    rm -rf "$data"
} 2>/dev/null
trap clean_up EXIT
trap 'exit 130' HUP INT TERM
cp "$1" "$small" || exit 2

fail() {
    echo "error: $1. The programs last said:" >&2
    (cd "$data" && tail -n 3 ./*.log >&2)
    exit 2
}

# wait_until N WHAT COMMAND...: repeats the command until it succeeds, while node N is running.
wait_until() {
    local deadline=$((SECONDS + 60))
    until "${@:3}"; do
        kill -0 "${nodes[$1]}" 2>/dev/null || fail "node $1 has stopped"
        ((SECONDS < deadline)) || fail "node $1 does not $2"
        sleep 0.05
    done
}

# start N ARGUMENTS...: waits until the node has its port, so that no stranger gets a payment.
start() {
    : >"$data/node-$1.log"
    "$small" "${@:2}" "$data/$1" >>"$data/node-$1.log" 2>&1 &
    nodes[$1]=$!
    wait_until "$1" "say that it listens" grep -q listens "$data/node-$1.log"
}

restart() {
    for n; do start "$n" restart; done
}

crash() {
    for n; do kill -9 "${nodes[n]}"; done
    for n; do wait "${nodes[n]}"; done
} 2>/dev/null

status_has() {
    "$small" status "127.0.0.1:400$1" 2>/dev/null | grep -qE "$2"
}

wait_for_step_down() {
    wait_until "$1" "step down" status_has "$1" 'follower|candidate'
}

# press NUMBER LOG: proposes it until that is confirmed, but gives up on a cluster that stays down.
press() {
    for _ in 1 2 3 4 5 6; do
        "$small" propose $first "$1" 2>>"$data/$2.log" && return
    done
    return 1
}

# pay COUNT: makes that many payments, in the background.
pay() {
    for _ in $(seq "$1"); do press 1 customers >/dev/null || exit; done &
    customers+=($!)
}

wait_for() {
    for customer; do wait "$customer" || fail "a customer cannot pay"; done
}

# One customer is halfway when the followers die, so the leader is sure to get another request.
begin_paying() {
    customers=()
    pay 10; pay 10; pay 10; pay 5
    wait_for "${customers[3]}"
    unset 'customers[3]'
}

start 1 bootstrap $first
for id in 2 3; do
    start $id join --id $id --via $first 127.0.0.1:400$id
    wait_until $id join status_has $id "voters.*$id"
done

for round in $(seq 10); do
    # ANCHOR: round
    begin_paying   # 35 payments
    crash 2 3      # with kill -9
    pay 5          # and 5 more
    # Let it collect their requests.
    wait_for_step_down 1
    crash 1
    restart 1 2
    wait_for "${customers[@]}"
    restart 3
    # ANCHOR_END: round
    answer=$(press 0 reads) || fail "the sum cannot be read"
    taken=${answer##* }
    [[ $taken =~ ^[0-9]+$ ]] || fail "the answer \"$answer\" does not end with the sum"
    echo "round $round: $((40 * round)) paid, $taken taken"
done

echo "Customers heard \"may or may not\" $(grep -c 'may or may not' "$data/customers.log") times."
if ((taken > 400)); then
    echo "The cluster took $((taken - 400)) too much."
elif ((taken < 400)); then
    echo "The cluster lost $((400 - taken))."
else
    echo "The cluster took exactly 400."
fi
((taken == 400))
