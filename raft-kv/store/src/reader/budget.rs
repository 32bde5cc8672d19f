//! Limits the size of an answer, and the work to produce it.
//!
//! All replicas must refuse the same commands. So a charge may depend only on the keys and values,
//! never on whether they are in memory or in the file.

use crate::api::check::Rules;
use crate::api::{Error, KeyValue, MAX_ANSWER, MAX_OPERATIONS, MAX_WORK};

/// What the revisions, the version and the lease of a key add to an answer, in bytes.
pub(crate) const METADATA: usize = 32;

/// Visiting a key takes about as long as copying this many bytes.
const VISIT: usize = 256;

impl KeyValue {
    /// What this key counts towards the limit on an answer, in bytes.
    pub fn answer_size(&self) -> usize {
        self.key.len() + self.value.len() + METADATA
    }
}

/// What a request may still use.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Budget {
    /// The number of bytes that are left for the answer. `None` if the limit was exceeded.
    pub(crate) answer: Option<usize>,
    /// Takes the place of [`MAX_OPERATIONS`].
    pub(crate) max_operations: usize,
    pub(crate) rules: Rules,
    max_work: usize,
    /// The work so far, in bytes, except for that of the largest operation.
    work: usize,
    largest_operation: usize,
}

impl Budget {
    pub(crate) fn unlimited() -> Self {
        Budget::for_answer(usize::MAX)
    }

    /// Limits only the size of the answer.
    pub(crate) fn for_answer(bytes: usize) -> Self {
        Budget {
            answer: Some(bytes),
            max_operations: MAX_OPERATIONS,
            rules: Rules::Etcd,
            max_work: usize::MAX,
            work: 0,
            largest_operation: 0,
        }
    }

    /// The limits of a command or a transaction.
    pub(crate) fn limited(max_operations: usize) -> Self {
        Budget {
            max_operations,
            max_work: MAX_WORK,
            ..Budget::for_answer(MAX_ANSWER)
        }
    }

    /// Lowers the limit on the answer to `bytes`.
    pub(crate) fn up_to(self, bytes: usize) -> Self {
        let answer = self.answer.min(Some(bytes));
        Budget { answer, ..self }
    }

    pub(crate) fn is_limited(self) -> bool {
        self.max_work != usize::MAX
    }

    pub(crate) fn check(self) -> Result<(), Error> {
        if self.answer.is_none() {
            Err(Error::AnswerTooLarge)
        } else if self.work > self.max_work {
            Err(Error::TooManyOperations)
        } else {
            Ok(())
        }
    }

    /// Charges for a key in the answer. Returns whether it fits.
    pub(crate) fn spend(&mut self, kv: &KeyValue) -> bool {
        self.answer = self
            .answer
            .and_then(|left| left.checked_sub(kv.answer_size()));
        self.answer.is_some()
    }

    /// Charges for an operation that has visited `keys` keys and read `bytes` bytes. The largest
    /// operation is free, so that a single pass is possible however large the store is.
    pub(crate) fn charge(&mut self, keys: usize, bytes: usize) {
        let work = keys.saturating_mul(VISIT).saturating_add(bytes);
        self.work = self.work.saturating_add(work.min(self.largest_operation));
        self.largest_operation = self.largest_operation.max(work);
    }
}
