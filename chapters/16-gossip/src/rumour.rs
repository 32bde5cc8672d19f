//! What nodes tell each other, and which of two rumours to believe.

/// The id of a node.
pub type NodeId = u64;

/// What one node believes about another. The order matters: bad news is greater.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum State {
    /// There is no news of a failure.
    Alive,
    /// It has missed a ping, and still has time to refute the suspicion.
    Suspected,
    /// It did not refute a suspicion in time.
    Gone,
}

/// A piece of news about a node.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Rumour {
    /// The node that the news is about.
    pub node: NodeId,
    /// Its state.
    pub state: State,
    /// How many suspicions it has refuted. Only the node itself increases this number.
    pub refutations: u64,
}

impl Rumour {
    /// The first rumour about a node. Any other rumour wins over it.
    pub fn alive(node: NodeId) -> Self {
        Rumour {
            node,
            state: State::Alive,
            refutations: 0,
        }
    }

    /// Whether this rumour wins over `old`, which is about the same node.
    pub fn overrides(self, old: Rumour) -> bool {
        match (old.state, self.state) {
            (State::Gone, _) => false,
            (_, State::Gone) => true,
            _ => (self.refutations, self.state) > (old.refutations, old.state),
        }
    }
}

/// A message between two detectors. It may be dropped.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Message {
    /// The sender.
    pub from: NodeId,
    /// The receiver.
    pub to: NodeId,
    /// The question or the answer.
    pub body: Body,
    /// News that travels along.
    pub rumours: Vec<Rumour>,
}

/// The kinds of message.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Body {
    /// "Are you there?"
    Ping(Check),
    /// "Please ping the target for me."
    PingRequest(Check),
    /// "The target is there."
    Ack(Check),
}

/// One node's attempt to reach another, directly or through a third node.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Check {
    /// The node that wants to know.
    pub origin: NodeId,
    /// The node that should answer.
    pub target: NodeId,
}
