//! The book's own pages, as a reader follows them who skips the optional ones.

use std::fs;
use std::path::Path;

use start::{Page, Replay, find_repository};

const OPTIONAL: &str = "**This page is optional.**";
const SHORTCUT: &str = "{#shortcut}";
const LAST_PAGE: &str = "11d";

/// Turns the `sh` block of the page's shortcut section into a terminal block, so that it is replayed.
fn with_shortcut_taken(text: &str) -> Option<String> {
    let (before, rest) = text.split_once(SHORTCUT)?;
    let (prose, rest) = rest.split_once("```sh\n")?;
    let (commands, after) = rest.split_once("\n```")?;
    let commands = commands.replace('\n', "\n$ ");
    Some(format!(
        "{before}{prose}```console,terminal=1\n$ {commands}\n```{after}"
    ))
}

#[test]
fn skipping_the_optional_pages_gives_the_same_program() {
    let root = find_repository(Path::new(env!("CARGO_MANIFEST_DIR"))).unwrap();
    let scratch = tempfile::tempdir().unwrap();
    let (mut thorough, mut hurried) = (Replay::new(root), Replay::new(root));
    let mut skipped = Vec::new();
    for mut page in Page::all(root).unwrap() {
        thorough.follow(&page).unwrap();
        let text = fs::read_to_string(root.join(&page.file)).unwrap();
        if text.contains(OPTIONAL) {
            skipped.push(page.name);
            continue;
        }
        if let Some(text) = with_shortcut_taken(&text) {
            page.file = scratch.path().join(&page.name).display().to_string();
            fs::write(&page.file, text).unwrap();
        }
        hurried.follow(&page).unwrap();
        if page.name == LAST_PAGE {
            break;
        }
    }
    let optional = ["03", "04", "08c", "09", "10d"];
    assert_eq!(skipped, optional, "see the introduction");
    let files = |replay: &Replay<'_>| replay.sources("mine/small").unwrap().files;
    assert_eq!(files(&hurried), files(&thorough));
}
