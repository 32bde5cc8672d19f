//! Handling acknowledgements from the node's own storage and state machine.
//!
//! An acknowledgement can be late: the term may have changed, or the entries may have been
//! replaced. A late acknowledgement must not make the node believe that the replacement entries
//! are durable.
//!
//! Comments that say "trap N" refer to the table of known Raft bugs in `tests/claims/traps.rs`.

use crate::error::Error;
use crate::event::Event;
use crate::message::{Message, MessageBody};
use crate::raft::Raft;
use crate::raw_node::reuse;
use crate::ready::{AppendAck, ApplyAck};
use crate::state::Role;
use crate::storage::Storage;

impl<S: Storage> Raft<S> {
    // ANCHOR: appended
    pub(crate) fn appended(&mut self, ack: AppendAck) -> Result<(), Error> {
        if ack.node != self.id {
            return Err(Error::ForeignAcknowledgement(ack.node));
        }
        self.handle_storage_response(ack.number);
        let mut to_self = ack.to_self;
        for message in &to_self {
            self.step_own(message)?;
        }
        // Reuse the memory for the next messages.
        reuse(&mut self.messages_after_append, &mut to_self);
        if let Some(last) = ack.last {
            // An acknowledgement from an earlier term proves nothing. After that write, the entry
            // may have been replaced in the log and then appended again. The write of the
            // replacement may still be queued, and would then overwrite the entry on disk (trap 3).
            let counts = ack.term == self.term && self.log.stable_to(last);
            if !counts {
                self.events
                    .emit(|| Event::IgnoredStaleAppend { index: last.index });
            }
        }
        // ANCHOR: appended_snapshot
        if let Some(index) = ack.snapshot {
            // A snapshot contains only committed entries, so it is valid in every term.
            if let Some(snapshot) = self.log.unstable.stable_snapshot_to(index) {
                self.adopt_configuration_of(&snapshot)?;
            }
            self.applied_to(index, 0)?;
        }
        // ANCHOR_END: appended_snapshot
        Ok(())
    }
    // ANCHOR_END: appended

    /// Processes a message from the node to itself.
    fn step_own(&mut self, message: &Message) -> Result<(), Error> {
        match message.body {
            // Fast path for the most common case: the leader acknowledges its own entries. `step`
            // would only make this same call.
            MessageBody::AppendEntriesResponse(outcome)
                if self.role == Role::Leader && message.term == self.term =>
            {
                self.handle_append_response(self.id, outcome)
            }
            _ => self.step(message.clone()),
        }
    }

    #[inline]
    pub(crate) fn applied(&mut self, ack: &ApplyAck) -> Result<(), Error> {
        if ack.node != self.id {
            return Err(Error::ForeignAcknowledgement(ack.node));
        }
        let Some(index) = ack.index else {
            return Ok(());
        };
        self.applied_to(index, ack.bytes)?;
        // Entries of earlier leaders were never added to `uncommitted_bytes`, so a plain
        // subtraction could underflow (trap 18).
        self.uncommitted_bytes = self.uncommitted_bytes.saturating_sub(ack.payload_bytes);
        Ok(())
    }
}
