//! What the wrappers tell the test that runs in the same thread.

use std::cell::{Cell, RefCell};

use raft_kernel::Status;

use crate::MemoryStorage;

thread_local! {
    /// The storage that an engine has used most recently.
    pub(crate) static STORAGE: RefCell<MemoryStorage> = RefCell::default();
    /// The status of the engine that has most recently run out of work.
    pub(crate) static STATUS: RefCell<Option<Status>> = RefCell::default();
    /// Makes the engine return a fatal error, which no message can cause.
    pub static NEXT_STEP_FAILS: Cell<bool> = Cell::default();
    pub(crate) static MAX_MESSAGE_BYTES: Cell<u64> = Cell::default();
    pub(crate) static OBSERVER: RefCell<Option<Box<dyn Fn()>>> = RefCell::default();
}

/// The setting of this name in the engine that was created most recently.
pub fn max_message_bytes() -> u64 {
    MAX_MESSAGE_BYTES.get()
}

/// Lets the test see what the node has sent so far. A crash now would lose the coming write.
pub fn before_write() {
    // The observer writes too, when it opens a copy of the node's files.
    if let Some(observer) = OBSERVER.take() {
        observer();
        OBSERVER.set(Some(observer));
    }
}
