//! Recovers the state of a node from its stores, and from the files of its state machine.

use std::io::{self, BufReader, Read};
use std::path::Path;

use raft_kernel::Payload;

use super::disk_writer::{Source, last_of};
use super::{DiskWriter, positions};
use crate::core::{LogLimit, Start};
use crate::disk::RealDirectory;
use crate::machine::Machine;
use crate::machine::encoding::{self, Incompatible};
use crate::replica::{Envelope, Replica};
use crate::store::{
    LogReader, LogStore, SnapshotInfo, SnapshotStore, Stable, StableStore, StoreError,
};

/// A node as it was before it stopped.
pub(crate) struct Recovered<M: Machine, L: LogStore, S, N> {
    pub(crate) disk_writer: DiskWriter<L, S, N>,
    pub(crate) replica: Replica<M>,
    pub(crate) start: Start<L::Reader>,
}

/// A function like [`Machine::open`].
pub(crate) type Open<M> = dyn Fn(&Path) -> io::Result<(M, Option<Vec<u8>>)> + Send + Sync;

/// Recovers a node with the identity in `saved`. Without a `directory`, the state machine keeps no
/// files of its own.
pub(crate) fn recover<M, L, S, N>(
    (log, stable, snapshots): (L, S, N),
    saved: Stable,
    directory: Option<&Path>,
    open: &Open<M>,
) -> Result<Recovered<M, L, S, N>, StoreError>
where
    M: Machine,
    L: LogStore,
    S: StableStore,
    N: SnapshotStore,
{
    let identity = &saved.identity;
    // Free this space first, because the state machine may need it to open its files.
    snapshots.discard_created();
    snapshots.discard_received();
    // A node that has seen a term has run before, and keeps access to its data.
    if saved.term == 0 {
        let checked = encoding::check_first_state::<M>();
        checked.map_err(|why| StoreError::new(Incompatible(why.to_string())))?;
    }
    let files = directory.map(RealDirectory::existing);
    let (types, misreads) = match files.as_ref().map_or(Ok(None), positions::compare::<M>) {
        Ok(types) => (types, None),
        Err(why) => (None, (!M::IS_LENIENT).then_some(why)),
    };
    // A program that stores its types by name may never meet any data by position.
    if let (Some(why), None) = (&misreads, M::NAMED_SINCE) {
        return Err(refusal(directory, why));
    }
    let opened = directory.map_or_else(|| Ok((M::new(), None)), open);
    let opened = opened.and_then(|(machine, note)| match note {
        None => Ok((Replica::begin(machine), false)),
        Some(note) => Ok((Replica::resume(machine, &note, identity)?, true)),
    });
    let (mut replica, has_saved) =
        opened.map_err(|error| StoreError::about("cannot open the state machine", &error))?;
    replica.misreads = misreads;
    let at = has_saved.then(|| replica.applied());
    let (mut disk_writer, found) = DiskWriter::open(log, stable, snapshots.clone(), saved, at)?;
    let mut snapshot = None;
    if let Source::Snapshot(info) = found.source {
        let restored = restore(replica, &info, snapshots.open(&info)?);
        replica = restored.map_err(|error| {
            let place = directory.map(|it| format!(" in {}", it.display()));
            let (index, place) = (info.index, place.unwrap_or_default());
            let what = format!(
                "cannot restore the state machine from the snapshot at entry {index}{place}"
            );
            if encoding::is_incompatible(&error) {
                return refusal(
                    directory,
                    &format!("in its snapshot at entry {index}, {error}"),
                );
            }
            StoreError::about(what, &error)
        })?;
        snapshot = Some(info);
    } else if !has_saved
        && directory.is_some()
        && let Some(why) = first_command_error(&replica, &disk_writer.reader())?
    {
        return Err(refusal(directory, &why));
    }
    replica.observer = types.and_then(positions::adopt::<M>);
    // `save` also returns whether the machine keeps its state in files of its own.
    let keeps_state = if directory.is_none() {
        false
    } else if has_saved && snapshot.is_none() {
        true
    } else {
        let saved = replica.save(identity);
        saved.map_err(|error| StoreError::new(format!("cannot save the state machine: {error}")))?
    };
    if keeps_state {
        // The saved state has replaced all snapshots.
        disk_writer.remove_snapshots()?;
        snapshot = None;
    }
    disk_writer.upkeep.directory = files;
    disk_writer.upkeep.keeps_state = keeps_state;
    disk_writer.log_limit = LogLimit::usual(replica.applied().index);
    let start = Start {
        id: identity.node,
        log: disk_writer.reader(),
        hard_state: found.hard_state,
        applied: replica.applied().index,
        conf_state: replica.conf_state().clone(),
        highest_id: replica.highest_id(),
        snapshot,
        keeps_state,
    };
    Ok(Recovered {
        disk_writer,
        replica,
        start,
    })
}

fn refusal(directory: Option<&Path>, why: &str) -> StoreError {
    let place = directory.unwrap_or(Path::new("the directory")).display();
    StoreError::new(Incompatible(format!(
        "{place} holds the data of another service, or of an incompatible version of this one: {why}"
    )))
}

/// Why the cluster's first command cannot be read. Without a stored state, nothing else shows whose
/// log this is, and the node would vote and append entries before it came to that command.
fn first_command_error<M: Machine>(
    replica: &Replica<M>,
    log: &impl LogReader,
) -> Result<Option<String>, StoreError> {
    for index in 1..=log.last_index() {
        if let Some([entry]) = log.entries(index..index + 1, 0)?.as_deref()
            && let Payload::Command(bytes) = &entry.payload
            && let Some((command, how)) = Envelope::decode(bytes).and_then(Envelope::into_command)
        {
            let command = &command[encoding::header_length::<M>(&command)..];
            let why = replica.misreads.clone().filter(|_| !how.is_named());
            let why = why.or_else(|| encoding::decode_command::<M>(command, how.is_named()).err());
            return Ok(why.map(|why| format!("the command at entry {index} cannot be read: {why}")));
        }
    }
    Ok(None)
}

/// Replaces the state of `replica` with that of a snapshot.
pub(super) fn restore<M: Machine>(
    replica: Replica<M>,
    snapshot: &SnapshotInfo,
    reader: impl Read,
) -> io::Result<Replica<M>> {
    let mut reader = BufReader::new(reader);
    replica.restore_over(last_of(snapshot), snapshot.conf_state.clone(), &mut reader)
}
