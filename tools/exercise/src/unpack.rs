//! Unpacks a ZIP or tar archive that a stranger has made.
//!
//! The rule: only files and folders are created, only inside the new folder, and only within a budget.

use std::cell::Cell;
use std::collections::BTreeSet;
use std::fmt::Display;
use std::fs::{self, File};
use std::io::{self, BufRead as _, BufReader, Read, Seek, SeekFrom};
use std::path::{Component, Path, PathBuf};

use flate2::read::MultiGzDecoder;
use zip::ZipArchive;

use crate::failure::Failure;
use crate::process;

/// Folders that hold no answer, and can be huge.
const SKIPPED: [&str; 3] = ["target", ".git", "__MACOSX"];
/// The maximum length of a path, in bytes and in parts.
const MAX_PATH_BYTES: usize = 4096;
const MAX_PARTS: usize = 64;
/// The libraries hold a ZIP archive's directory and a tar entry's headers in memory, whatever their size.
const MAX_DIRECTORY: u64 = 32 << 20;
const MAX_HEADERS: u64 = 1 << 20;
/// In a tar archive, even a skipped entry takes time. These limit the bytes and the entries.
const MAX_SCANNED: u64 = 8 << 30;
const MAX_SEEN: u64 = 1_000_000;

/// Whether this is the name of a ZIP or tar archive. A browser numbers a copy as `a.tar (1).gz`.
pub(crate) fn is_supported(path: impl AsRef<Path>) -> bool {
    let name = path.as_ref().file_name().unwrap_or_default();
    let is_tar = name.to_string_lossy().to_lowercase().contains(".tar");
    is_zip(&path)
        || ends_in(&path, "tar")
        || ends_in(&path, "tgz")
        || is_tar && ends_in(&path, "gz")
}

pub(crate) fn is_zip(path: impl AsRef<Path>) -> bool {
    ends_in(path, "zip")
}

fn ends_in(path: impl AsRef<Path>, ending: &str) -> bool {
    let extension = path.as_ref().extension();
    extension.is_some_and(|it| it.eq_ignore_ascii_case(ending))
}

/// Why an archive was not unpacked.
#[derive(Debug)]
pub(crate) enum Error {
    /// The archive is at fault. The text completes "because".
    Refused(String),
    /// No other archive would fare better, as with a full disk.
    Fatal(Failure),
}

fn unreadable(error: impl Display) -> Error {
    Error::Refused(format!("it cannot be read: {error}"))
}

/// An entry that was left out.
#[derive(Debug)]
pub(crate) struct Fault {
    pub(crate) name: String,
    pub(crate) is_link: bool,
    pub(crate) why: String,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Kind {
    File,
    Folder,
    Link,
}

/// What several archives may take together.
#[derive(Debug, Default)]
pub(crate) struct Budget {
    max_bytes: u64,
    max_files: usize,
    bytes: u64,
    files: usize,
    scanned: u64,
    seen: u64,
    /// The folders in which a folder `target` with files was skipped.
    pub(crate) with_target: BTreeSet<PathBuf>,
}

impl Budget {
    pub(crate) fn new(max_bytes: u64, max_files: usize) -> Self {
        Budget {
            max_bytes,
            max_files,
            ..Budget::default()
        }
    }

    /// Unpacks `archive` into the empty `folder`, and returns the entries that were left out.
    pub(crate) fn unpack(&mut self, archive: &Path, folder: &Path) -> Result<Vec<Fault>, Error> {
        let mut file = BufReader::new(File::open(archive).map_err(unreadable)?);
        let mut job = Job {
            budget: self,
            folder,
            faults: Vec::new(),
        };
        if is_zip(archive) {
            job.zip(file)?;
        // `tar -cf a.tar.gz` does not compress, and `tar -czf a.tar` does.
        } else if (file.fill_buf().map_err(unreadable)?).starts_with(&[0x1f, 0x8b]) {
            job.tar(MultiGzDecoder::new(file))?;
        } else {
            job.tar(file)?;
        }
        Ok(job.faults)
    }

    fn charge(&mut self, bytes: u64, files: usize) -> Result<(), Error> {
        let (bytes, files) = (self.bytes.saturating_add(bytes), self.files + files);
        if bytes > self.max_bytes || files > self.max_files {
            return Err(Error::Refused(format!(
                "it exceeds the limit of {} MiB or {} files",
                self.max_bytes >> 20,
                self.max_files
            )));
        }
        (self.bytes, self.files) = (bytes, files);
        Ok(())
    }

    fn scan(&mut self, bytes: u64) -> Result<(), Error> {
        let scanned = self.scanned.saturating_add(bytes);
        if scanned > MAX_SCANNED || self.seen == MAX_SEEN {
            return Err(Error::Refused(format!(
                "with its folder `target`, it exceeds {} GiB or {MAX_SEEN} files",
                MAX_SCANNED >> 30
            )));
        }
        (self.scanned, self.seen) = (scanned, self.seen + 1);
        Ok(())
    }
}

/// The names in a ZIP archive.
pub(crate) fn names(archive: &Path) -> Option<Vec<String>> {
    let ration = Cell::new(MAX_DIRECTORY);
    let file = BufReader::new(File::open(archive).ok()?);
    let archive = ZipArchive::new(Rationed(file, &ration)).ok()?;
    Some(archive.file_names().flatten().map(String::from).collect())
}

struct Job<'a> {
    budget: &'a mut Budget,
    folder: &'a Path,
    faults: Vec<Fault>,
}

impl Job<'_> {
    fn zip(&mut self, file: impl Read + Seek) -> Result<(), Error> {
        let ration = Cell::new(MAX_DIRECTORY);
        let mut archive = ZipArchive::new(Rationed(file, &ration)).map_err(unreadable)?;
        ration.set(u64::MAX);
        let directory = archive.metadata();
        for index in 0..directory.len() {
            let entry = directory.entry(index).map_err(unreadable)?;
            let kind = match (entry.is_symlink(), entry.is_dir()) {
                (true, _) => Kind::Link,
                (_, true) => Kind::Folder,
                _ => Kind::File,
            };
            let (name, archive) = (entry.name().map_err(unreadable)?, &mut archive);
            self.add(&name, kind, entry.size(), move || {
                Ok(archive.by_index(index)?)
            })?;
        }
        Ok(())
    }

    fn tar(&mut self, stream: impl Read) -> Result<(), Error> {
        self.budget.scan(MAX_HEADERS)?;
        let (ration, mut scanned) = (Cell::new(MAX_HEADERS), 0);
        let mut archive = tar::Archive::new(Rationed(stream, &ration));
        for entry in archive.entries().map_err(unreadable)? {
            let entry = entry.map_err(unreadable)?;
            let end = entry.raw_file_position().saturating_add(entry.size());
            self.budget.scan(end.saturating_sub(scanned))?;
            scanned = scanned.max(end);
            ration.set(entry.size() + MAX_HEADERS);
            let kind = match entry.header().entry_type() {
                // `git archive` puts the commit there.
                it if it.is_pax_global_extensions() => continue,
                it if it.is_dir() => Kind::Folder,
                it if it.is_file() || it.is_gnu_sparse() => Kind::File,
                _ => Kind::Link,
            };
            let name = String::from_utf8_lossy(&entry.path_bytes()).into_owned();
            self.add(&name, kind, entry.size(), || Ok(entry))?;
        }
        // gzip's checksum follows the last entry.
        io::copy(&mut archive.into_inner(), &mut io::sink()).map_err(unreadable)?;
        Ok(())
    }

    fn add<R: Read>(
        &mut self,
        name: &str,
        kind: Kind,
        size: u64,
        open: impl FnOnce() -> io::Result<R>,
    ) -> Result<(), Error> {
        if process::was_interrupted() {
            return Err(Error::Fatal(Failure::Stopped));
        }
        if name.len() > MAX_PATH_BYTES {
            let why = format!("it has a path of more than {MAX_PATH_BYTES} bytes");
            return Err(Error::Refused(why));
        }
        let path = match inside(name, kind) {
            Ok(None) if kind == Kind::File => return self.skip(name),
            Ok(None) => return Ok(()),
            Ok(Some(_)) if kind == Kind::Link => return self.leave_out(name, true, "is a link"),
            Ok(Some(path)) => self.folder.join(path),
            Err(why) => return self.leave_out(name, false, &why),
        };
        let new = path.ancestors().take_while(|it| !it.exists()).count();
        self.budget.charge(size, new.max(1))?;
        let written = match kind {
            Kind::Folder => fs::create_dir_all(&path),
            _ => open().and_then(|it| write(it, size, &path)),
        };
        match written {
            Ok(()) => Ok(()),
            Err(error) if is_full(&error) => Err(Error::Fatal(Failure::file(
                "unpack into",
                self.folder,
                &error,
            ))),
            Err(error) => self.leave_out(name, false, &format!("cannot be unpacked: {error}")),
        }
    }

    fn skip(&mut self, name: &str) -> Result<(), Error> {
        let parts = name.split(['/', '\\']);
        let is_target = parts.clone().find(|it| SKIPPED.contains(it)) == Some("target");
        let folder = parts.take_while(|it| *it != "target");
        if is_target && self.budget.with_target.insert(folder.collect()) {
            // The names take memory.
            self.budget.charge(8 * name.len() as u64, 1)?;
        }
        Ok(())
    }

    fn leave_out(&mut self, name: &str, is_link: bool, why: &str) -> Result<(), Error> {
        self.faults.push(Fault {
            name: name.to_owned(),
            is_link,
            why: format!("{name} {why}"),
        });
        // The names take memory.
        self.budget.charge(8 * name.len() as u64, 1)
    }
}

fn is_full(error: &io::Error) -> bool {
    use io::ErrorKind::{QuotaExceeded, StorageFull};
    matches!(error.kind(), StorageFull | QuotaExceeded)
}

/// The place of an entry below the folder, or `None` if it is skipped.
fn inside(name: &str, kind: Kind) -> Result<Option<PathBuf>, String> {
    // PowerShell writes backslashes.
    let name = name.replace('\\', "/");
    let parts: Vec<_> = (name.split('/').filter(|it| !["", "."].contains(it))).collect();
    let is_plain = |it: &&str| {
        matches!(
            Path::new(it).components().next(),
            Some(Component::Normal(_))
        )
    };
    let folders = &parts[..parts.len().saturating_sub((kind == Kind::File).into())];
    // Some programs add an entry for `/`.
    if parts.is_empty() {
        Ok(None)
    } else if name.starts_with('/') || !parts.iter().all(is_plain) {
        Err("leads out of the archive's folder".to_owned())
    } else if folders.iter().any(|it| SKIPPED.contains(it)) {
        Ok(None)
    } else if parts.len() > MAX_PARTS {
        Err(format!("is more than {MAX_PARTS} folders deep"))
    } else {
        Ok(Some(parts.iter().collect()))
    }
}

/// Writes a file, which must have the `size` that the archive states.
fn write(content: impl Read, size: u64, path: &Path) -> io::Result<()> {
    fs::create_dir_all(path.parent().unwrap_or(path))?;
    // A ZIP entry's checksum is verified only by a read beyond its end.
    if io::copy(&mut content.take(size + 1), &mut File::create(path)?)? != size {
        return Err(io::Error::other("its size is wrong"));
    }
    Ok(())
}

/// Fails once more bytes have been read than the cell allowed.
struct Rationed<'a, R>(R, &'a Cell<u64>);

impl<R: Read> Read for Rationed<'_, R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let read = self.0.read(buffer)?;
        let left = self.1.get().checked_sub(read as u64);
        self.1.set(left.unwrap_or(0));
        left.map(|_| read)
            .ok_or_else(|| io::Error::other("its headers are too large"))
    }
}

impl<R: Seek> Seek for Rationed<'_, R> {
    fn seek(&mut self, to: SeekFrom) -> io::Result<u64> {
        self.0.seek(to)
    }
}

#[cfg(test)]
mod tests {
    use std::io::{Cursor, Write as _};

    use flate2::write::GzEncoder;
    use walkdir::WalkDir;
    use zip::write::SimpleFileOptions;

    use super::*;

    const FILES: [(&str, &str); 2] = [("a./b.py", "print(1)"), ("c", "two")];

    fn zip() -> Vec<u8> {
        let mut archive = zip::ZipWriter::new(Cursor::new(Vec::new()));
        for (name, text) in FILES {
            archive
                .start_file(name, SimpleFileOptions::default())
                .unwrap();
            archive.write_all(text.as_bytes()).unwrap();
        }
        archive.finish().unwrap().into_inner()
    }

    fn tar_gz() -> Vec<u8> {
        let mut archive =
            tar::Builder::new(GzEncoder::new(Vec::new(), flate2::Compression::best()));
        for (name, text) in FILES {
            let mut header = tar::Header::new_gnu();
            header.set_size(text.len() as u64);
            archive
                .append_data(&mut header, name, text.as_bytes())
                .unwrap();
        }
        archive.into_inner().unwrap().finish().unwrap()
    }

    #[test]
    fn damage_to_any_byte_is_reported_or_changes_no_content_and_nothing_leaves_the_folder() {
        for (name, whole) in [("a.zip", zip()), ("a.tgz", tar_gz())] {
            let mut accepted = 0;
            for (at, byte) in (0..whole.len()).flat_map(|at| b"\0./\xFF".map(|it| (at, it))) {
                let root = tempfile::tempdir().unwrap();
                let [archive, folder] = [name, "new"].map(|it| root.path().join(it));
                let mut damaged = whole.clone();
                damaged[at] = byte;
                fs::write(&archive, damaged).unwrap();
                fs::create_dir(&folder).unwrap();
                let faults = Budget::new(1000, 10).unpack(&archive, &folder);
                assert_eq!(
                    fs::read_dir(&root).unwrap().count(),
                    2,
                    "{name} {at} {byte}"
                );
                if faults.is_ok_and(|it| it.is_empty()) {
                    let files = WalkDir::new(folder).into_iter().flatten();
                    for text in files.flat_map(|it| fs::read(it.path())) {
                        assert!(
                            FILES.iter().any(|it| it.1.as_bytes() == text),
                            "{name} {at} {byte}"
                        );
                    }
                    accepted += 1;
                }
            }
            assert!(accepted > 10, "{name}: {accepted}");
        }
    }
}
