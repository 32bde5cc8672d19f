"""Writes types and signatures in a form that changes only if their meaning does.

Type aliases and `Self` are expanded, type parameters are numbered, and the names of arguments are
left out. Of a lifetime, it only matters whether it is `'static`.
"""

import re
from dataclasses import dataclass, field, replace

from rustdoc import Crate, Foreign, Item, Json, Workspace, variant


@dataclass(frozen=True)
class Scope:
    """The place where a type is written."""

    workspace: Workspace
    # The name of each public item, which is the same before and after it has moved.
    names: dict[Item, str]
    crate: Crate
    # What each generic parameter, and `Self`, stands for.
    parameters: dict[str, str] = field(default_factory=dict)

    def with_generics(self, generics: Json) -> "Scope":
        first = len(self.parameters.keys() - {"Self"}) + 1
        names = [parameter["name"] for parameter in type_parameters(generics)]
        numbered = {name: f"T{number}" for number, name in enumerate(names, first)}
        return replace(self, parameters=self.parameters | numbered)

    def with_self(self, type: Json) -> "Scope":
        return replace(self, parameters=self.parameters | {"Self": self.type(type)})

    def name(self, item: Item | Foreign) -> str:
        return item.path if isinstance(item, Foreign) else self.names.get(item, item.name)

    def lifetime(self, name: str | None) -> str:
        return "'static" if name and self.parameters.get(name, name) == "'static" else "'_"

    def type(self, type: Json, implied: str = "'static") -> str:
        """`implied` is the lifetime that a `dyn Trait` has in this place, unless it names one."""
        if type is None:
            return "()"
        kind, it = variant(type)
        match kind:
            case "resolved_path":
                return self.path(it)
            case "generic":
                return self.parameters.get(it, str(it))
            case "primitive":
                return str(it)
            case "infer":
                return "_"
            case "tuple":
                return f"({', '.join(map(self.type, it))}{',' * (len(it) == 1)})"
            case "slice":
                return f"[{self.type(it)}]"
            case "array":
                return f"[{self.type(it['type'])}; {self.parameters.get(it['len'], it['len'])}]"
            case "borrowed_ref":
                lifetime = self.lifetime(it["lifetime"])
                qualifiers = "'static " * (lifetime == "'static") + "mut " * it["is_mutable"]
                return f"&{qualifiers}{self.type(it['type'], lifetime)}"
            case "raw_pointer":
                return f"*{'mut' if it['is_mutable'] else 'const'} {self.type(it['type'])}"
            case "function_pointer":
                return self.function(it)
            case "impl_trait":
                return f"impl {' + '.join(self.bounds(it))}"
            case "dyn_trait":
                bounds = sorted(self.path(one["trait"]) for one in it["traits"])
                if it["lifetime"] and self.lifetime(it["lifetime"]) != implied:
                    bounds.append(self.lifetime(it["lifetime"]))
                return f"dyn {' + '.join(bounds)}"
            case "qualified_path":
                return f"{self.type(it['self_type'])}::{it['name']}{self.arguments(it['args'])}"
        raise ValueError(f"rustdoc wrote an unknown kind of type: {kind}")

    def path(self, path: Json) -> str:
        item = self.workspace.resolve(self.crate, path["id"])
        if isinstance(item, Foreign) or item.kind != "type_alias":
            return self.name(item) + self.arguments(path["args"])
        arguments = path["args"]["angle_bracketed"] if path["args"] else {"args": []}
        given = self._positional(arguments)
        # Lifetime parameters come first, and their arguments can be left out.
        names = [parameter["name"] for parameter in item.inner["generics"]["params"]]
        lifetimes = dict(zip(names, self._lifetimes(arguments), strict=False))
        alias = replace(self, crate=item.crate, parameters=lifetimes)
        for position, parameter in enumerate(type_parameters(item.inner["generics"])):
            is_given = position < len(given)
            value = given[position] if is_given else alias.default(parameter)
            alias.parameters[parameter["name"]] = value or "_"
        return alias.type(item.inner["type"])

    def default(self, parameter: Json) -> str | None:
        kind, it = variant(parameter["kind"])
        if it["default"] is None:
            return None
        return self.type(it["default"]) if kind == "type" else str(it["default"])

    def arguments(self, arguments: Json) -> str:
        if arguments is None:
            return ""
        kind, it = variant(arguments)
        if kind == "parenthesized":
            return f"({', '.join(map(self.type, it['inputs']))}) -> {self.type(it['output'])}"
        texts = self._lifetimes(it) + self._positional(it)
        texts += sorted(map(self._constraint, it["constraints"]))
        return f"<{', '.join(texts)}>" if texts else ""

    def _lifetimes(self, arguments: Json) -> list[str]:
        texts = [self.lifetime(it) for k, it in map(variant, arguments["args"]) if k == "lifetime"]
        # `Line` and `Line<'_>` are the same type.
        return texts if "'static" in texts else []

    def _positional(self, arguments: Json) -> list[str]:
        return [self._term(one) for one in arguments["args"] if variant(one)[0] != "lifetime"]

    def _term(self, term: Json) -> str:
        kind, it = variant(term)
        if kind == "type":
            return self.type(it)
        return self.parameters.get(it["expr"], str(it["expr"])) if it else "_"

    def _constraint(self, constraint: Json) -> str:
        kind, it = variant(constraint["binding"])
        if kind == "equality":
            return f"{constraint['name']} = {self._term(it)}"
        return f"{constraint['name']}: {' + '.join(self.bounds(it))}"

    def bounds(self, bounds: Json) -> list[str]:
        texts = []
        for kind, it in map(variant, bounds):
            if kind == "trait_bound":
                texts.append("?" * (it["modifier"] == "maybe") + self.path(it["trait"]))
            elif kind == "use":
                captured = (self.parameters.get(name, "'_") for _, name in map(variant, it))
                texts.append(f"use<{', '.join(sorted(captured))}>")
            elif it == "'static":
                texts.append(it)
        return sorted(texts)

    def predicates(self, generics: Json) -> set[str]:
        """The bounds on generic parameters, whether they are inline or in a `where` clause."""
        bounded = [
            ({"generic": parameter["name"]}, parameter["kind"]["type"]["bounds"])
            for parameter in type_parameters(generics)
            if "type" in parameter["kind"]
        ]
        for kind, it in map(variant, generics["where_predicates"]):
            if kind == "bound_predicate":
                bounded.append((it["type"], it["bounds"]))
        return {f"{self.type(type)}: {one}" for type, all in bounded for one in self.bounds(all)}

    def function(self, function: Json) -> str:
        qualifier = "async " * function["header"]["is_async"]
        return f"{qualifier}{self.call(function)} -> {self.type(function['sig']['output'])}"

    def call(self, function: Json) -> str:
        """The signature without the result."""
        count = len(type_parameters(function["generics"])) if "generics" in function else 0
        generics = f"<{', '.join('_' * count)}>" if count else ""
        inputs = ", ".join(
            "self: " * (name == "self") + self.type(type)
            for name, type in function["sig"]["inputs"]
        )
        return f"{'unsafe ' * function['header']['is_unsafe']}fn{generics}({inputs})"

    def results(self, function: Json) -> set[str]:
        """Each type that a caller can take the result for."""
        output = function["sig"]["output"]
        text = self.type(output)
        if function["header"]["is_async"]:
            return {f"impl core::future::future::Future<Output = {text}>"}
        if text.startswith("impl "):
            return {f"impl {bound}" for bound in self.bounds(output["impl_trait"])}
        return {text, re.sub("^&'static ", "&", text)}


def type_parameters(generics: Json) -> list[Json]:
    """The type and const parameters, without those that stand for an `impl Trait` argument."""
    return [
        parameter
        for parameter in generics["params"]
        if "lifetime" not in parameter["kind"]
        and not variant(parameter["kind"])[1].get("is_synthetic")
    ]
