"""Describes an item as the guarantees that it gives its users, and the demands that it makes.

A change is compatible if it takes away no guarantee and adds no demand. Adding a method adds a
guarantee. Adding a field to a struct that users can build takes one away: "has only the fields …".
"""

from collections import defaultdict

from rustdoc import Item, Json, variant
from signatures import Scope, type_parameters

# Stable Rust cannot name these traits.
UNSTABLE_TRAITS = ("::Freeze", "::StructuralPartialEq", "::TrivialClone", "::UnsafeUnpin")


class Contract:
    """The contract of one item. Its *parts* are the item itself, its methods, its fields, etc."""

    def __init__(self, item: Item, scope: Scope) -> None:
        self.guarantees: dict[str, set[str]] = defaultdict(set)
        self.demands: dict[str, set[str]] = defaultdict(set)
        self._item("", item, scope)

    def breaks(self, old: "Contract") -> list[tuple[str, str]]:
        """Returns each part whose users would break, with the reason."""
        found = []
        for part, guarantees in old.guarantees.items():
            if part not in self.guarantees:
                found.append((part, "is gone"))
                continue
            if lost := guarantees - self.guarantees[part]:
                gained = self.guarantees[part] - guarantees
                lines = [f"\n    was: {text}" for text in sorted(lost)]
                lines += [f"\n    now: {text}" for text in sorted(gained)]
                found.append((part, "has changed" + "".join(lines)))
            added = self.demands[part] - old.demands[part]
            found += [(part, f"now requires {text}") for text in sorted(added)]
        return found

    def _item(self, part: str, item: Item, scope: Scope) -> None:
        it, guarantees = item.inner, self.guarantees[part]
        guarantees.add(item.kind.replace("_", " "))
        if isinstance(it, dict) and "generics" in it:
            scope = scope.with_generics(it["generics"])
            self._bounds(part, it["generics"], scope)
        match item.kind:
            case "function":
                guarantees.add(scope.call(it))
                guarantees.update(f"returns {result}" for result in scope.results(it))
                if it["header"]["is_const"]:
                    guarantees.add("const")
            case "constant" | "static" | "assoc_const":
                # The lifetime in the type of a constant is `'static`, whether written or not.
                guarantees.add(scope.type(it["type"]).replace("'static ", ""))
                if item.kind == "static":
                    guarantees.add("mutable" if it["is_mutable"] else "immutable")
            case "assoc_type":
                guarantees.add(f"bounds: {' + '.join(scope.bounds(it['bounds']))}")
                if it["type"]:
                    guarantees.add(scope.type(it["type"]))
            case "type_alias":
                self._parameters(item, scope)
                guarantees.add(scope.type(it["type"]))
            case "struct" | "enum":
                self._data_type(item, scope)
            case "variant":
                self._fields(part, item, scope)
            case "trait":
                self._trait(item, scope)
            case "module" | "macro" | "proc_macro" | "extern_crate":
                pass
            case kind:
                raise ValueError(f"cannot compare {item.name}, which is of the kind {kind}")

    def _bounds(self, part: str, generics: Json, scope: Scope) -> None:
        for predicate in scope.predicates(generics):
            # `?Sized` is the one bound that allows more types instead of fewer.
            (self.guarantees if ": ?" in predicate else self.demands)[part].add(predicate)

    def _parameters(self, item: Item, scope: Scope) -> None:
        generics = item.inner["generics"]
        lifetimes = sum("lifetime" in parameter["kind"] for parameter in generics["params"])
        self.guarantees[""].add(f"has {lifetimes} lifetime parameters")
        for number, parameter in enumerate(type_parameters(generics), 1):
            self.guarantees[""].add(f"has the parameter T{number}")
            if default := scope.default(parameter):
                self.guarantees[""].add(f"T{number} is {default} by default")
            else:
                self.demands[""].add(f"an argument for T{number}")

    def _data_type(self, item: Item, scope: Scope) -> None:
        self._parameters(item, scope)
        own_type = scope.name(item)
        if parameters := ", ".join(scope.parameters.values()):
            own_type += f"<{parameters}>"
        scope.parameters["Self"] = own_type
        if item.kind == "struct":
            self._fields("", item, scope)
        else:
            variants = item.children(item.inner["variants"])
            for one in variants:
                self._item(f"::{one.name}", one, scope)
            if is_exhaustive(item):
                names = ", ".join(sorted(one.name for one in variants))
                self.guarantees[""].add(f"has only the variants {names}")
            # An enum that announces more variants promises numbers only if it mentions them.
            is_numbered = any("repr" in attribute for attribute in item.json["attrs"]) or any(
                one.inner["discriminant"] for one in variants
            )
            is_plain = all(one.inner["kind"] == "plain" for one in variants)
            if is_plain and (is_exhaustive(item) or is_numbered):
                self._discriminants(variants)
        has_public_fields = any("." in part for part in self.guarantees)
        blocks = item.children(item.inner["impls"])
        traits = {
            "!" * block.inner["is_negative"] + scope.path(block.inner["trait"])
            for block in blocks
            if block.inner["trait"] and not block.inner["blanket_impl"]
        }
        if has_public_fields and "core::ops::drop::Drop" not in traits:
            self.guarantees[""].add("has no Drop, so its fields can be moved out")
        if "!core::marker::Sized" not in traits:
            self.guarantees[""].add("is Sized")
        self._implementations(blocks, scope)

    def _discriminants(self, variants: list[Item]) -> None:
        value = -1
        for one in variants:
            explicit = one.inner["discriminant"]
            value = int(explicit["value"]) if explicit else value + 1
            self.guarantees[f"::{one.name}"].add(f"casts to {value}")

    def _fields(self, part: str, item: Item, scope: Scope) -> None:
        shape, it = variant(item.inner["kind"])
        if shape == "tuple":
            ids, has_private = it, None in it
        elif it is None:
            shape, ids, has_private = "unit", [], False
        else:
            shape, ids, has_private = "named", it["fields"], it["has_stripped_fields"]
        fields = item.children(ids)
        for field in fields:
            self.guarantees[f"{part}.{field.name}"].add(scope.type(field.inner))
        if is_exhaustive(item) and not has_private:
            names = ", ".join(sorted(field.name for field in fields))
            self.guarantees[part].add(f"has only the {shape} fields {{{names}}}")

    def _trait(self, item: Item, scope: Scope) -> None:
        self._parameters(item, scope)
        supertraits = " + ".join(scope.bounds(item.inner["bounds"]))
        self.guarantees[""].add(f"supertraits: {supertraits}")
        self.guarantees[""].add(f"{'un' * item.inner['is_unsafe']}safe to implement")
        if item.inner["is_dyn_compatible"]:
            self.guarantees[""].add("can be used with dyn")
        for member in item.children(item.inner["items"]):
            part, it = f"::{member.name}", member.inner
            self._item(part, member, scope)
            # An implementation repeats the bounds, so they must not be relaxed either.
            self.guarantees[part] |= self.demands.pop(part, set())
            # Nor may the result promise more, because the implementations would have to keep that.
            if member.kind == "function":
                self.guarantees[part].add(scope.with_generics(it["generics"]).function(it))
            has_default = (
                it.get("has_body")
                or it.get("value")
                or (member.kind == "assoc_type" and it["type"])
            )
            if not has_default:
                self.demands[""].add(f"implementations to define {member.name}")
        self._implementations(item.children(item.inner["implementations"]), scope)

    def _implementations(self, blocks: list[Item], outer: Scope) -> None:
        for block in blocks:
            it = block.inner
            # A blanket implementation is listed again for every type that it applies to.
            if it["blanket_impl"] or it["is_negative"]:
                continue
            scope = Scope(outer.workspace, outer.names, block.crate)
            scope = scope.with_generics(it["generics"]).with_self(it["for"])
            if it["trait"]:
                self._trait_implementation(block, scope)
                continue
            for member in block.children(it["items"]):
                part = f"::{member.name}"
                self._item(part, member, scope)
                self._bounds(part, it["generics"], scope)
                self.guarantees[part].add(f"belongs to {scope.parameters['Self']}")

    def _trait_implementation(self, block: Item, scope: Scope) -> None:
        trait = scope.path(block.inner["trait"])
        # An implementation of a private trait is of no use to anyone outside.
        definition = scope.workspace.resolve(block.crate, block.inner["trait"]["id"])
        if trait.endswith(UNSTABLE_TRAITS) or (
            isinstance(definition, Item) and definition not in scope.names
        ):
            return
        part = f": impl {trait} for {scope.parameters['Self']}"
        self.guarantees[part].add("exists")
        self._bounds(part, block.inner["generics"], scope)
        for member in block.children(block.inner["items"]):
            if member.kind == "assoc_type":
                self.guarantees[part].add(f"{member.name} = {scope.type(member.inner['type'])}")


def has_constructor(item: Item) -> bool:
    """Whether users can write `S(…)` or `S`, as a value or as a pattern."""
    if item.kind != "struct" or not is_exhaustive(item):
        return False
    shape, fields = variant(item.inner["kind"])
    return shape == "unit" or (shape == "tuple" and None not in fields)


def is_exhaustive(item: Item) -> bool:
    return not any("non_exhaustive" in str(attribute) for attribute in item.json["attrs"])
