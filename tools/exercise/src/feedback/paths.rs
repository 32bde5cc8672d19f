//! Removes the paths of the teacher's machine from what a compiler or a program has printed.

use std::env;
use std::path::Path;

const SEPARATORS: [char; 2] = ['/', '\\'];
/// Stands for the folders that were removed.
const GAP: &str = "…";

/// Shortens each absolute path to its last part. `class` is the folder with the submissions.
pub(super) fn hidden(text: &str, class: &Path) -> String {
    // These may contain spaces, and even their last part may be the teacher's name.
    let known = [
        Some(class.to_owned()),
        env::current_dir().ok(),
        env::home_dir(),
        Some(env::temp_dir()),
    ];
    let known = known
        .into_iter()
        .flatten()
        .flat_map(|it| [it.canonicalize(), Ok(it)])
        .flatten();
    let mut known: Vec<_> = known
        .filter(|it| it.is_absolute() && it.parent().is_some())
        .collect();
    known.sort();
    let text = known.iter().rfold(text.to_owned(), |text, folder| {
        text.replace(folder.to_string_lossy().trim_end_matches(SEPARATORS), GAP)
    });
    let words = text.split_inclusive(|it: char| it.is_whitespace() || "\"'`(),=[]<>".contains(it));
    words.map(shortened).collect()
}

fn shortened(word: &str) -> String {
    let parts: Vec<_> = word.split(SEPARATORS).collect();
    let is_root = |it: &str| {
        ["", "file:"].contains(&it) || it.ends_with(GAP) || it.len() == 2 && it.ends_with(':')
    };
    match &parts[..] {
        // A comment's slashes have no folder between them.
        [root, folders @ .., file] if is_root(root) && folders.iter().any(|it| !it.is_empty()) => {
            format!("{GAP}/{file}")
        }
        _ => word.to_owned(),
    }
}

#[cfg(test)]
#[cfg(unix)]
mod tests {
    use super::*;

    #[test]
    fn paths_lose_their_folders_and_code_stays() {
        let code = "x / 2 // see src/sim/mod.rs /// and https://raft.github.io/a";
        for (text, shown) in [
            (
                "File \"/usr/lib/json.py\", line 3",
                "File \"…/json.py\", line 3",
            ),
            ("at /srv/my class/anna/raft.go:7", "at …/raft.go:7"),
            (r"(C:\Users\me\raft.py)", "(…/raft.py)"),
            ("file:///opt/a/raft.mjs:1", "…/raft.mjs:1"),
            (code, code),
        ] {
            assert_eq!(hidden(text, Path::new("/srv/my class")), shown);
        }
    }
}
