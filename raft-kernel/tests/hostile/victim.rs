//! A node under attack, with its caller.

use std::collections::VecDeque;

use raft_kernel::{
    AppendAck, AppendWork, ApplyWork, ConfState, Config, Error, Index, MemoryStorage, Message,
    RawNode, Ready, Storage, StorageWrites,
};

use super::choices::Choices;
use super::doubtful_storage::DoubtfulStorage;
use super::values::View;
use super::witness::Witness;

/// Whether the node's storage and its caller are correct. Messages can be faulty in every
/// environment.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Environment {
    /// Storage and caller are correct, so an input must never stop the node.
    Honest,
    /// Storage returns wrong data. The node may stop, but must not panic.
    LyingStorage,
    /// The caller violates the rules of the API. The node may stop, but must not panic.
    LyingCaller,
}

pub(crate) struct Victim {
    pub(crate) config: Config,
    pub(crate) environment: Environment,
    pub(crate) node: RawNode<DoubtfulStorage>,
    pub(crate) storage: DoubtfulStorage,
    /// Whether a fatal error has occurred.
    pub(crate) has_stopped: bool,
    /// The `Ready` that a synchronous caller has not advanced yet.
    pub(crate) held: Option<Ready>,
    pub(crate) appends: VecDeque<AppendWork>,
    pub(crate) written: VecDeque<AppendAck>,
    pub(crate) applies: VecDeque<ApplyWork>,
    /// The index of the last entry that the state machine has applied.
    pub(crate) machine: Index,
    witness: Witness,
}

impl Victim {
    pub(crate) fn new(config: Config, environment: Environment, truth: MemoryStorage) -> Self {
        let machine = truth
            .snapshot()
            .expect("memory storage does not fail")
            .index;
        let storage = DoubtfulStorage::new(truth, config.seed);
        let node = RawNode::new(&config, storage.clone()).expect("correct data from storage");
        let witness = Witness::of_start(&node.status(), machine);
        let victim = Victim {
            config,
            environment,
            node,
            storage,
            has_stopped: false,
            held: None,
            appends: VecDeque::new(),
            written: VecDeque::new(),
            applies: VecDeque::new(),
            machine,
            witness,
        };
        victim.set_lies();
        victim
    }

    fn set_lies(&self) {
        let lies = self.environment == Environment::LyingStorage;
        self.storage.lie(if lies { 2 } else { 0 });
    }

    pub(crate) fn is_asynchronous(&self) -> bool {
        self.config.storage_writes == StorageWrites::Asynchronous
    }

    /// Returns what an attacker may know about the node.
    pub(crate) fn view(&self, extremes: u64) -> View {
        let status = self.node.status();
        let stored = self.storage.truth.last_index();
        View {
            id: self.config.id,
            term: status.hard_state.term,
            committed: status.hard_state.commit,
            last: stored
                .expect("memory storage does not fail")
                .max(status.hard_state.commit),
            extremes,
        }
    }

    /// Gives the node an input, and then checks the node.
    pub(crate) fn give<T>(
        &mut self,
        input: impl FnOnce(&mut RawNode<DoubtfulStorage>) -> Result<T, Error>,
    ) -> Result<T, Error> {
        let before = self.node.status();
        let result = input(&mut self.node);
        let after = self.node.status();
        if let Err(error) = &result {
            let words = error.to_string();
            if error.is_fatal() {
                assert!(
                    self.environment != Environment::Honest,
                    "the node stopped, although its storage and its caller are correct: {words}"
                );
                let stopped = self.node.tick();
                assert!(
                    matches!(stopped, Err(Error::Stopped(_))) && !self.node.has_ready(),
                    "the node continues after a fatal error: {words}"
                );
                self.has_stopped = true;
                return result;
            }
            if matches!(error, Error::InvalidMessage { .. } | Error::UnknownPeer(_)) {
                assert!(
                    (before.hard_state, before.soft_state) == (after.hard_state, after.soft_state),
                    "a refused message has changed the node: {words}"
                );
            }
        }
        if self.environment == Environment::Honest {
            let limit = self.config.inflight.messages;
            self.witness.saw(&after, limit);
        }
        result
    }

    /// Returns the next `Ready`, if there is one.
    pub(crate) fn take_ready(&mut self) -> Option<Ready> {
        if self.has_stopped || !self.node.has_ready() {
            return None;
        }
        let ready = self.give(RawNode::ready).ok()?;
        if self.environment == Environment::Honest {
            self.witness.saw_ready(&ready);
        }
        Some(ready)
    }

    /// Processes a `Ready` synchronously, and returns the messages to send.
    pub(crate) fn finish(&mut self, mut ready: Ready) -> Vec<Message> {
        self.write(&ready.append);
        let mut messages = Vec::new();
        for message in ready.take_messages() {
            messages.push(message);
        }
        self.apply(&ready.apply);
        self.advance(ready);
        messages
    }

    pub(crate) fn advance(&mut self, ready: Ready) {
        if self.has_stopped {
            return;
        }
        let result = self.give(|node| node.advance(ready));
        self.expect_taken(result, "a processed `Ready`");
    }

    /// Queues the work of a `Ready`, and returns the messages that can be sent immediately.
    pub(crate) fn queue(&mut self, ready: Ready) -> Vec<Message> {
        if !ready.append.is_empty() {
            self.appends.push_back(ready.append);
        }
        if !ready.apply.is_empty() {
            self.applies.push_back(ready.apply);
        }
        ready.messages
    }

    /// Completes the oldest write, and returns the messages that depended on it.
    pub(crate) fn write_oldest(&mut self) -> Vec<Message> {
        let Some(work) = self.appends.pop_front() else {
            return Vec::new();
        };
        self.write(&work);
        let messages = work.messages().cloned().collect();
        self.written.push_back(work.done());
        messages
    }

    pub(crate) fn acknowledge_oldest(&mut self, choices: &mut Choices) {
        let Some(ack) = self.written.pop_front() else {
            return;
        };
        let parts = if choices.percent(20) {
            ack.into_parts()
        } else {
            vec![ack]
        };
        for part in parts {
            if self.has_stopped {
                return;
            }
            let result = self.give(|node| node.appended(part));
            self.expect_taken(result, "a completed write");
        }
    }

    pub(crate) fn apply_oldest(&mut self) {
        let Some(work) = self.applies.pop_front() else {
            return;
        };
        self.apply(&work);
        if self.has_stopped {
            return;
        }
        let result = self.give(|node| node.applied(work.done()));
        self.expect_taken(result, "applied entries");
    }

    fn expect_taken<T>(&self, result: Result<T, Error>, what: &str) {
        if let Err(error) = result {
            assert!(
                self.environment != Environment::Honest,
                "the node refuses {what}: {error}"
            );
        }
    }

    fn write(&mut self, work: &AppendWork) {
        let truth = &self.storage.truth;
        let strict = self.environment == Environment::Honest;
        if let Some(snapshot) = work.snapshot.as_deref() {
            let index = snapshot.index;
            let stored = truth.apply_snapshot(snapshot.clone());
            assert!(
                stored.is_ok() || !strict,
                "the snapshot is refused: {stored:?}"
            );
            self.machine = self.machine.max(index);
        }
        let stored = truth.append(&work.entries);
        assert!(
            stored.is_ok() || !strict,
            "the entries are refused: {stored:?}"
        );
        if let Some(hard_state) = work.hard_state {
            truth.set_hard_state(hard_state);
        }
    }

    fn apply(&mut self, work: &ApplyWork) {
        for entry in &work.entries {
            // A snapshot that was written in the meantime may include the entry.
            if entry.index <= self.machine || self.has_stopped {
                continue;
            }
            assert!(
                self.environment != Environment::Honest || entry.index == self.machine + 1,
                "entry {} follows entry {}",
                entry.index,
                self.machine
            );
            self.machine = entry.index;
            if let Some(change) = entry.conf_change() {
                // All nodes ignore an invalid change.
                let _ = self.give(|node| node.apply_conf_change(change));
            }
        }
    }

    /// Creates a snapshot of the state machine, and compacts the log, keeping the last `keep`
    /// entries that the snapshot covers.
    pub(crate) fn compact(&mut self, keep: u64) {
        let conf_state: ConfState = self.node.status().config.conf_state();
        let truth = &self.storage.truth;
        if truth.create_snapshot(self.machine, conf_state, "").is_ok() {
            // This fails if the log is already compacted.
            let _ = truth.compact(self.machine.saturating_sub(keep));
        }
    }

    /// Crashes the node, and restarts it from its persisted state.
    pub(crate) fn restart(&mut self, choices: &mut Choices) {
        self.held = None;
        self.appends.clear();
        self.written.clear();
        self.applies.clear();
        let truth = &self.storage.truth;
        if choices.percent(20) {
            // A commit index can be lost, because no message waits until it is durable.
            let mut hard_state = truth.hard_state();
            hard_state.commit = 0;
            truth.set_hard_state(hard_state);
        }
        self.config.applied = if choices.coin() { self.machine } else { 0 };
        if self.environment == Environment::LyingStorage {
            // A starting node makes only a few calls to its storage, but relies on every result. So
            // make wrong data more likely.
            self.storage.lie(20);
        }
        let attempt = RawNode::new(&self.config, self.storage.clone());
        let attempt = match attempt {
            Err(error) if self.environment == Environment::Honest => {
                panic!("the node does not start from its own data: {error}")
            }
            // Try again with correct data from storage.
            Err(_) => {
                self.storage.lie(0);
                RawNode::new(&self.config, self.storage.clone())
            }
            started => started,
        };
        self.node = attempt.unwrap_or_else(|_| {
            // Incorrect data has been persisted, so start over with empty storage.
            self.config.applied = 0;
            self.storage = DoubtfulStorage::new(MemoryStorage::new(), self.config.seed);
            RawNode::new(&self.config, self.storage.clone()).expect("an empty storage")
        });
        if self.config.applied == 0 {
            self.machine = self.storage.truth.snapshot().map_or(0, |s| s.index);
        }
        self.has_stopped = false;
        if self.environment == Environment::Honest {
            self.witness = Witness::of_start(&self.node.status(), self.machine);
        }
        self.set_lies();
    }

    /// Processes the node's work until there is none left, and returns the messages that it sends.
    pub(crate) fn settle(&mut self, choices: &mut Choices) -> Vec<Message> {
        let mut sent = Vec::new();
        if let Some(ready) = self.held.take() {
            sent.extend(self.finish(ready));
        }
        let (mut turns, machine_before) = (0_u64, self.machine);
        while !self.has_stopped {
            let committed = self.node.status().hard_state.commit;
            let waiting = committed.saturating_sub(self.machine);
            match self.take_ready() {
                Some(ready) if self.is_asynchronous() => sent.extend(self.queue(ready)),
                Some(ready) => sent.extend(self.finish(ready)),
                None if !self.appends.is_empty() => sent.extend(self.write_oldest()),
                None if !self.written.is_empty() => self.acknowledge_oldest(choices),
                None if !self.applies.is_empty() => self.apply_oldest(),
                None => break,
            }
            // If the node applies one entry at a time, this takes as many iterations as there are
            // entries. All other work takes only a few.
            turns += 1;
            let applied = self.machine.saturating_sub(machine_before);
            let bound = applied.saturating_add(waiting).saturating_mul(4);
            if turns > bound.saturating_add(1000) {
                assert!(
                    self.environment != Environment::Honest,
                    "the node still has work after {turns} turns"
                );
                break;
            }
        }
        sent
    }

    /// After [`settle`](Victim::settle), checks that all committed entries are stored and applied.
    pub(crate) fn assert_settled(&self) {
        if self.environment != Environment::Honest {
            return;
        }
        let status = self.node.status();
        let commit = status.hard_state.commit;
        let last = self.storage.truth.last_index();
        let last = last.expect("memory storage does not fail");
        assert!(
            commit <= last,
            "entry {commit} is committed, but the log ends with entry {last}"
        );
        assert!(
            status.applied == commit && self.machine == commit,
            "entry {commit} is committed, but {} is acknowledged and {} is applied",
            status.applied,
            self.machine
        );
        let stored = self.storage.truth.hard_state();
        assert_eq!(
            (stored.term, stored.vote),
            (status.hard_state.term, status.hard_state.vote),
            "the term and the vote must be stored"
        );
    }
}
