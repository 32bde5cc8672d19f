"""Lists the changes that break users of a crate: `compare.py OLD NEW CRATE...`.

OLD and NEW are directories with rustdoc's JSON for the crates and for their dependencies in the
workspace. Every public path of OLD must exist in NEW, and its item must keep its contract. An item
may move to another module or crate, as long as a re-export or a type alias stays behind.

These changes can break users, and are not reported:
- The rules of a macro change.
- A future or an `impl Trait` result loses an auto trait that its signature does not name.
  raft-kv/tests/release/interface.rs checks `Send` for the products. Nothing checks the other auto
  traits, or the chapters' crates.
- A type of a third-party crate in a signature comes from a new major version of that crate.
- Lifetimes other than `'static` are related differently, as when a result borrows another argument.
- A generic struct becomes unsized for some of its arguments only.
- An enum becomes a type alias, through which its variants cannot be imported.
- A `#[non_exhaustive]` enum without `repr` or explicit numbers casts to other numbers, or to none.
- The value of a constant, the layout of a type, or any behavior changes.

These are reported, although they are usually harmless:
- A type or a trait gets a new parameter with a default.
- A part of a result promises more, as from `Option<&str>` to `Option<&'static str>`.
- An argument no longer needs to be `'static`, or a `use<…>` bound gets shorter.
"""

import gc
import sys
from pathlib import Path

from contract import Contract, has_constructor
from rustdoc import Foreign, Item, Name, Workspace
from signatures import Scope


def shortest_first(workspace: Workspace) -> list[tuple[Name, Item | Foreign]]:
    """The public paths, beginning with the shortest ones in the crate that defines the item."""

    def order(entry: tuple[Name, Item | Foreign]) -> tuple[bool, int, Name]:
        (path, _), item = entry
        is_at_home = isinstance(item, Item) and item.crate.root.name == path.split("::")[0]
        return not is_at_home, path.count("::"), entry[0]

    return sorted(workspace.public.items(), key=order)


class Comparison:
    def __init__(self, old: Workspace, new: Workspace) -> None:
        self.old, self.new = old, new
        self.new_names: dict[Item, str] = {}
        for (path, _), item in shortest_first(new):
            if isinstance(item, Item):
                self.new_names.setdefault(item, path)
        # Both sides use the new names, so that moving a type changes no signature.
        self.old_names: dict[Item, str] = {}
        for name, item in shortest_first(old):
            if isinstance(item, Item) and item not in self.old_names:
                successor = self.successor(name, item)
                self.old_names[item] = self.new_name(successor) if successor else name[0]

    def new_name(self, item: Item | Foreign) -> str:
        return item.path if isinstance(item, Foreign) else self.new_names.get(item, item.name)

    def successor(self, name: Name, old: Item | Foreign) -> Item | Foreign | None:
        """What `name` stands for now. Looks through a type alias that has replaced a type."""
        item = self.new.public.get(name)
        while isinstance(item, Item) and item.kind == "type_alias" != old.kind:
            target = item.inner["type"].get("resolved_path")
            if target is None:
                break
            item = self.new.resolve(item.crate, target["id"])
        return item

    def breaks(self, crates: list[str]) -> list[str]:
        found: list[str] = []
        # An item can have many paths, but one report is enough.
        compared = set()
        gone: tuple[str, ...] = ()
        for name, old in shortest_first(self.old):
            path = name[0]
            if path.split("::")[0] not in crates or path.startswith(gone):
                continue
            new = self.successor(name, old)
            if new is None:
                found.append(f"{path} is gone")
                gone += (f"{path}::",)
            elif new != self.new.public[name] and isinstance(old, Item) and has_constructor(old):
                found.append(f"{path} is now a type alias, which is no constructor")
            elif (old, new) not in compared:
                compared.add((old, new))
                found += [f"{path}{part} {reason}" for part, reason in self._compare(old, new)]
        return sorted(found)

    def _compare(self, old: Item | Foreign, new: Item | Foreign) -> list[tuple[str, str]]:
        was = old.path if isinstance(old, Foreign) else self.old_names[old]
        has_identity = old.kind in ("struct", "enum", "trait")
        if isinstance(old, Foreign) or isinstance(new, Foreign) or has_identity:
            if was != self.new_name(new):
                return [("", f"is no longer the same as {was}")]
        if isinstance(old, Foreign) or isinstance(new, Foreign):
            return []
        contract = Contract(new, Scope(self.new, self.new_names, new.crate))
        return contract.breaks(Contract(old, Scope(self.old, self.old_names, old.crate)))


def main() -> int:
    if len(sys.argv) < 4:
        sys.exit(f"usage: {sys.argv[0]} OLD NEW CRATE...")
    # The JSON has millions of objects and no garbage, so collecting only takes time.
    gc.disable()
    old, new = (Workspace(Path(directory)) for directory in sys.argv[1:3])
    crates = [name.replace("-", "_") for name in sys.argv[3:]]
    for crate in crates:
        if crate not in old.crates:
            sys.exit(f"error: {sys.argv[1]} has no {crate}.json")
    breaks = Comparison(old, new).breaks(crates)
    for text in breaks:
        print(f"error: {text}")
    paths = sum(path.split("::")[0] in crates for path, _ in old.public)
    print(f"{len(crates)} crates, {paths} public paths, {len(breaks)} breaking changes")
    return 1 if breaks else 0


if __name__ == "__main__":
    sys.exit(main())
