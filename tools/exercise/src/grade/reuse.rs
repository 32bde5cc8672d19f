//! Notices that a newer download was unpacked into a class's folder. The uploads that it replaces
//! are still there, and would count as versions.

use std::collections::BTreeSet;
use std::fs;

use super::GradeOptions;
use super::handed_in::{Entry, Student, entries};
use super::names::{self, Platform};
use super::table::shown;
use crate::failure::Failure;
use crate::{progress, unpack};

/// The record of a folder's first grading: its path if the record is elsewhere, then its uploads.
pub(super) const RECORD: &str = "graded-uploads.txt";

/// Fails if there is a class list, and the folder has gained uploads since it was first graded.
pub(super) fn check(students: &[Student<'_>], options: &GradeOptions) -> Result<(), Failure> {
    let (class, uploads) = (&options.submissions, uploads(students)?);
    let record = options.out.as_ref().unwrap_or(class).join(RECORD);
    let folder = options.out.as_ref().and(class.canonicalize().ok());
    let first = shown(&folder.unwrap_or_default().to_string_lossy()) + "\n";
    let before = fs::read_to_string(&record).unwrap_or_default();
    let before: BTreeSet<_> = before.strip_prefix(&first).unwrap_or("").lines().collect();
    match uploads.iter().find(|it| !before.contains(&***it)) {
        None => Ok(()),
        Some(_) if before.is_empty() => progress::write(&record, first + &uploads.join("\n")),
        Some(_) if options.class_list.is_none() => Ok(()),
        Some(new) => Err(Failure::Failed(format!(
            "{} has gained {new} since it was graded, so it may also have uploads that students \
             have replaced. Pass the new download's ZIP archive instead of the folder. If you added \
             that file yourself, and no other, delete {}",
            class.display(),
            record.display()
        ))),
    }
}

/// The names of the platform's files, without those that a teacher has unpacked from them.
fn uploads(students: &[Student<'_>]) -> Result<Vec<String>, Failure> {
    let name = |it: &Entry| {
        let name = shown(&it.path.file_name().unwrap_or_default().to_string_lossy());
        // The folder that was unpacked from such an archive counts in its place.
        let is_opaque = names::archive(&name).is_some() && !unpack::is_supported(&name);
        match fs::metadata(&it.path) {
            Ok(file) if is_opaque => format!("{name} ({} bytes)", file.len()),
            _ => name,
        }
    };
    let mut uploads = Vec::new();
    for student in students.iter().filter(|it| it.platform.is_some()) {
        for entry in &student.entries {
            let is_folder = entry.is_folder && student.platform == Some(Platform::Moodle);
            uploads.extend((is_folder || !entry.is_folder).then(|| name(entry)));
            if is_folder {
                let files = entries(&entry.path)?.into_iter().filter(|it| !it.is_folder);
                uploads.extend(files.map(|it| format!("{}/{}", name(entry), name(&it))));
            }
        }
    }
    Ok(uploads)
}
