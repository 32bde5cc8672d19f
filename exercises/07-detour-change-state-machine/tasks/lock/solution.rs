//! A lock that expires according to the clients' clocks.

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
        if now >= self.until {
            self.number += 1;
            self.holder = client;
        }
        if self.holder == client {
            // A client's clock may report any value, and that must not crash a node. A bad request
            // could be rejected when it is proposed, but this one is already committed.
            self.until = now.saturating_add(DURATION);
        }
        Ok(())
    }

    fn snapshot(&self) -> Vec<u8> {
        to_bytes(&[self.holder, self.until, self.number])
    }

    fn restore(snapshot: &[u8]) -> Result<Self, Unreadable> {
        let [holder, until, number] = to_numbers(snapshot)?;
        Ok(Lock {
            holder,
            until,
            number,
        })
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
