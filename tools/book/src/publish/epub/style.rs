//! The styles of the EPUB. Its pages have a stylesheet of their own, because the site's is made
//! for browsers. Its figures follow the site's rules, with each variable replaced by its value in
//! the light theme.

use std::collections::BTreeMap;
use std::fmt::Write;
use std::fs;
use std::sync::LazyLock;

use anyhow::{Context, Result};
use regex::{Captures, Regex};
use walkdir::WalkDir;

use crate::playground;
use crate::publish::Book;

const BASE: &str = include_str!("base.css");
const FIGURE_OVERRIDES: &str = include_str!("figure/overrides.css");

/// The theme's files with rules for the inside of figures.
const FIGURE_FILES: &[&str] = &["diagram.css", "figure.css"];

/// A line of code with more indentation continues at the margin, where there is room.
const MAX_INDENT: u8 = 25;

/// The width of a monospaced character, in `em`. Few e-readers know the unit `ch`.
const COLUMN: f64 = 0.6;

/// The CSS classes of mdBook's other themes. Rules for these classes do not apply to the light
/// theme.
const OTHER_THEMES: &[&str] = &[".ayu", ".coal", ".navy", ".rust"];

/// The maximum nesting depth of variable references. This limit prevents an infinite loop if
/// variables refer to each other.
const MAX_DEPTH: usize = 8;

/// Returns the pages' stylesheet.
pub(super) fn sheet() -> String {
    let mut sheet = BASE.to_string();
    for indent in 0..=MAX_INDENT {
        let hang = f64::from(indent + 2) * COLUMN;
        // Writing to a String cannot fail.
        let _ = writeln!(
            sheet,
            "span[style=\"--indent:{indent}\"] \
             {{ padding-left: {hang:.1}em; text-indent: -{hang:.1}em; }}"
        );
    }
    sheet
}

/// The site's rules for figures, and the values of its variables.
#[derive(Debug, Default)]
pub(super) struct Style {
    figures: String,
    values: BTreeMap<String, String>,
}

impl Style {
    pub(super) fn read(book: &Book<'_>) -> Result<Self> {
        let html = book.config.html_config().unwrap_or_default();
        let mut style = Self::default();
        style.add_variables(&in_light(&variables_of_mdbook(book)?));
        let mut figures = String::new();
        // An EPUB has no live clusters.
        let files = html.additional_css.iter();
        for file in files.filter(|file| !file.starts_with(playground::THEME)) {
            let text = fs::read_to_string(book.root.join(file))
                .with_context(|| format!("cannot read {}", file.display()))?;
            let css = in_light(&text);
            style.add_variables(&css);
            if FIGURE_FILES.iter().any(|name| file.ends_with(name)) {
                figures.push_str(&css);
            }
        }
        style.add_variables(FIGURE_OVERRIDES);
        style.figures = style.resolve(&(figures + FIGURE_OVERRIDES));
        Ok(style)
    }

    pub(super) fn for_figures(&self) -> &str {
        &self.figures
    }

    /// Replaces each variable with its value or its fallback. A variable that has neither is left
    /// unchanged, because a page may define it.
    pub(super) fn resolve(&self, text: &str) -> String {
        static USE: LazyLock<Regex> = LazyLock::new(|| {
            pattern(r"var\(\s*(--[\w-]+)\s*(?:,([^()]*(?:\([^()]*\)[^()]*)*))?\)")
        });
        let mut text = text.to_string();
        for _ in 0..MAX_DEPTH {
            if !text.contains("var(") {
                break;
            }
            let value = |found: &Captures<'_>| {
                let value = self.values.get(&found[1]).map(String::as_str);
                let fallback = found.get(2).map(|text| text.as_str().trim());
                value.or(fallback).unwrap_or(&found[0]).to_string()
            };
            text = USE.replace_all(&text, value).into_owned();
        }
        text
    }

    fn add_variables(&mut self, css: &str) {
        static RULE: LazyLock<Regex> = LazyLock::new(|| pattern(r"([^{}]+)\{([^{}]*)\}"));
        static VALUE: LazyLock<Regex> = LazyLock::new(|| pattern(r"(--[\w-]+)\s*:\s*([^;]+)"));
        for rule in RULE.captures_iter(css) {
            if OTHER_THEMES.iter().any(|theme| rule[1].contains(theme)) {
                continue;
            }
            for value in VALUE.captures_iter(&rule[2]) {
                self.values
                    .insert(value[1].to_string(), value[2].trim().to_string());
            }
        }
    }
}

/// Removes comments, and the styles for dark mode.
fn in_light(css: &str) -> String {
    static COMMENT: LazyLock<Regex> = LazyLock::new(|| pattern(r"(?s)/\*.*?\*/"));
    static DARK: LazyLock<Regex> = LazyLock::new(|| {
        pattern(r"@media[^{}]*prefers-color-scheme:\s*dark[^{}]*\{(?:[^{}]*\{[^{}]*\})*[^{}]*\}")
    });
    let bare = COMMENT.replace_all(css, "");
    DARK.replace_all(&bare, "").into_owned()
}

/// Reads the stylesheet with mdBook's variables. Its file name contains a hash.
fn variables_of_mdbook(book: &Book<'_>) -> Result<String> {
    let files = WalkDir::new(book.folder.join("css")).sort_by_file_name();
    for entry in files.into_iter().filter_map(Result::ok) {
        if entry.file_name().to_string_lossy().starts_with("variables") {
            return fs::read_to_string(entry.path()).context("cannot read mdBook's styles");
        }
    }
    Ok(String::new())
}

fn pattern(text: &str) -> Regex {
    Regex::new(text).expect("a constant pattern")
}

#[cfg(test)]
mod tests {
    use super::*;

    fn resolved(css: &str) -> String {
        let css = in_light(css);
        let mut style = Style::default();
        style.add_variables(&css);
        style.resolve(&css)
    }

    #[test]
    fn a_variable_has_its_value_of_the_light_theme() {
        let css = resolved(
            "/* :root */ .light, html:not(.js) { --a: red; --b: var(--a) } .ayu { --a: blue }\n\
             @media (prefers-color-scheme: dark) { html { --a: black } p { fill: none } }\n\
             p { color: var(--b); fill: var(--c, rgb(1, 2, 3)) }",
        );
        assert!(
            css.ends_with("\np { color: red; fill: rgb(1, 2, 3) }"),
            "{css}"
        );
    }

    #[test]
    fn a_variable_without_a_value_stays() {
        assert_eq!(
            resolved("p { color: var(--gone) }"),
            "p { color: var(--gone) }"
        );
    }

    #[test]
    fn a_cycle_of_variables_is_detected() {
        resolved("p { --a: var(--b); --b: var(--a); color: var(--a) }");
    }
}
