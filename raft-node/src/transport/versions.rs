//! The cluster versions that a node supports, and whether two nodes can work together.
//!
//! Nodes exchange their [`Versions`] when they connect. The leader raises the cluster's version
//! through the log once every member has asked for a higher one.

use std::ops::RangeInclusive;
use std::sync::atomic::{AtomicU32, Ordering};

use serde::{Deserialize, Serialize};

/// What a node tells its peers about versions.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Versions {
    /// The oldest cluster version that the node's program understands.
    pub(crate) oldest: u32,
    /// The newest cluster version that the node's program understands.
    pub(crate) newest: u32,
    /// The version to which the node lets the cluster rise.
    pub(crate) wanted: u32,
    /// The cluster's version, as of the last entry that the node has applied.
    pub(crate) current: u32,
}

/// The versions of a node that does not announce any.
impl Default for Versions {
    fn default() -> Self {
        Versions::new(&(1..=1), None)
    }
}

impl Versions {
    /// The versions of a node that has applied nothing. `limit` is the operator's upper limit.
    pub(crate) fn new(supported: &RangeInclusive<u32>, limit: Option<u32>) -> Self {
        let (oldest, newest) = (*supported.start(), *supported.end());
        Versions {
            oldest,
            newest,
            wanted: limit.map_or(newest, |limit| limit.min(newest)),
            current: 1,
        }
    }

    /// Checks that the program of `peer` can run in this node's cluster.
    pub(crate) fn admit(&self, peer: &Versions) -> Result<(), String> {
        let needed = self.current.max(self.oldest);
        if peer.newest < needed {
            return Err(format!(
                "the program is too old: it supports cluster versions up to {}, but the cluster \
                 needs version {needed}. Upgrade the program",
                peer.newest
            ));
        }
        let reachable = self.current.max(self.wanted);
        if peer.oldest > reachable {
            return Err(format!(
                "the program is too new: it needs cluster version {} or later, but the cluster \
                 cannot go beyond version {reachable}. First upgrade all members to a program \
                 that supports both versions",
                peer.oldest
            ));
        }
        Ok(())
    }
}

/// The versions of the running node.
#[derive(Debug)]
pub(crate) struct LocalVersions {
    configured: Versions,
    current: AtomicU32,
}

impl LocalVersions {
    pub(crate) fn new(configured: Versions) -> Self {
        LocalVersions {
            current: configured.current.into(),
            configured,
        }
    }

    pub(crate) fn get(&self) -> Versions {
        Versions {
            current: self.current.load(Ordering::Relaxed),
            ..self.configured
        }
    }

    pub(crate) fn set_current(&self, version: u32) {
        self.current.store(version, Ordering::Relaxed);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::replica::Member;
    use crate::transport::{Hello, MemoryTransport, Transport, open};

    #[tokio::test]
    async fn a_member_does_not_hide_its_versions_because_a_connection_was_closed() {
        let network = MemoryTransport::new();
        let (mut listener, address) = network.listen("peer:1").await.expect("it is free");
        let member = Member {
            address: "own:1".to_owned(),
            incarnation: 1,
        };
        let hello = Hello {
            cluster: Some(1),
            ..Hello::without_cluster(&member, Versions::new(&(1..=2), None), harness::TIMEOUT)
        };
        let closing = async {
            let mut stream = listener.recv().await.expect("the member connects");
            let read = tokio::io::AsyncReadExt::read(&mut stream, &mut [0; 1024]).await;
            assert!(read.is_ok_and(|bytes| bytes > 0));
        };
        let (opened, ()) = tokio::join!(open(&network, &address, &hello), closing);
        assert!(opened.is_err());
        assert!(listener.try_recv().is_err(), "there is no second hello");
    }
}
