//! What a data directory contains.
//!
//! As in etcd, a member's files are in the subdirectory `member`, and its store is `member/snap/db`.
//! In the *flat* layout of older data, they are in the data directory itself.

use std::collections::BTreeMap;
use std::fs::ReadDir;
use std::io;
use std::path::{Path, PathBuf};

use raft_node::disk::{Directory, RealDirectory};
use raft_node::store::layout::{self, IDENTITY};
use raft_node::store::{Identity, PeerFile, PeerStore, StableFile};

use super::ServeOptions;
use crate::formats::member_directory;

/// What a file system, and the scripts of Bitnami's image, put into a new directory.
const HARMLESS: [&str; 3] = ["lost+found", "member_id", "new_member_envs"];

/// Why a member cannot use a data directory. The first field is the directory.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum DirectoryError {
    /// It cannot be read.
    #[error("cannot use {0}: {1}")]
    Unreadable(PathBuf, io::Error),
    /// It belongs to etcd itself.
    #[error(
        "{0} contains data written by etcd itself. Convert it with `raft-kv restore SNAPSHOT \
         --data-dir NEW`, from `etcdctl snapshot save`, or from member/snap/db with \
         --skip-hash-check"
    )]
    Etcd(PathBuf),
    /// It has this file of a member, but not the member's vote.
    #[error(
        "{0} contains {1}, but the file `{IDENTITY}` is missing. If a restore was interrupted, \
         delete the directory and restore again. Otherwise, this member has lost its vote and must \
         not run again, because it could vote twice: move the directory aside, and start the \
         member with an empty one"
    )]
    NoVote(PathBuf, String),
    /// It has this file, which no member writes, or this subdirectory with the data of another one.
    #[error(
        "{0} contains unrelated files, such as {1}. Choose a new or empty directory with --data-dir"
    )]
    Unrelated(PathBuf, String),
    /// It has a database in `member/snap`, but no log.
    #[error(
        "{0} contains member/snap, but no log. To start empty, delete all of `member`. If \
         `etcdutl snapshot restore` was interrupted or had --wal-dir, which is not supported, do \
         that and restore again. To keep the data, convert member/snap/db with `raft-kv restore \
         --skip-hash-check --data-dir NEW`"
    )]
    NoLog(PathBuf),
    /// It has the files of a member, and this subdirectory with other data.
    #[error(
        "{0} contains both a member's files and other data in the subdirectory `{1}`, probably \
         from a restore. To keep the existing data, move that subdirectory elsewhere. To use the \
         restored data, move the other files elsewhere"
    )]
    TwoMembers(PathBuf, &'static str),
    /// Its member has run, but the store is gone.
    #[error(
        "{0} has lost member/snap/db, but still contains the member's log and vote, which are \
         directly in `member`. To start empty, or to get the data from the other members, delete or \
         rename all of `member`"
    )]
    NoStore(PathBuf),
    /// It belongs to another program that is built on `raft-node`.
    #[error(
        "{0} holds the data of another service. Choose a new or empty directory with --data-dir"
    )]
    OtherService(PathBuf),
    /// It has `member/wal` without any files, such as a volume that is meant for etcd's log.
    #[error(
        "{0} contains an empty member/wal. This program keeps its log directly in `member`, and \
         cannot use a separate volume for it. Unmount member/wal if it is a volume, and delete it"
    )]
    EmptyWal(PathBuf),
}

/// Whether the member in the data directory already belongs to a cluster.
pub fn has_member(directory: &Path) -> bool {
    let own = member_directory(directory);
    own.join(IDENTITY).exists() && layout::has_joined(&own)
}

/// Whether etcd or `etcdutl` has written the subdirectory `member`. Ours has no `wal`, and gets
/// `snap` only after its identity.
///
/// # Errors
/// Fails if there is data of two members or of another service, a database without a log, a log
/// without a database, or an empty `member/wal`.
pub fn has_etcd_data(data: &Path) -> Result<bool, DirectoryError> {
    let has = |name: &str| data.join(name).exists();
    // A node writes `types` only for a state that it serializes itself.
    let stores = ["store.redb", "snap/db", "member/snap/db"];
    if has(IDENTITY) && has("types") && !stores.into_iter().any(has) {
        return Err(DirectoryError::OtherService(data.to_owned()));
    }
    let is_ours = has("member/vote") || layout::has_joined(&data.join("member"));
    // `upgrade.in` has the files of a flat directory that is being moved.
    if (has(IDENTITY) || has("upgrade.in/vote")) && (is_ours || has("member/snap")) {
        return Err(DirectoryError::TwoMembers(data.to_owned(), "member"));
    }
    if !has("member/snap/db") && !has("member/store.redb") && has_run(&data.join("member")) {
        return Err(DirectoryError::NoStore(data.to_owned()));
    }
    let is_empty =
        |mut all: ReadDir| all.all(|it| it.is_ok_and(|it| it.file_name() == "lost+found"));
    let is_wal_empty = data.join("member/wal").read_dir().is_ok_and(is_empty);
    if (is_ours || !has("member/snap")) && is_wal_empty {
        return Err(DirectoryError::EmptyWal(data.to_owned()));
    }
    let has_wal = has("member/wal") && (!is_wal_empty || has("member/snap/db"));
    match (is_ours, has_wal) {
        (true, true) => Err(DirectoryError::TwoMembers(data.to_owned(), "member/wal")),
        (false, false) if has("member/snap") => Err(DirectoryError::NoLog(data.to_owned())),
        (_, has_log) => Ok(has_log),
    }
}

/// Whether the member with these files has opened its store. A new one has no term before that. A
/// restored one still has its snapshot, and no reserve yet.
fn has_run(member: &Path) -> bool {
    let files = member
        .canonicalize()
        .and_then(|it| RealDirectory::open(&it));
    files.is_ok_and(|files| {
        let has_snapshot = files
            .names()
            .is_ok_and(|all| all.iter().any(|it| layout::is_snapshot(it)));
        matches!(StableFile::inspect(&files), Ok(Some(saved)) if saved.term > 0)
            && (!has_snapshot || member.join("reserve").exists())
    })
}

/// The identity of the member in the data directory, and the peer addresses of all members by id.
///
/// # Errors
/// Fails if there is no member, or if its files cannot be read.
pub fn stored_members(data: &Path) -> io::Result<(Identity, BTreeMap<u64, String>)> {
    // Opening a directory would create it.
    let files = RealDirectory::open(&member_directory(data).canonicalize()?)?;
    let saved = StableFile::inspect(&files).map_err(io::Error::other)?;
    let peers = PeerFile::new(files).load().map_err(io::Error::other)?;
    Ok((saved.ok_or(io::ErrorKind::NotFound)?.identity, peers))
}

/// Returns the directory for the member's files. Refuses data that a new member would hide.
pub(super) fn choose(data: &Path, options: &ServeOptions) -> Result<PathBuf, DirectoryError> {
    if has_etcd_data(data)? {
        return Err(DirectoryError::Etcd(data.to_owned()));
    }
    let own = member_directory(data);
    if own.join(IDENTITY).exists() {
        return Ok(own);
    }
    let own = data.join("member");
    check_new(&own, layout::is_data, options)?;
    // Beside `member`, a name such as `peers.txt` is the operator's.
    check_new(data, layout::is_snapshot, options)?;
    // Only the node can tell whether a log without an identity is empty.
    let mut files = data.read_dir().into_iter().flatten().flatten();
    let is_log = |name: &str| name.starts_with('0') && layout::precedes_identity(name);
    if files.any(|file| is_log(&file.file_name().to_string_lossy())) {
        return Ok(data.to_owned());
    }
    Ok(own)
}

/// Refuses data without an identity, and another data directory in a subdirectory. Accepts whatever
/// an interrupted first start may have left. Other files depend on the `options`.
fn check_new(
    directory: &Path,
    is_data: fn(&str) -> bool,
    options: &ServeOptions,
) -> Result<(), DirectoryError> {
    let place = directory.to_owned();
    let entries = match std::fs::read_dir(directory) {
        Ok(entries) => entries,
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(()),
        Err(error) => return Err(DirectoryError::Unreadable(place, error)),
    };
    let names = entries.flatten().map(|entry| entry.file_name());
    let mut names: Vec<String> = names.map(|name| name.display().to_string()).collect();
    names.retain(|name| !HARMLESS.contains(&&**name) && !layout::precedes_identity(name));
    names.retain(|name| name != "member");
    names.sort_unstable();
    let is_data = |name: &&String| is_data(name) || *name == "store.redb";
    let is_refused = |name: &&String| {
        let has = |file| directory.join(name).join(file).exists();
        // With `snap`, it is a `member` that the operator has renamed.
        let is_data_directory = has(IDENTITY) && !has("snap") || has("member/snap");
        // --force-new-cluster keeps the old files in `before-…`, and `proxy` is etcd's.
        !options.allows_other_files
            || *name == "proxy"
            || is_data_directory && !name.starts_with("before-")
    };
    match (names.iter().find(is_data), names.iter().find(is_refused)) {
        (Some(data), _) => Err(DirectoryError::NoVote(place, data.clone())),
        (None, Some(other)) => Err(DirectoryError::Unrelated(place, other.clone())),
        (None, None) => Ok(()),
    }
}
