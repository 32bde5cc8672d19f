//! What the initial members of a cluster agree on before it exists, and the file that holds it.

use std::collections::BTreeMap;

use raft_kernel::NodeId;
use serde::{Deserialize, Serialize};

use super::StoreError;
use super::value_file::ValueFile;
use crate::disk::Directory;

/// Holds the [`Ballots`].
pub(super) const FILE: ValueFile = ValueFile {
    name: "charter",
    unfinished: "charter.tmp",
    magic: *b"RSRCHRT1",
    remedy: "Start this node with an empty directory",
};

/// The id and the first voters of a cluster.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Charter {
    /// The incarnation of the node that has drafted the charter.
    pub(crate) cluster: u64,
    /// The addresses of the initial members.
    pub(crate) seats: BTreeMap<NodeId, String>,
    /// The incarnations of those that were running. No other node may take their seats.
    pub(crate) holders: BTreeMap<NodeId, u64>,
}

impl Charter {
    /// The seat that the node with this incarnation holds.
    pub(crate) fn seat_of(&self, incarnation: u64) -> Option<NodeId> {
        let found = self.holders.iter().find(|(_, it)| **it == incarnation);
        found.map(|(id, _)| *id)
    }

    /// The seats that have a holder, with their addresses.
    pub(crate) fn held_seats(&self) -> impl Iterator<Item = (NodeId, String)> {
        let seats = self.seats.clone().into_iter();
        seats.filter(|(id, _)| self.holders.contains_key(id))
    }
}

/// Orders the attempts to choose a charter: a round, and the incarnation of the proposer.
pub(crate) type Ballot = (u64, u64);

/// Stands in for the ballot of a charter that is known to be chosen.
pub(crate) const CHOSEN: Ballot = (u64::MAX, u64::MAX);

/// What a node has told proposers.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Ballots {
    /// The only ballot whose charter the node would accept now.
    pub(crate) promised: Ballot,
    /// The last charter that it has accepted.
    pub(crate) accepted: Option<(Ballot, Charter)>,
}

impl Ballots {
    /// The charter of `cluster`, if this node knows it.
    pub(crate) fn chosen(self, cluster: u64) -> Option<Charter> {
        let (ballot, charter) = self.accepted?;
        (ballot == CHOSEN && charter.cluster == cluster).then_some(charter)
    }

    /// Reads the file, which need not exist.
    pub(crate) fn load(directory: &impl Directory) -> Result<Self, StoreError> {
        FILE.load(directory).map(Option::unwrap_or_default)
    }

    /// Replaces the file, and returns once the new one would survive a power failure.
    pub(crate) fn save(&self, directory: &impl Directory) -> Result<(), StoreError> {
        FILE.save(directory, self)
    }

    /// Removes the file, if there is one.
    pub(crate) fn remove(directory: &impl Directory) -> Result<(), StoreError> {
        FILE.remove(directory)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::disk::DataFile;
    use crate::testing::{Fate, SimulatedDirectory};

    #[test]
    fn ballots_survive_a_power_failure_and_any_damaged_byte_is_reported() {
        let directory = SimulatedDirectory::new();
        let ballots = Ballots {
            promised: (3, 7),
            accepted: None,
        };
        ballots.save(&directory).expect("the disk works");
        let directory = directory.after_crash(Fate::Lost);
        assert_eq!(Ballots::load(&directory).ok(), Some(ballots));

        let (file, mut bytes) = (directory.open(FILE.name).expect("it exists"), [0; 100]);
        let length = file.read_at(&mut bytes, 0).expect("the disk works");
        for at in 0..length {
            let mut changed = bytes[..length].to_vec();
            changed[at] ^= 1;
            for damaged in [changed, bytes[..at].to_vec()] {
                directory.write(FILE.name, damaged);
                assert!(Ballots::load(&directory).is_err(), "byte {at}");
            }
        }
    }
}
