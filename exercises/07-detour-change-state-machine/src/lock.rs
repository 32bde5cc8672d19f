//! Write: a lock that expires.
//!
//! The tests use the nodes in `tools/lib/test-nodes`, not your crate.
//!
//! This is another state machine, in place of the sum. Clients ask for the lock to get exclusive
//! access to a resource. A client that has crashed cannot release the lock, so the lock expires
//! automatically:
//!
//! - A client that gets the lock holds it for ten seconds.
//! - During this time, requests from other clients change nothing.
//! - If the holder asks again before the lock expires, it keeps the lock for ten seconds from the
//!   time of that request.
//! - After the lock has expired, the next client that asks gets it.
//!
//! `number` increases by 1 each time a client gets the lock. That includes the last holder if it
//! asks again after the lock has expired, but not a holder that renews the lock in time. Clients
//! send this number with their requests to a disk, and the disk rejects numbers that are lower than
//! the highest it has seen. This makes delayed requests from an earlier holder harmless. Such a
//! number is called a *fencing token*.
//!
//! The nodes apply the same requests at different times, and must always agree on the lock. Each
//! node compacts its log at its own pace, and may restart from its snapshot. A client's clock may
//! show any time, even `u64::MAX`, and that must not stop a node.
//!
//! The trait `StateMachine` only lists the methods below. `apply` is the `add` of your `State`,
//! `snapshot` and `restore` are the same as there, and clients call `encode` to make a command.

use std::fmt;

use test_nodes::snapshots::StateMachine;

/// How long a client holds the lock, in seconds.
const DURATION: u64 = 10;

/// A client's request for the lock.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Question {
    /// The client.
    pub client: u64,
    /// The time on the client's clock when it sent the request, in seconds.
    pub now: u64,
}

/// The lock. In a new cluster, all three numbers are 0.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Lock {
    /// The client that most recently acquired the lock.
    pub holder: u64,
    /// The time at which the lock expires, in seconds.
    pub until: u64,
    /// How many times the lock has been acquired.
    pub number: u64,
}

impl StateMachine for Lock {
    type Command = Question;
    type Error = Unreadable;

    fn encode(question: &Question) -> Vec<u8> {
        to_bytes(&[question.client, question.now])
    }

    fn apply(&mut self, command: &[u8]) -> Result<(), Unreadable> {
        let [client, now] = to_numbers(command)?;
        todo!("apply: which client has the lock now, until when, and with which number?")
    }

    fn snapshot(&self) -> Vec<u8> {
        todo!("snapshot: to_bytes(&[…]) turns numbers into bytes")
    }

    fn restore(snapshot: &[u8]) -> Result<Self, Unreadable> {
        todo!("restore: let […] = to_numbers(snapshot)?; turns bytes into numbers")
    }
}

/// Encodes each number as eight bytes.
fn to_bytes(numbers: &[u64]) -> Vec<u8> {
    let bytes = numbers.iter().flat_map(|number| number.to_le_bytes());
    bytes.collect()
}

/// Decodes exactly `COUNT` numbers from the bytes. Fails if the length does not match.
fn to_numbers<const COUNT: usize>(bytes: &[u8]) -> Result<[u64; COUNT], Unreadable> {
    let (eights, rest) = bytes.as_chunks();
    match <[[u8; 8]; COUNT]>::try_from(eights) {
        Ok(eights) if rest.is_empty() => Ok(eights.map(u64::from_le_bytes)),
        _ => Err(Unreadable),
    }
}

/// The bytes are not a valid lock request or snapshot.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Unreadable;

impl fmt::Display for Unreadable {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("these bytes have the wrong length")
    }
}

impl std::error::Error for Unreadable {}

impl fmt::Display for Lock {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Lock {
            holder,
            until,
            number,
        } = self;
        write!(
            f,
            "client {holder} until second {until}, as number {number}"
        )
    }
}
