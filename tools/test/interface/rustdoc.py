"""Reads rustdoc's JSON, and finds every path under which users can name an item.

rustdoc describes one crate at a time, so an item that is re-exported from another crate is only a
reference there. `Workspace` follows such references into the other crate's file.
"""

import json
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path
from typing import Any

Json = Any

# Rust has separate namespaces for types, values and macros, so a path alone can name three items.
NAMESPACES = {
    "function": "value",
    "constant": "value",
    "static": "value",
    "macro": "macro",
    "proc_macro": "macro",
    "proc_attribute": "macro",
    "proc_derive": "macro",
}

# A path and its namespace.
Name = tuple[str, str]


def variant(value: Json) -> tuple[str, Json]:
    """Splits a serialized Rust enum into the name of its variant and its contents."""
    if isinstance(value, str):
        return value, None
    [(name, contents)] = value.items()
    return name, contents


class Crate:
    """The contents of one JSON file."""

    def __init__(self, file: Path) -> None:
        contents = json.loads(file.read_bytes())
        self.index: dict[str, Json] = contents["index"]
        self.paths: dict[str, Json] = contents["paths"]
        self.root = Item(self, str(contents["root"]))
        self.definitions = {
            (tuple(summary["path"]), summary["kind"]): Item(self, id)
            for id, summary in self.paths.items()
            if summary["crate_id"] == 0 and id in self.index
        }


@dataclass(frozen=True)
class Item:
    """An item of a crate in the workspace."""

    crate: Crate
    id: str

    @property
    def json(self) -> Json:
        return self.crate.index[self.id]

    @property
    def name(self) -> str:
        return str(self.json["name"])

    @property
    def kind(self) -> str:
        return variant(self.json["inner"])[0]

    @property
    def inner(self) -> Json:
        return variant(self.json["inner"])[1]

    def children(self, ids: list[Json]) -> list["Item"]:
        """The items with these ids, except for the private ones."""
        return [Item(self.crate, str(id)) for id in ids if str(id) in self.crate.index]


@dataclass(frozen=True)
class Foreign:
    """An item whose definition is unknown: it is private, or outside the workspace."""

    path: str
    kind: str


class Workspace:
    """The crates whose JSON files are in one directory."""

    def __init__(self, directory: Path) -> None:
        self.crates = {file.stem: Crate(file) for file in sorted(directory.glob("*.json"))}
        self.public: dict[Name, Item | Foreign] = {}
        for name, crate in self.crates.items():
            self._add(name, crate.root, ())

    def resolve(self, crate: Crate, id: Json) -> Item | Foreign:
        """Finds the definition of what `crate` refers to as `id`."""
        summary = crate.paths.get(str(id))
        if str(id) in crate.index and (summary is None or summary["crate_id"] == 0):
            return Item(crate, str(id))
        if summary is None:
            return Foreign("(private)", "unknown")
        path, kind = tuple(summary["path"]), summary["kind"]
        home = self.crates.get(path[0])
        return (home and home.definitions.get((path, kind))) or Foreign("::".join(path), kind)

    def _add(self, path: str, item: Item | Foreign, parents: tuple[Item, ...]) -> None:
        self.public[path, NAMESPACES.get(item.kind, "type")] = item
        # A module can re-export its own parent.
        if isinstance(item, Item) and item.kind == "module" and item not in parents:
            for (name, _), child in self._exports(item, ()).items():
                self._add(f"{path}::{name}", child, (*parents, item))

    def _exports(self, module: Item, importers: tuple[Item, ...]) -> dict[Name, Item | Foreign]:
        globbed: dict[Name, Item | Foreign] = {}
        named: dict[Name, Item | Foreign] = {}
        for name, item, is_glob in self._declarations(module):
            if not is_glob:
                named[name, NAMESPACES.get(item.kind, "type")] = item
            elif isinstance(item, Foreign):
                globbed[f"* from {item.path}", "type"] = item
            elif item not in importers:
                globbed |= self._exports(item, (*importers, module))
        return globbed | named

    def _declarations(self, module: Item) -> Iterator[tuple[str, Item | Foreign, bool]]:
        """Yields a name, its item, and whether it is a glob import, for a module or an enum."""
        for item in module.children(module.inner["variants" if module.kind == "enum" else "items"]):
            if item.kind == "use":
                target = self.resolve(item.crate, item.inner["id"])
                yield item.inner["name"], target, item.inner["is_glob"]
            elif item.kind != "impl":
                yield item.name, item, False
