//! What a node knows about the members, and how `members` prints it.

use std::collections::BTreeMap;
use std::fmt;

use raft_kernel::NodeId;
use raft_node::Status;

use crate::Zone;
use crate::repair::{Health, Member, Step};
use crate::swim::{Liveness, View};

/// What one node knows about the members.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct Report {
    /// The node that reports.
    pub id: NodeId,
    /// The leader, if known.
    pub leader: Option<NodeId>,
    /// The members according to this node's log.
    pub members: BTreeMap<NodeId, Row>,
    /// On the leader: what each repair step does, or why it does nothing.
    pub steps: Vec<(Step, String)>,
    /// The latest repairs that this node has made since it started, oldest first.
    pub repairs: Vec<String>,
}

/// A member in a [`Report`].
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Row {
    /// Its peer address.
    pub address: String,
    /// Whether it is a voter. Otherwise it is a learner.
    pub is_voter: bool,
    /// Its zone, as far as gossip knows.
    pub zone: Zone,
    /// What gossip says, if it has heard of the member.
    pub liveness: Option<Liveness>,
    /// The leader's opinion, if this is the leader's report.
    pub health: Option<Health>,
}

impl Report {
    pub(crate) fn new(status: Status, view: &View, repairs: Vec<String>) -> Self {
        let row = |(id, address)| {
            let (liveness, zone) = view.get(&id).cloned().unzip();
            let row = Row {
                address,
                is_voter: status.voters.contains(&id),
                zone: zone.unwrap_or_default(),
                liveness,
                health: None,
            };
            (id, row)
        };
        Report {
            id: status.id,
            leader: status.leader,
            members: status.members.into_iter().map(row).collect(),
            steps: Vec::new(),
            repairs,
        }
    }

    /// Adds what only the leader knows.
    pub(crate) fn explain(&mut self, members: &[Member], steps: Vec<(Step, String)>) {
        self.steps = steps;
        for member in members {
            if let Some(row) = self.members.get_mut(&member.id) {
                row.health = Some(member.health);
            }
        }
    }

    /// The ids of the voters, in ascending order.
    pub fn voters(&self) -> Vec<NodeId> {
        let voters = self.members.iter().filter(|(_, row)| row.is_voter);
        voters.map(|(id, _)| *id).collect()
    }

    fn cells(&self, id: NodeId, row: &Row) -> [String; 6] {
        let role = match row.is_voter {
            _ if self.leader == Some(id) => "leader",
            true => "voter",
            false => "learner",
        };
        let gossip = match row.liveness {
            Some(Liveness::Alive) => "alive",
            Some(Liveness::Suspected) => "suspected",
            Some(Liveness::Gone) => "gone",
            None => "unknown",
        };
        let health = row.health.map_or_default(|health| health.to_string());
        let cells = [
            &id.to_string(),
            &row.address,
            role,
            row.zone.name(),
            gossip,
            &health,
        ];
        cells.map(|cell| if cell.is_empty() { "-" } else { cell }.to_owned())
    }
}

impl fmt::Display for Report {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut table =
            vec![["id", "address", "role", "zone", "gossip", "health"].map(String::from)];
        table.extend(self.members.iter().map(|(id, row)| self.cells(*id, row)));
        let widths: [usize; 5] = std::array::from_fn(|column| {
            table.iter().map(|row| row[column].len()).max().unwrap_or(0)
        });
        for [cells @ .., last] in &table {
            for (cell, width) in cells.iter().zip(widths) {
                write!(f, "{cell:width$}  ")?;
            }
            writeln!(f, "{last}")?;
        }
        write!(f, "\nThis is the view of member {}. ", self.id)?;
        match self.leader {
            _ if !self.steps.is_empty() => f.write_str("Repair steps:")?,
            Some(leader) => write!(f, "Its leader, member {leader}, decides on repairs.")?,
            None => f.write_str("It has no leader. Repairs need a majority of the voters.")?,
        }
        for (step, explanation) in &self.steps {
            write!(f, "\n  {step:8} {explanation}")?;
        }
        if !self.repairs.is_empty() {
            write!(f, "\nIts latest repairs:\n  {}", self.repairs.join("\n  "))?;
        }
        Ok(())
    }
}
