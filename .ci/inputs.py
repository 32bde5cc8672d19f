"""Reads .ci/suites.toml, and works out what each suite depends on."""

import hashlib
import json
import os
import re
import subprocess
import tomllib
from dataclasses import dataclass
from fnmatch import fnmatchcase, translate
from pathlib import Path
from typing import Any

from prose import without_prose

LANES = {"lint", "labs", "cross", "test", "deploy", "kv", "teaching", "book"}
WHEN = {"always", "asked", "changed", "slow"}
SHARED = {".ci/common.sh", "tools/skip.sh"}
# These lie in a package's folder, but cannot change what it does.
NOT_COMPILED = re.compile(r"raft-kv/(clients|deploy)/|.*/(README|src/lib)\.md$")
INCLUDED = re.compile(
    r'(?:#\[path = "|(?<!doc = )include(?:_str|_bytes)?!\(\s*"|\{\{#[\w-]+ )([\w./-]+)'
)


class InputError(Exception):
    """The table does not fit the files, or Git or cargo cannot list them."""


@dataclass(frozen=True)
class Suite:
    """A row of the table, whose first lines explain the fields."""

    lane: str
    name: str
    inputs: str
    run: str
    when: str


def output(*command: str, cwd: Path = Path()) -> str:
    """Returns what the command prints, or raises InputError."""
    result = subprocess.run(command, cwd=cwd, capture_output=True, text=True, check=False)
    if result.returncode != 0:
        raise InputError(f"`{' '.join(command)}` failed:\n{result.stderr.strip()}")
    return result.stdout


class Checkout:
    """A working tree, with its uncommitted and new files. Create another after a change."""

    def __init__(self, root: Path = Path()) -> None:
        self.root = root.resolve()
        names = output("git", "ls-files", "-zco", "--exclude-standard", cwd=root)
        self.files = {name for name in names.split("\0") if (root / name).is_file()}
        table = self._toml(".ci/suites.toml")
        for values, kind in ((table, dict), (table.get("sets", {}), str)):
            if wrong := [key for key, value in values.items() if not isinstance(value, kind)]:
                raise InputError(f"`{wrong[0]}` must be a string in [sets], or a lane of suites")
        self.sets: dict[str, str] = table.pop("sets", {})
        self.suites: list[Suite] = []
        for lane, name, row in ((key, *item) for key in table for item in table[key].items()):
            if lane not in LANES or name in LANES | {suite.name for suite in self.suites}:
                raise InputError(f"[{lane}.{name}] needs a known lane, and a name of its own")
            fields = {"when": "changed", **row} if isinstance(row, dict) else {}
            types = {key: type(value) for key, value in fields.items()}
            if types != {"inputs": str, "run": str, "when": str} or fields["when"] not in WHEN:
                raise InputError(f"[{lane}.{name}] takes the strings inputs, run and when: {row}")
            self.suites.append(Suite(lane, name, **fields))
        metadata = output("cargo", "metadata", "--no-deps", "--format-version=1", cwd=root)
        self.packages = {package["name"]: package for package in json.loads(metadata)["packages"]}
        self._graphs: dict[str, set[str]] = {}
        self._includes: dict[str, set[str]] = {}
        self._patterns: dict[str, set[str]] = {}

    def fingerprint(self, suite: Suite) -> str:
        """Hashes the suite's command and inputs, then each of its `pages`, alike in every clone."""
        files, crates, whole = self.inputs(suite)
        # A new member, dependency or alias must not make every suite run.
        manifest, config = self._toml("Cargo.toml"), self._toml(".cargo/config.toml")
        for key in ("members", "default-members", "dependencies"):
            manifest["workspace"].pop(key, None)
        used = {"*", *(crate.split()[0] for crate in crates)}
        for profile in manifest.get("profile", {}).values():
            profile["package"] = {k: v for k, v in profile.get("package", {}).items() if k in used}
        commands = re.findall(r"cargo ([\w-]+)", suite.run)
        config["alias"] = {k: v for k, v in config["alias"].items() if k in commands}
        settings = json.dumps([suite.run, sorted(crates), manifest, config], sort_keys=True)
        digest = hashlib.sha256(settings.encode())
        for name in sorted(files):
            path = self.root / name
            content, executable = path.read_bytes(), path.stat().st_mode & 0o100
            content = content if name in whole else without_prose(name, content)
            digest.update(f"{name}\0{executable} {len(content)}\0".encode() + content)
        return "-".join([digest.hexdigest()[:20], *self.pages(suite).values()])

    def pages(self, suite: Suite) -> dict[str, str]:
        """Returns a hash of each page that the suite can check separately."""
        patterns = [word[5:] for word in suite.inputs.split() if word.startswith("each:")]
        names = sorted({name for it in patterns for name in self._matches(it)})
        return {it: hashlib.sha256((self.root / it).read_bytes()).hexdigest()[:10] for it in names}

    def unclaimed(self) -> list[str]:
        """Returns the tracked files that are no suite's input."""
        left = self.files & set(output("git", "ls-files", "-z", cwd=self.root).split("\0"))
        for suite in self.suites:
            left -= self.inputs(suite, only_claimed=True)[0]
        return sorted(left)

    def inputs(self, suite: Suite, only_claimed: bool = False) -> tuple[set[str], ...]:
        """Returns the files, the crates as `name version features`, and the files read whole."""
        whole = SHARED | (self.files & set(re.findall(r"[\w./-]+", suite.run)))
        files, crates, compiled, unused = (set[str]() for _ in range(4))
        by_kind = {"": whole, "code": files, "each": files, "not": unused}
        words = suite.inputs.split()
        for word in words:
            kind, _, pattern = word.rpartition(":")
            if word[0] == "@" and word[1:] in self.sets:
                words += set(self.sets[word[1:]].split()) - set(words)
            elif kind in ("crate", "tests"):
                crates |= self._graph(word)
                for name in self.packages.keys() & {it.split()[0] for it in self._graph(word)}:
                    is_tested = kind == "tests" and fnmatchcase(name, pattern)
                    (files if is_tested else compiled).update(self._sources(name, is_tested))
                    words += set(self.sets.get(name, "").split()) - set(words)
            elif kind not in by_kind or not self._matches(pattern):
                raise InputError(f"the input `{word}` of the suite {suite.name} matches nothing")
            elif not (only_claimed and word[0] == "*"):
                by_kind[kind] |= self._matches(pattern)
        new = files = files | whole | (compiled - unused)
        while new:
            for name in new:
                whole |= self._included(name) - (unused if name.endswith(".rs") else set())
            new, files = whole - files, files | whole
        return files, crates, whole

    def _graph(self, word: str) -> set[str]:
        if word not in self._graphs:
            kind, _, pattern = word.partition(":")
            # With all targets, the result does not depend on who asks.
            command = "cargo tree --locked --color=never --target=all --prefix=none".split()
            edges = "--edges=normal,build" + (",dev" if kind == "tests" else "")
            tree = output(*command, edges, "--format={p} {f}", "-p", pattern, cwd=self.root)
            lines = tree.replace(f"({self.root}", "(").replace(" (*)", "").splitlines()
            self._graphs[word] = set(lines) - {""}
        return self._graphs[word]

    def _sources(self, name: str, with_tests: bool) -> set[str]:
        package = self.packages[name]
        folder = self._folder_of(package["manifest_path"])
        files = self._matches(folder)
        others = [
            file.removesuffix("Cargo.toml") for file in self._matches(f"{folder}/*/Cargo.toml")
        ]
        others += (
            [] if with_tests else [f"{folder}/{part}/" for part in ("tests", "examples", "benches")]
        )
        return {
            file
            for file in files
            if not file.startswith(tuple(others)) and not NOT_COMPILED.match(file)
        }

    def _included(self, name: str) -> set[str]:
        if name not in self._includes and name.endswith((".rs", ".md")):
            found = self._includes[name] = set()
            for relative in INCLUDED.findall((self.root / name).read_text("utf-8", "replace")):
                path = os.path.normpath(Path(name).parent / relative)
                is_parent = path.endswith(("/mod.rs", "/main.rs", "/lib.rs"))
                found |= self._matches(os.path.dirname(path)) if is_parent else self.files & {path}
        return self._includes.get(name, set())

    def _matches(self, pattern: str) -> set[str]:
        if pattern not in self._patterns:
            regex = re.compile(f"{translate(pattern)}|{translate(pattern.rstrip('/') + '/*')}")
            self._patterns[pattern] = set(filter(regex.match, self.files))
        return self._patterns[pattern]

    def _folder_of(self, path: str) -> str:
        return os.path.relpath(os.path.dirname(path), self.root)

    def _toml(self, name: str) -> dict[str, Any]:
        try:
            return tomllib.loads((self.root / name).read_text("utf-8"))
        except (OSError, ValueError) as error:
            raise InputError(f"cannot read {name}: {error}") from error
