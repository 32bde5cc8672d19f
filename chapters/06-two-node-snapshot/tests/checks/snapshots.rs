//! Chapters 06 and 07: snapshots.
#![allow(dead_code, reason = "each chapter needs only a part")]

use raft_kernel::{Index, Message, MessageBody, NodeId, Storage};

use lesson::{Cluster, Result, Subject, claim, ensure, violation};

/// Makes a node take a snapshot. From chapter 07 on, it does that by itself.
pub(crate) type Compact<N> = fn(&mut N) -> Result;

/// The longest snapshot interval that the tests wait for.
const MAX_INTERVAL: u64 = 1000;

/// Checks every claim of this module, for a node that compacts by itself.
pub(crate) fn all<N: Subject>() {
    pace::<N>();
    catching_up::<N>(|_| Ok(()));
    order::<N>(|_| Ok(()));
    loss::<N>(|_| Ok(()));
    invalid_bytes::<N>();
}

/// Measures the program's `SNAPSHOT_EVERY`, on a cluster of its own.
pub(crate) fn interval<N: Subject>() -> Result<u64> {
    let mut cluster = Cluster::<N>::new(1)?;
    let first = fill_until_snapshot(&mut cluster, 1, 1)?;
    cluster.propose(1, [0])?;
    Ok(fill_until_snapshot(&mut cluster, 1, 1)? - first)
}

/// Proposes zeros until the snapshot of node `id` covers all that it has applied, and returns the
/// snapshot's index.
pub(crate) fn fill_until_snapshot<N: Subject>(
    cluster: &mut Cluster<N>,
    leader: NodeId,
    id: NodeId,
) -> Result<Index> {
    let before = cluster.storage(id).snapshot()?.index;
    for _ in 0..MAX_INTERVAL {
        let index = cluster.storage(id).snapshot()?.index;
        let applied = cluster.status(id).applied;
        if index == applied {
            return Ok(index);
        }
        ensure!(
            index == before,
            "Node {id} takes a snapshot when it applies entry {applied}, but gives it index {index}."
        );
        cluster.propose(leader, [0])?;
    }
    Err(
        format!("Node {id} takes no snapshot of its current state within {MAX_INTERVAL} entries.")
            .into(),
    )
}

fn take_snapshot<N: Subject>(cluster: &mut Cluster<N>, id: NodeId, compact: Compact<N>) -> Result {
    cluster.act(id, compact)?;
    fill_until_snapshot(cluster, 1, id).map(drop)
}

/// Lets node 2 join a leader with the commands 1 to 32, and holds back the snapshot for it.
fn newcomer<N: Subject>(compact: Compact<N>) -> Result<(Cluster<N>, Message)> {
    let mut cluster = Cluster::<N>::new(1)?;
    cluster.propose(1, 1..=30)?;
    take_snapshot(&mut cluster, 1, compact)?;
    cluster.propose(1, 31..=32)?;
    cluster.start(2)?;
    cluster.act(1, |node| node.add_voter(2))?;
    let message = cluster.deliver_until(|it| it.body.name() == "InstallSnapshot")?;
    let message = message.ok_or("The leader sends no snapshot. Has it compacted its log?")?;
    Ok((cluster, message))
}

pub(super) fn has_voters<N: Subject>(
    cluster: &Cluster<N>,
    id: NodeId,
    expected: &[NodeId],
) -> Result {
    let voters = cluster.storage(id).snapshot()?.conf_state.voters;
    ensure!(
        voters == expected,
        "The snapshot of node {id} lists the voters {voters:?}, and not {expected:?}. Does \
         `conf_state` follow every change, and every snapshot that the node installs or starts from?"
    );
    Ok(())
}

/// A node that receives a snapshot has its state.
pub(crate) fn installing<N: Subject>(compact: Compact<N>) {
    claim("06 Persist the snapshot", || {
        let (mut cluster, snapshot) = newcomer(compact)?;
        cluster.act(2, |node| node.step(snapshot))?;
        cluster
            .expect(2, 1..=30, "After receiving a snapshot")
            .map_err(|why| format!("{why} Does `install` restore the state?").into())
    });
}

/// A snapshot brings both the state and the voters up to date.
pub(crate) fn catching_up<N: Subject>(compact: Compact<N>) {
    claim("06 Persist the snapshot", || {
        let mut cluster = Cluster::<N>::new(3)?;
        cluster.propose(1, [1])?;
        cluster.isolated = vec![3];
        cluster.join(4)?;
        cluster.propose(1, 2..=30)?;
        take_snapshot(&mut cluster, 1, compact)?;
        has_voters(&cluster, 1, &[1, 2, 3, 4])?;
        cluster.isolated.clear();
        cluster.run(1)?;
        cluster.expect(3, 1..=30, "After catching up from a snapshot")?;
        cluster.propose(1, 31..=42)?;
        take_snapshot(&mut cluster, 3, compact)?;
        has_voters(&cluster, 3, &[1, 2, 3, 4])
    });
}

/// If one `Ready` has a snapshot and entries, the snapshot is stored first.
pub(crate) fn order<N: Subject>(compact: Compact<N>) {
    claim("06 Persist the snapshot", || {
        let (mut cluster, first) = newcomer(compact)?;
        let storage = cluster.storage(1);
        let (snapshot, last) = (storage.snapshot()?, storage.last_index()?);
        let body = MessageBody::AppendEntries {
            prev_index: snapshot.index,
            prev_term: snapshot.term,
            commit: last,
            entries: storage.entries(snapshot.index + 1..last + 1, u64::MAX)?,
        };
        let second = Message { body, ..first };
        let result = cluster.act(2, |node| node.step(first).and_then(|()| node.step(second)));
        result
            .map_err(|why| format!("{why}\nIs a snapshot stored before the entries after it?"))?;
        cluster.expect(2, 1..=32, "After a snapshot and entries in one `Ready`")
    });
}

/// A lost snapshot is sent again.
pub(crate) fn loss<N: Subject>(compact: Compact<N>) {
    claim("06 A snapshot is lost", || {
        let (mut cluster, _lost) = newcomer(compact)?;
        cluster.run(1)?;
        cluster.expect(2, 1..=32, "Two heartbeats after its snapshot was lost")?;

        // The outcome decides where the leader continues: after the snapshot, or at the start.
        let (mut cluster, _lost) = newcomer(compact)?;
        ensure!(
            cluster.status(1).progress[&2].next > 1,
            "A snapshot that was sent should be reported as `Arrived`."
        );
        cluster.act(1, N::tick)?;
        let rejection = cluster.deliver_until(|it| it.body.name() == "AppendEntriesResponse")?;
        let rejection = rejection.ok_or("Node 2 does not answer.")?;
        cluster.act(1, |node| node.step_with_full_queues(rejection))?;
        ensure!(
            cluster.status(1).progress[&2].next == 1,
            "A snapshot that cannot be sent should be reported as `Failed`."
        );
        Ok(())
    });
}

/// Each node takes snapshots at a fixed interval, and each includes the entry at its index.
pub(crate) fn pace<N: Subject>() {
    claim("07 Automatic snapshots", || {
        let interval = interval::<N>()?;
        let mut cluster = Cluster::<N>::new(1)?;
        while cluster.status(1).applied <= 20 {
            let last = fill_until_snapshot(&mut cluster, 1, 1)?;
            for _ in 1..interval {
                cluster.propose(1, [0])?;
            }
            let before = cluster.storage(1).snapshot()?;
            cluster.propose(1, [1])?;
            let after = cluster.storage(1).snapshot()?;
            ensure!(
                after.index == last + interval,
                "The node's first snapshots have an interval of {interval}, but it takes none at \
                 entry {}. Is the condition in `compact` right?",
                last + interval
            );
            if after.data == before.data {
                let why = format!(
                    "The snapshot with index {0} lacks the command in entry {0}.",
                    after.index
                );
                violation("07 Apply first, then compact", why);
            }
        }

        let mut cluster = Cluster::<N>::new(2)?;
        let due = fill_until_snapshot(&mut cluster, 1, 1)? + interval;
        cluster.propose(1, (0..=interval).map(|_| 1))?;
        for id in [1, 2] {
            ensure!(
                cluster.storage(id).snapshot()?.index >= due,
                "Node {id} skips a snapshot that is due in the middle of a `Ready`."
            );
            let first = cluster.storage(id).first_index()?;
            ensure!(
                first > 1,
                "Node {id} takes snapshots, but discards no entries."
            );
        }
        Ok(())
    });
}

/// A snapshot that cannot be restored does not replace the log.
pub(crate) fn invalid_bytes<N: Subject>() {
    claim("06 Persist the snapshot", || {
        let (mut cluster, mut message) = newcomer::<N>(|_| Ok(()))?;
        if let MessageBody::InstallSnapshot { snapshot } = &mut message.body {
            snapshot.data.truncate(3);
        }
        ensure!(
            cluster.act(2, |node| node.step(message)).is_err()
                && cluster.storage(2).snapshot()?.is_empty(),
            "A snapshot with invalid bytes has replaced the log. Restore the state first."
        );
        Ok(())
    });
}
