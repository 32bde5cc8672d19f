//! The state machine: several registers, and the last request of each client.
//!
//! Clients number their requests. A forwarded request may arrive twice, so the state machine
//! applies a request only if its number is higher than that of the client's last applied request
//! (dissertation, section 6.3).

use std::fmt;

use raft_kernel::{Bytes, ConfState, Entry, Index, Snapshot};

use crate::check::{Chain, FOUNDED};
use crate::plan::{CLIENTS, KEYS, register};

/// A client's command, as it is stored in the log.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Command {
    pub(super) client: u8,
    /// The client's number for the request.
    pub(super) number: u32,
    pub(super) key: u8,
    /// The value, which is unique.
    pub(super) value: u64,
}

impl Command {
    const LEN: usize = 14;

    pub(super) fn to_bytes(self, filling: u16) -> Bytes {
        let mut bytes = Vec::with_capacity(Self::LEN + usize::from(filling));
        bytes.extend(self.value.to_le_bytes());
        bytes.extend(self.number.to_le_bytes());
        bytes.extend([self.client, self.key]);
        bytes.resize(Self::LEN + usize::from(filling), b'.');
        bytes.into()
    }

    fn from_bytes(bytes: &[u8]) -> Option<Self> {
        let (value, rest) = bytes.split_first_chunk()?;
        let (number, rest) = rest.split_first_chunk()?;
        let [client, key] = *rest.first_chunk()?;
        Some(Command {
            client,
            number: u32::from_le_bytes(*number),
            key,
            value: u64::from_le_bytes(*value),
        })
    }
}

/// Formats a command as `x=5`.
impl fmt::Display for Command {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}={}", register(self.key), self.value)
    }
}

/// Describes a command for the trace of the run.
pub(super) fn describe_command(bytes: &[u8]) -> String {
    Command::from_bytes(bytes).map_or_else(|| "no command".to_owned(), |it| it.to_string())
}

#[derive(Clone, Debug, Default)]
pub(super) struct Machine {
    pub(super) applied: Index,
    /// A hash of all applied entries.
    pub(super) chain: Chain,
    pub(super) registers: [u64; KEYS as usize],
    /// The number of the last request of each client.
    sessions: [u32; CLIENTS as usize],
    pub(super) conf_state: ConfState,
}

impl Machine {
    /// Creates the state machine from a snapshot.
    pub(super) fn restored(snapshot: &Snapshot) -> Self {
        let mut machine = Machine {
            applied: snapshot.index,
            conf_state: snapshot.conf_state.clone(),
            ..Machine::default()
        };
        let (words, _) = snapshot.data.as_chunks();
        let mut words = words.iter().copied().map(u64::from_le_bytes);
        let mut next = || words.next().unwrap_or_default();
        machine.chain = Chain(next());
        machine.registers.fill_with(&mut next);
        let mut session = || u32::try_from(next()).unwrap_or(0);
        machine.sessions.fill_with(&mut session);
        machine
    }

    pub(super) fn snapshot_data(&self) -> Bytes {
        let sessions = self.sessions.iter().map(|number| u64::from(*number));
        let words = [self.chain.0]
            .into_iter()
            .chain(self.registers)
            .chain(sessions);
        words.flat_map(u64::to_le_bytes).collect()
    }

    /// Creates the initial snapshot of a cluster.
    pub(super) fn founding_snapshot(chain: Chain, conf_state: ConfState) -> Snapshot {
        let machine = Machine {
            applied: FOUNDED,
            chain,
            ..Machine::default()
        };
        Snapshot {
            index: FOUNDED,
            term: FOUNDED,
            data: machine.snapshot_data(),
            conf_state,
        }
    }

    /// Applies an entry. If it contains a new request, returns the request and the previous value
    /// of the register.
    pub(super) fn apply(&mut self, entry: &Entry) -> Option<(Command, u64)> {
        self.applied = entry.index;
        self.chain = self.chain.then(entry);
        let command = Command::from_bytes(entry.command()?)?;
        let session = self.sessions.get_mut(usize::from(command.client))?;
        if command.number <= *session {
            return None;
        }
        *session = command.number;
        let register = self.registers.get_mut(usize::from(command.key))?;
        Some((command, std::mem::replace(register, command.value)))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use raft_kernel::Payload;

    fn entry(index: Index, command: Command) -> Entry {
        Entry {
            term: 1,
            index,
            payload: Payload::Command(command.to_bytes(3)),
        }
    }

    #[test]
    fn a_request_counts_once_and_a_snapshot_knows_that_too() {
        let command = Command {
            client: 1,
            number: 1,
            key: 2,
            value: 42,
        };
        let mut machine = Machine::default();
        assert_eq!(machine.apply(&entry(1, command)), Some((command, 0)));
        let mut restored = Machine::restored(&Snapshot {
            index: 1,
            data: machine.snapshot_data(),
            ..Snapshot::default()
        });
        assert_eq!(restored.apply(&entry(2, command)), None);
        assert_eq!(restored.registers, [0, 0, 42]);
        assert_eq!(machine.apply(&entry(2, command)), None);
        assert_eq!(restored.chain, machine.chain);
    }
}
