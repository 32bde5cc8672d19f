//! Rotates log files, with the settings of etcd's `--log-rotation-config-json`.

use std::fs;
use std::io::{self, Write};
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::path::Path;
use std::sync::Mutex;
use std::time::Duration;

use flexi_logger::writers::{ArcFileLogWriter, FileLogWriter, FileLogWriterHandle};
use flexi_logger::{Cleanup, Criterion, FileSpec, LogfileSelector, Naming};
use serde_json::{Map, Value};
use tracing_subscriber::fmt::writer::BoxMakeWriter;

/// The size of a file if none is given, in MiB.
const DEFAULT_SIZE: u64 = 100;

/// The current file keeps its name. The others have the time at which they were begun.
const NAMING: Naming = Naming::TimestampsCustomFormat {
    current_infix: Some(""),
    format: "%Y-%m-%dT%H-%M-%S",
};

/// How often the age of the old files is checked.
const AGE_CHECK: Duration = Duration::from_hours(1);

/// When to begin a new file, and which old ones to keep. A number is 0 if it is not given.
#[derive(Debug, Default, serde::Deserialize)]
#[serde(default)]
pub(crate) struct Rotation {
    /// In MiB.
    maxsize: u32,
    /// In days.
    maxage: u32,
    maxbackups: u32,
    localtime: bool,
    compress: bool,
    #[serde(flatten)]
    unknown: Map<String, Value>,
}

impl Rotation {
    /// Like etcd, this ignores the case of keys.
    pub(crate) fn parse(json: &str) -> serde_json::Result<Self> {
        serde_json::from_str(&json.to_ascii_lowercase())
    }

    pub(super) fn unknown_keys(&self) -> impl Iterator<Item = &String> {
        self.unknown.keys()
    }

    pub(super) fn open(&self, path: &Path) -> io::Result<BoxMakeWriter> {
        path.parent().map_or(Ok(()), fs::create_dir_all)?;
        let file = super::append_to(path)?;
        // A device or a pipe must not be renamed.
        if !file.metadata()?.is_file() {
            return Ok(BoxMakeWriter::new(file));
        }
        let mebibytes = match self.maxsize {
            0 => DEFAULT_SIZE,
            size => size.into(),
        };
        let kept = match self.maxbackups {
            0 => usize::MAX,
            count => count as usize,
        };
        let cleanup = if self.compress {
            // With this naming, the library never compresses the newest file.
            Cleanup::KeepLogAndCompressedFiles(1, kept - 1)
        } else {
            Cleanup::KeepLogFiles(kept)
        };
        let name = FileSpec::try_from(path.canonicalize()?).map_err(io::Error::other)?;
        let start = |cleanup| {
            let mut builder = FileLogWriter::builder(name.clone()).append();
            if !self.localtime {
                builder = builder.use_utc();
            }
            let builder = builder.rotate(Criterion::Size(mebibytes << 20), NAMING, cleanup);
            let (mut writer, handle) = builder.try_build_with_handle().map_err(io::Error::other)?;
            // The first write opens the file.
            let _ = writer.write(&[])?;
            io::Result::Ok(Rotated {
                writer,
                _handle: handle,
            })
        };
        let age = (self.maxage > 0).then(|| Duration::from_hours(24) * self.maxage);
        if let Some(age) = age {
            // Compressing an expired file would make it look new.
            delete_older(&start(Cleanup::Never)?.writer, age);
        }
        let rotated = start(cleanup)?;
        if let Some(age) = age {
            let writer = rotated.writer.clone();
            std::thread::Builder::new().spawn(move || {
                loop {
                    std::thread::sleep(AGE_CHECK);
                    delete_older(&writer, age);
                }
            })?;
        }
        Ok(BoxMakeWriter::new(Mutex::new(rotated)))
    }
}

/// The library cannot both compress files and delete them by their age.
fn delete_older(writer: &ArcFileLogWriter, age: Duration) {
    let old_files = LogfileSelector::default().with_compressed_files();
    for file in writer.existing_log_files(&old_files).unwrap_or_default() {
        let modified = fs::metadata(&file).and_then(|it| it.modified());
        if modified.is_ok_and(|time| time.elapsed().is_ok_and(|it| it > age))
            && let Err(error) = fs::remove_file(&file)
        {
            tracing::warn!("cannot delete {}: {error}", file.display());
        }
    }
}

struct Rotated {
    writer: ArcFileLogWriter,
    /// Dropping it ends the thread that compresses and deletes files.
    _handle: FileLogWriterHandle,
}

impl Write for Rotated {
    fn write(&mut self, line: &[u8]) -> io::Result<usize> {
        // The library panics if the file's directory is gone, which must not stop the member.
        let written = catch_unwind(AssertUnwindSafe(|| self.writer.write(line)));
        written.unwrap_or_else(|_| Err(io::Error::other("cannot rotate the log file")))
    }

    fn flush(&mut self) -> io::Result<()> {
        self.writer.flush()
    }
}

#[cfg(test)]
mod tests {
    use std::fs::File;
    use std::time::SystemTime;

    use harness::poll::until;
    use tracing_subscriber::fmt::MakeWriter;

    use super::*;

    /// Writes a line that fills a file of 1 MiB, and begins with `number`.
    fn fill(writer: &BoxMakeWriter, number: u8) -> io::Result<()> {
        let line = format!("{number}{}\n", " ".repeat(1 << 20));
        writer.make_writer().write_all(line.as_bytes())
    }

    fn names(directory: &Path) -> Vec<String> {
        let files = fs::read_dir(directory).unwrap().flatten();
        let mut names: Vec<_> = files
            .map(|it| it.file_name().display().to_string())
            .collect();
        names.sort();
        names
    }

    #[tokio::test]
    async fn the_newest_files_are_kept_and_the_current_one_keeps_its_name() {
        for (more, plain, compressed) in [
            (r#""maxbackups": 2"#, 2, 0),
            (r#""maxbackups": 3, "compress": true"#, 1, 2),
            (r#""compress": true"#, 1, 3),
        ] {
            let directory = tempfile::tempdir().unwrap();
            let logs = directory.path().join("new");
            let rotation = Rotation::parse(&format!(r#"{{"maxSize": 1, {more}}}"#)).unwrap();
            let writer = rotation.open(&logs.join("etcd.log")).unwrap();
            (1..=5).for_each(|number| fill(&writer, number).unwrap());
            let old = until(more, async || {
                let mut old = names(&logs).split_off(1);
                let count = old.extract_if(.., |it| it.contains(".gz")).count();
                ((old.len(), count) == (plain, compressed)).then_some(old)
            })
            .await;
            let first_byte = |name: &str| fs::read(logs.join(name)).unwrap()[0];
            assert_eq!(first_byte("etcd.log"), b'5');
            let mut numbers: Vec<_> = old.iter().map(|it| first_byte(it)).collect();
            numbers.sort_unstable();
            assert_eq!(numbers, b"34"[2 - plain..]);
        }
    }

    #[test]
    fn only_old_files_of_this_log_are_deleted_for_their_age() {
        let directory = tempfile::tempdir().unwrap();
        let files = [
            ("etcd-2020-01-01T00-00-00.000.log.gz", 15, false),
            ("etcd-notes.log", 15, true),
            ("etcd.log", 15, true),
            ("etcd_2020-01-02T00-00-00.log", 15, false),
            ("etcd_2020-01-03T00-00-00.log", 13, true),
            ("other_2020-01-01T00-00-00.log", 15, true),
        ];
        for (name, days, _) in files {
            let file = File::create(directory.path().join(name)).unwrap();
            let modified = SystemTime::now() - Duration::from_hours(24 * days);
            file.set_modified(modified).unwrap();
        }
        let rotation = Rotation::parse(r#"{"maxage": 14, "compress": true}"#).unwrap();
        let _writer = rotation.open(&directory.path().join("etcd.log")).unwrap();
        let kept: Vec<_> = files.iter().filter(|it| it.2).map(|it| it.0).collect();
        assert_eq!(names(directory.path()), kept);
    }

    #[test]
    fn a_deleted_directory_causes_an_error_and_no_panic() {
        let directory = tempfile::tempdir().unwrap();
        let rotation = Rotation::parse(r#"{"maxsize": 1}"#).unwrap();
        let writer = rotation.open(&directory.path().join("etcd.log")).unwrap();
        fill(&writer, 1).unwrap();
        drop(directory);
        fill(&writer, 2).unwrap_err();
    }
}
