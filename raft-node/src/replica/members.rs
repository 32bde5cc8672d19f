//! The members of the cluster, and how a configuration change affects them.

use std::collections::BTreeMap;

use raft_kernel::{ConfChange, ConfState, NodeId};
use serde::{Deserialize, Serialize};

use super::{Admission, Admissions, Programs, Replica, Trial};
use crate::codec;
use crate::machine::Machine;

/// A member of the cluster.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Member {
    /// The address at which other nodes reach this member: `HOST:PORT`.
    pub address: String,
    /// Chosen at random when the node was created. See
    /// [`Identity`](crate::store::Identity::incarnation).
    pub incarnation: u64,
}

impl Member {
    /// Encodes this member. A configuration change that adds or updates the member carries the
    /// result in its `context` field.
    pub(crate) fn context(&self) -> Vec<u8> {
        let mut bytes = Vec::new();
        // This cannot fail: an address is much shorter than the limit.
        let _ = codec::encode_into(self, &mut bytes);
        bytes
    }

    /// Whether the address is [valid](is_address).
    pub(crate) fn has_address(&self) -> bool {
        is_address(&self.address)
    }
}

/// Whether the address is a valid `HOST:PORT`. The address comes from another node, so it must
/// be short and must not contain characters that have a special meaning in a file or on a
/// terminal.
pub(crate) fn is_address(address: &str) -> bool {
    const MAX_HOST: usize = 300;
    let is_plain = |byte: u8| byte.is_ascii_graphic() && byte != b'=';
    let Some((host, port)) = address.rsplit_once(':') else {
        return false;
    };
    let is_port = !port.is_empty() && port.bytes().all(|byte| byte.is_ascii_digit());
    is_port
        && port.parse::<u16>().is_ok()
        && !host.is_empty()
        && host.len() <= MAX_HOST
        && host.bytes().all(is_plain)
}

/// The members of the cluster, as of the last applied entry.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Members {
    pub(crate) by_id: BTreeMap<NodeId, Member>,
    pub(crate) admissions: Admissions,
    pub(crate) conf_state: ConfState,
    /// The highest id ever assigned to a member.
    pub(crate) highest_id: NodeId,
    /// The cluster's version.
    pub(crate) version: u32,
    pub(crate) programs: Programs,
    pub(crate) trial: Trial,
}

impl<M: Machine> Replica<M> {
    pub(super) fn change(&mut self, change: &ConfChange, conf_state: ConfState) {
        let members = &mut self.cluster.members;
        if let Ok(member) = codec::decode::<Member>(&change.context)
            && member.has_address()
            && let Some(about) = change.changes.first()
        {
            let id = about.node();
            self.cluster.highest_id = self.cluster.highest_id.max(id);
            // Two nodes may have requested the same id at the same time. The first one keeps the
            // id.
            let is_other = |known: &Member| known.incarnation != member.incarnation;
            if !members.get(&id).is_some_and(is_other) {
                members.insert(id, member);
            }
        }
        if let Some(admission) = Admission::from_context(&change.context)
            && let Some(about) = change.changes.first()
        {
            let id = about.node();
            self.cluster.highest_id = self.cluster.highest_id.max(id);
            self.cluster.admissions.admit(id, admission, members);
        }
        members.retain(|id, _| conf_state.contains(*id));
        self.cluster.admissions.prune(members, &conf_state);
        let announced = &mut self.cluster.programs.announced;
        announced.retain(|id, _| members.contains_key(id));
        self.conf_state = conf_state;
    }
}
