//! Compares Rust files by their code: comments, layout and imports do not count.
//!
//! A starter file therefore still counts as untouched if the student adds their name in a comment,
//! formats the file or lets the editor add an import.

use proc_macro2::{Delimiter, TokenStream, TokenTree};

/// Whether two files have the same code.
pub(crate) fn is_same(one: &str, other: &str) -> bool {
    significant(&tokens(one)) == significant(&tokens(other))
}

/// The code that `is_same` compares, without white space.
pub(crate) fn essence(text: &str) -> String {
    significant(&tokens(text)).concat()
}

/// Whether two files have the same text, including comments. Only white space and the comments at
/// the very top of each file are ignored.
pub(crate) fn is_copy(one: &str, other: &str) -> bool {
    let words = |text: &'_ str| {
        let is_above = |line: &&str| line.trim().is_empty() || line.trim().starts_with("//");
        let lines = text.lines().skip_while(is_above);
        lines
            .flat_map(str::split_whitespace)
            .map(str::to_owned)
            .collect::<Vec<_>>()
    };
    words(one) == words(other)
}

/// The names that a file makes public: functions, types and fields.
pub(crate) fn public_names(text: &str) -> Vec<String> {
    let tokens = tokens(text);
    let public = (0..tokens.len()).filter(|at| tokens[*at] == "pub");
    let names = public.filter_map(|at| {
        let rest = &tokens[at + 1..];
        let is_name = |it: &&String| is_word(it) && !ITEMS.contains(&it.as_str());
        // `pub(crate)` is not public.
        let name = rest.iter().find(is_name).cloned();
        name.filter(|_| rest[0] != "(")
    });
    names.collect()
}

/// The keywords that can come between `pub` and a name.
const ITEMS: [&str; 8] = [
    "async", "const", "enum", "fn", "static", "struct", "trait", "type",
];

/// Whether a file has each of these words somewhere in its code.
pub(crate) fn has_words(text: &str, words: &[impl AsRef<str>]) -> bool {
    let tokens = tokens(text);
    words
        .iter()
        .all(|word| tokens.iter().any(|it| it == word.as_ref()))
}

/// Returns the tokens that matter in a comparison. Omits imports and the trailing commas that a
/// formatter adds. Also omits `todo!` messages, because they differ between versions of a starter.
fn significant(tokens: &[String]) -> Vec<&str> {
    let mut kept: Vec<&str> = Vec::new();
    let mut tokens = tokens.iter().map(String::as_str);
    while let Some(token) = tokens.next() {
        match token {
            "use" => drop(tokens.by_ref().find(|token| *token == ";")),
            _ if token.starts_with('"') && kept.ends_with(&["todo", "!", "("]) => {}
            ")" | "]" | "}" if kept.last() == Some(&",") => {
                kept.pop();
                kept.push(token);
            }
            _ => kept.push(token),
        }
    }
    kept
}

/// Splits code into tokens, without comments. Of code that does not lex, such as code with an
/// unclosed bracket, it returns only the words, which are enough to recognise the task.
fn tokens(text: &str) -> Vec<String> {
    let Ok(stream) = text.parse::<TokenStream>() else {
        return text
            .split(|it| !is_of_word(it))
            .map(str::to_owned)
            .collect();
    };
    // Not recursive, because a submission can nest its brackets to any depth.
    let (mut tokens, mut groups) = (Vec::<String>::new(), vec![(stream.into_iter(), "")]);
    while let Some((trees, _)) = groups.last_mut() {
        match trees.next() {
            Some(TokenTree::Group(group)) => {
                let (open, close) = match group.delimiter() {
                    Delimiter::Parenthesis => ("(", ")"),
                    Delimiter::Bracket => ("[", "]"),
                    Delimiter::Brace | Delimiter::None => ("{", "}"),
                };
                tokens.push(open.to_owned());
                groups.push((group.stream().into_iter(), close));
            }
            Some(tree) => tokens.push(tree.to_string()),
            None => tokens.extend(groups.pop().map(|(_, close)| close.to_owned())),
        }
        // The lexer turns a doc comment into `#[doc = "…"]` or `#![doc = "…"]`.
        if let [.., before, open, name, equals, _, close] = &tokens[..]
            && [open, name, equals, close] == ["[", "doc", "=", "]"]
        {
            tokens.truncate(tokens.len().saturating_sub(6 + usize::from(before == "!")));
        }
    }
    tokens
}

fn is_word(text: &str) -> bool {
    text.starts_with(is_of_word)
}

pub(crate) fn is_of_word(letter: char) -> bool {
    letter.is_alphanumeric() || letter == '_'
}

#[cfg(test)]
mod tests {
    use super::*;

    const CODE: &str = "//! Title.\nuse a::b;\n\n/// Adds.\npub fn add(one: u8, more: u8) -> u8 {\n    \
                        print(\"// no comment\", '\"', one); // a comment\n    one + more\n}\n";

    #[test]
    fn comments_layout_and_imports_do_not_count() {
        let same = "// Anna\nuse a::{b, c};\nuse d;\npub fn add(\n    one: u8,\n    more: u8,\n) -> u8 \
                    { /* a /* nested */ one */ print(\"// no comment\", '\"', one,); one+more }";
        assert!(is_same(CODE, same));
        for (piece, other) in [
            ("one + more", "one - more"),
            ("// no comment", "// no"),
            ("fn add", "fn  sub"),
            ("one: u8", "one: u8, two: u8"),
        ] {
            assert!(CODE.contains(piece));
            assert!(!is_same(CODE, &CODE.replace(piece, other)), "{piece}");
        }
    }

    #[test]
    fn a_starter_of_an_earlier_version_is_still_the_starter() {
        let starter = "fn f(it: &str) {\n    todo!(\"f: do it\")\n}\n";
        assert!(is_same(starter, &starter.replace("do it", "do this")));
        let answer = starter.replace("todo!", "print");
        assert!(!is_same(&answer, &answer.replace("do it", "do this")));
    }

    #[test]
    fn a_copy_has_the_same_comments_too() {
        let named = format!("// Anna\n{}", CODE.replace("    ", "\t"));
        assert!(is_copy(CODE, &named));
        assert!(!is_copy(CODE, &CODE.replace("// a comment", "")));
    }

    #[test]
    fn functions_types_and_fields_are_names() {
        let text = "pub const fn f() {}\nfn g() {}\n// pub fn h() {}\n#[derive(Debug)]\n\
                    pub struct S {\n    pub field: u8,\n    pub(crate) inner: u8,\n    own: u8,\n}\n";
        assert_eq!(public_names(text), ["f", "S", "field"]);
        assert!(has_words(text, &["S", "g"]));
        assert!(!has_words(text, &["S", "h"]));
    }

    #[test]
    fn code_that_does_not_lex_still_has_its_words() {
        for end in ["/* a", "\"a\\", "{", ")"] {
            let broken = format!("{CODE}{end}");
            assert!(has_words(&broken, &["add", "more"]), "{end}");
            assert!(!is_same(CODE, &broken), "{end}");
        }
    }
}
