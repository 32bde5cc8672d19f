//! Edits of a solution. Wrong answers to tasks and mistakes in the course are stored as edits.
//!
//! An edit is a list of `[old, new]` pairs, which are applied in order. Each `old` must occur
//! exactly once. White space is not compared, so an edit still applies after `rustfmt` has run.

use std::fmt;

use catalogue::Replacement;

/// The error for a text to replace that does not occur exactly once.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct Mismatch<'a> {
    old: &'a str,
    occurrences: usize,
}

impl fmt::Display for Mismatch<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.occurrences {
            0 => f.write_str("does not apply. This text is not in the solution")?,
            many => write!(
                f,
                "is ambiguous. This text must occur once in the solution, but occurs {many} times"
            )?,
        }
        write!(f, ":\n{}", self.old.trim_end())
    }
}

/// Returns the edited solution.
pub(crate) fn apply<'a>(solution: &str, edit: &'a [Replacement]) -> Result<String, Mismatch<'a>> {
    edit.iter()
        .try_fold(solution.to_owned(), |text, [old, new]| {
            replace(text, old, new)
        })
}

fn replace<'a>(mut text: String, old: &'a str, new: &str) -> Result<String, Mismatch<'a>> {
    let is_visible = |letter: &char| !letter.is_whitespace();
    let letters: Vec<_> = text.char_indices().filter(|it| is_visible(&it.1)).collect();
    let wanted: Vec<_> = old.chars().filter(is_visible).collect();
    let found: Vec<_> = letters
        .windows(wanted.len().max(1))
        .filter(|window| window.iter().map(|it| &it.1).eq(&wanted))
        .collect();
    let [window] = found[..] else {
        let occurrences = found.len();
        return Err(Mismatch { old, occurrences });
    };
    let ((first, _), (last, letter)) = (window[0], window[window.len() - 1]);
    text.replace_range(first..last + letter.len_utf8(), new);
    Ok(text)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn edited(text: &str, pairs: &[[&str; 2]]) -> Result<String, usize> {
        let edit: Vec<_> = pairs.iter().map(|pair| pair.map(str::to_owned)).collect();
        apply(text, &edit).map_err(|mismatch| mismatch.occurrences)
    }

    #[test]
    fn an_edit_ignores_white_space_and_must_be_unambiguous() {
        assert_eq!(edited("a(\n  é) c", &[["a(é)", "x"]]).unwrap(), "x c");
        assert_eq!(edited("a a", &[["a", "x"]]), Err(2));
        assert_eq!(edited("a", &[["b", "x"]]), Err(0));
        assert_eq!(edited("a", &[[" ", "x"]]), Err(0));
    }

    #[test]
    fn each_pair_applies_to_the_result_of_the_one_before() {
        assert_eq!(edited("a b", &[["a", ""], ["b", "b a"]]).unwrap(), " b a");
        assert_eq!(edited("a b", &[["b", "b a"], ["a", ""]]), Err(2));
    }
}
