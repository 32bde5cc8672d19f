//! The state of each node after each event: its role and term, or that it is down.

use crate::trace::{Change, Event, Fate, Role, Trace, What};

/// The state of a node.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum NodeState {
    /// The trace has not mentioned the node's state yet.
    Unknown,
    Up {
        role: Role,
        term: u64,
    },
    Down,
}

impl NodeState {
    /// The label on the node's lane. `L2` is the leader of term 2.
    pub(crate) fn label(self) -> String {
        match self {
            NodeState::Unknown => String::new(),
            NodeState::Up { role, term } => format!("{}{term}", role.letter()),
            NodeState::Down => "✕".to_owned(),
        }
    }
}

/// The states of all nodes after the events so far.
#[derive(Clone, Debug)]
pub(crate) struct NodeStates {
    lanes: Vec<NodeState>,
}

impl NodeStates {
    pub(crate) fn before(trace: &Trace) -> Self {
        NodeStates {
            lanes: vec![NodeState::Unknown; trace.nodes().len()],
        }
    }

    pub(crate) fn lanes(&self) -> &[NodeState] {
        &self.lanes
    }

    /// Applies the next event. If a node's state changes, returns its lane and the new state.
    pub(crate) fn after(&mut self, trace: &Trace, event: &Event) -> Option<(usize, NodeState)> {
        let What::Node { node, change, .. } = &event.what else {
            return None;
        };
        let state = match *change {
            Change::Started { term } => NodeState::Up {
                role: Role::Follower,
                term,
            },
            Change::Became { role, term } => NodeState::Up { role, term },
            Change::Down => NodeState::Down,
            Change::Log(_) | Change::Nothing => return None,
        };
        let lane = trace.lane(*node);
        let before = std::mem::replace(self.lanes.get_mut(lane)?, state);
        (before != state).then_some((lane, state))
    }
}

/// Explains the labels and symbols that occur in the diagram. `mark` names what highlights an event.
pub(crate) fn legend(trace: &Trace, mark: &str) -> String {
    let changes = || {
        trace.events().iter().filter_map(|event| match &event.what {
            What::Node { change, .. } => Some(change),
            _ => None,
        })
    };
    let plays = |role: &Role| {
        changes().any(|change| match change {
            Change::Started { .. } => *role == Role::Follower,
            Change::Became { role: now, .. } => now == role,
            _ => false,
        })
    };
    let played = Role::ALL.into_iter().filter(plays);
    let played: Vec<String> = played
        .map(|role| format!("{} {}", role.letter(), role.name()))
        .collect();
    let is_lost = |event: &Event| {
        let What::Message { fate, .. } = &event.what else {
            return false;
        };
        !matches!(fate, Fate::Arrived { .. })
    };
    let mut parts = Vec::new();
    if !played.is_empty() {
        parts.push(format!("{}, each with its term", played.join(", ")));
    }
    let falls = changes().any(|change| *change == Change::Down);
    let loses = trace.events().iter().any(is_lost);
    match (loses, falls) {
        (true, true) => parts.push("✕ lost or down".to_owned()),
        (true, false) => parts.push("✕ lost".to_owned()),
        (false, true) => parts.push("✕ down".to_owned()),
        (false, false) => {}
    }
    if trace.marked().is_some() {
        parts.push(format!("{mark} marks the step to look at"));
    }
    parts.push(format!("times in {}", trace.unit()));
    parts.join("; ")
}
