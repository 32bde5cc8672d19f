//! Predict: who learns what, and when.
//!
//! The tests use the nodes in `tools/lib/test-nodes`, not your crate.
//!
//! There are two voters, as at the end of page 05a's output, and node 1 is the leader. Messages
//! are delivered by hand. The steps are:
//!
//! 1. Propose 40 to node 1, and then 50, before either node runs its loop. Then deliver messages
//!    one at a time until there are none left.
//! 2. Propose 60 to node 2.
//! 3. Node 2 goes offline. Propose 70 to node 1. One tick passes.
//! 4. Node 1 stops, too.
//!
//! Predict what the proposers learn. The tests run the same steps on our nodes and check
//! your prediction.

/// What a proposer knows: nothing yet, or an outcome from the page's table.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Answer {
    /// There is no answer yet.
    Nothing,
    /// The command has been applied.
    Applied,
    /// The command was never in any log.
    Dropped,
    /// Another leader's entry has replaced it.
    Replaced,
    /// The outcome cannot be determined.
    Unknown,
}

/// What you expect.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Prediction {
    /// The number of messages delivered in step 1, to either node, by the time the proposer of 50
    /// learns that it has been applied.
    pub messages_until_it_is_told: usize,
    /// The number of messages delivered by the time node 2 has also applied 50.
    pub messages_until_both_have_it: usize,
    /// What the proposer of 60 learns before any message is delivered.
    pub about_60: Answer,
    /// What the proposer of 70 has learned after step 3.
    pub about_70: Answer,
    /// What the proposer of 70 has learned after step 4.
    pub about_70_in_the_end: Answer,
}

/// Your prediction.
pub fn predict() -> Prediction {
    todo!("fill in a Prediction: two numbers, and three answers such as Answer::Applied")
}
