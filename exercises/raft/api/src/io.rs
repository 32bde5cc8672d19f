//! An engine's only access to the world.

use std::ops::Range;

use crate::host::{Effect, MAX_OUTPUTS, Output, Write};
use crate::{
    Answer, Command, CustomMessage, Entry, Index, Message, Millis, NodeId, Snapshot, Term, Values,
};

/// The clock, the network, the disk, the state machine and the clients of one node.
///
/// What an engine does takes effect in the order of its calls. Each `save_` call is atomic, and
/// is durable before the next call takes effect. A node can crash between any two calls.
#[derive(Debug, Default)]
pub struct Io {
    pub(crate) now: Millis,
    pub(crate) random: u64,
    pub(crate) effects: Vec<Effect>,
    values: Values,
}

impl Io {
    /// The time on this node's clock. It never goes back while the node is up.
    pub fn now(&self) -> Millis {
        self.now
    }

    /// A random number in `range`, such as `150..300`.
    ///
    /// # Panics
    /// If the range is empty.
    #[track_caller]
    pub fn random(&mut self, range: Range<u64>) -> u64 {
        assert!(
            !range.is_empty(),
            "io.random({range:?}): the range is empty"
        );
        range.start + crate::host::next_random(&mut self.random) % (range.end - range.start)
    }

    /// Sends a [`Message`], or any of the structs in it, to another node.
    #[track_caller]
    pub fn send(&mut self, to: NodeId, message: impl Into<Message>) {
        let message = message.into();
        self.output(Output::Send { to, message });
    }

    /// Sends a message of the engine's own kind, which arrives in
    /// [`Node::receive_custom`](crate::Node::receive_custom).
    #[track_caller]
    pub fn send_custom(&mut self, to: NodeId, message: CustomMessage) {
        self.record(Effect::SendCustom { to, message });
    }

    /// Executes the committed entry at `index` on the state machine, and returns its result.
    ///
    /// Apply entries in order. You may leave out those that must not or do not change anything:
    /// no-ops, reads and repeated commands. The state machine is empty after a crash.
    #[track_caller]
    pub fn apply(&mut self, index: Index, entry: &Entry) -> String {
        let command = entry.command.as_ref();
        let result = command.map(|command| command.operation.execute(&mut self.values));
        let entry = entry.clone();
        self.output(Output::Apply { index, entry });
        result.unwrap_or_default()
    }

    /// Answers the client that sent `command`. An answer that nobody waits for is dropped.
    #[track_caller]
    pub fn reply(&mut self, command: &Command, answer: Answer) {
        let command = command.clone();
        self.output(Output::Reply { command, answer });
    }

    /// Saves the current term and the vote in that term (stage 4).
    #[track_caller]
    pub fn save_term_and_vote(&mut self, term: Term, voted_for: Option<NodeId>) {
        self.output(Output::Save(Write::TermAndVote { term, voted_for }));
    }

    /// Deletes the saved entries from index `first` on, and saves `entries` there (stage 4).
    #[track_caller]
    pub fn save_entries(&mut self, first: Index, entries: &[Entry]) {
        let entries = entries.to_vec();
        self.output(Output::Save(Write::Entries { first, entries }));
    }

    /// Replaces the saved snapshot and the whole saved log. `log` holds the entries that follow
    /// the snapshot (stage 5).
    #[track_caller]
    pub fn save_snapshot(&mut self, snapshot: &Snapshot, log: &[Entry]) {
        let (snapshot, log) = (snapshot.clone(), log.to_vec());
        self.output(Output::Save(Write::Snapshot { snapshot, log }));
    }

    /// The contents of this node's state machine, for a snapshot (stage 5).
    pub fn values(&self) -> &Values {
        &self.values
    }

    /// Replaces the contents of the state machine with those of `snapshot` (stage 5).
    #[track_caller]
    pub fn restore(&mut self, snapshot: &Snapshot) {
        self.values.clone_from(&snapshot.values);
        self.output(Output::Restore(snapshot.clone()));
    }

    /// The value of `key` in this node's state machine, which may be out of date (stage 6).
    pub fn get(&self, key: &str) -> String {
        self.values.get(key).cloned().unwrap_or_default()
    }

    /// Adds a line of your own to the run that the grader shows. It is never judged.
    #[track_caller]
    pub fn note(&mut self, text: impl Into<String>) {
        self.output(Output::Note(text.into()));
    }

    #[track_caller]
    fn output(&mut self, output: Output) {
        self.record(Effect::Output(output));
    }

    #[track_caller]
    fn record(&mut self, effect: Effect) {
        assert!(
            self.effects.len() < MAX_OUTPUTS,
            "more than {MAX_OUTPUTS} outputs in one call: is this an endless loop?"
        );
        self.effects.push(effect);
    }
}
