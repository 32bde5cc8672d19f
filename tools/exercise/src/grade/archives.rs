//! Notices code that was unpacked from an archive which has since been replaced.
//!
//! Unpacking again leaves old files behind, and times do not survive a download. So the code is
//! compared with the checksums in the archive's directory.

use std::collections::{BTreeMap, BTreeSet};
use std::ffi::OsString;
use std::fs::{self, File};
use std::path::{Path, PathBuf};

use walkdir::DirEntry;

use super::handed_in::Entry;
use super::{crate_search, engines, names};
use crate::text;

/// Returns a note if a folder in `entry` has code that the ZIP archive beside it lacks.
pub(super) fn outdated(entry: &Entry) -> Option<String> {
    let own = [".zip", ".ZIP"]
        .map(|it| PathBuf::from(OsString::from_iter([entry.path.as_os_str(), it.as_ref()])));
    let files = || crate_search::walk(entry).filter(|it| it.file_type().is_file());
    let mut archives = BTreeMap::new();
    for path in files()
        .map(DirEntry::into_path)
        .chain(own.into_iter().filter(|it| it.is_file()))
    {
        if let Some(folder) = names::archive(&path.file_name()?.to_string_lossy()) {
            archives.insert(
                path.with_file_name(folder),
                (path.clone(), checksums(&path).unwrap_or_default()),
            );
        }
    }
    let mut unpacked = (!archives.is_empty()).then(files)?;
    unpacked.find_map(|file| {
        let name = file.file_name().to_string_lossy();
        let mut around = file.path().ancestors().skip(1).filter_map(|it| archives.get(it));
        let nearest = &around.clone().next()?.0;
        // 7-Zip unpacks a `.tar.gz` in two steps, and leaves the `.tar` beside it.
        let is_archive = names::archive(&name).is_some() && !name.ends_with(".tar");
        let is_checked = (engines::is_source(&*name) || names::code(&name).is_some() || is_archive)
            && nearest.extension()?.eq_ignore_ascii_case("zip")
            && file.metadata().ok()?.len() <= text::MAX_BYTES;
        let sum = crc32fast::hash(&is_checked.then(|| fs::read(file.path()))?.ok()?);
        // A student may have packed a folder together with an older archive of it.
        around.all(|it| !it.1.contains(&sum)).then(|| {
            format!(
                "{name} may be outdated, because it is not in {}. Move that archive's folder out \
                 of the class, and unpack again. To grade the folder as it is, move the archive out",
                nearest.display()
            )
        })
    })
}

fn checksums(archive: &Path) -> zip::result::ZipResult<BTreeSet<u32>> {
    let mut archive = zip::ZipArchive::new(File::open(archive)?)?;
    (0..archive.len())
        .map(|it| Ok(archive.by_index_raw(it)?.crc32()))
        .collect()
}
