//! The keys and outputs that [`Once`](super::Once) remembers.

use std::collections::{HashMap, VecDeque};
use std::io::{self, Read};

use bytes::Bytes;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

use super::{Fingerprint, Key, MAX_BYTES, MAX_KEYS};
use crate::machine::encoding;
use crate::{codec, named};

/// The maximum size of a remembered output, in bytes. All nodes must use the same limit.
const MAX_OUTPUT: usize = 1 << 20;

/// The format version of the stored keys. In a snapshot, the keys come before the state machine.
const VERSION: u32 = 1;

/// The format version in which the outputs are stored by name.
const NAMED_VERSION: u32 = 2;

/// A command that was applied, and its serialized output.
#[derive(Clone, Serialize, Deserialize)]
pub(super) struct Answer {
    pub(super) key: Key,
    pub(super) fingerprint: Fingerprint,
    /// `None` if the output is too large.
    pub(super) output: Option<Bytes>,
}

impl Answer {
    fn size(&self) -> usize {
        self.key.0.len() + self.output.as_ref().map_or(0, Bytes::len)
    }
}

/// The most recent answers, oldest first.
#[derive(Default)]
pub(super) struct Answered {
    pub(super) in_order: VecDeque<Answer>,
    /// Maps each key to the position of its answer. Positions count all answers so far, including
    /// forgotten ones.
    places: HashMap<Key, u64>,
    forgotten: u64,
    bytes: usize,
    /// Whether the outputs are stored by name.
    is_named: bool,
    /// The answers before this position have given up their outputs.
    emptied: u64,
}

impl Answered {
    /// Reads the keys and outputs. They are stored at the beginning of a snapshot image, or of the
    /// `note` that is saved with the state.
    pub(super) fn read(from: &mut dyn Read) -> io::Result<Self> {
        let version: u32 = codec::read(from)?;
        if version != VERSION && version != NAMED_VERSION {
            return Err(encoding::incompatible(format!(
                "the keys use format {version}, but this program reads formats up to \
                 {NAMED_VERSION}. Perhaps the type of the output has changed, or the data was \
                 written without `Once`"
            )));
        }
        let mut answered = Answered {
            is_named: version == NAMED_VERSION,
            ..Answered::default()
        };
        for answer in codec::read::<Vec<Answer>>(from)? {
            answered.remember(answer);
        }
        Ok(answered)
    }

    pub(super) fn version(&self) -> u32 {
        if self.is_named {
            NAMED_VERSION
        } else {
            VERSION
        }
    }

    /// Returns `None` if the output is too large.
    pub(super) fn encode<O: Serialize + DeserializeOwned>(&self, output: &O) -> Option<Bytes> {
        let fits = || encoding::size(output) <= MAX_OUTPUT;
        let by_name = || named::encode_output(output);
        let mut bytes = if self.is_named {
            by_name().filter(|it| it.len() <= MAX_OUTPUT || fits())?
        } else {
            encoding::by_position::<MAX_OUTPUT, _>(output)
                .or_else(|| Some(encoding::tag_as_named(&fits().then(by_name)??)))?
        };
        bytes.shrink_to_fit();
        Some(bytes.into())
    }

    pub(super) fn decode<O: DeserializeOwned>(&self, answer: &Answer) -> Option<O> {
        let output = answer.output.as_ref()?;
        if self.is_named {
            return named::decode_leniently(output).ok();
        }
        match encoding::untag(output) {
            Some(output) => named::decode_leniently(output).ok(),
            None => codec::decode_within::<MAX_OUTPUT, _>(output).ok(),
        }
    }

    /// Converts the outputs, unless they are stored by name already.
    pub(super) fn use_names<O: Serialize + DeserializeOwned>(&mut self) {
        if self.is_named {
            return;
        }
        let old = std::mem::take(self);
        self.is_named = true;
        for answer in &old.in_order {
            let output = old.decode::<O>(answer).and_then(|it| self.encode(&it));
            self.remember(Answer {
                output,
                ..answer.clone()
            });
        }
    }

    pub(super) fn get(&self, key: &Key) -> Option<&Answer> {
        let place = self.places.get(key)? - self.forgotten;
        self.in_order.get(usize::try_from(place).ok()?)
    }

    pub(super) fn remember(&mut self, answer: Answer) {
        let place = self.forgotten + self.in_order.len() as u64;
        self.places.insert(answer.key.clone(), place);
        self.bytes += answer.size();
        self.in_order.push_back(answer);
        while self.is_named
            && self.bytes > MAX_BYTES
            && let Ok(at) = usize::try_from(self.emptied.saturating_sub(self.forgotten))
            && let Some(oldest) = self.in_order.get_mut(at)
        {
            self.bytes -= oldest.output.take().map_or(0, |output| output.len());
            self.emptied = self.emptied.max(self.forgotten) + 1;
        }
        while (self.in_order.len() > MAX_KEYS || self.bytes > MAX_BYTES)
            && let Some(oldest) = self.in_order.pop_front()
        {
            self.places.remove(&oldest.key);
            self.bytes -= oldest.size();
            self.forgotten += 1;
        }
    }
}
