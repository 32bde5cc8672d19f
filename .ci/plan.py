"""Runs the suites of .ci/suites.toml: some always, and the others if their inputs differ from those
with which they last passed. A pass without skips updates .ci/passed; commit that file.
The slowest suites run only by name, or with --slow, --all or --since.

Lanes:
  lint       formatting, clippy, API documentation, the scripts' linters, rules for dependencies
  labs       the two simulators, and the labs' bugs
  cross      the workspace compiles for Windows and macOS; only by name, or with --all
  test       `cargo test` and `cargo test-all`, as in the README; then slow tests, and the demo
  deploy     raft-kv installed from its packages: etcd's clients, Kubernetes, the operator's manual
  kv         raft-kv's long tests: full disks, chaos, and upgrades
  teaching   the exercises, the course, their tools, and a copy for a class without a network
  book       the book's listings, links, program output and steps, and its pages in a browser

.ci/README.md says which tools it needs and installs. CI_SEED=TEXT tries other seeds, and records
nothing. Exits with 0 if all checks pass, with 1 if one fails, and with 2 if the command line is
wrong. If an installation fails, it exits with the code of that command."""

import argparse
import os
import subprocess
import sys
import tempfile
from pathlib import Path

import jobs
from inputs import Checkout, InputError, Suite, output

PARTIAL = "only for the prose of "


def fingerprints_at(commit: str) -> dict[str, str]:
    """Returns each suite's fingerprint in that commit, or none if they are not comparable."""
    runner = [".ci/run", ".ci/*.py", ".ci/install", ".github/workflows/ci.yml"]
    if output("git", "diff", "--name-only", commit, "--", *runner):
        print("Every suite counts as changed, because the way to run it has.", file=sys.stderr)
        return {}
    with tempfile.TemporaryDirectory() as folder:
        output("git", "-c", "core.hooksPath=/dev/null", "worktree", "add", "-d", folder, commit)
        try:
            old = Checkout(Path(folder))
            return {suite.name: old.fingerprint(suite) for suite in old.suites}
        except InputError as error:
            print(f"Every suite counts as changed. In {commit}: {error}", file=sys.stderr)
            return {}
        finally:
            output("git", "worktree", "remove", "--force", folder)


def decide(
    checkout: Checkout, suite: Suite, options: argparse.Namespace, known: dict[str, str]
) -> tuple[bool, str]:
    """Returns whether the suite runs, and why."""
    if suite.name in options.names:
        return True, "you named it"
    if options.names and suite.lane not in options.names:
        return False, "you named others"
    if suite.when == "always":
        return True, "every run has it"
    if suite.when == "asked" and not (options.all or options.names):
        return False, "it runs only by name, or with --all"
    if options.since:
        differs = known.get(suite.name) != checkout.fingerprint(suite)
        return differs, f"its inputs {'differ from' if differs else 'are'} those of {options.since}"
    if options.all or os.environ.get("GITHUB_ACTIONS") or os.environ.get("CI_SEED"):
        return True, "this run ignores .ci/passed"
    if checkout.pages(suite) and (pages := jobs.changed_pages(checkout, suite)):
        return True, PARTIAL + ", ".join(pages)
    differs = known.get(suite.name) != checkout.fingerprint(suite)
    return differs, f"it has {'not ' if differs else ''}passed with these inputs"


def run(due: list[Suite], partial: set[Suite], left_out: int) -> int:
    """Installs what the suites need, runs them, and returns the exit code."""
    return (
        subprocess.call([".ci/install", *dict.fromkeys(suite.lane for suite in due)])
        # This takes seconds, and no suite should test a program that is out of date.
        or min(subprocess.call(["cargo", "sync-chapters", "--check"]), 1)
        or jobs.report(jobs.run(due, partial), left_out)
    )


def main() -> int:
    parser = argparse.ArgumentParser(
        "bash .ci/run", None, __doc__, formatter_class=argparse.RawTextHelpFormatter
    )
    add = parser.add_argument
    add("names", nargs="*", metavar="NAME", help="only these lanes, and these suites, due or not")
    add("--slow", action="store_true", help="also run the slowest suites, if they are due")
    add("--all", action="store_true", help="ignore .ci/passed, and add the lane `cross`")
    add("--since", metavar="COMMIT", help="compare the inputs with COMMIT instead of .ci/passed")
    add("--dry-run", action="store_true", help="only print which suites would run, and why")
    add("--list", action="store_true", help="only print the lanes that would run")
    options = parser.parse_intermixed_args()
    checkout = Checkout()
    for name in options.names:
        if not any(name in (suite.lane, suite.name) for suite in checkout.suites):
            parser.error(f'there is no lane or suite "{name}"; --dry-run lists them')
    known = jobs.read_record()
    if options.since is not None:
        revision = options.since + "^{commit}"
        try:
            commit = output("git", "rev-parse", "--verify", "--end-of-options", revision)
        except InputError:
            parser.error(f'there is no commit "{options.since}"')
        known = fingerprints_at(commit.strip())
    if files := checkout.unclaimed():
        raise InputError("\n  ".join(["no suite in .ci/suites.toml has these inputs:", *files]))

    plan = {suite: decide(checkout, suite, options, known) for suite in checkout.suites}
    postponed = []
    if not (options.slow or options.all or options.since):
        slow = (it for it in plan if it.when == "slow" and it.name not in options.names)
        postponed = [suite for suite in slow if plan[suite][0]]
        plan |= dict.fromkeys(postponed, (False, "it is due, but runs only with --slow"))
    due = [suite for suite, (runs, _) in plan.items() if runs]
    partial = {suite for suite in due if plan[suite][1].startswith(PARTIAL)}
    if options.list:
        sys.stdout.writelines(f"{lane}\n" for lane in dict.fromkeys(it.lane for it in due))
        return 0
    for suite, (runs, why) in plan.items():
        print(f"{'to run' if runs else 'left out':9} {suite.lane:10} {suite.name:17} {why}")
    code = 0 if options.dry_run else run(due, partial, left_out=len(plan) - len(due))
    if postponed:
        print("Also due, with --slow or by name:", *(suite.name for suite in postponed))
    return code


if __name__ == "__main__":
    try:
        sys.exit(main())
    except (InputError, OSError) as failure:
        sys.exit(f"error: {failure}")
    except KeyboardInterrupt:
        sys.exit(130)
