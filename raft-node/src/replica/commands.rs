//! Decodes commands, and gives them to the state machine.

use std::any::type_name;
use std::time::SystemTime;

use bytes::Bytes;
use raft_kernel::{Entry, Payload};

use super::{Encoding, Envelope, Replica};
use crate::context::{Context, from_micros};
use crate::digest::DigestRules;
use crate::machine::Machine;
use crate::machine::encoding;

/// Sees each command that is stored by position, with its bytes, before it is applied.
pub(crate) type Observer<C> = Box<dyn FnMut(&[u8], &C) + Send>;

/// What an entry did to the state machine, for those who mirror it.
pub(crate) enum Transition {
    Unchanged,
    Command(Context),
    /// The state may have changed, and no command describes how.
    Other,
}

/// How to learn whether a retry has changed the state. A set that is left alone keeps its order.
const RETRY_CHECK: DigestRules = DigestRules {
    is_named: true,
    is_ordered: true,
    max_values: 10_000,
};

impl<M: Machine> Replica<M> {
    /// Gives the command of the current entry to the state machine, or says why it is unreadable.
    pub(super) fn execute(
        &mut self,
        mut bytes: Bytes,
        encoding: Encoding,
    ) -> Result<M::Output, String> {
        let (index, is_named, version) = (self.applied.index, encoding.is_named(), self.version());
        if !is_named && let Some(why) = &self.misreads {
            return Err(format!(
                "the command at entry {index} cannot be read: {why}"
            ));
        }
        let header = bytes.split_to(encoding::header_length::<M>(&bytes));
        while self.decoded.front().is_some_and(|(at, _)| *at < index) {
            self.decoded.pop_front();
        }
        let is_decoded = self.decoded.front().is_some_and(|(at, _)| *at == index);
        let command = match is_decoded.then(|| self.decoded.pop_front()).flatten() {
            Some((_, command)) => command,
            None => encoding::decode_command::<M>(&bytes, is_named).map_err(|why| {
                let name = type_name::<M::Command>();
                format!("this program cannot read the `{name}` at entry {index}: {why}")
            })?,
        };
        match encoding {
            Encoding::ByName { time } => self.cluster.time = self.cluster.time.max(time),
            Encoding::ByPosition => self.observe(&bytes, &command),
        }
        let context = Context {
            index,
            time: self.time(),
            version,
            command: bytes,
            header,
            is_named,
        };
        self.transition = self.before_apply(context, &command);
        self.commands += 1;
        Ok(self.machine.apply(command))
    }

    /// The time of the last command.
    pub(crate) fn time(&self) -> SystemTime {
        from_micros(self.cluster.time)
    }

    fn before_apply(&mut self, context: Context, command: &M::Command) -> Transition {
        if !self.is_followed || !self.machine.is_known_retry(command) {
            self.machine.before_apply(&context);
            return Transition::Command(context);
        }
        // A retry is not applied, but its time can still make something expire.
        let before = self.machine.state_digest(RETRY_CHECK);
        self.machine.before_apply(&context);
        if before.is_some() && before == self.machine.state_digest(RETRY_CHECK) {
            Transition::Unchanged
        } else {
            Transition::Other
        }
    }

    fn observe(&mut self, bytes: &[u8], command: &M::Command) {
        if let Some(observer) = &mut self.observer {
            observer(bytes, command);
        }
        if M::NAMED_SINCE.is_some() && self.trial.obstacle.is_none() {
            self.trial.obstacle = encoding::by_name(command).err();
        }
    }

    /// Whether these entries are quick to apply.
    pub(crate) fn is_quick(&mut self, entries: &[Entry]) -> bool {
        self.decoded.clear();
        entries.iter().all(|entry| match &entry.payload {
            Payload::Empty => true,
            Payload::ConfChange(_) => false,
            Payload::Command(_) if self.misreads.is_some() && !self.cluster.is_named => false,
            Payload::Command(bytes) => {
                let Some(Ok(command)) =
                    Envelope::decode(bytes).and_then(Envelope::command_for::<M>)
                else {
                    return false;
                };
                let is_quick = self.machine.is_quick(&command);
                self.decoded.push_back((entry.index, command));
                is_quick
            }
        })
    }
}
