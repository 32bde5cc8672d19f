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
//!
//! From [version 2](crate::StateMachine::VERSION), the limit in bytes evicts only outputs, and a
//! retry then gets [`KeyError::OutputLost`]. Outputs may have other sizes in other programs, and all
//! programs must agree on the keys.

mod answered;

use std::fmt;
use std::io::{self, Read};
use std::ops::RangeInclusive;
use std::path::Path;

use bytes::Bytes;
use serde::{Deserialize, Serialize};

use crate::context::Context;
use crate::digest::{Digest, DigestRules};
use crate::machine::encoding::{self, Readers, StateType};
use crate::machine::{Image, Machine};
use crate::{codec, named};
use answered::{Answer, Answered};

/// The maximum length of a key, in bytes.
pub const MAX_KEY: usize = 255;

/// The maximum number of keys that are remembered. It affects the replicated state, so all nodes
/// must use the same limit.
pub const MAX_KEYS: usize = 65_536;

/// The maximum size of all remembered keys and outputs, in bytes. All nodes must use the same
/// limit.
pub const MAX_BYTES: usize = 32 << 20;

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
    /// contain a `HashSet`, whose order varies, nor a `HashMap` in cluster version 1. For the time,
    /// use [`Context::time`].
    pub fn new(command: C, key: Option<Key>) -> Self {
        let key = key.map(|key| (key, Fingerprint::of(&command)));
        Keyed { command, key }
    }

    /// The command.
    pub fn command(&self) -> &C {
        &self.command
    }

    /// The key, if any.
    pub fn key(&self) -> Option<&Key> {
        self.key.as_ref().map(|(key, _)| key)
    }
}

/// The length and the CRC-32 of a serialized command.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
struct Fingerprint(u32, u32);

impl Fingerprint {
    /// Takes the place of the length if the checksum is that of a command by name.
    const NAMED: u32 = u32::MAX;

    /// The fingerprints of the current command, if it is stored by name: first its own, and then
    /// those that it would have if an earlier program had sent it.
    fn in_log(context: Option<&Context>) -> impl Iterator<Item = Self> {
        let context = context.filter(|context| context.is_named);
        let digests = context.and_then(|it| named::digests_of_field(&it.command, "command"));
        digests
            .into_iter()
            .flatten()
            .map(|digest| Fingerprint(Fingerprint::NAMED, digest))
    }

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
    /// The command was applied before, but its output was too large to be remembered, or this
    /// program cannot read it.
    OutputLost,
}

impl fmt::Display for KeyError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            KeyError::Reused => "the key was used before, for another command",
            KeyError::OutputLost => {
                "the command was applied before, but its output was too large to be remembered, \
                 or cannot be read back"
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
    /// The context of the next command.
    context: Option<Context>,
}

impl<M> Once<M> {
    /// The wrapped state machine.
    pub fn machine(&self) -> &M {
        &self.machine
    }
}

impl<M: Machine> Once<M> {
    /// The answer to a repeated request.
    fn repeat(&self, answer: &Answer, fingerprint: Fingerprint) -> Result<M::Output, KeyError> {
        let is_same = match answer.fingerprint.0 {
            Fingerprint::NAMED => {
                Fingerprint::in_log(self.context.as_ref()).any(|it| it == answer.fingerprint)
            }
            _ => fingerprint == answer.fingerprint,
        };
        if !is_same {
            return Err(KeyError::Reused);
        }
        self.answered.decode(answer).ok_or(KeyError::OutputLost)
    }

    fn remember(&mut self, key: Key, fingerprint: Fingerprint, output: &M::Output) {
        let answer = Answer {
            key,
            fingerprint: Fingerprint::in_log(self.context.as_ref())
                .next()
                .unwrap_or(fingerprint),
            output: self.answered.encode(output),
        };
        self.answered.remember(answer);
    }

    fn image_with(&self, machine: Image) -> Image {
        // This copies only references to the outputs, not their bytes.
        let keys = (self.answered.version(), self.answered.in_order.clone());
        Box::new(move |to| {
            codec::write(&keys, to)?;
            machine(to)
        })
    }
}

impl<M: Machine> Machine for Once<M> {
    type Command = Keyed<M::Command>;
    type Output = Result<M::Output, KeyError>;

    const CLUSTER_VERSIONS: RangeInclusive<u32> = M::CLUSTER_VERSIONS;
    const NAMED_SINCE: Option<u32> = M::NAMED_SINCE;
    const IS_LENIENT: bool = M::IS_LENIENT;
    const HAS_DIGEST: bool = M::HAS_DIGEST;

    fn new() -> Self {
        Once {
            machine: M::new(),
            answered: Answered::default(),
            context: None,
        }
    }

    // ANCHOR: apply
    fn apply(&mut self, keyed: Self::Command) -> Self::Output {
        let Some((key, fingerprint)) = keyed.key else {
            return Ok(self.machine.apply(keyed.command));
        };
        if let Some(answer) = self.answered.get(&key) {
            return self.repeat(answer, fingerprint);
        }
        let output = self.machine.apply(keyed.command);
        self.remember(key, fingerprint, &output);
        Ok(output)
    }
    // ANCHOR_END: apply

    fn is_known_retry(&self, keyed: &Self::Command) -> bool {
        keyed
            .key()
            .is_some_and(|key| self.answered.get(key).is_some())
    }

    fn state_digest(&self, rules: DigestRules) -> Option<Digest> {
        // The remembered outputs are left out, because programs may differ in them.
        self.machine.state_digest(rules)
    }

    fn is_quick(&self, keyed: &Self::Command) -> bool {
        self.machine.is_quick(&keyed.command)
    }

    fn before_apply(&mut self, context: &Context) {
        self.context = Some(context.clone());
        self.machine.before_apply(context);
    }

    fn set_cluster_version(&mut self, version: u32) {
        if encoding::is_named::<M>(version) {
            self.answered.use_names::<M::Output>();
        }
        self.machine.set_cluster_version(version);
    }

    fn migrate(&mut self, version: u32) {
        self.machine.migrate(version);
    }

    fn image(&self) -> io::Result<Image> {
        Ok(self.image_with(self.machine.image()?))
    }

    fn state_type() -> Option<StateType> {
        M::state_type()
    }

    fn image_for(&self, readers: &Readers) -> io::Result<Image> {
        Ok(self.image_with(self.machine.image_for(readers)?))
    }

    fn restore(from: &mut dyn Read) -> io::Result<Self> {
        Ok(Once {
            context: None,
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
        Ok((
            Once {
                machine,
                answered,
                context: None,
            },
            note,
        ))
    }

    fn end_batch(&mut self) -> io::Result<()> {
        self.machine.end_batch()
    }

    fn wants_save(&self) -> bool {
        self.machine.wants_save()
    }

    fn save(&mut self, note: &[u8]) -> io::Result<bool> {
        let mut with_keys = Vec::new();
        let keys = (self.answered.version(), &self.answered.in_order);
        codec::write(&keys, &mut with_keys)?;
        with_keys.extend_from_slice(note);
        self.machine.save(&with_keys)
    }

    fn restore_over(self, from: &mut dyn Read) -> io::Result<Self> {
        Ok(Once {
            context: None,
            answered: Answered::read(from)?,
            machine: self.machine.restore_over(from)?,
        })
    }
}
