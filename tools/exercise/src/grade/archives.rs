//! Unpacks a platform's download and the students' archives, into temporary folders.

use std::collections::{BTreeMap, BTreeSet};
use std::fs::{self, File};
use std::path::{Path, PathBuf};
use std::{io, mem};

use tempfile::TempDir;
use walkdir::{DirEntry, WalkDir};

use super::crate_search::{is_of_book, walk_without};
use super::handed_in::{Entry, Student};
use super::names::Platform;
use super::search::MAX_ENTRIES;
use super::{GradeOptions, names, project};
use crate::failure::Failure;
use crate::unpack::{self, Budget, Error};

/// The limits for all archives of a student, and for a download.
const MAX_BYTES: u64 = 256 << 20;
const MAX_DEPTH: usize = 3;
const MAX_DOWNLOAD: (u64, usize) = (32 << 30, 500_000);

/// A platform's ZIP archive, unpacked.
#[derive(Debug)]
pub(super) struct Download {
    pub(super) folder: TempDir,
    /// Why an upload is incomplete, by its name.
    pub(super) faults: BTreeMap<String, String>,
    /// The folders in which a folder `target` was skipped.
    with_target: BTreeSet<PathBuf>,
}

/// Unpacks the submissions if they are a download, and not one student's archive.
pub(super) fn download(options: &GradeOptions) -> Result<Option<Download>, Failure> {
    let path = &options.submissions;
    let is_upload = |name: &String| name.split('/').next().and_then(names::sender).is_some();
    let has_uploads = || unpack::names(path).is_some_and(|it| it.iter().any(is_upload));
    let is_zip = !options.is_single && unpack::is_zip(path) && path.is_file();
    if !is_zip || options.class_list.is_none() && !has_uploads() {
        return Ok(None);
    }
    let failed = |why| {
        let name = path.display();
        Failure::Failed(format!("{name} was not unpacked, because {why}"))
    };
    let (folder, mut faults) = (temporary()?, BTreeMap::new());
    let mut budget = Budget::new(MAX_DOWNLOAD.0, MAX_DOWNLOAD.1);
    let left_out = match budget.unpack(path, folder.path()) {
        Ok(left_out) => left_out,
        Err(Error::Refused(why)) => return Err(failed(why)),
        Err(Error::Fatal(failure)) => return Err(failure),
    };
    for fault in left_out {
        // The student needs a file in order to be found, even if the name was too long for one.
        let top = fault.name.split(['/', '\\']).next().unwrap_or_default();
        let top = &top[..top.floor_char_boundary(255)];
        let place = folder.path().join(top);
        if names::sender(top).is_none() || !place.exists() && File::create(place).is_err() {
            return Err(failed(fault.why));
        }
        faults.insert(top.to_owned(), fault.why);
    }
    Ok(Some(Download {
        folder,
        faults,
        with_target: budget.with_target,
    }))
}

fn temporary() -> Result<TempDir, Failure> {
    let mut builder = tempfile::Builder::new();
    // Other users of this machine must not read the class's work.
    #[cfg(unix)]
    builder.permissions(std::os::unix::fs::PermissionsExt::from_mode(0o700));
    let folder = builder.prefix("raft-grader-").tempdir();
    folder.map_err(|error| Failure::file("make a folder in", &std::env::temp_dir(), &error))
}

fn find(entry: &Entry) -> impl Iterator<Item = PathBuf> + use<> {
    let files = walk_without(entry, is_of_book).filter(|it| it.file_type().is_file());
    let paths = files.map(DirEntry::into_path);
    paths.filter(|it| unpack::is_supported(it))
}

/// The folder with an archive's name.
fn beside(archive: &Path) -> PathBuf {
    let name = archive.file_name().unwrap_or_default().to_string_lossy();
    archive.with_file_name(names::archive(&name).unwrap_or_default())
}

/// If the student has archives, replaces their files with a copy in which those are unpacked.
///
/// In a class's folder, a folder beside an upload was probably unpacked by the teacher, perhaps from
/// an earlier upload. It is left out.
pub(super) fn open(student: &mut Student<'_>, download: Option<&Download>) -> Result<(), Failure> {
    if let Some(Download {
        folder,
        with_target,
        ..
    }) = download
    {
        let mut places = with_target.iter().map(|it| folder.path().join(it));
        student.has_skipped_target =
            places.any(|place| student.entries.iter().any(|it| place.starts_with(&it.path)));
    }
    let archives: Vec<_> = student.entries.iter().flat_map(find).collect();
    if archives.is_empty() {
        return Ok(());
    }
    let is_upload = |archive: &&PathBuf| {
        let is_in = |it: &Entry| {
            student.platform == Some(Platform::Moodle) && archive.parent() == Some(&it.path)
        };
        (student.entries.iter()).any(|it| it.path == **archive || is_in(it))
    };
    let mut stale: Vec<_> = archives
        .iter()
        .filter(is_upload)
        .map(|it| beside(it))
        .collect();
    stale.retain(|it| download.is_none() && student.platform.is_some() && it.is_dir());
    student.entries.retain(|it| !stale.contains(&it.path));
    student.notes.extend(stale.iter().map(|it| {
        let name = it.file_name().unwrap_or_default().display();
        format!(
            "graded the archive, not the folder {name}. If that should count, move the archive out"
        )
    }));
    let place = temporary()?;
    for entry in &mut student.entries {
        let to = (place.path()).join(entry.path.file_name().unwrap_or_default());
        if let Err(error) = copy(&entry.path, &to, &stale) {
            student.crowd = Some(format!("cannot copy {}: {error}", entry.path.display()));
        }
        entry.path = to;
    }
    let mut budget = Budget::new(MAX_BYTES, MAX_ENTRIES);
    let mut todo: Vec<_> = (student.entries.iter().flat_map(find).map(|it| (it, 1))).collect();
    while let Some((archive, depth)) = todo.pop() {
        let name = archive.strip_prefix(&place).unwrap_or(&archive).display();
        let note = match unpack_one(&archive, depth, &mut budget) {
            Ok((folder, link)) => {
                let folder = Entry::at(true, folder);
                todo.extend(find(&folder).map(|it| (it, depth + 1)));
                add(student, &archive, folder.path);
                link.map(|it| format!("in {name}, {it}, so it was left out"))
            }
            Err(Error::Refused(why)) => Some(format!(
                "{name} was not unpacked, because {why}. Ask for it again"
            )),
            Err(Error::Fatal(failure)) => return Err(failure),
        };
        student.has_skipped_target |= !mem::take(&mut budget.with_target).is_empty();
        student.notes.extend(note.clone());
        student.obstacles.extend(note.clone());
        student.unread = student.unread.take().or(note);
    }
    student.unpacked = Some(place);
    Ok(())
}

/// Returns the new folder, and the note on the first link that the answer may need.
fn unpack_one(
    archive: &Path,
    depth: usize,
    budget: &mut Budget,
) -> Result<(PathBuf, Option<String>), Error> {
    if depth > MAX_DEPTH {
        return Err(Error::Refused(format!("it is inside {MAX_DEPTH} others")));
    }
    let scratch = temporary().map_err(Error::Fatal)?;
    let mut faults = budget.unpack(archive, scratch.path())?;
    if let Some(fault) = faults.iter().find(|it| !it.is_link) {
        return Err(Error::Refused(fault.why.clone()));
    }
    // These links lead to our licences, or to programs, which a shell reports as missing.
    faults.retain(|it| {
        let path = Path::new(it.name.trim_start_matches("./"));
        let folder = path.parent().unwrap_or(path);
        let is_environment = |it: &Path| scratch.path().join(it).join("pyvenv.cfg").exists();
        let is_pythons = folder.ends_with("bin") && folder.parent().is_some_and(is_environment)
            || path.ends_with("lib64") && is_environment(folder);
        let is_ours = folder
            .ancestors()
            .any(|it| is_of_book(&scratch.path().join(it)));
        !names::has_hidden_part(folder) && !is_pythons && !is_ours
    });
    let link = faults.into_iter().next().map(|it| it.why);
    if fs::read_dir(&scratch).is_ok_and(|mut it| it.next().is_none()) {
        let why = if budget.with_target.is_empty() {
            "it has no files"
        } else {
            "it has no files outside `target`, which is skipped"
        };
        return Err(Error::Refused(link.unwrap_or(why.into())));
    }
    let mut folder = beside(archive);
    let failed = |error| Error::Fatal(Failure::file("unpack", archive, &error));
    // If the name is taken, both are versions.
    if folder.symlink_metadata().is_ok() {
        fs::remove_file(archive).map_err(failed)?;
        archive.clone_into(&mut folder);
    }
    fs::rename(&scratch, &folder).map_err(failed)?;
    Ok((folder, link))
}

/// If `archive` is one of the student's entries, makes its `folder` one too.
fn add(student: &mut Student<'_>, archive: &Path, folder: PathBuf) {
    let Some(at) = student.entries.iter().position(|it| it.path == archive) else {
        return;
    };
    let attempt = student.entries[at].attempt.clone();
    // A script beside the archive may need it.
    if folder == archive || student.entries.len() == 1 {
        student.entries.remove(at);
    }
    let entry = Entry::at(true, folder);
    student.entries.push(Entry { attempt, ..entry });
}

fn copy(from: &Path, to: &Path, stale: &[PathBuf]) -> io::Result<()> {
    let is_copied = |it: &DirEntry| {
        let is_cache = it.path().join("CACHEDIR.TAG").exists() || it.file_name() == ".git";
        it.depth() == 0 || !is_cache && !stale.iter().any(|folder| folder == it.path())
    };
    for entry in WalkDir::new(from).into_iter().filter_entry(is_copied) {
        let entry = entry?;
        let below = entry.path().strip_prefix(from).unwrap_or(Path::new(""));
        let to: PathBuf = to.iter().chain(below).collect();
        if entry.path().is_dir() && (entry.depth() == 0 || !entry.path_is_symlink()) {
            fs::create_dir(to)?;
        } else if entry.depth() > 0 && entry.path_is_symlink() {
            project::link(vec![(fs::read_link(entry.path())?, to)]);
        // An archive may have gigabytes, but a hard link cannot cross file systems.
        } else if entry.path().is_file()
            && fs::hard_link(entry.path().canonicalize()?, &to).is_err()
        {
            io::copy(&mut File::open(entry.path())?, &mut File::create_new(to)?)?;
        }
    }
    Ok(())
}
