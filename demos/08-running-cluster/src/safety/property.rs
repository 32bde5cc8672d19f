//! The names of the checked properties.

use std::fmt;

/// A property that must hold in every run.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Property {
    // The five properties of figure 3 in the paper.
    /// At most one leader is elected in a term.
    ElectionSafety,
    /// A leader appends entries to its log, but never overwrites or deletes any.
    LeaderAppendOnly,
    /// If two logs have an entry with the same index and term, the logs are identical up to that
    /// entry.
    LogMatching,
    /// A leader has every entry that was committed in earlier terms.
    LeaderCompleteness,
    /// No two nodes apply different entries at the same index.
    StateMachineSafety,

    // The rules that the five properties depend on.
    /// A node votes for at most one candidate per term, even across restarts.
    OneVote,
    /// Before a node sends a message, it stores the state that the message depends on.
    PersistBeforeSend,
    /// After a turn, the storage holds everything that the `Ready` told the node to persist.
    Written,
    /// The term and the commit index of a node never decrease. In this chapter, they do not
    /// decrease even across restarts, because a crash loses nothing that was stored.
    NeverBack,
    /// An applied entry is stored by a majority.
    Majority,
    /// A leader advances its commit index only to an entry of its own term. This also commits all
    /// earlier entries.
    OwnTerm,

    // The guarantees for clients.
    /// Between restarts, a node applies each entry at most once, in log order.
    OnceInOrder,
    /// The state of a node is the result of the entries that it has applied.
    State,
    /// An acknowledged number is in the log, at the index that the client was told.
    NothingLost,
    /// No number is in the log twice.
    NothingTwice,
    /// Every number in the log was proposed by a client.
    NothingInvented,

    // The requirements for the run as a whole.
    /// No node fails with an error or a panic.
    KeepsRunning,
    /// After the faults have ended, every proposal is answered and every node catches up within a
    /// limited time.
    Liveness,
}

impl fmt::Display for Property {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Property::ElectionSafety => "Election Safety",
            Property::LeaderAppendOnly => "Leader Append-Only",
            Property::LogMatching => "Log Matching",
            Property::LeaderCompleteness => "Leader Completeness",
            Property::StateMachineSafety => "State Machine Safety",
            Property::OneVote => "one vote per term",
            Property::PersistBeforeSend => "persist before send",
            Property::Written => "everything is persisted",
            Property::NeverBack => "terms and commit indexes never decrease",
            Property::Majority => "applied entries are on a majority",
            Property::OwnTerm => "leaders commit entries of their own term",
            Property::OnceInOrder => "entries are applied once and in order",
            Property::State => "the state matches the log",
            Property::NothingLost => "no acknowledged number is lost",
            Property::NothingTwice => "no number is in the log twice",
            Property::NothingInvented => "every number was proposed",
            Property::KeepsRunning => "no node fails",
            Property::Liveness => "everything finishes after the faults end",
        })
    }
}

/// A violated property, and the evidence.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Violation {
    /// The property that does not hold.
    pub property: Property,
    /// What the checker saw, in one line.
    pub seen: String,
}

impl Violation {
    /// Creates a violation of `property` with this evidence.
    pub fn of(property: Property, seen: impl Into<String>) -> Self {
        Violation {
            property,
            seen: seen.into(),
        }
    }
}

impl fmt::Display for Violation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "violated: {}\n  {}", self.property, self.seen)
    }
}
