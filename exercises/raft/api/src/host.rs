//! For programs that run an engine. An engine needs nothing from this module.
//!
//! A host keeps one [`Host`] for each run of a node. It passes [`Host::io`] to a method of the
//! node, and then carries out [`Host::take_effects`] in order.

use std::fmt;

use crate::{
    Answer, Command, CustomMessage, Disk, Entry, Index, Io, Message, Millis, NodeId, Snapshot, Term,
};

/// An engine that produces more outputs than this in one call panics, before memory runs out.
pub const MAX_OUTPUTS: usize = 100_000;

/// Something that an engine did. Each variant belongs to the method of [`Io`] with that name.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
#[allow(missing_docs, reason = "the fields are that method's arguments")]
pub enum Output {
    /// Send the message.
    Send { to: NodeId, message: Message },
    /// Make the write durable before carrying out the next output.
    Save(Write),
    /// Answer the client, if it is waiting at this node.
    Reply { command: Command, answer: Answer },
    /// The entry was applied. The state machine is part of [`Io`], so nothing is left to do.
    Apply { index: Index, entry: Entry },
    /// The state machine was restored. Nothing is left to do.
    Restore(Snapshot),
    /// A line for whoever is debugging the engine.
    Note(String),
}

/// Anything that an engine did, including what [`Output`] has no variant for.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
#[non_exhaustive]
pub enum Effect {
    /// Carry out this output.
    Output(Output),
    /// Send a message of the engine's own kind.
    SendCustom {
        /// The receiver.
        to: NodeId,
        /// The message.
        message: CustomMessage,
    },
}

/// An atomic change to a [`Disk`].
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
#[cfg_attr(feature = "serde", derive(serde::Serialize, serde::Deserialize))]
#[allow(
    missing_docs,
    reason = "the fields are the arguments of a method of `Io`"
)]
pub enum Write {
    /// See [`Io::save_term_and_vote`].
    TermAndVote {
        term: Term,
        voted_for: Option<NodeId>,
    },
    /// See [`Io::save_entries`].
    Entries { first: Index, entries: Vec<Entry> },
    /// See [`Io::save_snapshot`].
    Snapshot { snapshot: Snapshot, log: Vec<Entry> },
}

impl Write {
    /// Changes `disk`. Fails, and changes nothing, if entries would leave a gap in the log or
    /// overlap the snapshot.
    pub fn apply_to(self, disk: &mut Disk) -> Result<(), OutOfRange> {
        match self {
            Write::TermAndVote { term, voted_for } => {
                (disk.current_term, disk.voted_for) = (term, voted_for);
            }
            Write::Entries { first, entries } => {
                let lowest = disk.snapshot.last_index.saturating_add(1);
                let highest = lowest.saturating_add(disk.log.len() as Index);
                let kept = first.checked_sub(lowest).and_then(|it| it.try_into().ok());
                let Some(kept) = kept.filter(|_| first <= highest) else {
                    return Err(OutOfRange {
                        first,
                        lowest,
                        highest,
                    });
                };
                disk.log.truncate(kept);
                disk.log.extend(entries);
            }
            Write::Snapshot { snapshot, log } => (disk.snapshot, disk.log) = (snapshot, log),
        }
        Ok(())
    }
}

/// Entries were to be saved at an index where they do not fit.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct OutOfRange {
    first: Index,
    lowest: Index,
    highest: Index,
}

impl fmt::Display for OutOfRange {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self {
            first,
            lowest,
            highest,
        } = self;
        write!(
            f,
            "save_entries was called with index {first}, but the saved log can only be \
             continued at an index from {lowest} to {highest}"
        )
    }
}

impl std::error::Error for OutOfRange {}

/// The host's side of an [`Io`]. It begins with an empty state machine.
#[derive(Debug, Default)]
pub struct Host(Io);

impl Host {
    /// Prepares the next call. `seed` determines the random numbers that the engine gets during
    /// it, so it should differ from call to call and from node to node.
    pub fn io(&mut self, now: Millis, seed: u64) -> &mut Io {
        (self.0.now, self.0.random) = (now, seed);
        &mut self.0
    }

    /// Removes and returns what the engine has done, in order.
    pub fn take_effects(&mut self) -> Vec<Effect> {
        std::mem::take(&mut self.0.effects)
    }

    /// Does what [`Host::take_effects`] does, but drops messages of the engine's own kinds.
    pub fn take_outputs(&mut self) -> Vec<Output> {
        let output = |effect| match effect {
            Effect::Output(output) => Some(output),
            Effect::SendCustom { .. } => None,
        };
        self.take_effects().into_iter().filter_map(output).collect()
    }
}

/// The state of the random number generator of `io`, for an engine that runs in another process.
pub fn seed(io: &Io) -> u64 {
    io.random
}

/// Advances the generator `SplitMix64`. It is spelled out here so that a seed means the same run
/// for ever, whatever the version of a library.
pub fn next_random(state: &mut u64) -> u64 {
    *state = state.wrapping_add(0x9e37_79b9_7f4a_7c15);
    let mixed = (*state ^ (*state >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
    let mixed = (mixed ^ (mixed >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
    mixed ^ (mixed >> 31)
}
