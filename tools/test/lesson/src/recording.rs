//! Records what a program's own simulation does to its engines, and gives it bugs to find.

use std::sync::{Arc, Mutex, MutexGuard, PoisonError, Weak};
use std::thread::{self, ThreadId};

use raft_kernel::{Bytes, Error, Message, MessageBody, NodeId, Payload, Ready, Role};

/// Something that happens to an engine.
#[derive(Clone, Debug, PartialEq)]
pub enum Event {
    /// It is created, for the first time or after a crash.
    Starts,
    /// It founds a cluster.
    Bootstraps,
    /// Its clock advances while it has this role.
    Ticks(Role),
    /// It hands out a message with entries.
    Sends(Message),
    /// It gets a message with entries.
    Receives(Message),
    /// It hands out a committed command.
    Applies(Bytes),
    /// It hands out a write.
    BeginsWrite,
    /// It learns that an asynchronous write is finished.
    EndsWrite,
}

/// A bug in the engine.
#[derive(Clone, Copy, Debug, PartialEq)]
pub enum Bug {
    /// For a few rounds, this node changes its stored vote. No trace is left at the end.
    ChangesVote(NodeId),
    /// This node ignores all messages.
    IgnoresMessages(NodeId),
    /// One call of `step` returns a fatal error.
    FailsOnce,
    /// After this many clusters, no more can be founded.
    FailsAfterRuns(usize),
}

/// The events of all nodes, oldest first.
pub type History = Vec<(NodeId, Event)>;

pub(crate) const BROKEN: Error = Error::Invariant("the test has broken this engine");
/// The number of writes in which [`Bug::ChangesVote`] shows.
const CHANGED_VOTES: usize = 5;

#[derive(Debug)]
struct Recording {
    thread: ThreadId,
    history: History,
    bug: Option<Bug>,
    /// How many chances to strike the bug has had.
    chances: usize,
}

static CURRENT: Mutex<Weak<Mutex<Recording>>> = Mutex::new(Weak::new());

/// Runs `program`, and records the engines that it creates.
pub fn record<T>(bug: Option<Bug>, program: impl FnOnce() -> T) -> (T, History) {
    static ONE_AT_A_TIME: Mutex<()> = Mutex::new(());
    let _guard = lock(&ONE_AT_A_TIME);
    let recording = Arc::new(Mutex::new(Recording {
        thread: thread::current().id(),
        history: Vec::new(),
        bug,
        chances: 0,
    }));
    *lock(&CURRENT) = Arc::downgrade(&recording);
    let result = program();
    (result, std::mem::take(&mut lock(&recording).history))
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

/// Connects one engine to the recording.
#[derive(Debug)]
pub(crate) struct Recorder {
    id: NodeId,
    recording: Arc<Mutex<Recording>>,
}

impl Recorder {
    pub(crate) fn attach(id: NodeId) -> Option<Self> {
        let recording = lock(&CURRENT).upgrade()?;
        // The program may run its seeds in threads of its own. Those of other tests have names.
        let thread = thread::current();
        if thread.name().is_some() && thread.id() != lock(&recording).thread {
            return None;
        }
        let recorder = Recorder { id, recording };
        recorder.note(Event::Starts);
        Some(recorder)
    }

    pub(crate) fn note(&self, event: Event) {
        lock(&self.recording).history.push((self.id, event));
    }

    pub(crate) fn bootstrap(&self) -> Result<(), Error> {
        self.note(Event::Bootstraps);
        match self.bug() {
            Some(Bug::FailsAfterRuns(runs)) if self.id == 1 && self.count() > runs => Err(BROKEN),
            _ => Ok(()),
        }
    }

    /// Returns whether the engine should get the message.
    pub(crate) fn step(&self, message: &Message) -> Result<bool, Error> {
        if has_entries(message) {
            self.note(Event::Receives(message.clone()));
        }
        match self.bug() {
            Some(Bug::FailsOnce) if self.count() == 1 => Err(BROKEN),
            bug => Ok(bug != Some(Bug::IgnoresMessages(self.id))),
        }
    }

    pub(crate) fn ready(&self, ready: &mut Ready) {
        for message in ready.messages.iter().filter(|it| has_entries(it)) {
            self.note(Event::Sends(message.clone()));
        }
        for entry in &ready.apply.entries {
            if let Payload::Command(command) = &entry.payload {
                self.note(Event::Applies(command.clone()));
            }
        }
        if !ready.append.is_empty() {
            self.note(Event::BeginsWrite);
        }
        if self.bug() == Some(Bug::ChangesVote(self.id))
            && let Some(hard_state) = &mut ready.append.hard_state
            && hard_state.term > 1
            && let count @ ..=CHANGED_VOTES = self.count()
        {
            hard_state.vote = Some([1, 2, 3][count % 3]);
        }
    }

    fn bug(&self) -> Option<Bug> {
        lock(&self.recording).bug
    }

    /// Counts a chance for the bug to strike, and returns its number.
    fn count(&self) -> usize {
        let mut recording = lock(&self.recording);
        recording.chances += 1;
        recording.chances
    }
}

/// Unlike heartbeats, such messages can nearly always be told apart.
fn has_entries(message: &Message) -> bool {
    matches!(&message.body, MessageBody::AppendEntries { entries, .. } if !entries.is_empty())
}
