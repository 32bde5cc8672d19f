//! Tells someone's edit from what an earlier run has written.

use std::fs;
use std::hash::{DefaultHasher, Hash, Hasher};
use std::io;
use std::path::Path;
use std::process::Command;

use crate::{Difference, replace};

/// The fingerprints of what was written, newest first. Without it, such files count as edited.
const WRITTEN: &str = "target/synced-chapters";
/// Each takes 17 bytes, and a run writes a few hundred at most.
const MAX_FINGERPRINTS: usize = 10_000;

/// Returns the files whose text is neither committed nor from an earlier run.
pub(crate) fn unsaved<'a>(repository: &Path, all: &'a [Difference]) -> Vec<&'a Difference> {
    let written = fs::read_to_string(repository.join(WRITTEN)).unwrap_or_default();
    let is_unsaved = |file: &&Difference| {
        file.found.as_ref().is_some_and(|text| {
            !written.contains(&fingerprint(&file.path, text))
                && committed(repository, &file.path).as_ref() != Some(text)
        })
    };
    all.iter().filter(is_unsaved).collect()
}

/// Notes what is about to be written.
pub(crate) fn remember(repository: &Path, all: &[Difference]) -> io::Result<()> {
    let path = repository.join(WRITTEN);
    let old = fs::read_to_string(&path).unwrap_or_default();
    let new = all
        .iter()
        .filter_map(|it| Some(fingerprint(&it.path, it.wanted.as_ref()?)));
    let lines = new.chain(old.lines().map(str::to_owned));
    replace(
        &path,
        &lines.take(MAX_FINGERPRINTS).collect::<Vec<_>>().join("\n"),
    )
    .map_err(|error| io::Error::other(format!("cannot write {WRITTEN}: {error}")))
}

fn fingerprint(path: &Path, text: &str) -> String {
    let mut hasher = DefaultHasher::new();
    (path, text).hash(&mut hasher);
    format!("{:016x}", hasher.finish())
}

/// Returns `None` if the last commit lacks the file, or if there is no Git.
fn committed(repository: &Path, path: &Path) -> Option<String> {
    let name = format!("HEAD:./{}", path.to_str()?.replace('\\', "/"));
    git(repository, &["cat-file", "blob", &name])
}

/// Returns the commit that gave the file its text, if it changed none of the file's sources.
pub(crate) fn commit_without_page(repository: &Path, file: &Difference) -> Option<String> {
    committed(repository, &file.path).filter(|text| file.found.as_ref() == Some(text))?;
    let path = file.path.to_str()?;
    let log = git(
        repository,
        &[
            "log",
            "-1",
            "--format=%h",
            "--name-only",
            "--full-diff",
            "-m",
            "--",
            path,
        ],
    )?;
    let has_source = log.contains("book/src/") || log.contains("/supplied/");
    log.lines()
        .next()
        .filter(|_| !has_source)
        .map(str::to_owned)
}

fn git(repository: &Path, arguments: &[&str]) -> Option<String> {
    let mut git = Command::new("git");
    git.args(arguments).current_dir(repository);
    let output = git.output().ok().filter(|it| it.status.success())?;
    Some(String::from_utf8(output.stdout).ok()?.replace("\r\n", "\n"))
}
