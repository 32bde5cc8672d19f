//! The commands `verify` and `restore`. The latter has the flags of `etcdutl snapshot restore`.

use std::collections::BTreeMap;
use std::io;
use std::path::{Path, PathBuf};

use clap::ArgAction;
use raft_kv_server::backup::{HashCheck, InitialCluster, Origin};
use raft_kv_server::state::jump::LONG_REVISION;
use raft_node::address::{AddressError, host_and_port};

use crate::backup::{self, CUT_OFF, Report, RestoreOptions};
use crate::options::names::{self, NameError};

#[derive(Debug, clap::Args)]
pub(in crate::cli) struct BackupFile {
    /// A file from `etcdctl snapshot save` or `raft-kv salvage`
    pub(super) file: PathBuf,

    /// Ignore the file's SHA-256 and the hash of its keys. A copy of member/snap/db has no SHA-256
    #[arg(long, value_name = "BOOL", action = ArgAction::Set, default_value_t = false)]
    #[arg(num_args = 0..=1, require_equals = true, default_missing_value = "true")]
    skip_hash_check: bool,
}

#[derive(Debug, clap::Args)]
pub(in crate::cli) struct RestoreArgs {
    #[command(flatten)]
    pub(super) backup: BackupFile,

    /// The directory of the new member. It must be new or empty. By default, it is NAME.etcd
    #[arg(long, value_name = "DIR")]
    data_dir: Option<PathBuf>,

    /// The name of the new member
    #[arg(long, value_name = "NAME", default_value = "default")]
    name: String,

    /// All members that are restored from this file, with their peer URLs
    #[arg(long, value_name = "NAME=URL,...", value_delimiter = ',', value_parser = named_address)]
    initial_cluster: Vec<ListedMember>,

    /// Distinguishes clusters with the same file and members. Choose a new one for each restore
    #[arg(long, value_name = "TEXT", default_value = "etcd-cluster")]
    initial_cluster_token: String,

    /// The peer URLs of the new member. They are only checked against --initial-cluster
    #[arg(long, value_name = "URL,...", value_delimiter = ',', value_parser = host_and_port)]
    initial_advertise_peer_urls: Vec<String>,

    /// Add this to the revision and compact the history. 0 keeps both unchanged, and is the default
    /// for a snapshot of etcd. Otherwise, the new revision is derived from the clock
    #[arg(long, value_name = "N")]
    bump_revision: Option<u64>,

    /// Has no effect: --bump-revision always compacts the history
    #[arg(long, value_name = "BOOL")]
    #[arg(num_args = 0..=1, require_equals = true, default_missing_value = "true")]
    mark_compacted: Option<bool>,

    /// Has no effect: the log is always in the data directory
    #[arg(long, value_name = "DIR")]
    wal_dir: Option<PathBuf>,

    /// Has no effect: the store is not mapped into memory
    #[arg(long, value_name = "BYTES")]
    initial_memory_map_size: Option<u64>,
}

#[derive(Debug, thiserror::Error)]
pub(in crate::cli) enum UsageError {
    #[error("expected NAME=URL")]
    Unnamed,
    #[error(transparent)]
    Address(#[from] AddressError),
    #[error("--initial-cluster has no member named `{0}`. Pass this member's name with --name")]
    NotListed(String),
    #[error("--initial-cluster gives the address {0} to more than one member")]
    SharedAddress(String),
    #[error(
        "--initial-advertise-peer-urls has the address {1}, but --initial-cluster does not list it \
         for `{0}`"
    )]
    OtherAddress(String, String),
    #[error(transparent)]
    Name(#[from] NameError),
}

/// A name and a peer address, or `None` for the gap after an extra comma.
type ListedMember = Option<(String, String)>;

fn named_address(text: &str) -> Result<ListedMember, UsageError> {
    if text.trim().is_empty() {
        return Ok(None);
    }
    let (name, url) = text.trim().split_once('=').ok_or(UsageError::Unnamed)?;
    Ok(Some((name.to_owned(), host_and_port(url)?)))
}

impl BackupFile {
    fn hash_check(&self) -> HashCheck {
        if self.skip_hash_check {
            HashCheck::Skipped
        } else {
            HashCheck::Required
        }
    }

    fn warnings(&self, report: &Report) -> impl Iterator<Item = String> + use<> {
        let stale = "It is a member's store. Unless that member had stopped cleanly, it can lack \
                     thousands of writes. `raft-kv salvage` also reads the member's log.";
        let stale = backup::is_store(&self.file).then(|| stale.to_owned());
        let users = locked_out(&report.locked_out, "raft-kv");
        stale.into_iter().chain(users)
    }

    pub(super) fn verify(&self, scratch: &Path) -> io::Result<String> {
        let report = backup::inspect(&self.file, self.hash_check(), scratch)?.complete()?;
        let verdict = if self.skip_hash_check {
            "readable"
        } else {
            "intact"
        };
        let mut lines = vec![format!("The backup is {verdict}: {}.", report.summary)];
        lines.extend(self.warnings(&report));
        if report.origin == Origin::Stream || backup::is_store(&self.file) {
            lines.push("It has a format that etcd cannot restore.".to_owned());
        } else {
            lines.extend(locked_out(&report.locked_out_of_etcd, "etcd"));
        }
        Ok(lines.join("\n"))
    }
}

impl RestoreArgs {
    pub(super) fn options(&self) -> Result<RestoreOptions, UsageError> {
        Ok(RestoreOptions {
            bump: self.bump_revision,
            hash_check: self.backup.hash_check(),
            cluster: self.cluster()?,
            is_from_etcdutl: false,
        })
    }

    /// Returns `None` if the member is alone. It then needs to agree with nobody, and gets a random
    /// identity, which is safer.
    fn cluster(&self) -> Result<Option<InitialCluster>, UsageError> {
        let listed: &Vec<_> = &self.initial_cluster.iter().flatten().cloned().collect();
        if self.initial_cluster.is_empty() {
            return Ok(None);
        }
        let mut peers = BTreeMap::new();
        for (name, address) in listed {
            if listed.iter().any(|it| it.0 != *name && it.1 == *address) {
                return Err(UsageError::SharedAddress(address.clone()));
            }
            // As when a member starts, the first of its URLs counts.
            peers.entry(name.clone()).or_insert_with(|| address.clone());
        }
        let is_alone = peers.len() == 1;
        let cluster = InitialCluster::new(&self.name, peers, &self.initial_cluster_token);
        let cluster = cluster.ok_or_else(|| UsageError::NotListed(self.name.clone()))?;
        for address in &self.initial_advertise_peer_urls {
            if !listed.contains(&(self.name.clone(), address.clone())) {
                return Err(UsageError::OtherAddress(self.name.clone(), address.clone()));
            }
        }
        names::check(&self.name, listed, &self.initial_advertise_peer_urls, &[])?;
        Ok((!is_alone).then_some(cluster))
    }

    pub(super) fn restore(&self, options: &RestoreOptions, scratch: &Path) -> io::Result<String> {
        let default = || format!("{}.etcd", self.name).into();
        let directory = self.data_dir.clone().unwrap_or_else(default);
        let report = backup::restore_with(&self.backup.file, &directory, options, scratch)?;
        Ok(self.advice(&report).join("\n"))
    }

    fn advice(&self, report: &Report) -> Vec<String> {
        let mut lines = vec![format!("Restored {}.", report.summary)];
        if report.summary.revision >= LONG_REVISION {
            let note =
                "Clients that keep only 14 digits, such as APISIX, cannot use this revision.";
            lines.push(note.to_owned());
        }
        if self.bump_revision.is_none() && report.origin == Origin::Etcd {
            let note = "The revision is unchanged. If clients have seen later ones, restart them, \
                        or restore with --bump-revision.";
            lines.push(note.to_owned());
        } else if self.bump_revision.is_none() && report.cluster.is_some() {
            let note = "The revision will be raised once a majority of the members has started.";
            lines.push(note.to_owned());
        }
        lines.extend(report.is_cut_off.then(|| format!("{CUT_OFF}.")));
        lines.extend(self.backup.warnings(report));
        lines.push(match report.cluster {
            Some(id) => format!(
                "This member belongs to cluster {id:016x}. Restore the other members to the same \
                 id, and start them in any order."
            ),
            None => "Start this member first. Then let the others join it with empty directories."
                .to_owned(),
        });
        lines
    }
}

/// Names the users whose password hash `program` cannot verify.
fn locked_out(users: &[String], program: &str) -> Option<String> {
    let users: Vec<_> = users
        .iter()
        .map(|it| it.escape_debug().to_string())
        .collect();
    (!users.is_empty()).then(|| {
        format!(
            "These users cannot log in to {program} until their password is set again: {}.",
            users.join(", ")
        )
    })
}
