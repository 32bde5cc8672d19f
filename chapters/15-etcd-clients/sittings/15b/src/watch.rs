//! A client's position in the history of some keys.

use raft_node::Node;
use tonic::Result;

use crate::convert::{event, status, watch_response};
use crate::proto::WatchResponse;
use crate::store::{Keys, Revision, Store};

pub(crate) struct Watch {
    pub(crate) keys: Keys,
    /// The first revision that the client has not received yet.
    pub(crate) next: Revision,
}

impl Watch {
    pub(crate) async fn poll(&mut self, node: &Node<Store>, id: i64) -> Result<WatchResponse> {
        let (keys, next) = (self.keys.clone(), self.next);
        let read = node.read_stale(move |store| {
            let changes = store.changes(&keys, next);
            (changes, store.revision(), store.compacted())
        });
        let (changes, revision, compacted) = read.await.map_err(status)?;
        self.next = next.max(revision + 1);
        let mut response = watch_response(node, id, revision);
        match changes {
            Ok(changes) => response.events = changes.iter().map(event).collect(),
            Err(_) => (response.canceled, response.compact_revision) = (true, compacted),
        }
        Ok(response)
    }
}
