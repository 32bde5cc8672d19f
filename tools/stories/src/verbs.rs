//! The verbs that a page understands.
//!
//! A pattern is both what the parser accepts and what `build.rs` compiles, so a story that runs in
//! a page is valid Rust.

pub(crate) struct Verb {
    /// The method of `Cluster`. A story has the verb once the reader has written that method.
    pub(crate) name: &'static str,
    pub(crate) pattern: &'static str,
    /// What the page's list of verbs says about it. If this is empty, the list leaves it out.
    pub(crate) meaning: &'static str,
}

const fn verb(name: &'static str, pattern: &'static str, meaning: &'static str) -> Verb {
    Verb {
        name,
        pattern,
        meaning,
    }
}

#[rustfmt::skip]
pub(crate) const VERBS: &[Verb] = &[
    verb("time_out", "cluster.time_out(NODE)?", "Run one node's clock until its timer expires."),
    verb("talk", "cluster.talk(GROUP)?", "Let these nodes talk. All other messages are lost."),
    verb("tick", "cluster.tick(NODE)?", "Let one tick pass. A leader then sends heartbeats."),
    verb("propose", "cluster.propose(NODE, COMMAND)?", "Give a node a command, from 0 to 255."),
    verb("give_up_on_leader", "cluster.give_up_on_leader(NODE)?",
        "Let a follower time out unheard, so that it listens to the next candidate."),
    verb("talk_until", "cluster.talk_until(GROUP, WORDS)?", "Lose all messages after these words."),
    verb("compact", "cluster.compact(NODE)?", "Replace the applied entries with a snapshot."),
    verb("add_voter", "cluster.add_voter(NODE, NEWCOMER)?", "Ask a node to add a voter."),
    verb("add_voters", "cluster.add_voters(NODE, GROUP)?", "Add these voters in a single change."),
    verb("states_agree", "cluster.states_agree()?", "Print each node's state machine."),
    verb("crash", "cluster.crash(NODE)?", "Pull a node's plug, and start it again."),
    verb("one_entry_per_message", "cluster.one_entry_per_message()", "Make all messages small."),
    verb("stall_disks", "cluster.stall_disks(GROUP)", "Stall these disks, and no others."),
    verb("bootstrap_voters", "cluster.bootstrap_voters(GROUP)?", "Make empty nodes the founders."),
    verb("node", "cluster.node(NODE)?.bootstrap(GROUP)?", ""),
    verb("bootstrap", "cluster.bootstrap()?", ""),
    verb("deliver_all", "cluster.deliver_all()?", ""),
    verb("settle", "cluster.settle()?", ""),
    verb("describe", "cluster.describe(NODE)?", ""),
    verb("of_three", "let mut cluster = Cluster::of_three()?", ""),
    verb("led_by_node_1", "let mut cluster = Cluster::led_by_node_1()?", ""),
    verb("new", "let mut cluster = Cluster::new(SIZE)?", ""),
];

/// Returns the verbs that the page lists, out of those that the program has.
pub(crate) fn offered(available: &[&str]) -> impl Iterator<Item = &'static Verb> {
    VERBS
        .iter()
        .filter(|it| !it.meaning.is_empty() && available.contains(&it.name))
}

/// Each placeholder, an example for hints, and the code that gives its value.
pub(crate) const PLACEHOLDERS: [(&str, &str, &str); 6] = [
    ("NODE", "1", "arguments.node"),
    ("NEWCOMER", "4", "arguments.newcomer"),
    ("SIZE", "3", "arguments.size"),
    ("COMMAND", "10", "arguments.command"),
    ("GROUP", "&[1, 2]", "&arguments.group"),
    ("WORDS", "\"You have my vote.\"", "&arguments.words"),
];

/// The values of a pattern's placeholders.
#[derive(Default)]
pub(crate) struct Arguments {
    pub(crate) node: u64,
    pub(crate) newcomer: u64,
    pub(crate) size: u64,
    pub(crate) command: u8,
    pub(crate) group: Vec<u64>,
    pub(crate) words: String,
}
