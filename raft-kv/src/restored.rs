//! Starts from a directory that `etcdutl snapshot restore` has written.

mod wal;

use std::path::Path;
use std::{fs, io};

use raft_kv_server::backup::HashCheck;
use raft_kv_server::server::{DirectoryError, has_etcd_data};

use crate::backup::{self, RestoreOptions};
use crate::exchange::RESTORE;

/// Returns the restored members, or `None` if the directory has no data of etcd. Changes nothing.
///
/// # Errors
/// Fails if etcd has run on the directory, whose database may then lack acknowledged writes.
pub(crate) fn inspect(data: &Path) -> Result<Option<wal::Members>, DirectoryError> {
    if !has_etcd_data(data)? {
        return Ok(None);
    }
    let log = data.join("member/wal");
    let members = wal::read(&log).map_err(|error| DirectoryError::Unreadable(log, error))?;
    let members = members.ok_or_else(|| DirectoryError::Etcd(data.to_owned()))?;
    Ok(Some(members))
}

/// Converts the directory with the result of [`inspect`].
pub(crate) fn convert(data: &Path, members: wal::Members) -> io::Result<()> {
    let options = RestoreOptions {
        bump: None,
        is_from_etcdutl: true,
        // `etcdutl` has checked the hash and removed it.
        hash_check: HashCheck::Skipped,
        // A member that is alone needs to agree with nobody, and a random identity is safer.
        cluster: (members.count > 1).then_some(members.cluster),
    };
    tracing::info!("converting the data that etcdutl has restored");
    let report = RESTORE.run(data, |member, scratch| {
        // A second process must not replace what the first one has converted meanwhile.
        fs::metadata(data.join("member/wal"))?;
        backup::create_member(&data.join("member/snap/db"), member, &options, scratch)
    })?;
    tracing::info!("restored {}", report.summary);
    if !report.locked_out.is_empty() {
        tracing::warn!(users = ?report.locked_out, "some users need a new password to log in");
    }
    Ok(())
}
