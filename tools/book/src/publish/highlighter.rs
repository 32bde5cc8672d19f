//! Removes unneeded languages from mdBook's syntax highlighter.
//!
//! Every page loads this script, and most of it consists of grammars that the book never uses.

/// The grammars to keep, by their names in highlight.js. `shell` highlights `console` blocks,
/// `bash` highlights `sh`, and `ini` highlights `toml`. Listings in other languages are shown
/// without colours.
const LANGUAGES: [&str; 9] = [
    "bash",
    "go",
    "ini",
    "json",
    "plaintext",
    "python",
    "rust",
    "shell",
    "yaml",
];

/// Returns the script without the unneeded grammars, each of which is on a line of its own.
pub(super) fn trimmed(script: &str) -> String {
    let is_needed = |line: &&str| {
        line.strip_prefix("hljs.registerLanguage(\"")
            .and_then(|rest| rest.split_once('"'))
            .is_none_or(|(language, _)| LANGUAGES.contains(&language))
    };
    script.split_inclusive('\n').filter(is_needed).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_unneeded_grammars_are_removed() {
        let needed = "/* License */\nvar hljs;\nhljs.registerLanguage(\"rust\",f);\n";
        let script = format!("{needed}hljs.registerLanguage(\"r\",f);\n");
        assert_eq!(trimmed(&script), needed);
    }
}
