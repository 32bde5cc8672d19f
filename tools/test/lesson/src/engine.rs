//! The engine, which checks that the loop does the work of each `Ready`, and in order.

use std::ops::{Deref, DerefMut};
use std::sync::atomic::{AtomicU32, Ordering};

use raft_kernel::{
    AppendAck, Bytes, ConfChange, ConfState, Config, Entry, Error, HardState, Index, Message,
    NodeId, Proposed, Ready, Storage, StorageWrites,
};

use crate::recording::{BROKEN, Event, Recorder};
use crate::{threads, violation, watch};

/// A [`raft_kernel::RawNode`] that watches the loop.
#[derive(Debug)]
pub struct RawNode<S> {
    engine: raft_kernel::RawNode<S>,
    is_synchronous: bool,
    /// What the loop must do before it calls `advance`.
    work: Option<Work>,
    /// How often `has_ready` has said yes since the last `Ready`.
    offers: AtomicU32,
    /// The ticks since an asynchronous write has last finished.
    ticks_without_write: u32,
    recorder: Option<Recorder>,
}

#[derive(Debug)]
struct Work {
    snapshot: Option<Index>,
    last_entry: Option<Entry>,
    hard_state: Option<HardState>,
    conf_changes: usize,
}

/// Through `DerefMut`, a call whose argument uses the engine would not compile.
macro_rules! forward {
    ($($name:ident($argument:ty) -> $result:ty;)*) => {$(
        pub fn $name(&mut self, argument: $argument) -> Result<$result, Error> {
            self.engine.$name(argument)
        }
    )*};
}

#[allow(missing_docs, reason = "the wrapped type documents them")]
impl<S: Storage> RawNode<S> {
    pub fn new(config: &Config, storage: S) -> Result<Self, Error> {
        watch::MAX_MESSAGE_BYTES.set(config.max_message_bytes);
        // From chapter 10 on, the program's seed is random, but a test must be repeatable.
        let config = Config {
            seed: 7,
            ..config.clone()
        };
        let engine = raft_kernel::RawNode::new(&config, storage)?;
        threads::attach(config.id);
        Ok(RawNode {
            engine,
            is_synchronous: config.storage_writes == StorageWrites::Synchronous,
            work: None,
            offers: AtomicU32::new(0),
            ticks_without_write: 0,
            recorder: Recorder::attach(config.id),
        })
    }

    forward! {
        propose(impl Into<Bytes>) -> Proposed;
        propose_conf_change(ConfChange) -> Proposed;
        read_index(impl Into<Bytes>) -> ();
        transfer_leader(NodeId) -> ();
    }

    pub fn bootstrap(
        &mut self,
        founders: impl IntoIterator<Item = (NodeId, impl Into<Bytes>)>,
    ) -> Result<(), Error> {
        if let Some(recorder) = &self.recorder {
            recorder.bootstrap()?;
        }
        self.engine.bootstrap(founders)
    }

    pub fn tick(&mut self) -> Result<(), Error> {
        if let Some(recorder) = &self.recorder {
            recorder.note(Event::Ticks(self.engine.role()));
        }
        self.ticks_without_write += u32::from(!self.is_synchronous);
        if self.ticks_without_write > 10_000 {
            violation(
                "09 Handling the results",
                "A node ticks forever, but none of its writes finishes. Does `Cluster::bootstrap` \
                 call `next_message`, and does each write reach `appended`?",
            );
        }
        self.engine.tick()
    }

    pub fn appended(&mut self, ack: AppendAck) -> Result<(), Error> {
        if let Some(recorder) = &self.recorder {
            recorder.note(Event::EndsWrite);
        }
        self.ticks_without_write = 0;
        self.engine.appended(ack)
    }

    pub fn step(&mut self, message: Message) -> Result<(), Error> {
        if watch::NEXT_STEP_FAILS.take() {
            return Err(BROKEN);
        }
        threads::check(&message);
        if let Some(recorder) = &self.recorder
            && !recorder.step(&message)?
        {
            return Ok(());
        }
        self.engine.step(message)
    }

    pub fn has_ready(&self) -> bool {
        if self.work.is_some() {
            broken("A turn has ended without `advance`, so the engine hands out no more work.");
        }
        let has_ready = self.engine.has_ready();
        if has_ready && self.offers.fetch_add(1, Ordering::Relaxed) > 1000 {
            broken("The loop asks `has_ready` again and again, but never takes the `Ready`.");
        }
        watch::STATUS.set((!has_ready).then(|| self.engine.status()));
        has_ready
    }

    pub fn ready(&mut self) -> Result<Ready, Error> {
        let mut ready = self.engine.ready()?;
        if let Some(recorder) = &self.recorder {
            recorder.ready(&mut ready);
        }
        *self.offers.get_mut() = 0;
        self.work = self.is_synchronous.then(|| Work {
            snapshot: ready.append.snapshot.as_ref().map(|it| it.index),
            last_entry: ready.append.entries.last().cloned(),
            hard_state: ready.append.hard_state,
            conf_changes: ready
                .apply
                .entries
                .iter()
                .filter_map(Entry::conf_change)
                .count(),
        });
        Ok(ready)
    }

    pub fn apply_conf_change(&mut self, change: &ConfChange) -> Result<ConfState, Error> {
        self.check_persisted("applies an entry");
        if let Some(work) = &mut self.work {
            work.conf_changes = work.conf_changes.checked_sub(1).unwrap_or_else(|| {
                broken("The loop applies a change twice, or one that is not in `ready.apply`.")
            });
        }
        self.engine.apply_conf_change(change)
    }

    pub fn advance(&mut self, ready: Ready) -> Result<(), Error> {
        self.check_persisted("calls `advance`");
        if self.work.take().is_some_and(|work| work.conf_changes > 0) {
            broken("The loop has not passed a committed change to `apply_conf_change`.");
        }
        self.engine.advance(ready)
    }

    fn check_persisted(&self, action: &str) {
        watch::before_write();
        let Some(work) = &self.work else { return };
        let storage = self.engine.storage();
        let stored = storage.initial_state().expect("the storage is in memory");
        let missing = if work.snapshot.is_some_and(|index| stored.conf_index < index) {
            "snapshot"
        } else if work
            .last_entry
            .as_ref()
            .is_some_and(|it| storage.term(it.index).ok() != Some(it.term))
        {
            "entries"
        } else if work.hard_state.is_some_and(|it| it != stored.hard_state) {
            "hard state"
        } else {
            return;
        };
        broken(&format!(
            "When the loop {action}, the engine's storage lacks the {missing} of this `Ready`. \
             Persist first, and to a clone of the storage that the engine was given."
        ));
    }
}

fn broken(why: &str) -> ! {
    violation("01 The Ready loop", why)
}

impl<S: Storage> Deref for RawNode<S> {
    type Target = raft_kernel::RawNode<S>;

    fn deref(&self) -> &Self::Target {
        &self.engine
    }
}

impl<S: Storage> DerefMut for RawNode<S> {
    fn deref_mut(&mut self) -> &mut Self::Target {
        &mut self.engine
    }
}
