//! Finds the items of a file, by the names that the pages use: `struct Node`, `Node::turn`.
//!
//! It relies on rustfmt's indentation instead of parsing, because a file need not be valid Rust
//! between two parts of a diff.

use std::ops::Range;

use super::Problem;

const INDENT: &str = "    ";

struct Item {
    name: String,
    /// Includes the item's documentation and attributes.
    lines: Range<usize>,
}

/// Names the innermost items that the lines in `range` belong to.
pub(crate) fn describe(lines: &[&str], range: Range<usize>) -> String {
    let items = items(lines);
    let mut names = Vec::new();
    for at in range.filter(|&at| !lines[at].is_empty()) {
        let item = items.iter().rfind(|item| item.lines.contains(&at));
        let name = item.map_or("top of the file", |item| &item.name);
        if !names.contains(&name) {
            names.push(name);
        }
    }
    names.join(", ")
}

/// Returns the indexes of the lines of the item `name`, with its documentation and attributes.
/// Fails unless there is exactly one such item.
pub fn item(lines: &[&str], name: &str) -> Result<Range<usize>, Problem> {
    let items = items(lines);
    let found: Vec<&Item> = items.iter().filter(|item| item.name == name).collect();
    let [item] = found[..] else {
        let names: Vec<&str> = items.iter().map(|item| item.name.as_str()).collect();
        return Err(Problem::new(
            format!("the file has {} items named `{name}`", found.len()),
            format!("name one that occurs once: {}", names.join(", ")),
        ));
    };
    Ok(item.lines.clone())
}

/// Inserts `code` after the item `name`. After a method, that is inside its `impl` block.
pub(crate) fn insert_after(text: &str, name: &str, code: &str) -> Result<String, Problem> {
    let mut lines: Vec<&str> = text.lines().collect();
    let end = item(&lines, name)?.end;
    lines.splice(end..end, ["", code.trim_end()]);
    Ok(lines.iter().flat_map(|line| [line, "\n"]).collect())
}

/// Returns the items in the order in which they begin.
fn items(lines: &[&str]) -> Vec<Item> {
    let mut items = Vec::new();
    let mut self_type = None;
    for (at, line) in lines.iter().enumerate() {
        // A table of a manifest. The next one takes precedence from its own first line on.
        if line.starts_with('[') {
            let (name, lines) = ((*line).to_owned(), at..lines.len());
            items.push(Item { name, lines });
        }
        let indent = if line.starts_with(INDENT) { INDENT } else { "" };
        let Some((keyword, name)) = declaration(&line[indent.len()..]) else {
            continue;
        };
        if indent.is_empty() {
            self_type = name.rsplit(' ').next().filter(|_| keyword == "impl");
        }
        let name = match (indent, keyword, self_type) {
            (INDENT, "fn", Some(self_type)) => format!("{self_type}::{name}"),
            (INDENT, ..) => continue,
            (_, "use", _) => "imports".to_owned(),
            (_, "mod", _) if line.ends_with(';') => "modules".to_owned(),
            _ => format!("{keyword} {name}"),
        };
        let is_last = |line: &&str| match keyword {
            "const" | "type" | "use" => line.ends_with(';'),
            _ => line.ends_with([';', '}']) && line.len() - line.trim_start().len() == indent.len(),
        };
        let last = lines[at..].iter().position(is_last);
        let end = last.map_or(lines.len(), |last| at + last + 1);
        let above = lines[..at].iter().rev().map(|line| line.trim_start());
        let attached = above.take_while(|line| line.starts_with("///") || line.starts_with("#["));
        let lines = at - attached.count()..end;
        items.push(Item { name, lines });
    }
    items
}

/// Returns the keyword and the name of the item that begins on this line.
fn declaration(mut line: &str) -> Option<(&str, &str)> {
    for modifier in ["pub ", "pub(crate) ", "pub(super) ", "async "] {
        line = line.strip_prefix(modifier).unwrap_or(line);
    }
    if line.starts_with("impl<") {
        let name = line.split_once("> ")?.1.split(['<', '{']).next()?;
        return Some(("impl", name.trim_end()));
    }
    let (keyword, rest) = line.split_once(' ')?;
    let name = match keyword {
        "impl" => rest.split(" {").next(),
        "const" | "enum" | "fn" | "mod" | "struct" | "trait" | "type" | "use" => {
            rest.split([' ', '(', '<', ':', ';']).next()
        }
        // These are in a `.proto` file.
        "message" | "service" => rest.strip_suffix(" {"),
        _ => None,
    };
    Some((keyword, name?))
}

#[cfg(test)]
mod tests {
    use super::*;

    const FILE: &str = "use a::{\n    B,\n};\n\nimpl B {\n    /// Doc.\n    pub fn f() {\n        \
                        g();\n    }\n}\n\nfn g() {}\n";

    #[test]
    fn lines_are_named_after_their_innermost_items() {
        let lines: Vec<&str> = FILE.lines().collect();
        assert_eq!(describe(&lines, 1..4), "imports");
        assert_eq!(describe(&lines, 5..9), "B::f");
        assert_eq!(describe(&lines, 9..12), "impl B, fn g");
        assert_eq!(describe(&["[a]", "[b]", "c = 1"], 2..3), "[b]");
        let generic = ["impl<S: T> A<S> {", "    pub(super) fn f() {}", "}"];
        assert_eq!(describe(&generic, 1..2), "A::f");
    }

    #[test]
    fn code_after_a_method_stays_in_its_block() {
        let insert = |name| insert_after(FILE, name, "    fn h() {}\n").map_err(|it| it.what);
        assert!(
            insert("B::f")
                .unwrap()
                .contains("    }\n\n    fn h() {}\n}\n")
        );
        assert!(insert("B::g").unwrap_err().contains("0 items"));
    }
}
