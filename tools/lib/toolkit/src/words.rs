//! Wraps text for the terminal.

use unicode_width::UnicodeWidthStr as _;

/// The maximum width of a wrapped line, in columns. Only a single long word can exceed it.
const WIDTH: usize = 84;

/// The width of the terminal in columns, but at least 80 and at most 120. It is 80 if the output
/// does not go to a terminal, and on Windows.
pub fn columns() -> usize {
    const MIN: usize = 80;
    #[cfg(unix)]
    const MAX: usize = 120;
    #[cfg(unix)]
    if let Ok(size) = rustix::termios::tcgetwinsize(std::io::stdout()) {
        return usize::from(size.ws_col).clamp(MIN, MAX);
    }
    MIN
}

/// The width of a text in terminal columns. A combining accent takes none, and a Chinese character
/// takes two.
pub fn width(text: &str) -> usize {
    text.width()
}

/// Wraps the lines of a text at spaces, and indents them.
pub fn indented(text: &str, indent: usize) -> String {
    let margin = " ".repeat(indent);
    let lines = text
        .trim_end()
        .lines()
        .flat_map(|line| wrap(line, WIDTH - indent));
    let lines = lines.map(|line| match line.as_str() {
        "" => line,
        _ => format!("{margin}{line}"),
    });
    lines.collect::<Vec<_>>().join("\n")
}

/// Wraps a line. Continuation lines keep the original indentation, which matters for lists and
/// code.
fn wrap(line: &str, width: usize) -> Vec<String> {
    if line.width() <= width || line.trim().is_empty() {
        return vec![line.to_owned()];
    }
    let indent = " ".repeat(line.len() - line.trim_start().len());
    let lines = break_lines(line, |it| indent.len() + it.width() <= width);
    lines.iter().map(|it| format!("{indent}{it}")).collect()
}

/// Breaks text at spaces into the longest lines that fit. A longer word gets its own line.
pub fn break_lines(text: &str, fits: impl Fn(&str) -> bool) -> Vec<String> {
    let mut lines: Vec<String> = Vec::new();
    for word in text.split_whitespace() {
        match lines.last_mut() {
            Some(line) if fits(&format!("{line} {word}")) => {
                line.push(' ');
                line.push_str(word);
            }
            _ => lines.push(word.to_string()),
        }
    }
    lines
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn long_lines_are_broken_at_spaces_and_lose_no_word() {
        let text = "word ".repeat(60);
        let broken = indented(&text, 4);
        assert!(broken.lines().count() > 1);
        assert!(
            broken
                .lines()
                .all(|line| line.len() <= WIDTH && line.starts_with("    word"))
        );
        assert_eq!(broken.split_whitespace().count(), 60);
    }

    #[test]
    fn accents_take_no_column_and_chinese_characters_take_two() {
        for (text, columns) in [("Jose", 4), ("José", 4), ("Jose\u{301}", 4), ("李明", 4)] {
            assert_eq!(super::width(text), columns, "{text}");
        }
    }

    #[test]
    fn short_lines_stay_as_they_are() {
        assert_eq!(indented("a\n  b  c\n\nd\n", 2), "  a\n    b  c\n\n  d");
    }

    #[test]
    fn a_word_that_is_too_long_is_not_broken() {
        let word = "x".repeat(100);
        assert_eq!(indented(&word, 0), word);
    }
}
