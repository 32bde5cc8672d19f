//! The history of client requests and responses, and its linearizability check.

use std::collections::BTreeMap;
use std::fmt;

use crate::core::Error;

/// A violated guarantee.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Broken {
    /// The seed of the run.
    pub seed: u64,
    /// When the violation was detected, in milliseconds of virtual time.
    pub at: u64,
    /// A description of the violation.
    pub what: String,
}

impl fmt::Display for Broken {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "seed {}, {} ms: {}", self.seed, self.at, self.what)
    }
}

impl std::error::Error for Broken {}

macro_rules! tally {
    ($($(#[$doc:meta])* $name:ident: $words:literal,)+) => {
        /// Counts of what happened in one or more runs.
        #[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
        pub struct Tally {
            $($(#[$doc])* pub $name: u64,)+
        }

        impl Tally {
            /// Adds the counts of another run.
            pub fn add(&mut self, other: &Tally) {
                $(self.$name += other.$name;)+
            }

            /// All counts with their names.
            pub fn counts(&self) -> Vec<(&'static str, u64)> {
                vec![$(($words, self.$name)),+]
            }
        }
    };
}

tally! {
    /// Steps of the simulation. An event counts when it is scheduled, and again when it occurs.
    steps: "steps",
    /// Commands that were acknowledged.
    acknowledged: "acknowledged commands",
    /// Commands whose outcome is unknown.
    unknown: "commands with an unknown outcome",
    /// Commands that were in the log more than once.
    repeated: "repeated commands",
    /// Reads that were answered.
    reads: "reads",
    /// Nodes that crashed.
    crashes: "crashes",
    /// Crashes that tore a write.
    torn: "torn writes",
    /// Snapshots that were made.
    snapshots: "snapshots",
    /// Saves by state machines that keep their own state.
    saves: "saved states",
    /// Snapshots that were received from another node.
    transfers: "snapshot transfers",
    /// Membership changes that were proposed.
    changes: "membership changes",
    /// Messages that were lost.
    lost: "lost messages",
    /// Requests for votes, and votes, that were dropped because the candidate was out of date.
    withheld: "withheld votes",
}

/// An operation of a client. Times are step numbers, which increase strictly.
#[derive(Clone, Debug)]
struct Operation {
    invoked: u64,
    ended: Option<u64>,
    outcome: Option<Outcome>,
    is_read: bool,
}

#[derive(Clone, Debug, PartialEq, Eq)]
enum Outcome {
    /// For a command, its position in the list of applied commands. For a read, the number of
    /// commands that it has seen.
    Place(u64),
    NotDone,
    Unknown,
}

#[derive(Default)]
pub(super) struct History {
    operations: Vec<Operation>,
    /// The commands that the nodes have applied, in order.
    applied: Vec<u64>,
    places: BTreeMap<u64, u64>,
}

impl History {
    pub(super) fn begin(&mut self, is_read: bool, now: u64) -> u64 {
        self.operations.push(Operation {
            invoked: now,
            ended: None,
            outcome: None,
            is_read,
        });
        self.operations.len() as u64 - 1
    }

    pub(super) fn end(&mut self, operation: u64, result: &Result<u64, Error>, now: u64) {
        let place = usize::try_from(operation).unwrap_or(usize::MAX);
        if let Some(operation) = self.operations.get_mut(place) {
            operation.ended = Some(now);
            operation.outcome = Some(match result {
                Ok(place) => Outcome::Place(*place),
                Err(Error::NotDone(_)) => Outcome::NotDone,
                Err(Error::Unknown(_)) => Outcome::Unknown,
            });
        }
    }

    /// Checks that a node has applied the same commands as the others. The first `from` commands
    /// were checked before.
    pub(super) fn applied(
        &mut self,
        node: u64,
        commands: &[u64],
        from: usize,
    ) -> Result<(), String> {
        for (place, command) in commands.iter().enumerate().skip(from) {
            match self.applied.get(place) {
                Some(other) if other == command => {}
                Some(other) => {
                    return Err(format!(
                        "node {node} has applied command {command} at position {}, but others have \
                         applied {other}",
                        place + 1
                    ));
                }
                None => {
                    self.applied.push(*command);
                    let first = self.places.insert(*command, place as u64 + 1);
                    if let Some(first) = first {
                        return Err(format!(
                            "command {command} was applied twice, at positions {first} and {}",
                            place + 1
                        ));
                    }
                }
            }
        }
        Ok(())
    }

    /// Checks that the answers to all clients are linearizable.
    pub(super) fn judge(&self) -> Result<(), String> {
        let mut ended: Vec<(u64, u64)> = Vec::new();
        for (command, operation) in (0_u64..).zip(&self.operations) {
            let place = self.places.get(&command).copied();
            match (&operation.outcome, operation.is_read) {
                (Some(Outcome::NotDone), false) if place.is_some() => {
                    return Err(format!(
                        "command {command} was reported as not done, but was applied"
                    ));
                }
                (Some(Outcome::Place(told)), false) if place != Some(*told) => {
                    return Err(format!(
                        "command {command} was acknowledged at position {told}, but is at {place:?}"
                    ));
                }
                _ => {}
            }
            if let (Some(Outcome::Place(place)), Some(at)) = (&operation.outcome, operation.ended) {
                ended.push((at, *place));
            }
        }
        // An operation must see everything that was acknowledged before it began: a later command
        // gets a later position, and a later read sees at least as many commands. This is
        // sufficient for linearizability, because the result of every operation is a position in
        // the same list of commands.
        ended.sort_unstable();
        let mut highest = 0;
        let by_end: Vec<(u64, u64)> = ended
            .into_iter()
            .map(|(at, place)| {
                highest = place.max(highest);
                (at, highest)
            })
            .collect();
        for (command, operation) in (0_u64..).zip(&self.operations) {
            let place = match (&operation.outcome, operation.is_read) {
                (Some(Outcome::Place(place)), _) => *place,
                (_, false) => match self.places.get(&command) {
                    Some(place) => *place,
                    None => continue,
                },
                _ => continue,
            };
            let before = by_end.partition_point(|(at, _)| *at < operation.invoked);
            let seen = before.checked_sub(1).map_or(0, |last| by_end[last].1);
            let is_stale = if operation.is_read {
                place < seen
            } else {
                place <= seen
            };
            if is_stale {
                let what = if operation.is_read { "read" } else { "command" };
                return Err(format!(
                    "{what} {command} got position {place}, although position {seen} had been \
                     acknowledged before it began"
                ));
            }
        }
        Ok(())
    }

    pub(super) fn is_acknowledged(&self, operation: u64) -> bool {
        let operation = usize::try_from(operation).ok();
        let operation = operation.and_then(|place| self.operations.get(place));
        operation.is_some_and(|operation| matches!(operation.outcome, Some(Outcome::Place(_))))
    }

    pub(super) fn len(&self) -> usize {
        self.applied.len()
    }
}
