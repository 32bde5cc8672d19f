//! A client's position in the history of some keys.

use raft_node::Node;
use tonic::Result;

use crate::convert::{event, event_with_previous, status, watch_response};
use crate::proto::WatchResponse;
use crate::store::{Keys, Revision, Store};

pub(crate) struct Watch {
    pub(crate) keys: Keys,
    /// The first revision that the client has not received yet.
    pub(crate) next: Revision,
    /// Whether the client wants the previous state in each event.
    pub(crate) prev: bool,
}

impl Watch {
    pub(crate) async fn poll(&mut self, node: &Node<Store>, id: i64) -> Result<WatchResponse> {
        let (keys, next, prev) = (self.keys.clone(), self.next, self.prev);
        let read = node.read_stale(move |store| {
            let events = store.changes(&keys, next).map(|changes| {
                let changes = changes.iter();
                if prev {
                    changes.map(|it| event_with_previous(store, it)).collect()
                } else {
                    changes.map(event).collect()
                }
            });
            (events, store.revision(), store.compacted())
        });
        let (events, revision, compacted) = read.await.map_err(status)?;
        self.next = next.max(revision + 1);
        let mut response = watch_response(node, id, revision);
        match events {
            Ok(events) => response.events = events,
            Err(_) => (response.canceled, response.compact_revision) = (true, compacted),
        }
        Ok(response)
    }
}
