//! The note: the metadata that a node needs alongside its state machine to resume after a restart.
//!
//! A state machine that keeps its own state saves this note together with that state. See
//! [`Machine::save`](crate::Machine::save).

use std::io;

use raft_kernel::{ConfState, EntryId};
use serde::{Deserialize, Serialize};

use super::{ClusterState, Replica};
use crate::codec;
use crate::machine::Machine;
use crate::store::Identity;

/// The newest version of the format. Version 1 is still written whenever it can hold the state, so
/// that the previous program can read it.
const VERSION: u32 = 2;

/// The first part of a note. The members and the sessions follow.
#[derive(Serialize, Deserialize)]
struct Head {
    cluster: u64,
    node: u64,
    incarnation: u64,
    applied: EntryId,
    conf_state: ConfState,
}

impl Head {
    fn belongs_to(&self, identity: &Identity) -> bool {
        (self.cluster, self.node, self.incarnation)
            == (identity.cluster, identity.node, identity.incarnation)
    }
}

fn invalid(why: impl Into<String>) -> io::Error {
    io::Error::new(io::ErrorKind::InvalidData, why.into())
}

impl<M: Machine> Replica<M> {
    /// The note for the current state of the node with this identity.
    pub(super) fn note(&self, identity: &Identity) -> io::Result<Vec<u8>> {
        let head = Head {
            cluster: identity.cluster,
            node: identity.node,
            incarnation: identity.incarnation,
            applied: self.applied,
            conf_state: self.conf_state.clone(),
        };
        let mut note = Vec::new();
        let version = if self.cluster.fits_first_format() {
            1
        } else {
            VERSION
        };
        codec::write(&(version, head), &mut note)?;
        self.cluster.write(&mut note)?;
        Ok(note)
    }

    /// Continues from the state that `machine` has saved with `note`.
    ///
    /// # Errors
    /// Fails if the note belongs to another node, or cannot be read.
    pub(crate) fn resume(machine: M, mut note: &[u8], identity: &Identity) -> io::Result<Self> {
        let from = &mut note;
        let version: u32 = codec::read(from)?;
        if !(1..=VERSION).contains(&version) {
            return Err(invalid(format!(
                "its note uses format {version}, but this program reads formats up to {VERSION}"
            )));
        }
        let head: Head = codec::read(from)?;
        if !head.belongs_to(identity) {
            return Err(invalid(format!(
                "it belongs to node {} of cluster {:016x}, but this is node {} of cluster {:016x}",
                head.node, head.cluster, identity.node, identity.cluster
            )));
        }
        let cluster = ClusterState::read(from, &M::CLUSTER_VERSIONS)?;
        if !from.is_empty() {
            return Err(invalid("its note is too long"));
        }
        Ok(Replica::with(
            machine,
            cluster,
            head.conf_state,
            head.applied,
        ))
    }
}
