//! Conformance tests for stores and transports, which you can run on your own implementation.
//!
//! A test panics if the implementation violates the contract. The store tests call their `open`
//! argument several times to simulate restarts: everything that was made durable before must still
//! be there.
//!
//! ```
//! use raft_node::store::PeerFile;
//! use raft_node::testing::{SimulatedDirectory, suites};
//!
//! let directory = SimulatedDirectory::new();
//! suites::peer_store(|| PeerFile::new(directory.clone()));
//! ```

use std::collections::BTreeMap;
use std::io::{Read, Write};

use raft_kernel::{Change, ConfChange, ConfState, Entry, EntryId, Index, Payload, Term};
use tokio::io::{AsyncReadExt, AsyncWriteExt};

use crate::store::{
    Identity, LogReader, LogStore, PeerStore, SnapshotStore, Stable, StableStore, WriteSnapshot,
};
use crate::transport::Transport;

fn entry(index: Index, term: Term) -> Entry {
    let payload = match index % 3 {
        0 => Payload::Empty,
        1 => Payload::Command(vec![7; usize::try_from(index).unwrap_or(0) * 10].into()),
        _ => ConfChange::single(Change::AddVoter(index))
            .with_context("an address")
            .into(),
    };
    Entry {
        term,
        index,
        payload,
    }
}

fn all<L: LogStore>(log: &L) -> Vec<Entry> {
    let reader = log.reader();
    let range = reader.before_first().index + 1..reader.last_index() + 1;
    let entries = reader
        .entries(range, u64::MAX)
        .expect("the log can be read");
    entries.expect("the range is in the log")
}

/// Tests a [`LogStore`], which must initially be empty.
///
/// # Panics
/// Panics if the implementation violates the contract.
pub fn log_store<L: LogStore>(mut open: impl FnMut() -> L) {
    let mut log = open();
    assert_eq!(log.reader().before_first(), EntryId::default());
    assert_eq!(log.reader().last_index(), 0, "a new log is empty");

    let mut expected: Vec<Entry> = (1..=9).map(|index| entry(index, 1)).collect();
    for entries in expected.chunks(2) {
        log.append(entries)
            .expect("consecutive entries are accepted");
    }
    log.set_commit(4);
    log.sync().expect("the log is written");
    let reader = log.reader();
    assert_eq!(all(&log), expected);
    assert_eq!(
        (reader.term(0), reader.term(9), reader.term(10)),
        (Some(0), Some(1), None)
    );
    let one = reader.entries(3..6, 0).expect("the log can be read");
    assert_eq!(
        one.as_deref(),
        Some(&expected[2..3]),
        "the first entry is returned whatever the limit is"
    );
    assert!(
        matches!(reader.entries(9..11, 0), Ok(None)),
        "there is no entry 10"
    );

    drop(log);
    let mut log = open();
    assert_eq!(all(&log), expected, "synced entries survive a restart");
    assert!(
        log.commit() >= 4,
        "a synced commit index survives a restart"
    );

    log.append(&[entry(6, 2)])
        .expect("an entry can be replaced");
    log.sync().expect("the log is written");
    expected.truncate(5);
    expected.push(entry(6, 2));
    assert_eq!(
        all(&log),
        expected,
        "replacing an entry removes all entries after it"
    );
    drop(log);
    let mut log = open();
    assert_eq!(all(&log), expected);

    log.compact(4).expect("the log is compacted");
    let before = log.reader().before_first();
    assert!(
        before.index <= 4,
        "entries after the compacted index are kept"
    );
    assert_eq!(log.reader().term(before.index), Some(before.term));
    let kept = usize::try_from(before.index).unwrap_or(0);
    assert_eq!(all(&log), expected[kept..]);

    let last = EntryId { index: 40, term: 3 };
    log.begin_after(last)
        .expect("the log restarts after a snapshot");
    assert_eq!(
        (log.reader().before_first(), log.reader().last_index()),
        (last, 40)
    );
    log.append(&[entry(41, 3)])
        .expect("the next entry follows the snapshot");
    log.sync().expect("the log is written");
    drop(log);
    let log = open();
    assert_eq!(log.reader().before_first(), last);
    assert_eq!(all(&log), [entry(41, 3)]);
}

/// Tests a [`StableStore`], which must initially be empty.
///
/// # Panics
/// Panics if the implementation violates the contract.
pub fn stable_store<S: StableStore>(mut open: impl FnMut() -> S) {
    assert_eq!(
        open().load().expect("reading succeeds"),
        None,
        "a new store is empty"
    );
    for term in 1..6 {
        let stable = Stable {
            identity: Identity {
                cluster: u64::MAX,
                node: 3,
                incarnation: 9,
            },
            term,
            vote: (term % 2 == 0).then_some(term),
        };
        let mut store = open();
        store.save(&stable).expect("writing succeeds");
        assert_eq!(store.load().expect("reading succeeds"), Some(stable));
        drop(store);
        assert_eq!(
            open().load().expect("reading succeeds"),
            Some(stable),
            "the state survives a restart"
        );
    }
}

/// Tests a [`PeerStore`], which must initially be empty.
///
/// # Panics
/// Panics if the implementation violates the contract.
pub fn peer_store<P: PeerStore>(mut open: impl FnMut() -> P) {
    assert!(
        open().load().expect("reading succeeds").is_empty(),
        "a new store is empty"
    );
    let mut peers = BTreeMap::new();
    for id in [1, 7, u64::MAX] {
        peers.insert(id, format!("host-{id}.example:4001"));
        open().save(&peers).expect("writing succeeds");
        assert_eq!(open().load().expect("reading succeeds"), peers);
    }
    peers.remove(&7);
    open().save(&peers).expect("writing succeeds");
    assert_eq!(
        open().load().expect("reading succeeds"),
        peers,
        "removed members are gone"
    );
}

/// Tests a [`SnapshotStore`]. It must initially be empty, and so must `other`, which receives a
/// snapshot from it.
///
/// # Panics
/// Panics if the implementation violates the contract.
pub fn snapshot_store<N: SnapshotStore>(mut open: impl FnMut() -> N, other: &N) {
    let store = open();
    assert_eq!(
        store.newest().expect("reading succeeds"),
        None,
        "a new store is empty"
    );
    let conf_state = ConfState {
        learners: vec![4],
        ..ConfState::of_voters([1, 2, 3])
    };
    let state: Vec<u8> = (0..300_000_u32).flat_map(u32::to_le_bytes).collect();
    let make = |index: Index, bytes: &[u8]| {
        let mut writer = store
            .create(index, 2, &conf_state)
            .expect("a snapshot can be created");
        writer.write_all(bytes).expect("writing succeeds");
        writer.finish().expect("the snapshot can be completed")
    };
    let old = make(5, b"old");
    let unfinished = store
        .create(9, 2, &conf_state)
        .expect("a snapshot can be created");
    drop(unfinished);
    assert_eq!(
        open().newest().expect("reading succeeds"),
        Some(old.clone()),
        "an unfinished snapshot is not returned"
    );
    let new = make(20, &state);
    assert_eq!((new.index, new.term, &new.conf_state), (20, 2, &conf_state));
    assert_eq!(
        open().newest().expect("reading succeeds"),
        Some(new.clone())
    );

    let read = |store: &N, info| {
        let mut bytes = Vec::new();
        let mut reader = store.open(info).expect("the snapshot exists");
        reader
            .read_to_end(&mut bytes)
            .expect("the snapshot is valid");
        bytes
    };
    assert_eq!(read(&store, &old), b"old");
    assert!(
        read(&store, &new) == state,
        "the state that is read is the one that was written"
    );

    let sent = store.send(&new).expect("the snapshot exists");
    store.remove_before(1000).expect("all are removed");
    assert_eq!(store.newest().expect("reading succeeds"), None);
    let (mut at, mut attempts) = (0, 0);
    while at < new.length {
        attempts += 1;
        let (mut received, there) = other.receive(&new).expect("a transfer starts or resumes");
        assert!(there <= at, "no more bytes are reported than were sent");
        at = there;
        for _ in 0..10 {
            let mut piece = vec![0; 50_000];
            let read = store
                .read_sent(&sent, &mut piece, at)
                .expect("a snapshot that is being sent stays readable");
            other
                .write_received(&mut received, &piece[..read])
                .expect("writing succeeds");
            at += read as u64;
        }
        if at == new.length {
            other
                .finish_received(received)
                .expect("the snapshot is valid");
        }
    }
    assert!(attempts > 1, "the transfer was interrupted");
    assert_eq!(other.newest().expect("reading succeeds"), Some(new.clone()));
    assert!(
        read(other, &new) == state,
        "the received state is the one that was sent"
    );
}

/// Tests a [`Transport`]. `address` must let the transport choose the port, for example
/// `127.0.0.1:0`.
///
/// # Panics
/// Panics if the implementation violates the contract.
pub async fn transport<T: Transport>(transport: T, address: &str) {
    let (mut listener, address) = transport
        .listen(address)
        .await
        .expect("the transport listens");
    let other = transport.clone();
    let (opened, accepted) = tokio::join!(other.connect(&address), transport.accept(&mut listener));
    let mut ours = opened.expect("the transport connects");
    let (mut theirs, _) = accepted.expect("the transport accepts a connection");
    ours.write_all(b"there").await.expect("writing succeeds");
    let mut bytes = [0; 5];
    theirs
        .read_exact(&mut bytes)
        .await
        .expect("reading succeeds");
    assert_eq!(&bytes, b"there");
    theirs
        .write_all(b"and back")
        .await
        .expect("writing succeeds");
    theirs.shutdown().await.expect("the stream shuts down");
    let mut answer = Vec::new();
    ours.read_to_end(&mut answer)
        .await
        .expect("reading succeeds");
    assert_eq!(
        answer, b"and back",
        "everything written before the shutdown arrives"
    );
    drop(listener);
    assert!(
        transport.connect(&address).await.is_err(),
        "a dropped listener accepts no connections"
    );
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::store::{PeerFile, SnapshotFiles, StableFile};
    use crate::testing::SimulatedDirectory;
    use crate::transport::{MemoryTransport, Tcp};
    use crate::wal::{Wal, WalSettings};

    #[test]
    fn the_default_stores_pass_the_conformance_tests() {
        let new = SimulatedDirectory::new;
        let directory = new();
        let settings = WalSettings {
            segment_bytes: 1024,
            cache_bytes: 100,
        };
        log_store(|| Wal::open(directory.clone(), settings).expect("the log opens"));
        let directory = new();
        stable_store(|| StableFile::open(directory.clone()).expect("the file opens"));
        let directory = new();
        peer_store(|| PeerFile::new(directory.clone()));
        let directory = new();
        snapshot_store(
            || SnapshotFiles::new(directory.clone()),
            &SnapshotFiles::new(new()),
        );
    }

    #[tokio::test]
    async fn both_transports_pass_the_conformance_test() {
        transport(Tcp, "127.0.0.1:0").await;
        transport(MemoryTransport::new(), "memory:0").await;
    }
}
