# shellcheck shell=bash
# Adds 1 at each of three calculators in turn, until Ctrl-C, and checks every answer.

# Otherwise, bash ignores a Ctrl-C that arrives as a command exits.
trap exit INT

value=$(curl -fsS 127.0.0.1:8001) || exit
# The keys of a second run must differ from those of the first.
run=$$-$RANDOM
node=0

# ANCHOR: writer
while sleep 0.5; do
    node=$((node % 3 + 1))
    if answer=$(curl -fs --max-time 3 -X POST \
        -H "Idempotency-Key: $run-$value" "127.0.0.1:800$node/add/1"); then
        value=$((value + 1))
        [ "$answer" = $value ] && verdict=right || verdict="WRONG, not $value"
        echo "node $node says $answer: $verdict"
    else
        echo "node $node does not answer"
    fi
done
# ANCHOR_END: writer
