//! Puts a stage's task and hints into the student's programming language.
//!
//! A `task.toml` uses Rust's names, which are respelled: `io.save_entries` becomes
//! `self.io.save_entries` or `r.io.SaveEntries`. Where more than that differs, it has
//! `<<Rust|Python|Go>>`, and the alternative is shown as it is written.

use super::Language;

/// How a language differs from Rust in a hint.
#[derive(Debug)]
pub(super) struct Wording {
    /// Its position in `<<Rust|Python|Go>>`.
    alternative: usize,
    respell: fn(&str) -> String,
}

const RUST: Wording = Wording {
    alternative: 0,
    respell: str::to_owned,
};
pub(super) const PYTHON: Wording = Wording {
    alternative: 1,
    respell: python_name,
};
pub(super) const GO: Wording = Wording {
    alternative: 2,
    respell: go_name,
};

/// A stage's `text` for a student of `language`, or of Rust if there is none.
pub(crate) fn translated(text: &str, language: Option<&Language>) -> String {
    let wording = language.map_or(&RUST, |it| &it.wording);
    let mut result = String::new();
    for part in text.split("<<") {
        let (alternatives, shared) = part.split_once(">>").unwrap_or(("", part));
        result.extend(alternatives.split('|').nth(wording.alternative));
        for word in shared.split_inclusive(ends_name) {
            let name = word.trim_end_matches(ends_name);
            result += &(wording.respell)(name);
            result += &word[name.len()..];
        }
    }
    result
}

/// A name includes its dots, as in `request.term`.
fn ends_name(character: char) -> bool {
    !character.is_alphanumeric() && !matches!(character, '_' | '.')
}

/// In Rust, `io` is an argument. The other starters keep it in a field.
fn python_name(name: &str) -> String {
    if name.starts_with("io.") {
        format!("self.{name}")
    } else {
        name.to_owned()
    }
}

/// Camel case. What follows a dot is exported by the library, unless it is the engine's own.
fn go_name(name: &str) -> String {
    let name = python_name(name);
    let (receiver, path) = name
        .strip_prefix("self.")
        .map_or(("", &*name), |it| ("r.", it));
    let (mut result, mut is_capital) = (receiver.to_owned(), false);
    for character in path.chars() {
        match character {
            '_' => {}
            _ if is_capital => result.push(character.to_ascii_uppercase()),
            _ => result.push(character),
        }
        is_capital = matches!(character, '_' | '.');
    }
    result
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::course::LANGUAGES;
    use crate::course::{Task, built_in_course};

    fn text_of(stage: &Task) -> String {
        format!("{} {}", stage.about.asks, stage.about.hints.join(" "))
    }

    #[test]
    fn every_choice_has_an_alternative_for_each_language() {
        for stage in built_in_course() {
            for part in text_of(&stage).split("<<").skip(1) {
                let count = part.split_once(">>").map(|it| it.0.split('|').count());
                assert_eq!(count, Some(1 + LANGUAGES.len()), "{part}");
            }
        }
    }

    #[test]
    fn hints_use_only_the_syntax_and_the_names_of_the_language() {
        for language in &LANGUAGES {
            for stage in built_in_course() {
                let text = translated(&text_of(&stage), Some(language));
                for rust in [
                    "::", "&", "Some(", "Vec", ".len()", ".clone()", "Rust", ">>",
                ] {
                    assert!(!text.contains(rust), "{rust} in {text}");
                }
                let mut code = language.solution_up_to(stage.about.number);
                code.extend(language.library.iter().map(|it| it.1));
                let known: Vec<_> = code.split(|it| ends_name(it) || it == '.').collect();
                let is_code = |word: &&str| {
                    word.contains(['.', '_']) || word.chars().skip(1).any(char::is_uppercase)
                };
                let words = text.split(ends_name).map(|it| it.trim_end_matches('.'));
                for name in words.filter(is_code).flat_map(|it| it.split('.')) {
                    assert!(known.contains(&name), "{} lacks {name}", language.file);
                }
            }
        }
    }
}
