//! What a bank promises, by milestone.

use crate::scenes;
use crate::stage::{Result, Stage};

/// The titles of milestones 1 to 5.
pub const MILESTONES: [&str; 5] = [
    "Open for business",
    "Never overdrawn",
    "Nothing is lost",
    "Only once",
    "Never stale",
];

/// One thing that the judge tests.
pub struct Promise {
    /// From 1 to 5.
    pub milestone: u8,
    /// An identifier, which stays the same in later versions.
    pub name: &'static str,
    /// A sentence without its full stop.
    pub text: &'static str,
    /// The page and the section that help.
    pub help: &'static str,
    pub(crate) scene: fn(&mut Stage<'_>) -> Result<()>,
}

macro_rules! promises {
    ($($milestone:literal $scene:ident $text:literal $help:literal)*) => {
        [$(Promise {
            milestone: $milestone,
            name: stringify!($scene),
            text: $text,
            help: $help,
            scene: scenes::$scene,
        }),*]
    };
}

/// In the order of the milestones.
pub static PROMISES: [Promise; 16] = promises! {
    1 money_in_the_cluster "Money outlives the leader, but not the whole cluster"
        "10b, \"The outcome of a proposal\""
    1 through_any_node "Deposits, transfers and balances work through any node"
        "10b, \"Finding the leader\""
    1 awkward_orders "Awkward orders get the right answer, and a refusal changes nothing"
        "07, \"A command that stops every node\""
    2 transfers_together "Transfers that arrive together never overdraw an account"
        "02, \"The idea\""
    2 deposits_together "Deposits that arrive together all count"
        "02, \"The idea\""
    3 done_without_a_majority "An order is never half done, or acknowledged without a majority"
        "05b, \"A leader is cut off\""
    3 all_nodes_die "The accounts survive snapshots, and kill -9 on all nodes"
        "06, \"Take a snapshot and compact the log\""
    3 new_member "A new member gets the accounts"
        "06, \"A newcomer\""
    4 repeated_orders "A repeated order changes nothing, and gets its first answer"
        "the tour, \"Make it safe to ask again\""
    4 copies_together "Copies of an order that arrive together count once"
        "02, \"The idea\""
    4 answers_survive "The first answers survive a new leader, snapshots and restarts"
        "06, \"Persist the snapshot\""
    4 leader_dies "The client gets through the leader's death"
        "10b, \"Asking again\""
    4 client_gives_up "The client tries for 10 to 30 seconds, and its exit code is true"
        "10b, \"Asking again\""
    5 node_behind "A node that is behind gives no stale balance"
        "the tour, \"Reads need a majority, too\""
    5 balance_without_a_majority "A leader that is cut off gives no balance"
        "the tour, \"A leader that lives in the past\""
    5 storm "Every answer is right in a storm of kills and pauses"
        "the tour, \"Crashes, retries and stale reads\""
};
