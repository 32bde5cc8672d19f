//! Predict: a number during a partition.
//!
//! The tests use the nodes in `tools/lib/test-nodes`, not your crate.
//!
//! Node 1 is the leader of nodes 2 and 3, and all three are up to date. Then some links between
//! them fail silently. At that moment, a client asks node 1 to add a number. Enough time passes for
//! any election to finish. Then the links are restored, and the nodes finish their work.
//!
//! There are four scenarios, and different links fail in each. Predict what happens to the number.
//! The tests run each scenario on three nodes, and check your prediction.

/// What happens to the number.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Fate {
    /// It is added before the links are restored, and the client gets its answer.
    AddedAtOnce,
    /// The client gets no answer until the links are restored. In the end, the number is added.
    AddedInTheEnd,
    /// The client gets no answer until the links are restored. In the end, the number is not added,
    /// because another leader's entry has replaced it.
    Replaced,
}

/// What you expect.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Prediction {
    /// Nodes 1 and 2 cannot reach each other. All other links work.
    pub between_1_and_2: Fate,
    /// Node 1 is cut off from both other nodes, in both directions.
    pub node_1_alone: Fate,
    /// Messages from node 1 arrive, but messages to it are lost.
    pub node_1_deaf: Fate,
    /// Messages to node 1 arrive, but messages from it are lost.
    pub node_1_mute: Fate,
}

/// Your prediction.
pub fn predict() -> Prediction {
    todo!("fill in a Prediction: four fates, such as Fate::AddedAtOnce")
}
