//! `--force-new-cluster`: turns a member into the only member of a new cluster with the same data.
//!
//! The flag is dangerous in two ways, and each has a guard. If it stays in a unit file, it would
//! split the cluster at the next restart: so it acts only at the first start that has it. If it is
//! set on every host, each would create a cluster: so it refuses to act while a former peer runs.

use std::collections::BTreeSet;
use std::fs::{self, File};
use std::io::{self, Write};
use std::path::{Path, PathBuf};
use std::time::Duration;

use raft_kv_server::formats::member_directory;
use raft_kv_server::server::{Settings, has_member, stored_members};
use raft_node::lookup::{connect_timeout, race, resolve, timeout_after_lookup};
use raft_node::store::layout;
use raft_node::transport::{Tcp, Transport, bind_tcp};
use tokio::runtime::Builder;

use crate::backup::{self, RestoreOptions};
use crate::exchange::{FORCE, sync};

/// A file that exists if the previous start had the flag. It lists the former peers.
pub(crate) const MARKER: &str = "force-new-cluster.txt";

/// Why `--force-new-cluster` has failed.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum ForceError {
    /// Something listens at this address of a former peer. Nothing was changed.
    #[error(
        "refusing --force-new-cluster: the member at {0} is running, so there would be two \
         clusters. Stop all other members, and pass the flag to one member only. The others then \
         join it with empty directories. If the address belongs to something else now, delete it \
         from peers.txt and --initial-cluster"
    )]
    PeerRuns(String),
    /// This directory cannot be converted.
    #[error("cannot force a new cluster in {0}: {1}")]
    Failed(PathBuf, io::Error),
}

/// Prepares the directory for a start with or without the flag. With it, returns the former peers.
pub(crate) fn prepare(settings: &Settings, is_forced: bool) -> Result<Vec<String>, ForceError> {
    let (data, directory) = (&settings.directory, &member_directory(&settings.directory));
    let failed = |error| ForceError::Failed(data.clone(), error);
    let marker = directory.join(MARKER);
    let was_forced = has_member(data) && marker.exists();
    if !is_forced {
        if was_forced {
            fs::remove_file(marker).map_err(failed)?;
        }
        return Ok(Vec::new());
    }
    if was_forced {
        tracing::warn!(
            "ignoring --force-new-cluster: the previous start had it too. Remove the flag. To \
             force a new cluster again, first delete {}",
            marker.display()
        );
        let peers = fs::read_to_string(marker).map_err(failed)?;
        return Ok(peers.lines().map(String::from).collect());
    }
    if !has_member(data) {
        tracing::warn!("ignoring --force-new-cluster: the directory has no member yet");
        return Ok(Vec::new());
    }
    let peers = former_peers(settings).map_err(failed)?;
    // Listen before looking, so that of two members that start together, at least one sees the other.
    let _port = bind_tcp(&settings.peers, &[]).map_err(|error| {
        let why = format!("cannot listen at {}: {error}", settings.peers);
        failed(io::Error::new(error.kind(), why))
    })?;
    // The options may name a member that has joined or moved while this one was down.
    let others: BTreeSet<&String> = peers.iter().chain(listed_peers(settings)).collect();
    // A signal may shut the program's runtime down while this thread is still connecting.
    let runtime = Builder::new_current_thread().enable_all().build();
    let runtime = runtime.map_err(failed)?;
    let timeout = connect_timeout(settings.election_timeout());
    let is_running = |peer: &&String| runtime.block_on(is_listening(peer, timeout));
    if let Some(peer) = others.into_iter().find(is_running) {
        return Err(ForceError::PeerRuns(peer.clone()));
    }
    tracing::info!("copying the data for a new cluster");
    let built = FORCE.run(data, |member, scratch| {
        let file = scratch.join("backup");
        let (_, reach) = backup::salvage(directory, &file, scratch)?;
        let options = RestoreOptions {
            // Other voters may have gone on without this member.
            bump: reach.is_sole_voter.then_some(0),
            ..RestoreOptions::default()
        };
        let summary = backup::create_member(&file, member, &options, scratch)?.summary;
        copy_token(directory, member)?;
        write_marker(member, &peers).map(|()| summary)
    });
    let summary = built.map_err(failed)?;
    tracing::warn!(
        "forced a new cluster with {summary}. Writes that reached only the other members are \
         missing. Remove --force-new-cluster"
    );
    Ok(peers)
}

/// Notes that a member has started with the flag, also if the flag had nothing to act on.
pub(crate) fn remember(data: &Path) -> Result<(), ForceError> {
    let directory = &member_directory(data);
    if directory.join(MARKER).exists() {
        return Ok(());
    }
    write_marker(directory, &[]).map_err(|error| ForceError::Failed(directory.to_owned(), error))
}

fn copy_token(from: &Path, to: &Path) -> io::Result<()> {
    let mut token = match File::open(from.join(layout::TOKEN)) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(()),
        token => token?,
    };
    let mut copy = File::create(to.join(layout::TOKEN))?;
    // Some file systems have no permissions.
    let _ = copy.set_permissions(token.metadata()?.permissions());
    io::copy(&mut token, &mut copy)?;
    copy.sync_all()
}

fn write_marker(directory: &Path, peers: &[String]) -> io::Result<()> {
    let mut file = File::create(directory.join(MARKER))?;
    peers.iter().try_for_each(|peer| writeln!(file, "{peer}"))?;
    file.sync_all()?;
    sync(directory)
}

fn former_peers(settings: &Settings) -> io::Result<Vec<String>> {
    let (identity, mut peers) = stored_members(&settings.directory)?;
    let own = settings.advertised.as_ref().unwrap_or(&settings.peers);
    peers.retain(|id, address| identity.node != *id && address != own);
    Ok(peers.into_values().collect())
}

/// The other members in `--initial-cluster`.
fn listed_peers(settings: &Settings) -> &[String] {
    if settings.create_with.is_empty() {
        &settings.join
    } else {
        &settings.create_with
    }
}

async fn is_listening(address: &str, timeout: Duration) -> bool {
    // Wait for the name however long it takes: a slow name server must not hide a running member.
    let Ok(found) = resolve(address).await else {
        return false;
    };
    // A plain socket could connect to itself, and pass for a member.
    let connect = |it| async move { Tcp.connect(&format!("{it}")).await };
    let connecting = race(address, found, connect);
    matches!(
        timeout_after_lookup(address, timeout, connecting).await,
        Some(Ok(_))
    )
}
