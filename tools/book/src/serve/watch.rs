//! Detects changes to the book's sources.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::sync::mpsc::{self, Receiver};
use std::time::{Duration, Instant};

use notify::{Event, EventKind, RecommendedWatcher, RecursiveMode, Watcher};

use crate::workspace::BOOK_TOML;

/// The book's sources: its pages and theme, and the code and traces that it shows.
const FOLDERS: &[&str] = &[
    "book",
    "chapters",
    "exercises",
    "labs",
    "raft-kernel",
    "raft-kv",
    "raft-node/src",
    "tools/lib/test-nodes",
];

/// Editors write a file in several steps, so wait until nothing has changed for this long.
const QUIET: Duration = Duration::from_millis(150);

/// Watches the files until it is dropped.
pub(super) struct Changes {
    root: PathBuf,
    events: Receiver<notify::Result<Event>>,
    _watcher: RecommendedWatcher,
}

pub(super) fn start(root: &Path) -> notify::Result<Changes> {
    let (send, events) = mpsc::channel();
    let mut watcher = notify::recommended_watcher(send)?;
    // To detect changes to book.toml, watch the root folder rather than the file. An editor may
    // replace the file, and a watch on the old file would see no further changes.
    watcher.watch(root, RecursiveMode::NonRecursive)?;
    for folder in FOLDERS {
        let folder = root.join(folder);
        if folder.is_dir() {
            watcher.watch(&folder, RecursiveMode::Recursive)?;
        }
    }
    Ok(Changes {
        root: root.to_path_buf(),
        events,
        _watcher: watcher,
    })
}

impl Changes {
    /// Waits for a change, and then waits until the files have stopped changing. Returns the
    /// changed files, relative to the root.
    pub(super) fn next(&self) -> Option<BTreeSet<PathBuf>> {
        let mut changed = BTreeSet::new();
        while changed.is_empty() {
            changed.extend(self.relevant(self.events.recv().ok()?));
        }
        // Reads are events too, and a program that keeps reading must not delay the build.
        let mut last = Instant::now();
        while let Some(left) = QUIET.checked_sub(last.elapsed())
            && let Ok(event) = self.events.recv_timeout(left)
        {
            for path in self.relevant(event) {
                changed.insert(path);
                last = Instant::now();
            }
        }
        Some(changed)
    }

    fn relevant(&self, event: notify::Result<Event>) -> Vec<PathBuf> {
        let event = event
            .inspect_err(|error| eprintln!("error: cannot watch the book's files: {error}"))
            .unwrap_or_default();
        // Ignore reads: otherwise, each build would trigger the next.
        if matches!(event.kind, EventKind::Access(_)) {
            return Vec::new();
        }
        let inside = event
            .paths
            .iter()
            .filter_map(|path| path.strip_prefix(&self.root).ok());
        inside
            .filter(|path| path.components().count() > 1 || *path == Path::new(BOOK_TOML))
            .filter(|path| !is_ignored(path))
            .map(Path::to_path_buf)
            .collect()
    }
}

/// Whether the file is in a build folder, is an editor's temporary file, or is a student's answer,
/// which no page shows.
fn is_ignored(path: &Path) -> bool {
    let is_answer = path.starts_with("exercises") && path.iter().nth(2) == Some("src".as_ref());
    is_answer
        || path.iter().any(|part| {
            let part = part.to_string_lossy();
            part == "target" || part.starts_with(['.', '#']) || part.ends_with(['~', '#'])
        })
        || path
            .extension()
            .is_some_and(|it| it == "swp" || it == "tmp")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn temporary_files_and_answers_are_ignored() {
        for path in [
            "book/src/.a.md.swp",
            "book/src/a.md~",
            "chapters/x/target/y",
            "exercises/raft/src/raft.rs",
        ] {
            assert!(is_ignored(Path::new(path)), "{path}");
        }
        assert!(!is_ignored(Path::new("book/src/a.md")));
    }
}
