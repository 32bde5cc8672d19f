//! Lets a cluster that is made from older data continue above every revision that was ever used.
//!
//! The new revision comes from the clock. Hosts that restore separately cannot agree on a time, so
//! they only [`defer`] the jump, and make it through the log before they answer any client.

use std::io;
use std::time::{Duration, UNIX_EPOCH};

use raft_kv_store::api::Revision;
use raft_node::{Error, Machine, Node};
use tonic::Status;

use crate::errors;
use crate::formats::JUMP_RECORD;
use crate::state::{Command, RecordUpdate, State};

/// The first revision that some clients cannot handle: Lua's JSON library keeps 14 digits.
pub const LONG_REVISION: Revision = 100_000_000_000_000;

/// The time from which default revisions count: the start of 2025, as Unix time. They stay below
/// [`LONG_REVISION`] until 2056.
#[expect(clippy::duration_suboptimal_units, reason = "Unix time is in seconds")]
const REVISION_EPOCH: Duration = Duration::from_secs(1_735_689_600);

/// The pause before a member tries again.
const RETRY: Duration = Duration::from_millis(100);

/// Returns the amount to add to `revision` now.
///
/// The new revision is the time since the start of 2025 in units of 10 µs. No cluster averages
/// 100 000 writes a second, so it is higher than every revision used so far. With a fixed bump, two
/// clusters restored from the same backup would start at the same revision, so the second cluster
/// would reuse revisions.
///
/// # Errors
/// Fails if the clock is obviously wrong.
pub fn default_bump(revision: Revision) -> io::Result<u64> {
    let now = UNIX_EPOCH.elapsed().unwrap_or_default();
    let since_epoch = now.saturating_sub(REVISION_EPOCH);
    let ticks = Revision::try_from(since_epoch.as_micros() / 10).unwrap_or(Revision::MAX);
    if ticks == 0 {
        return Err(io::Error::other(
            "the clock shows a date before 2025. Correct it, or restore with --bump-revision",
        ));
    }
    let microseconds = Revision::try_from(now.as_micros()).unwrap_or(Revision::MAX);
    let bump = if revision < ticks {
        ticks - revision
    } else if (LONG_REVISION..microseconds).contains(&revision) {
        // An earlier release set the revision to the Unix time in microseconds. It may have done so
        // again since this backup was taken.
        microseconds - revision
    } else {
        // `--bump-revision` has put this cluster ahead of the clock.
        ticks
    };
    Ok(bump.cast_unsigned())
}

/// Makes a cluster that begins with this state jump when it starts.
pub fn defer(state: &mut State) {
    let value = Some(state.revision().to_string().into());
    state.apply(Command::Extra(RecordUpdate {
        expected: Vec::new(),
        changes: vec![(JUMP_RECORD.to_owned(), value)],
    }));
}

/// The update that deletes the record, provided that it was written at this revision.
pub(crate) fn end(revision: Revision) -> RecordUpdate {
    RecordUpdate {
        expected: vec![(JUMP_RECORD.to_owned(), Some(revision.to_string().into()))],
        changes: vec![(JUMP_RECORD.to_owned(), None)],
    }
}

/// Waits until the cluster has made a deferred jump. That needs a majority.
pub(crate) async fn finish(node: &Node<State>) -> Result<(), Status> {
    // If the revision has moved on, an older program has served clients, and may still be a member.
    let due_at = |state: &State| {
        let record = state.records().borrow().get(JUMP_RECORD).cloned()?;
        Some(state.revision()).filter(|it| record == it.to_string())
    };
    let mut has_told = false;
    while let Some(revision) = node.read_stale(due_at).await.map_err(errors::from_node)? {
        if !std::mem::replace(&mut has_told, true) {
            tracing::info!("waiting for a majority of the restored members, to raise the revision");
        }
        let bump = default_bump(revision).map_err(|error| errors::from_io(&error))?;
        let jump = async {
            if node.read(due_at).await?.is_some() {
                node.propose(Command::Jump(revision.saturating_add_unsigned(bump)))
                    .await?;
            }
            Ok::<_, Error>(())
        };
        if jump.await.is_err() {
            tokio::time::sleep(RETRY).await;
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_first_jump_counts_and_each_is_saved_at_once() {
        let directory = tempfile::tempdir().unwrap();
        let (mut state, _) = State::open(directory.path()).unwrap();
        defer(&mut state);
        for revision in [100, 200] {
            state.apply(Command::Jump(revision));
            assert_eq!(state.revision(), 100);
            assert!(state.wants_save());
            state.save(&[]).unwrap();
            assert!(!state.wants_save());
        }
    }
}
