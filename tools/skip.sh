# shellcheck shell=bash
# The one way for a script to say that a check cannot run. Use it with `source`.
# The tests in Rust follow the same rule; see tools/test/harness/src/needs.rs.

# skip_check WHAT WHY: prints `skipped: WHAT, because WHY`. With REQUIRE_ALL_CHECKS=1, which .ci/run
# sets in CI, it ends the script with an error instead.
skip_check() {
    if [ "${REQUIRE_ALL_CHECKS:-}" = 1 ]; then
        echo "error: REQUIRE_ALL_CHECKS is set, but $1 cannot run, because $2" >&2
        exit 1
    fi
    echo "skipped: $1, because $2" >&2
}
