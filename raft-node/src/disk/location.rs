//! Finds out whether a path still leads to the directory that was opened there.

use std::fs::{self, File, Metadata};
use std::io::{self, ErrorKind};
use std::path::{Path, PathBuf};

/// The paths of a directory, and the files that identify it.
#[derive(Debug)]
pub(super) struct Location {
    /// The given path and its absolute form. The first survives renaming the working directory,
    /// and the second survives changing it.
    paths: Vec<PathBuf>,
    /// The directory itself, and a node's lock file, which reveals that it was emptied. They stay
    /// open, so that no other file can get their inode numbers.
    files: Vec<(&'static str, File)>,
}

impl Location {
    pub(super) fn of(path: &Path) -> Self {
        let open = |name| Some((name, File::open(path.join(name)).ok()?));
        let files = [".", super::lock::NAME].into_iter().filter_map(open);
        // A file system whose inode numbers are not stable cannot be checked.
        let files = files.filter(|file| leads_to(path, file).unwrap_or(false));
        let mut location = Location {
            paths: vec![path.to_owned()],
            files: files.collect(),
        };
        if path.is_relative()
            && let Ok(absolute) = std::path::absolute(path)
            && location.is_at(&absolute).unwrap_or(false)
        {
            location.paths.push(absolute);
        }
        location
    }

    /// Returns `None` only if no path leads to the directory. An error, such as a missing
    /// permission, does not prove that, unless the open files have been deleted too. This needs
    /// neither disk space nor a file descriptor.
    pub(super) fn find(&self) -> Option<&Path> {
        let mut unproven = None;
        for path in &self.paths {
            match self.is_at(path) {
                Ok(true) => return Some(path),
                Ok(false) => {}
                Err(error) if error.kind() == ErrorKind::PermissionDenied && self.is_deleted() => {}
                Err(_) => unproven = Some(path.as_path()),
            }
        }
        unproven
    }

    fn is_at(&self, path: &Path) -> io::Result<bool> {
        let mut files = self.files.iter();
        files.try_fold(true, |all, file| Ok(all && leads_to(path, file)?))
    }

    fn is_deleted(&self) -> bool {
        #[cfg(unix)]
        let has_no_name = |it| std::os::unix::fs::MetadataExt::nlink(&it) == 0;
        #[cfg(not(unix))]
        let has_no_name = |_| false;
        let mut files = self.files.iter();
        files.any(|(_, file)| file.metadata().is_ok_and(has_no_name))
    }
}

fn leads_to(directory: &Path, (name, file): &(&str, File)) -> io::Result<bool> {
    // An overlay file system may renumber a file when it is first written, so ask each time.
    let compare = || {
        Ok(is_same(
            &fs::metadata(directory.join(name))?,
            &file.metadata()?,
        ))
    };
    compare().or_else(|error: io::Error| match error.kind() {
        ErrorKind::NotFound | ErrorKind::NotADirectory | ErrorKind::StaleNetworkFileHandle => {
            Ok(false)
        }
        _ => Err(error),
    })
}

#[cfg(unix)]
fn is_same(first: &Metadata, second: &Metadata) -> bool {
    use std::os::unix::fs::MetadataExt;
    (first.dev(), first.ino()) == (second.dev(), second.ino())
}

/// Stable Rust has no file ids on Windows, so only a missing file is noticed there.
#[cfg(not(unix))]
fn is_same(_: &Metadata, _: &Metadata) -> bool {
    true
}
