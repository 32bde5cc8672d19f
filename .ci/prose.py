"""Removes the prose from a file, for the suites that do not read it."""

import re
import tomllib
from contextlib import suppress
from functools import cache

# The blank line before a fence decides whether it is part of an HTML block.
FENCE = r"(?:^[ >]*\n)?^([ >]{0,3})(`{3,})[^`\n]*\n(?:(?!.*\2).*\n)*\1\2$"
# All that the tools and their tests look for in a page.
CODE = [
    FENCE,
    r"\A.+|^#.*|^.*(?:## |\{\{|<!--|-->).*|\{#.*?\}",  # headings, directives, comments and ids
    r"<[/!?a-zA-Z][^>\n]*>?(?:\n[ >]*$)?",  # HTML can hide a listing from `cargo book follow`
    r"\*\*Minutes:\*\* \d*|(?:cargo )?exercise check [\w.]+",  # catalogue, `cargo exercise verify`
    r"\*\*This page is optional\.\*\*",  # the tests of `cargo start`
    r"playground\.md#p[^)\n]*\)?|scenes/\S+ ?",  # the playground's tests
    r"^(?:→ |← ).*",  # the suite grader
]
# With a fence or a directive whose end these patterns cannot find, the whole page counts.
UNCLEAR = r"```|~~~|\{\{(?!#run )[^}]*\n"


@cache
def without_prose(name: str, content: bytes) -> bytes:
    """Returns a page's code, a task without its hints' wording, or nothing of a README."""
    with suppress(ValueError, KeyError):
        if name.startswith("book/src/") and name.endswith(".md"):
            text = content.decode()
            if not re.search(UNCLEAR, re.sub(FENCE, "", text, flags=re.M)):
                return "\0".join(it[0] for it in re.finditer("|".join(CODE), text, re.M)).encode()
        elif name.endswith("/task.toml"):
            task = tomllib.loads(content.decode())
            if isinstance(task["hints"], list):
                return ascii(task | {"hints": [type(it) is str for it in task["hints"]]}).encode()
        elif name.endswith("/README.md"):
            return b""
    return content
