//! The book's own pages, as a reader follows them who skips the optional ones.

use std::fs;
use std::path::Path;

use start::{Page, Replay, find_repository};

const OPTIONAL: &str = "**This page is optional.**";
const LAST_PAGE: &str = "11b";

/// The `sh` block in the rest of the section, as a terminal block.
fn shortcut(after_notice: &str) -> String {
    let section = after_notice.lines().take_while(|it| !it.starts_with("## "));
    let block = section.skip_while(|it| *it != "```sh").skip(1);
    let commands: Vec<_> = block.take_while(|it| *it != "```").collect();
    format!("```console,terminal=1\n$ {}\n```\n", commands.join("\n$ "))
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
        if let Some((_, rest)) = text.split_once(OPTIONAL) {
            page.file = scratch.path().join(&page.name).display().to_string();
            fs::write(&page.file, shortcut(rest)).unwrap();
            skipped.push(page.name.clone());
        }
        hurried.follow(&page).unwrap();
        if page.name == LAST_PAGE {
            break;
        }
    }
    assert_eq!(skipped, ["03", "04", "09", "10d"], "see the introduction");
    let files = |replay: &Replay<'_>| replay.sources("mine/small").unwrap().files;
    assert_eq!(files(&hurried), files(&thorough));
}
