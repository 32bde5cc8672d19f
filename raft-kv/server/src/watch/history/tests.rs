//! Many streams catch up with a real store.

use raft_kv_store::Store;
use raft_kv_store::api::{Command, Operation, Put, Txn};
use raft_node::Machine;
use tokio::task::JoinSet;

use super::*;
use crate::watch::{Hub, Limits, News, Subscription};

/// The store's newest revision. Its first change has revision 2.
const LAST: Revision = 201;

const CHANGES: usize = 200 * 50;

/// A store with all changes in its file. Each revision changes the key `busy`, and 49 keys whose
/// prefix is that revision.
fn restored() -> (Store, Hub) {
    let mut source = Store::in_memory();
    for revision in 2..=LAST {
        let keys = (0..49).map(|key| format!("{revision}/{key}"));
        let puts = keys.chain(["busy".to_owned()]).map(|key| Put {
            key: key.into(),
            value: vec![0; 200].into(),
            ..Put::default()
        });
        let txn = Txn {
            success: puts.map(Operation::Put).collect(),
            ..Txn::default()
        };
        assert!(source.apply(Command::Txn(txn)).result.is_ok());
    }
    source.commit().unwrap();
    let mut snapshot = Vec::new();
    source.image().unwrap()(&mut snapshot).unwrap();
    let store = Store::restore(&mut &snapshot[..]).unwrap();
    let hub = Hub::start(store.reader(), Limits::default());
    (store, hub)
}

fn resume(hub: &Hub, keys: Keys, from: Revision) -> Subscription {
    let mut stream = hub.subscribe();
    stream.watch_bare(0, keys, from).unwrap();
    stream.request_progress();
    stream
}

/// Returns the revisions of the next events, and the notification that follows them.
async fn drain(stream: &mut Subscription) -> (Vec<Revision>, News) {
    let mut revisions = Vec::new();
    loop {
        match stream.next().await.unwrap() {
            News::Events(_, events) => revisions.extend(events.iter().map(|it| it.kv.mod_revision)),
            other => return (revisions, other),
        }
    }
}

/// Resumes one of four kinds of watch, checks its events, and returns their number.
async fn catch_up(hub: Hub, from: Revision) -> usize {
    let prefix = Keys {
        key: format!("{from}/").into(),
        end: format!("{from}0").into(),
    };
    let (keys, expected) = match from % 4 {
        0 => (Keys::one(format!("{from}/quiet")), vec![]),
        1 => (Keys::one(format!("{from}/1")), vec![from]),
        2 => (prefix, vec![from; 49]),
        _ => (Keys::one("busy"), (from..=LAST).collect()),
    };
    let (revisions, end) = drain(&mut resume(&hub, keys, from)).await;
    assert_eq!((&revisions, end), (&expected, News::Progress(LAST)));
    revisions.len()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 4)]
async fn streams_that_resume_together_read_the_history_once() {
    let (_store, hub) = restored();
    let search = hub.history().get_or_start_search();
    let clients: JoinSet<_> = (2..=LAST).map(|from| catch_up(hub.clone(), from)).collect();
    let events: usize = clients.join_all().await.iter().sum();
    assert_eq!(search.changes_read(), CHANGES + events);
}

#[tokio::test(start_paused = true)]
async fn streams_that_resume_one_by_one_share_a_cache_until_it_expires() {
    let (_store, hub) = restored();
    let search = Arc::downgrade(&hub.history().get_or_start_search());
    let mut events = 0;
    for from in (2..=LAST).rev() {
        events += catch_up(hub.clone(), from).await;
        tokio::time::advance(Duration::from_millis(100)).await;
    }
    assert_eq!(search.upgrade().unwrap().changes_read(), CHANGES + events);
    tokio::time::sleep(CACHE_LIFETIME).await;
    assert!(search.upgrade().is_none());
}

#[tokio::test]
async fn a_compaction_ends_only_the_streams_that_have_stalled_before_it() {
    let (mut store, hub) = restored();
    let mut stalled = Vec::new();
    for _ in 0..2 * READERS {
        let mut stream = resume(&hub, Keys::all(), 2);
        assert!(matches!(stream.next().await, Ok(News::Events(..))));
        stalled.push(stream);
    }
    catch_up(hub.clone(), 3).await;
    stalled.push(resume(&hub, Keys::one("quiet"), 99));
    let mut survivor = resume(&hub, Keys::one("busy"), 100);
    assert!(store.apply(Command::Compact(100)).result.is_ok());
    store.commit().unwrap();
    for stream in &mut stalled {
        assert_eq!(drain(stream).await, (vec![], News::Compacted(0, 100)));
    }
    let expected = ((100..=LAST).collect(), News::Progress(LAST));
    assert_eq!(drain(&mut survivor).await, expected);
}
