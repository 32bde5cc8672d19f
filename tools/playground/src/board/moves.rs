//! The moves on a board, which are written like `timeout 2` or `join 1 3`.

use std::fmt;
use std::str::FromStr;

/// A move, and the limit that a suffix such as `/2` puts on the rounds of messages after it.
pub(super) struct Move {
    pub(super) kind: Kind,
    pub(super) rounds: Option<usize>,
}

pub(super) enum Kind {
    /// These nodes time out at the same moment.
    Timeout(Vec<u64>),
    Write(u64),
    Read(u64),
    Heartbeat(u64),
    Crash(u64),
    Restart(u64),
    Isolate(u64),
    /// The first node leaves its group for that of the second.
    Join(u64, u64),
    Heal,
    /// Delivers messages until a node is elected, or a leader learns that a follower has more
    /// entries. Neither depends on the commit rule, so a replay stops in the same places.
    Deliver,
    /// Delivers messages until only those are left that the reader holds.
    Settle,
    Message(Fate, Address),
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Fate {
    Deliver,
    Drop,
    Hold,
    /// Delivers a copy, and holds the original.
    Repeat,
}

/// The `nth` oldest message between two nodes, counted from 1. A message's id would not do, because
/// it changes when a game is replayed with the rule on.
#[derive(Clone, Copy)]
pub(super) struct Address {
    pub(super) from: u64,
    pub(super) to: u64,
    pub(super) nth: u64,
}

impl FromStr for Move {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        parse(text).ok_or_else(|| format!("\"{text:.40}\" is not a move."))
    }
}

fn parse(text: &str) -> Option<Move> {
    let (text, rounds) = match text.split_once('/') {
        Some((text, rounds)) => (text, Some(rounds.parse().ok()?)),
        None => (text, None),
    };
    let mut words = text.split(' ');
    let name = words.next()?;
    let ids: Vec<u64> = words.map(|word| word.parse().ok()).collect::<Option<_>>()?;
    let kind = match (name, ids.as_slice()) {
        ("timeout", [_] | [_, _]) => Kind::Timeout(ids),
        ("write", &[id]) => Kind::Write(id),
        ("read", &[id]) => Kind::Read(id),
        ("heartbeat", &[id]) => Kind::Heartbeat(id),
        ("crash", &[id]) => Kind::Crash(id),
        ("restart", &[id]) => Kind::Restart(id),
        ("isolate", &[id]) => Kind::Isolate(id),
        ("join", &[id, other]) => Kind::Join(id, other),
        ("heal", []) => Kind::Heal,
        ("deliver", []) => Kind::Deliver,
        ("settle", []) => Kind::Settle,
        (_, &[from, to, nth]) => {
            let fate = match name {
                "deliver" => Fate::Deliver,
                "drop" => Fate::Drop,
                "hold" => Fate::Hold,
                "repeat" => Fate::Repeat,
                _ => return None,
            };
            Kind::Message(fate, Address { from, to, nth })
        }
        _ => return None,
    };
    Some(Move { kind, rounds })
}

impl fmt::Display for Move {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.kind {
            Kind::Timeout(ids) => {
                let names: Vec<String> = ids.iter().map(|id| format!("n{id}")).collect();
                write!(f, "Time out {}", names.join(" and "))
            }
            Kind::Write(id) => write!(f, "Write to n{id}"),
            Kind::Read(id) => write!(f, "Read from n{id}"),
            Kind::Heartbeat(id) => write!(f, "Send n{id}'s heartbeats"),
            Kind::Crash(id) => write!(f, "Crash n{id}"),
            Kind::Restart(id) => write!(f, "Restart n{id}"),
            Kind::Isolate(id) => write!(f, "Isolate n{id}"),
            Kind::Join(id, other) => write!(f, "Move n{id} to n{other}'s side"),
            Kind::Heal => f.write_str("Heal the network"),
            Kind::Deliver | Kind::Settle => f.write_str("Deliver messages"),
            Kind::Message(fate, Address { from, to, .. }) => {
                let verb = match fate {
                    Fate::Deliver => "Deliver",
                    Fate::Drop => "Drop",
                    Fate::Hold => "Hold",
                    Fate::Repeat => "Repeat",
                };
                write!(f, "{verb} a message from n{from} to n{to}")
            }
        }
    }
}
