//! Verifies and restores backups, and creates a backup from the directory of a stopped member.
//!
//! A backup may be larger than the available memory, so it is unpacked into a temporary database on
//! disk.

use std::fmt;
use std::fs::{self, File};
use std::io::{self, BufRead, Read};
use std::path::{Path, PathBuf};

use raft_kv_server::backup::{self, HashCheck, InitialCluster, Origin};
use raft_kv_server::formats::member_directory;
use raft_kv_server::state::{State, jump};
use raft_kv_store::api::{Keys, Range, Revision};
use raft_kv_store::{bump_revision, snapshot_revision};
use raft_node::Machine;
use raft_node::offline::{self, Reach};

use crate::exchange::RESTORE;

/// What an operator is told about a backup with [`Report::is_cut_off`].
pub(crate) const CUT_OFF: &str =
    "The backup may lack acknowledged writes, because its member was cut off from the majority";

/// What a backup contains.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Summary {
    /// The revision of the store.
    pub revision: Revision,
    /// The number of keys at that revision.
    pub keys: i64,
    /// The checksum of the keys. `etcdctl endpoint hashkv` prints the same checksum.
    pub hash: u32,
}

impl Summary {
    /// Reads every key.
    fn of(state: &State) -> io::Result<Self> {
        let view = state.reader().view()?;
        let all = Range {
            keys: Keys::all(),
            count_only: true,
            ..Range::default()
        };
        Ok(Summary {
            revision: view.revision(),
            keys: view.range(&all)?.map_err(io::Error::other)?.count,
            hash: view.hash(0)?.map_err(io::Error::other)?.max(1),
        })
    }
}

impl fmt::Display for Summary {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Summary {
            revision,
            keys,
            hash,
        } = self;
        let plural = if *keys == 1 { "" } else { "s" };
        write!(f, "{keys} key{plural} at revision {revision}, hash {hash}")
    }
}

/// How to restore a backup.
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct RestoreOptions {
    /// What to add to the revision, as [`bump_revision`] describes. If it is `None`, a snapshot of
    /// etcd keeps its revision. Any other backup gets one above those that clients have seen: it is
    /// derived from the clock, now or, for a `cluster`, when a majority has started.
    pub bump: Option<u64>,
    /// Whether the file is checked against its SHA-256, and against the hash of its store.
    pub hash_check: HashCheck,
    /// The members that are all restored from this backup. If it is `None`, the new cluster has one
    /// member, which others can join.
    pub cluster: Option<InitialCluster>,
    /// Whether `etcdutl` has restored the file, after which a backup of this program looks like one
    /// of etcd.
    pub(crate) is_from_etcdutl: bool,
}

/// What an operator should know about a backup.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Report {
    /// What it contains.
    pub summary: Summary,
    /// Which program wrote it.
    pub origin: Origin,
    /// Whether its member could reach no leader, so that it may lack acknowledged writes.
    pub is_cut_off: bool,
    /// The users who need a new password to log in to this program.
    pub locked_out: Vec<String>,
    /// The users who need a new password to log in to etcd.
    pub locked_out_of_etcd: Vec<String>,
    /// The id of the new cluster, if it was restored for [`RestoreOptions::cluster`].
    pub cluster: Option<u64>,
}

impl Report {
    /// Fails if the backup may lack acknowledged writes.
    pub(crate) fn complete(self) -> io::Result<Self> {
        if !self.is_cut_off {
            return Ok(self);
        }
        Err(io::Error::other(format!(
            "it is readable, with {}. {CUT_OFF}. Take another from a member that has a leader. If \
             the majority is lost, keep this one: `raft-kv restore` accepts it",
            self.summary
        )))
    }
}

/// Checks a backup by restoring it into the empty directory `scratch` and reading every key.
///
/// # Errors
/// Fails if the file is damaged or has another format, or if its member [was cut
/// off](Report::is_cut_off).
pub fn verify(file: &Path, scratch: &Path) -> io::Result<Summary> {
    let report = inspect(file, HashCheck::Required, scratch)?;
    Ok(report.complete()?.summary)
}

/// Checks a backup like [`verify`], and reports more about it. It accepts one whose member was cut
/// off.
///
/// # Errors
/// Fails if the file is damaged or has another format.
pub fn inspect(file: &Path, hash_check: HashCheck, scratch: &Path) -> io::Result<Report> {
    let options = RestoreOptions {
        bump: Some(0),
        hash_check,
        ..RestoreOptions::default()
    };
    unpack(file, &options, scratch).map(|(_, report)| report)
}

/// Restores the backup `file` into `directory`, as the first member of a new cluster. See
/// [`restore_with`], and [`RestoreOptions::bump`] for `bump`.
pub fn restore(
    file: &Path,
    directory: &Path,
    bump: Option<u64>,
    scratch: &Path,
) -> io::Result<Summary> {
    let options = RestoreOptions {
        bump,
        ..RestoreOptions::default()
    };
    restore_with(file, directory, &options, scratch).map(|report| report.summary)
}

/// Restores the backup `file` into `directory`, as a member of a new cluster. `scratch` is an empty
/// directory for temporary files.
///
/// # Errors
/// Fails if the file is damaged, or if `directory` is not empty. A failure leaves no files in
/// `directory`, and a restore that was interrupted can be repeated.
pub fn restore_with(
    file: &Path,
    directory: &Path,
    options: &RestoreOptions,
    scratch: &Path,
) -> io::Result<Report> {
    let check_empty = || {
        let mut files = directory.read_dir().into_iter().flatten().flatten();
        if files.any(|file| file.file_name() != "lost+found" && file.file_name() != "restore.tmp") {
            let place = directory.display();
            let why = format!("{place} is not empty; move it aside, or choose another directory");
            return Err(io::Error::other(why));
        }
        Ok(())
    };
    check_empty()?;
    let is_new = !directory.exists();
    crate::system::create_private(directory)?;
    let restored = RESTORE.run(directory, |member, _| {
        // Another restore may have finished meanwhile.
        check_empty().and_then(|()| create_member(file, member, options, scratch))
    });
    if restored.is_err() && is_new {
        let _ = fs::remove_dir(directory);
    }
    restored
}

/// Writes the files of a member into the directory `member` itself.
pub(crate) fn create_member(
    file: &Path,
    member: &Path,
    options: &RestoreOptions,
    scratch: &Path,
) -> io::Result<Report> {
    let (mut state, report) = unpack(file, options, scratch)?;
    let jumps = match report.origin {
        _ if options.bump.is_some() => false,
        Origin::Etcd => {
            options.is_from_etcdutl && backup::has_keys_of_backup(file, report.summary.hash)?
        }
        _ => options.cluster.is_some(),
    };
    if jumps {
        jump::defer(&mut state);
    }
    let created = match &options.cluster {
        Some(cluster) => backup::create_member_of(cluster, state, member).map(Some),
        None => backup::create_member(state, member).map(|()| None),
    };
    let cluster = created.map_err(io::Error::other)?;
    Ok(Report { cluster, ..report })
}

/// Whether `file` is a copy of the store of a member of this program.
pub(crate) fn is_store(file: &Path) -> bool {
    let mut magic = [0; 4];
    let read = File::open(file).and_then(|mut file| file.read_exact(&mut magic));
    read.is_ok() && magic == *b"redb"
}

/// Returns `file`, or a backup that is made from it if it is a copy of a store.
fn as_backup(file: &Path, hash_check: HashCheck, scratch: &Path) -> io::Result<PathBuf> {
    if !is_store(file) {
        return Ok(file.to_owned());
    }
    let refuse = |why| {
        let remedy = "Use `etcdctl snapshot save`, or `raft-kv salvage` on the data directory";
        io::Error::other(format!("this is a member's store, {why}. {remedy}"))
    };
    if hash_check == HashCheck::Required {
        return Err(refuse("which can lack writes and needs --skip-hash-check"));
    }
    // Opening a store can change its file.
    let (copy, path) = (tempfile::tempdir_in(scratch)?, scratch.join("converted"));
    let mut target = File::create(copy.path().join("store.redb"))?;
    io::copy(&mut File::open(file)?, &mut target)?;
    let (state, _) = State::open(copy.path())?;
    if state.reader().view()?.revision() <= 1 {
        return Err(refuse("in which no write had been saved yet"));
    }
    backup::save_state(&state, &mut File::create_new(&path)?).map(|()| path)
}

fn unpack(file: &Path, options: &RestoreOptions, scratch: &Path) -> io::Result<(State, Report)> {
    let file = &as_backup(file, options.hash_check, scratch)?;
    let (mut image, origin) = backup::open_with(file, options.hash_check)?;
    let revision = snapshot_revision(image.fill_buf()?)?;
    let bump = match options.bump {
        Some(bump) => bump,
        None if origin == Origin::Etcd || options.cluster.is_some() => 0,
        None => jump::default_bump(revision)?,
    };
    let mut image = bump_revision(image, bump)?;
    let unpacked = State::open(scratch).and_then(|(empty, _)| empty.restore_over(&mut image));
    let state = unpacked.map_err(|error| match error.kind() {
        io::ErrorKind::InvalidData | io::ErrorKind::UnexpectedEof => error,
        kind => {
            let remedy = if scratch.parent() == Some(&std::env::temp_dir()) {
                ". Set TMPDIR to a directory with more space"
            } else {
                ""
            };
            let place = scratch.display();
            io::Error::new(
                kind,
                format!("cannot unpack it in {place}: {error}{remedy}"),
            )
        }
    })?;
    let summary = Summary::of(&state)?;
    if options.hash_check == HashCheck::Required {
        backup::check_against_source(file, summary.hash)?;
    }
    let report = Report {
        summary,
        origin,
        is_cut_off: backup::is_from_cut_off_member(file),
        locked_out: backup::users_locked_out(&state),
        locked_out_of_etcd: backup::users_locked_out_of_etcd(&state),
        cluster: None,
    };
    Ok((state, report))
}

/// Creates the backup `file` from the directory of a stopped member. The backup reflects every
/// entry in the member's log, committed or not. `scratch` is a directory for temporary files, and
/// must be on the same file system as `file`.
///
/// # Errors
/// Fails if the member is running, if its files are damaged, or if `file` exists.
pub fn salvage(directory: &Path, file: &Path, scratch: &Path) -> io::Result<(Summary, Reach)> {
    if file.exists() {
        return Err(io::Error::other(format!(
            "{} already exists",
            file.display()
        )));
    }
    let salvaged = offline::salvage_in(
        &member_directory(directory),
        scratch,
        |state: &State, reach| {
            let mut unfinished = tempfile::NamedTempFile::new_in(scratch)?;
            backup::save_state(state, unfinished.as_file_mut())?;
            let summary = Summary::of(state)?;
            unfinished.persist_noclobber(file)?;
            Ok((summary, reach))
        },
    );
    salvaged.map_err(io::Error::other)?
}
