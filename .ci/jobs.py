"""Runs suites side by side, and records in .ci/passed the inputs with which they pass."""

import fcntl
import os
import re
import shlex
import signal
import subprocess
import sys
import time
from contextlib import suppress
from pathlib import Path

from inputs import Checkout, InputError, Suite, output

RECORD = Path(".ci/passed")
LOGS = Path("target/lanes")
CARGO_FILES = {"Cargo.toml", "Cargo.lock", ".cargo/config.toml"}
# Lanes with the same niceness run one after another. The first three depend on timers, so they get
# a processor whenever they want one. Those that are not listed have no time limits.
NICENESS = {"test": 0, "deploy": 0, "kv": 0, "teaching": 5, "book": 5}


def read_record() -> dict[str, str]:
    """Returns each suite's fingerprint. Ignores other lines, such as those of a merge conflict."""
    text = RECORD.read_text(errors="replace") if RECORD.exists() else ""
    return dict(re.findall(r"(?m)^([\w-]+) ([0-9a-f-]+)$", text))


def record(name: str, fingerprint: str, passed: bool) -> None:
    """Notes a pass, or withdraws an earlier one with the same inputs."""
    with (LOGS / "lock").open("w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        known = read_record()
        if passed:
            known[name] = fingerprint
        elif known.get(name) == fingerprint:
            del known[name]
        lines = "".join(f"{key} {known[key]}\n" for key in sorted(known))
        # If this is cut short, more suites run, and never fewer.
        RECORD.write_text(f"# Written by .ci/run: each suite's inputs at its last pass.\n{lines}")


def changed_pages(checkout: Checkout, suite: Suite) -> list[str]:
    """Returns the pages that differ from the last pass, or none if any other input does too."""
    shared, *hashes = read_record().get(suite.name, "").split("-")
    pages = checkout.pages(suite)
    if len(hashes) != len(pages) or shared != checkout.fingerprint(suite).split("-")[0]:
        return []
    return [name for name, old in zip(pages, hashes, strict=True) if pages[name] != old]


class Job:
    """A suite that has been started."""

    def __init__(self, suite: Suite, niceness: int, is_partial: bool) -> None:
        self.suite, self.log = suite, LOGS / f"{suite.name}.log"
        self.before = self.inputs()
        self.start, self.seconds, self.shown, self.result = time.monotonic(), 0, 0, "FAILED"
        env = {**os.environ, "CI_SUITE": suite.name, "CI_PAGES": ""}
        # More may have changed since the plan was made.
        with suppress(InputError, OSError):
            env["CI_PAGES"] = " ".join(changed_pages(Checkout(), suite)) if is_partial else ""
        if suite.lane not in NICENESS:
            # Cargo locks its target directory, so sharing one would block the other lanes.
            env["CARGO_TARGET_DIR"] = os.path.abspath("target/background")
        script = f"set -euo pipefail; source .ci/common.sh; {suite.run}"
        command = ["nice", "-n", str(niceness), "bash", "-c", script]
        print(f"\n== {suite.name}: started, with its output in {self.log}")
        with self.log.open("w") as log:
            self.process = subprocess.Popen(
                command, env=env, stdin=subprocess.DEVNULL, stdout=log, stderr=log, process_group=0
            )

    def inputs(self) -> tuple[str, set[int]] | None:
        """Returns the fingerprint, and the files' times, which reveal an edit that was undone."""
        # Someone may just be editing a manifest, which must not end the run.
        with suppress(InputError, OSError):
            checkout = Checkout()
            files = checkout.inputs(self.suite)[0] | CARGO_FILES
            return checkout.fingerprint(self.suite), {os.stat(name).st_ctime_ns for name in files}
        return None

    def show(self) -> None:
        """Prints what is new in the log."""
        with self.log.open("rb") as log:
            log.seek(self.shown)
            self.shown += sys.stdout.buffer.write(log.read())

    def stop(self) -> None:
        """Ends the suite, and the processes that it has left behind."""
        with suppress(ProcessLookupError, PermissionError):
            os.killpg(self.process.pid, signal.SIGTERM)

    def finish(self) -> None:
        """Works out the result after the command has ended."""
        self.stop()
        self.seconds, passed = round(time.monotonic() - self.start), self.process.returncode == 0
        self.result = "passed" if passed else "FAILED"
        if passed and re.search(rb"skipped: .*, because ", self.log.read_bytes()):
            self.result += " with skips, and is not recorded"
        elif self.suite.when in ("changed", "slow") and not os.environ.get("CI_SEED"):
            if self.before and self.before == self.inputs():
                record(self.suite.name, self.before[0], passed)
            else:
                self.result += ", but its inputs changed meanwhile, so it is not recorded"
        print(f"== {self.suite.name}: {self.result}")


def run(suites: list[Suite], partial: set[Suite]) -> list[Job]:
    """Runs all of the suites, even if one fails, and shows the output of the least nice one."""
    LOGS.mkdir(parents=True, exist_ok=True)
    for number in (signal.SIGINT, signal.SIGTERM, signal.SIGHUP):
        if number == signal.SIGINT or signal.getsignal(number) != signal.SIG_IGN:
            signal.signal(number, signal.default_int_handler)
    waiting = sorted(suites, key=lambda suite: suite.when != "always")
    running: dict[int, Job] = {}
    done: list[Job] = []
    try:
        while waiting or running:
            unfinished = {it.lane for it in waiting + [job.suite for job in running.values()]}
            for suite in list(waiting):
                niceness = NICENESS.get(suite.lane, 19)
                # The book's commands replace the chapters' programs, which `cargo test` starts.
                must_wait = suite.lane == "book" and suite.when != "always" and "test" in unfinished
                if niceness not in running and not must_wait:
                    waiting.remove(suite)
                    running[niceness] = Job(suite, niceness, suite in partial)
            time.sleep(0.2)
            running[min(running)].show()
            for niceness, job in list(running.items()):
                if job.process.poll() is not None:
                    job.show()
                    job.finish()
                    done.append(running.pop(niceness))
    finally:
        for job in running.values():
            job.stop()
    return done


def report(jobs: list[Job], left_out: int) -> int:
    """Prints the times, adds them to the job's summary on GitHub, and returns the exit code."""
    failed = [job for job in jobs if job.process.returncode != 0]
    # Some viewers keep only the end of a long output.
    for job in failed:
        end = job.log.read_text(errors="replace").splitlines()[-40:]
        print(f"\n== the end of {job.log}", *end, sep="\n")
    rows = [(job.suite.name, job.seconds, job.result) for job in jobs]
    total = f"{'FAILED' if failed else 'passed'}; {left_out} left out"
    rows.append(("total", int(time.time()) - int(os.environ["CI_START"]), total))
    table = "".join(f"{name:17} {s // 60:3}:{s % 60:02}  {result}\n" for name, s, result in rows)
    print(f"\n== the times; up to three suites run side by side\n{table}")
    with open(os.environ.get("GITHUB_STEP_SUMMARY") or os.devnull, "a") as summary:
        summary.write(f"```\n{table}```\n")
    if output("git", "status", "--porcelain", str(RECORD)):
        print(f"Commit {RECORD}, so that later runs know what has passed.")
    if failed:
        seed = f"CI_SEED={shlex.quote(os.environ['CI_SEED'])} " if os.environ.get("CI_SEED") else ""
        names = " ".join(job.suite.name for job in failed)
        print(f"error: to repeat what failed: {seed}bash .ci/run {names}", file=sys.stderr)
    return 1 if failed else 0
