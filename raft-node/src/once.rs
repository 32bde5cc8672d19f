//! Safe retries for clients outside the process.
//!
//! [`Node::propose`](crate::Node::propose) applies a command exactly once, but only its caller
//! learns the outcome. A remote client may never receive the response. It then cannot know whether
//! its request took effect, and a retry may apply the command twice. To retry safely, the client
//! gives each request a unique key, and sends the same key with every attempt, to any node.
//!
//! [`Once`] adds deduplication to a state machine: it remembers the keys and outputs of recent
//! commands. A command with a known key is not applied again; it returns the original output.
//!
//! ```
//! use raft_node::StateMachine;
//! use raft_node::once::{Key, KeyError, Keyed, Once};
//! # use serde::{Deserialize, Serialize};
//! # #[derive(Default, Serialize, Deserialize)]
//! # struct Counter(i64);
//! # impl StateMachine for Counter {
//! #     type Command = i64;
//! #     type Output = i64;
//! #     fn apply(&mut self, add: i64) -> i64 {
//! #         self.0 += add;
//! #         self.0
//! #     }
//! # }
//!
//! # #[tokio::main]
//! # async fn main() -> Result<(), Box<dyn std::error::Error>> {
//! # let directory = tempfile::tempdir()?;
//! # let directory = directory.path();
//! let node = raft_node::Node::<Once<Counter>>::open(directory).start().await?;
//! let key = Key::new("8e03978e-40d5-43e8-bc93-6894a57f9324")?;
//! assert_eq!(node.propose(Keyed::new(5, Some(key.clone()))).await?, Ok(5));
//! assert_eq!(node.propose(Keyed::new(5, Some(key.clone()))).await?, Ok(5));
//! assert_eq!(node.propose(Keyed::new(6, Some(key))).await?, Err(KeyError::Reused));
//! assert_eq!(node.read(|once| once.machine().0).await?, 5);
//! # node.stop().await;
//! # Ok(())
//! # }
//! ```
//!
//! # What is forgotten
//!
//! The oldest keys are evicted once there are more than [`MAX_KEYS`] keys, or more than
//! [`MAX_BYTES`] bytes of keys and outputs. This depends on the log alone, so every node forgets
//! the same keys. With 1000 requests per second and short outputs, a key is forgotten after about a
//! minute. A request that is retried later than that is applied again. Commands without a key are
//! not remembered.

use std::collections::{HashMap, VecDeque};
use std::fmt;
use std::io::{self, Read};
use std::path::Path;

use bytes::Bytes;
use serde::{Deserialize, Serialize};

use crate::codec;
use crate::machine::{Image, Machine};

/// The maximum length of a key, in bytes.
pub const MAX_KEY: usize = 255;

/// The maximum number of keys that are remembered. It affects the replicated state, so all nodes
/// must use the same limit.
pub const MAX_KEYS: usize = 65_536;

/// The maximum size of all remembered keys and outputs, in bytes. All nodes must use the same
/// limit.
pub const MAX_BYTES: usize = 32 << 20;

/// The maximum size of a remembered output, in bytes. All nodes must use the same limit.
const MAX_OUTPUT: usize = 1 << 20;

/// The format version of the stored keys. In a snapshot, the keys come before the state machine.
const VERSION: u32 = 1;

/// Identifies a request. A key must be unique among the requests of all clients, so it should be
/// random, for example a UUID.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Key(Bytes);

/// A key is empty, or longer than [`MAX_KEY`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct InvalidKey;

impl fmt::Display for InvalidKey {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "a key must have 1 to {MAX_KEY} bytes")
    }
}

impl std::error::Error for InvalidKey {}

impl Key {
    /// Creates a key after checking its length.
    pub fn new(key: impl AsRef<[u8]>) -> Result<Self, InvalidKey> {
        let key = key.as_ref();
        let is_valid = (1..=MAX_KEY).contains(&key.len());
        is_valid
            .then(|| Key(Bytes::copy_from_slice(key)))
            .ok_or(InvalidKey)
    }
}

/// A command for [`Once`], with an optional key.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Keyed<C> {
    command: C,
    key: Option<(Key, Fingerprint)>,
}

impl<C: Serialize> Keyed<C> {
    /// Creates a command that is applied only once per key. Without a key, it is always applied.
    ///
    /// Commands count as the same if their serialized bytes are the same. So a command should not
    /// contain a `HashMap`, whose order varies.
    pub fn new(command: C, key: Option<Key>) -> Self {
        let key = key.map(|key| (key, Fingerprint::of(&command)));
        Keyed { command, key }
    }
}

/// The length and the CRC-32 of a serialized command.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
struct Fingerprint(u32, u32);

impl Fingerprint {
    fn of(command: &impl Serialize) -> Self {
        let mut bytes = Vec::new();
        // A command that is too large needs no fingerprint, because it cannot be proposed.
        let _ = codec::encode_into(command, &mut bytes);
        let length = u32::try_from(bytes.len()).unwrap_or(u32::MAX);
        Fingerprint(length, crc32fast::hash(&bytes))
    }
}

/// Why no output can be returned for a command whose key is already known. The command was not
/// applied again.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum KeyError {
    /// The key was already used for a different command.
    Reused,
    /// The command was applied before, but its output was too large to be remembered.
    OutputLost,
}

impl fmt::Display for KeyError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            KeyError::Reused => "the key was used before, for another command",
            KeyError::OutputLost => {
                "the command was applied before, but its output was too large to be remembered"
            }
        })
    }
}

impl std::error::Error for KeyError {}

/// A state machine wrapper that applies each keyed command only once, however often it is proposed.
///
/// The keys are part of the replicated state. So a service must use `Once` from the beginning:
/// `Once` cannot read data written by the unwrapped state machine.
pub struct Once<M> {
    machine: M,
    answered: Answered,
}

impl<M> Once<M> {
    /// The wrapped state machine.
    pub fn machine(&self) -> &M {
        &self.machine
    }
}

impl<M: Machine> Machine for Once<M> {
    type Command = Keyed<M::Command>;
    type Output = Result<M::Output, KeyError>;

    fn new() -> Self {
        Once {
            machine: M::new(),
            answered: Answered::default(),
        }
    }

    // ANCHOR: apply
    fn apply(&mut self, keyed: Self::Command) -> Self::Output {
        let Some((key, fingerprint)) = keyed.key else {
            return Ok(self.machine.apply(keyed.command));
        };
        if let Some(answer) = self.answered.get(&key) {
            return answer.repeat(fingerprint);
        }
        let output = self.machine.apply(keyed.command);
        self.answered
            .remember(Answer::new(key, fingerprint, &output));
        Ok(output)
    }
    // ANCHOR_END: apply

    fn is_quick(&self, keyed: &Self::Command) -> bool {
        self.machine.is_quick(&keyed.command)
    }

    fn image(&self) -> io::Result<Image> {
        // This copies only references to the outputs, not their bytes.
        let answers = self.answered.in_order.clone();
        let machine = self.machine.image()?;
        Ok(Box::new(move |to| {
            codec::write(&(VERSION, answers), to)?;
            machine(to)
        }))
    }

    fn restore(from: &mut dyn Read) -> io::Result<Self> {
        Ok(Once {
            answered: Answered::read(from)?,
            machine: M::restore(from)?,
        })
    }

    fn open(directory: &Path) -> io::Result<(Self, Option<Vec<u8>>)> {
        let (machine, note) = M::open(directory)?;
        let mut answered = Answered::default();
        let note = match note {
            None => None,
            Some(note) => {
                let mut rest = &note[..];
                answered = Answered::read(&mut rest)?;
                Some(rest.to_vec())
            }
        };
        Ok((Once { machine, answered }, note))
    }

    fn end_batch(&mut self) -> io::Result<()> {
        self.machine.end_batch()
    }

    fn wants_save(&self) -> bool {
        self.machine.wants_save()
    }

    fn save(&mut self, note: &[u8]) -> io::Result<bool> {
        let mut with_keys = Vec::new();
        codec::write(&(VERSION, &self.answered.in_order), &mut with_keys)?;
        with_keys.extend_from_slice(note);
        self.machine.save(&with_keys)
    }

    fn restore_over(self, from: &mut dyn Read) -> io::Result<Self> {
        Ok(Once {
            answered: Answered::read(from)?,
            machine: self.machine.restore_over(from)?,
        })
    }
}

/// A command that was applied, and its serialized output.
#[derive(Clone, Serialize, Deserialize)]
struct Answer {
    key: Key,
    fingerprint: Fingerprint,
    /// `None` if the output is too large.
    output: Option<Bytes>,
}

impl Answer {
    fn new(key: Key, fingerprint: Fingerprint, output: &impl Serialize) -> Self {
        let mut bytes = Vec::new();
        let encoded = codec::encode_within::<MAX_OUTPUT, _>(output, &mut bytes);
        Answer {
            key,
            fingerprint,
            output: encoded.ok().map(|()| bytes.into()),
        }
    }

    /// The answer to a repeated request.
    fn repeat<O: serde::de::DeserializeOwned>(
        &self,
        fingerprint: Fingerprint,
    ) -> Result<O, KeyError> {
        if fingerprint != self.fingerprint {
            return Err(KeyError::Reused);
        }
        let output = self.output.as_ref().ok_or(KeyError::OutputLost)?;
        codec::decode_within::<MAX_OUTPUT, _>(output).map_err(|_| KeyError::OutputLost)
    }

    fn size(&self) -> usize {
        self.key.0.len() + self.output.as_ref().map_or(0, Bytes::len)
    }
}

/// The most recent answers, oldest first.
#[derive(Default)]
struct Answered {
    in_order: VecDeque<Answer>,
    /// Maps each key to the position of its answer. Positions count all answers so far, including
    /// forgotten ones.
    places: HashMap<Key, u64>,
    forgotten: u64,
    bytes: usize,
}

impl Answered {
    /// Reads the keys and outputs. They are stored at the beginning of a snapshot image, or of the
    /// `note` that is saved with the state.
    fn read(from: &mut dyn Read) -> io::Result<Self> {
        let version: u32 = codec::read(from)?;
        if version != VERSION {
            return Err(io::Error::new(
                io::ErrorKind::InvalidData,
                format!("the keys use format {version}, but this program reads {VERSION}"),
            ));
        }
        let mut answered = Answered::default();
        for answer in codec::read::<Vec<Answer>>(from)? {
            answered.remember(answer);
        }
        Ok(answered)
    }

    fn get(&self, key: &Key) -> Option<&Answer> {
        let place = self.places.get(key)? - self.forgotten;
        self.in_order.get(usize::try_from(place).ok()?)
    }

    fn remember(&mut self, answer: Answer) {
        let place = self.forgotten + self.in_order.len() as u64;
        self.places.insert(answer.key.clone(), place);
        self.bytes += answer.size();
        self.in_order.push_back(answer);
        while (self.in_order.len() > MAX_KEYS || self.bytes > MAX_BYTES)
            && let Some(oldest) = self.in_order.pop_front()
        {
            self.places.remove(&oldest.key);
            self.bytes -= oldest.size();
            self.forgotten += 1;
        }
    }
}
