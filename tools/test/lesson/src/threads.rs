//! Watches the promises of nodes that run in threads of their own.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};

use raft_kernel::{Message, NodeId};

use crate::{MemoryStorage, Result, promises, skip, watch};

thread_local! {
    static WITNESS: RefCell<Option<Witness>> = RefCell::default();
}

/// Compares each message that arrives with what its sender has stored by then.
#[derive(Clone, Debug, Default)]
pub(crate) struct Witness(Arc<Mutex<Seen>>);

#[derive(Debug, Default)]
struct Seen {
    storages: BTreeMap<NodeId, MemoryStorage>,
    broken_promise: Option<String>,
}

impl Witness {
    /// Registers the engine that this thread has just created, if a test is watching.
    pub(crate) fn attach(id: NodeId) -> Option<Self> {
        let witness = WITNESS.with_borrow(Clone::clone)?;
        let storage = watch::STORAGE.with_borrow(MemoryStorage::clone);
        witness.0.lock().unwrap().storages.insert(id, storage);
        Some(witness)
    }

    pub(crate) fn hears(&self, message: &Message) {
        let seen = &mut *self.0.lock().unwrap();
        let from = message.from;
        // In a later term, the sender may rightly have replaced what it had promised.
        if let Some(stored) = seen.storages.get(&from)
            && let Some(what) = promises::unkept(message, stored)
            && stored.hard_state().term <= message.term
        {
            seen.broken_promise.get_or_insert(format!(
                "Node {from} sends a message that promises {what}, before its disk has written \
                 that. Only `written` may send the messages of a write."
            ));
        }
    }
}

/// Runs `program`, and fails if one of its nodes promises something that it has not stored.
pub fn keep_their_promises(program: impl FnOnce() -> Result) -> Result {
    let witness = Witness::default();
    WITNESS.set(Some(witness.clone()));
    let result = program();
    WITNESS.set(None);
    let mut seen = witness.0.lock().unwrap();
    if result.is_ok() && seen.storages.is_empty() {
        let reason = "the program creates its nodes in other threads";
        skip("the order of writing and sending on threads", reason);
    }
    seen.broken_promise
        .take()
        .map_or(result, |why| Err(why.into()))
}
