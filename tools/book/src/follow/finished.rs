//! Compares the reader's crate at the end of a chapter with the chapter's folder.

use std::collections::BTreeSet;
use std::fs;
use std::path::Path;

use similar::TextDiff;
use start::{Chapter, Sources};
use walkdir::WalkDir;

use crate::finding::Problem;

/// The reader's other files, such as the nodes' data, are not part of the program.
const SOURCE_EXTENSIONS: [&str; 3] = ["proto", "rs", "toml"];
const MAX_DIFF_LINES: usize = 40;

pub(super) fn compare(folder: &Path, chapter: Chapter, repository: &Path) -> Vec<Problem> {
    let wanted = match Sources::finished(repository, chapter) {
        Ok(sources) => sources.files,
        Err(error) => return vec![Problem::new(error.to_string(), "add the chapter's crate")],
    };
    let mut names = source_files(folder);
    names.extend(wanted.keys().cloned());
    let differing = names.iter().filter_map(|name| {
        let how = match (wanted.get(name), fs::read_to_string(folder.join(name))) {
            (Some(wanted), Ok(have)) => difference(wanted, &have)?,
            (Some(_), Err(_)) => "is on no page".to_owned(),
            (None, _) => "is not in the chapter's folder".to_owned(),
        };
        Some(Problem::new(
            format!("at the end of chapter {chapter}, {name} {how}"),
            "run `cargo sync-chapters`; of the commands that change sources, it knows only \
             `cargo new`, `cp`, `mv` and `rm`",
        ))
    });
    differing.chain(unlocked(folder, repository)).collect()
}

fn source_files(folder: &Path) -> BTreeSet<String> {
    let entries = WalkDir::new(folder).into_iter().filter_map(Result::ok);
    entries
        .filter_map(|entry| Some(entry.path().strip_prefix(folder).ok()?.to_str()?.to_owned()))
        .filter(|name| {
            name.rsplit_once('.')
                .is_some_and(|it| SOURCE_EXTENSIONS.contains(&it.1))
        })
        .collect()
}

fn difference(wanted: &str, have: &str) -> Option<String> {
    if wanted == have {
        return None;
    }
    let diff = TextDiff::from_lines(wanted, have);
    let diff = diff.unified_diff().context_radius(2).to_string();
    let lines: Vec<&str> = diff.lines().take(MAX_DIFF_LINES).collect();
    Some(format!(
        "differs (- is in the chapter's folder, + is what the pages give):\n{}",
        lines.join("\n")
    ))
}

/// A class's offline copy has only the crates in the workspace's `Cargo.lock`.
fn unlocked(folder: &Path, repository: &Path) -> Option<Problem> {
    let (needed, locked) = (downloaded_crates(folder), downloaded_crates(repository));
    let missing: Vec<&str> = needed.difference(&locked).map(String::as_str).collect();
    (!missing.is_empty()).then(|| {
        Problem::new(
            format!(
                "the reader needs crates that are not in Cargo.lock: {}",
                missing.join(", ")
            ),
            "give the chapter's own manifest the same dependencies and features as the reader's, \
             so that an offline copy has them",
        )
    })
}

/// The name and version of each crate from a registry in the folder's `Cargo.lock`.
fn downloaded_crates(folder: &Path) -> BTreeSet<String> {
    let lock = fs::read_to_string(folder.join("Cargo.lock")).unwrap_or_default();
    let packages = lock
        .split("[[package]]")
        .filter(|it| it.contains("\nsource = "));
    let name_and_version = |package: &str| {
        let values: Vec<&str> = package.split('"').skip(1).step_by(2).take(2).collect();
        values.join(" ")
    };
    packages.map(name_and_version).collect()
}
