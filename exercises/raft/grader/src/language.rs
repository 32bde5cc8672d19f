//! Fits advice to the engine's language.
//!
//! Advice is written without any language's syntax, and with the names of the protocol, which are
//! also those in Rust. This module has the exceptions.

use std::sync::OnceLock;

/// A worker has one engine. This is unset if that engine is compiled in.
static OF_PROGRAM: OnceLock<Language> = OnceLock::new();

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Language {
    Rust,
    Python,
    Go,
    Unknown,
}

/// Guesses the engine's language from the command that starts it, for the rest of this process.
#[cfg_attr(not(feature = "programs"), allow(dead_code))]
pub(crate) fn set_from_command(command: &str) {
    OF_PROGRAM.get_or_init(|| Language::of_command(command));
}

impl Language {
    pub(crate) fn of_engine() -> Self {
        OF_PROGRAM.get().copied().unwrap_or(Language::Rust)
    }

    /// The last word that tells decides, because `cd go && ...` may come before it.
    fn of_command(command: &str) -> Self {
        let of_word = |word: &str| {
            let name = word.rsplit(['/', '\\']).next()?.trim_end_matches(".exe");
            let unversioned = name.trim_end_matches(|it: char| it.is_ascii_digit() || it == '.');
            // The extension of a file, or the whole name of a program.
            match unversioned.rsplit('.').next()? {
                "python" | "pypy" | "py" => Some(Language::Python),
                "go" => Some(Language::Go),
                "cargo" => Some(Language::Rust),
                _ => None,
            }
        };
        let mut words = command.rsplit([' ', '"', '\'', ';', '&']);
        words.find_map(of_word).unwrap_or(Language::Unknown)
    }

    /// Spells the methods and fields in `advice` as the language's starter does.
    pub(crate) fn respell(self, advice: &str) -> String {
        match self {
            Language::Rust | Language::Unknown => advice.to_owned(),
            Language::Python => advice.replace("`start`", "`__init__`"),
            Language::Go => {
                let mut text = String::new();
                for piece in advice.split_inclusive(|it| !is_in_name(it)) {
                    let name = piece.trim_end_matches(|it| !is_in_name(it));
                    text += &go_name(name, &text);
                    text += &piece[name.len()..];
                }
                text
            }
        }
    }

    /// The usual reasons why two runs with the same inputs differ.
    pub(crate) fn nondeterminism(self) -> &'static str {
        match self {
            Language::Rust => {
                "The engine iterates over a HashMap or HashSet, whose order is random: use BTreeMap \
                 and BTreeSet. Or it uses threads, a static variable, or a clock or random numbers \
                 in place of io.now and io.random."
            }
            Language::Python => {
                "The engine uses the module random or time: call self.io.random(range(low, high)) \
                 and self.io.now() instead. Or it uses threads, or keeps state in a global \
                 variable, a class attribute or a default argument, which all nodes share."
            }
            Language::Go => {
                "The engine uses the package rand or time in place of io.Random and io.Now. Or it \
                 ranges over a map: the order of a map in Go is random, so loop over peers, or sort \
                 the keys. Or it uses goroutines or a global variable."
            }
            Language::Unknown => {
                "The engine reads a clock or draws random numbers of its own: use only the `now` \
                 and the `seed` of each call. Or it iterates over a map or set whose order is \
                 random, or uses threads or a global variable."
            }
        }
    }
}

fn is_in_name(letter: char) -> bool {
    letter.is_ascii_alphanumeric() || letter == '_'
}

/// The spelling in Go of a word that follows the text `before`. An ordinary word stays as it is.
fn go_name(name: &str, before: &str) -> String {
    let is_exported = match name {
        "current_term" | "voted_for" | "commit_index" | "last_applied" | "next_index"
        | "match_index" => false,
        "tick" | "receive" | "request" | "compact" | "term" => before.ends_with('`'),
        _ => name.contains('_') || before.ends_with("io."),
    };
    let parts = name.split('_').enumerate();
    parts
        .map(|(place, part)| match part.split_at_checked(1) {
            Some((first, rest)) if is_exported || place > 0 => first.to_uppercase() + rest,
            _ => part.to_owned(),
        })
        .collect()
}

#[cfg(test)]
mod tests {
    use super::Language::{self, Go, Python, Rust, Unknown};

    #[test]
    fn the_command_tells_the_language() {
        for (command, language) in [
            ("/usr/bin/python3.11 -m raft", Python),
            (r#""C:\Program Files\python.exe" -m raft"#, Python),
            ("cd go && uv run raft.py", Python),
            ("go run .", Go),
            ("go build -o raft && ./raft", Go),
            ("cargo run -q", Rust),
            ("node /home/go/raft.js", Unknown),
            ("./algo", Unknown),
        ] {
            assert_eq!(Language::of_command(command), language, "{command}");
        }
    }

    #[test]
    fn advice_has_the_names_of_the_starter() {
        assert_eq!(
            Go.respell(
                "In `request`, not `start`: io.reply to a request, voted_for, save_entries."
            ),
            "In `Request`, not `start`: io.Reply to a request, votedFor, SaveEntries."
        );
        assert_eq!(Python.respell("start in `start`"), "start in `__init__`");
    }
}
