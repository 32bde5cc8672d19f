//! The replicated state besides the user's state machine, and how notes and snapshots store it.
//!
//! ```text
//! first format    members  highest id  sessions
//! second format   MARKER (8)  cluster version (4)  lost outputs  then the first format
//! ```
//!
//! While there are [`Admissions`], the second format has them after the lost outputs, behind a
//! marker of their own. If types are stored by name, a further marker follows, with the time and the
//! [`Programs`]. Each output in the sessions is then a string of bytes. In version 1, outputs that
//! need names are stored in the same way, behind a marker that nothing else follows.

use std::collections::BTreeMap;
use std::io::{self, Read, Write};
use std::ops::RangeInclusive;

use bytes::Bytes;
use raft_kernel::NodeId;
use serde::Serialize;
use serde::de::DeserializeOwned;

use super::Member;
use super::admissions::{self, Admissions};
use super::programs::{Programs, StoredPrograms};
use super::sessions::{LostOutputs, Sessions};
use crate::machine::encoding::{incompatible, misfit, reads_back};
use crate::{codec, named};

/// Starts the second format. The first format has the number of members in this place.
const MARKER: [u8; 8] = [0xff; 8];

/// Precedes what exists only if types are stored by name.
const NAMED_MARKER: [u8; 8] = [0xfd; 8];

/// Says that the outputs are stored by name, although the cluster's version has no names.
const OUTPUTS_MARKER: [u8; 8] = [0xfa; 8];

pub(super) struct ClusterState<O> {
    pub(super) members: BTreeMap<NodeId, Member>,
    /// The highest id ever assigned to a member. No id is used twice, because the engine would
    /// mistake a late message from the old node for a message from the new node.
    pub(super) highest_id: NodeId,
    pub(super) admissions: Admissions,
    pub(super) sessions: Sessions<O>,
    pub(super) version: u32,
    /// Whether types are stored by name.
    pub(super) is_named: bool,
    pub(super) programs: Programs,
    /// The time of the last command, in microseconds since the Unix epoch.
    pub(super) time: u64,
}

impl<O: Clone + Serialize + DeserializeOwned> ClusterState<O> {
    /// A state without sessions.
    pub(super) fn new(members: BTreeMap<NodeId, Member>, highest_id: NodeId, version: u32) -> Self {
        let mut sessions = Sessions::default();
        sessions.set_version(version);
        ClusterState {
            members,
            highest_id,
            admissions: Admissions::default(),
            sessions,
            version,
            is_named: false,
            programs: Programs::default(),
            time: 0,
        }
    }

    /// The state of a new cluster that has these members, and continues with this one's data.
    pub(super) fn with_members(&self, members: BTreeMap<NodeId, Member>) -> Self {
        let highest_id = members.keys().copied().max().unwrap_or(1);
        let mut state = ClusterState::new(members, highest_id, self.version);
        (state.is_named, state.time) = (self.is_named, self.time);
        state.programs.first.clone_from(&self.programs.first);
        state
    }

    pub(super) fn set_version(&mut self, version: u32) {
        debug_assert!(version >= self.version, "the version never falls");
        self.version = version;
        self.sessions.set_version(version);
    }

    pub(super) fn fits_first_format(&self) -> bool {
        self.version == 1
            && self.admissions.is_empty()
            && self.sessions.lost_outputs().next().is_none()
    }

    /// Writes the state in the oldest format that can hold it.
    pub(super) fn write(&self, to: &mut dyn Write) -> io::Result<()> {
        if self.is_named {
            return self.write_with_names(to);
        }
        self.write_head(&self.sessions, to)?;
        codec::write(&(&self.members, self.highest_id, &self.sessions), to)
    }

    /// Whether a remembered output cannot be read back by position.
    pub(super) fn outputs_need_names(&self) -> bool {
        let mut bytes = Vec::new();
        named::skips_fields(&self.sessions)
            || codec::write(&self.sessions, &mut bytes).is_err()
            || !reads_back(&self.sessions, &bytes, |it| codec::verify(it).ok())
    }

    pub(super) fn write_with_names(&self, to: &mut dyn Write) -> io::Result<()> {
        let encode = |output: &O| named::encode_output(output).map(Bytes::from);
        let sessions = self.sessions.convert(encode);
        self.write_head(&sessions, to)?;
        if self.is_named {
            codec::write(&(NAMED_MARKER, self.time, self.programs.to_stored()), to)?;
        } else {
            to.write_all(&OUTPUTS_MARKER)?;
        }
        codec::write(&(&self.members, self.highest_id, sessions), to)
    }

    fn write_head<P: Clone + Serialize>(
        &self,
        sessions: &Sessions<P>,
        to: &mut dyn Write,
    ) -> io::Result<()> {
        if !self.fits_first_format() || sessions.lost_outputs().next().is_some() {
            let lost: LostOutputs = sessions.lost_outputs().collect();
            codec::write(&(MARKER, self.version, lost), to)?;
        }
        if !self.admissions.is_empty() {
            codec::write(&(admissions::MARKER, &self.admissions), to)?;
        }
        Ok(())
    }

    /// Reads either format. Fails unless the state's cluster version is `supported`.
    pub(super) fn read(from: &mut dyn Read, supported: &RangeInclusive<u32>) -> io::Result<Self> {
        let mut first = [0; MARKER.len()];
        from.read_exact(&mut first)?;
        let (mut version, mut lost) = (1, LostOutputs::new());
        if first == MARKER {
            (version, lost) = codec::read(from)?;
            from.read_exact(&mut first)?;
        }
        if version > *supported.end() {
            return Err(incompatible(too_new(version, supported)));
        }
        let mut admissions = Admissions::default();
        if first == admissions::MARKER {
            admissions = codec::read(from)?;
            from.read_exact(&mut first)?;
        }
        let is_named = first == NAMED_MARKER;
        let (mut time, mut programs) = (0, StoredPrograms::default());
        if is_named {
            (time, programs) = codec::read(from)?;
        }
        let (members, highest_id, sessions) = if is_named || first == OUTPUTS_MARKER {
            let (members, highest_id, sessions): (_, _, Sessions<Bytes>) = codec::read(from)?;
            // An output only answers a client, who expects the fields of this program.
            let sessions = sessions.convert(|output| named::decode_leniently(output).ok());
            (members, highest_id, sessions)
        } else {
            let read = codec::read(&mut first.chain(from));
            read.map_err(|error| misfit(std::any::type_name::<O>(), error))?
        };
        // Every cluster starts at version 1, but a state that never had a member holds no data.
        if version < *supported.start() && highest_id != 0 {
            return Err(incompatible(format!(
                "this program is too new: it needs cluster version {} or later, but the data has \
                 version {version}. First upgrade all members to a program that supports both \
                 versions",
                supported.start()
            )));
        }
        let mut state = ClusterState {
            members,
            highest_id,
            admissions,
            sessions,
            version,
            is_named,
            programs: programs.into(),
            time,
        };
        state.sessions.complete(lost);
        state.set_version(version);
        Ok(state)
    }
}

/// Explains that the cluster's `version` is newer than all `supported` ones.
pub(super) fn too_new(version: u32, supported: &RangeInclusive<u32>) -> String {
    format!(
        "this program is too old: it supports cluster versions up to {}, but the cluster uses \
         version {version}. Upgrade the program",
        supported.end()
    )
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::replica::sessions::Verdict;

    fn written(state: &ClusterState<String>) -> Vec<u8> {
        let mut bytes = Vec::new();
        state.write(&mut bytes).expect("memory does not fail");
        bytes
    }

    #[test]
    fn abandoned_outputs_stay_within_the_budget_and_their_commands_are_not_repeated() {
        let mut state = ClusterState::new(BTreeMap::new(), 1, 1);
        let abandon = |state: &mut ClusterState<String>, session: u64, size: usize| {
            state.sessions.open(session);
            assert_eq!(state.sessions.check(session, session, 0, 0), Verdict::Apply);
            state.sessions.remember(session, 0, &"x".repeat(size));
        };
        abandon(&mut state, 1, 5 << 20);
        assert!(
            written(&state).len() > 5 << 20,
            "version 1 keeps the output"
        );
        state.set_version(2);
        assert!(written(&state).len() < 200);
        for session in 2..200 {
            abandon(&mut state, session, 50_000);
            assert!(written(&state).len() < (2 << 20) + 20_000);
        }
        abandon(&mut state, 200, 100_000);

        let bytes = written(&state);
        let read = ClusterState::<String>::read(&mut &bytes[..], &(1..=2));
        let mut read = read.expect("the state is valid");
        assert_eq!(written(&read), bytes);
        for session in [1, 2, 200] {
            assert_eq!(read.sessions.check(300, session, 0, 0), Verdict::OutputLost);
        }
        let newest = read.sessions.check(301, 199, 0, 0);
        assert_eq!(newest, Verdict::Applied("x".repeat(50_000)));
    }
}
