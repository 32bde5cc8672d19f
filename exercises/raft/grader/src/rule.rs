//! The rules that an engine can break.

/// Why a run ends early.
#[derive(Clone, Debug)]
pub(crate) enum Stop {
    Broken(Box<Violation>),
    /// The run needs a rule that a later stage teaches. It counts as passed.
    BeyondStage,
}

/// The result of a part of a run.
pub(crate) type Verdict<T = ()> = Result<T, Stop>;

/// A broken rule, with the evidence.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Violation {
    pub(crate) rule: Rule,
    /// What the grader saw, as a sentence without its full stop. For a safety rule, it begins
    /// with the node that broke it.
    pub(crate) seen: String,
    /// The common mistake that fits the evidence.
    pub(crate) mistake: Option<&'static str>,
    /// The engine's own error, if it has several lines.
    pub(crate) trace: String,
}

impl Violation {
    pub(crate) fn mistake(self, mistake: impl Into<Option<&'static str>>) -> Self {
        let mistake = mistake.into();
        Violation { mistake, ..self }
    }

    /// The node that the evidence is about, as `n2`.
    pub(crate) fn subject(&self) -> Option<&str> {
        self.seen.split(' ').next()
    }

    pub(crate) fn stop<T>(self) -> Verdict<T> {
        Err(Stop::Broken(Box::new(self)))
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Rule {
    Terms,
    ElectionTimer,
    OneVote,
    MajorityElects,
    ElectionSafety,
    LogMatching,
    LeaderAppendOnly,
    ConsistencyCheck,
    KeepEntries,
    MajorityCommits,
    CommitsStay,
    ApplyInOrder,
    StateMachineSafety,
    ElectionRestriction,
    CurrentTermCommits,
    LeaderCompleteness,
    Persistence,
    Snapshots,
    ExactlyOnce,
    Linearizability,
    Redirects,
    StableLeader,
    FirstHeartbeat,
    Progress,
    Compaction,
    Interface,
    Unfinished,
    Panic,
    /// Takes the place of `Panic` in a language that has no panics.
    Exception,
    Returns,
    Protocol,
    Flood,
    Determinism,
}

impl Rule {
    pub(crate) fn broken(self, seen: String) -> Violation {
        Violation {
            rule: self,
            seen,
            mistake: None,
            trace: String::new(),
        }
    }

    /// Whether breaking the rule only makes damage possible. The run can go on, to show it.
    pub(crate) fn is_precaution(self) -> bool {
        matches!(
            self,
            Rule::ElectionRestriction | Rule::CurrentTermCommits | Rule::Persistence
        )
    }

    /// Whether breaking the rule is the kind of damage that the precautions prevent.
    pub(crate) fn is_damage(self) -> bool {
        matches!(
            self,
            Rule::OneVote
                | Rule::ElectionSafety
                | Rule::LogMatching
                | Rule::LeaderAppendOnly
                | Rule::LeaderCompleteness
                | Rule::StateMachineSafety
        )
    }

    /// Whether the rule is broken by something that does not happen in time.
    pub(crate) fn is_liveness(self) -> bool {
        matches!(
            self,
            Rule::StableLeader
                | Rule::FirstHeartbeat
                | Rule::Progress
                | Rule::Compaction
                | Rule::Redirects
        )
    }

    /// The labels of the rule on the book's page "Raft on one page", if it has any.
    pub(crate) fn labels(self) -> Option<&'static str> {
        Some(match self {
            Rule::Terms => "T1, T2",
            Rule::ElectionTimer => "E2",
            Rule::CommitsStay => "C3",
            Rule::OneVote => "E3",
            Rule::MajorityElects => "E5",
            Rule::LeaderAppendOnly => "R1",
            Rule::ConsistencyCheck => "R3",
            Rule::KeepEntries => "R4",
            Rule::MajorityCommits => "C1, C3",
            Rule::ApplyInOrder => "C4",
            Rule::ElectionRestriction => "E4",
            Rule::CurrentTermCommits => "C2",
            Rule::Persistence => "P1, P2",
            Rule::Snapshots => "S1, S3",
            Rule::ExactlyOnce => "K1",
            Rule::Linearizability => "K1, K2",
            Rule::Redirects => "K3",
            Rule::StableLeader => "E1, E2, E6",
            Rule::FirstHeartbeat => "E6",
            Rule::Progress => "R2, R5, C4",
            Rule::Compaction => "S1",
            _ => return None,
        })
    }

    /// The section of the book that explains the rule.
    pub(crate) fn explanation(self) -> &'static str {
        match self {
            Rule::Terms => "tour/elections.html#newer-term",
            Rule::ElectionTimer => "tour/elections.html#split-vote",
            Rule::OneVote | Rule::MajorityElects | Rule::ElectionSafety => {
                "tour/elections.html#one-vote"
            }
            Rule::StableLeader | Rule::FirstHeartbeat => "tour/elections.html#roles",
            Rule::LogMatching | Rule::ConsistencyCheck => "tour/log.html#consistency-check",
            Rule::LeaderAppendOnly => "tour/log.html#repair",
            Rule::KeepEntries => "tour/log.html#late-message",
            Rule::MajorityCommits | Rule::CommitsStay | Rule::Progress => {
                "tour/log.html#replication"
            }
            Rule::ApplyInOrder => "tour/copies.html#state-machine",
            Rule::StateMachineSafety => "tour/safety.html#state-machine-safety",
            Rule::ElectionRestriction => "tour/candidates.html#election-restriction",
            Rule::CurrentTermCommits => "tour/commit.html#commit-rule",
            Rule::LeaderCompleteness => "tour/safety.html#goal",
            Rule::Persistence => "tour/clients.html#persistence",
            Rule::Snapshots | Rule::Compaction => "tour/safety.html#snapshots",
            Rule::ExactlyOnce => "tour/clients.html#retries",
            Rule::Linearizability => "tour/clients.html#reads",
            Rule::Redirects => "course/raft-on-one-page.html#beyond",
            Rule::Protocol => "course/protocol.html#answers",
            Rule::Interface | Rule::Unfinished | Rule::Panic | Rule::Exception | Rule::Returns => {
                "course/introduction.html#api"
            }
            Rule::Flood | Rule::Determinism => "course/introduction.html#grader",
        }
    }

    /// The rule's name, its place in the Raft paper (empty for the course's own rules), and what
    /// it demands.
    #[rustfmt::skip]
    pub(crate) fn text(self) -> [&'static str; 3] {
        match self {
            Rule::Terms => ["Terms", "section 5.1",
                "A node's term never decreases. A node adopts any higher term that it sees, and \
                 refuses requests from lower terms."],
            Rule::ElectionTimer => ["The election timer", "section 5.2, figure 2",
                "A node waits for a whole election timeout after it grants a vote or hears from \
                 the leader of its term."],
            Rule::OneVote => ["One vote per term", "section 5.2",
                "A node votes for at most one candidate in a term. A candidate votes for itself."],
            Rule::MajorityElects => ["A majority elects", "section 5.2",
                "A candidate becomes leader only with votes from a majority in the same term."],
            Rule::ElectionSafety => ["Election Safety", "section 5.2, figure 3",
                "At most one leader is elected in a term."],
            Rule::LogMatching => ["Log Matching", "section 5.3, figure 3",
                "Entries with the same index and term are the same, and so are all entries before \
                 them."],
            Rule::LeaderAppendOnly => ["Leader Append-Only", "section 5.3, figure 3",
                "A leader never overwrites or deletes entries in its log."],
            Rule::ConsistencyCheck => ["The consistency check", "section 5.3",
                "A follower accepts its leader's entries if and only if it has the entry before \
                 them, and acknowledges only what matches the leader's log."],
            Rule::KeepEntries => ["Only conflicts are deleted", "section 5.3, figure 2",
                "A node deletes an entry only if it conflicts with one from the leader."],
            Rule::MajorityCommits => ["A majority commits", "section 5.3",
                "An entry is committed only when the leader knows that a majority has it."],
            Rule::CommitsStay => ["The commit index only grows", "figure 2",
                "A node never lowers its commit index while it is up."],
            Rule::ApplyInOrder => ["Apply in order", "section 5.3, figure 2",
                "Each node applies the committed entries once each, in the order of the log."],
            Rule::StateMachineSafety => ["State Machine Safety", "section 5.4.3, figure 3",
                "No two nodes commit or apply different entries at the same index."],
            Rule::ElectionRestriction => ["The election restriction", "section 5.4.1",
                "A candidate names its last entry, and a node votes for it only if that log is at \
                 least as up to date as its own."],
            Rule::CurrentTermCommits => ["The commit rule", "section 5.4.2, figure 8",
                "A leader commits by counting replicas only entries of its own term."],
            Rule::LeaderCompleteness => ["Leader Completeness", "section 5.4, figure 3",
                "A committed entry is in the log of every later leader."],
            Rule::Persistence => ["Persistent state", "figure 2",
                "The term, the vote and the log are saved before anything that depends on them is \
                 sent, and are loaded after a restart."],
            Rule::Snapshots => ["Snapshots", "section 7, figure 13",
                "A snapshot is the state after exactly the entries up to its last index, and never \
                 takes a node back."],
            Rule::ExactlyOnce => ["Exactly once", "section 8",
                "A command takes effect once, however often it is sent."],
            Rule::Linearizability => ["Linearizability", "section 8",
                "Each command appears to happen at one moment between its request and its answer."],
            Rule::Redirects => ["Clients find the leader", "section 8",
                "Once a leader is stable, a node that turns a client away names that leader, or \
                 none."],
            Rule::StableLeader => ["A leader emerges", "sections 5.2 and 5.6",
                "A connected majority elects a leader, and keeps it while nothing fails."],
            Rule::FirstHeartbeat => ["The first heartbeat", "section 5.2, figure 2",
                "A new leader sends AppendEntries to every follower at once."],
            Rule::Progress => ["Commands complete", "section 5.3",
                "With a stable leader, a command is applied by all connected nodes, and answered."],
            Rule::Compaction => ["The log is compacted", "section 7",
                "When it is asked to, a node replaces its applied entries with a snapshot."],
            Rule::Interface => ["The interface", "",
                "An engine uses `io` and the messages as their documentation says."],
            Rule::Unfinished => ["Not written yet", "", "This stage needs code that is still a `todo!`."],
            Rule::Panic => ["No panics", "", "No order of messages, ticks and requests makes a node panic."],
            Rule::Exception => ["No uncaught errors", "",
                "No order of messages, ticks and requests makes a call end with an error."],
            Rule::Returns => ["Every call returns", "",
                "A node handles one event and returns. It never waits: later events come as later calls."],
            Rule::Protocol => ["The protocol", "",
                "A program answers each call with one line of JSON, as the page \"The engine protocol\" says."],
            Rule::Flood => ["No floods", "", "A cluster sends a bounded number of messages."],
            Rule::Determinism => ["Determinism", "",
                "The same calls lead to the same outputs. Otherwise no failure could be replayed."],
        }
    }
}
