//! What the outcome of a removal proves if the remaining voter has a slow disk.

use std::path::Path;
use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

use raft_kernel::{Change, Entry, EntryId, Index};
use raft_node::store::{LogStore, StoreError};
use raft_node::{Error, Files, Node, OpenStores, Stores};
use tokio::sync::Mutex;
use tokio::time::timeout;

use crate::nodes::{List, Site, until};

/// Long enough for a removed node to ask whether it is still a member.
const UNHEARD: Duration = Duration::from_secs(3);

/// A disk that hangs, from a certain point of a removal on, while a test holds the lock.
#[derive(Clone)]
struct SlowDisk(Point, Arc<Mutex<()>>);

#[derive(Clone, Copy, PartialEq)]
enum Point {
    Appended,
    Committed,
}

struct SlowLog {
    log: <Files as Stores>::Log,
    disk: SlowDisk,
    removal: Option<Index>,
}

impl Stores for SlowDisk {
    type Log = SlowLog;
    type Stable = <Files as Stores>::Stable;
    type Snapshots = <Files as Stores>::Snapshots;
    type Peers = <Files as Stores>::Peers;

    fn open(&self, directory: &Path) -> Result<OpenStores<Self>, StoreError> {
        let files = Files::default().open(directory)?;
        Ok(OpenStores {
            log: SlowLog {
                log: files.log,
                disk: self.clone(),
                removal: None,
            },
            stable: files.stable,
            snapshots: files.snapshots,
            peers: files.peers,
        })
    }
}

impl LogStore for SlowLog {
    type Reader = <<Files as Stores>::Log as LogStore>::Reader;

    fn reader(&self) -> Self::Reader {
        self.log.reader()
    }

    fn append(&mut self, entries: &[Entry]) -> Result<(), StoreError> {
        let removal = entries.iter().find(|entry| {
            let change = entry.conf_change();
            change.is_some_and(|it| matches!(it.changes[..], [Change::Remove(_)]))
        });
        self.removal = self.removal.or(removal.map(|entry| entry.index));
        LogStore::append(&mut self.log, entries)
    }

    fn commit(&self) -> Index {
        self.log.commit()
    }

    fn set_commit(&mut self, commit: Index) {
        self.log.set_commit(commit);
    }

    fn sync(&mut self) -> Result<(), StoreError> {
        if let Some(removal) = self.removal
            && (self.disk.0 == Point::Appended || self.commit() >= removal)
        {
            drop(self.disk.1.blocking_lock());
        }
        LogStore::sync(&mut self.log)
    }

    fn begin_after(&mut self, last: EntryId) -> Result<(), StoreError> {
        LogStore::begin_after(&mut self.log, last)
    }

    fn compact(&mut self, index: Index) -> Result<(), StoreError> {
        LogStore::compact(&mut self.log, index)
    }
}

/// Starts two voters. The first one has a slow disk, whose lock is returned too.
async fn pair(site: &Site, point: Point) -> (Node<List>, Node<List>, Arc<Mutex<()>>) {
    let disk = SlowDisk(point, Arc::default());
    // Slower ticks keep the first node the leader, even on a busy machine.
    let node = |name| site.node(name).tick(UNHEARD / 75);
    let one = node("one").stores(disk.clone()).start().await.unwrap();
    let two = node("two").join(one.address()).start().await.unwrap();
    two.joined().await.unwrap();
    until(&one, |it| it.voters.len() == 2 && it.reachable.len() == 2).await;
    until(&two, |it| it.reachable.len() == 2).await;
    (one, two, disk.1)
}

#[tokio::test(flavor = "multi_thread")]
async fn nobody_hears_of_a_removal_before_its_commit_index_is_durable() {
    let site = Site::new();
    let (one, two, disk) = pair(&site, Point::Committed).await;
    let hanging = disk.lock().await;
    let mut leaving = pin!(two.leave());
    let heard = async {
        until(&one, |status| status.voters == [1]).await;
        let any = async {
            tokio::select! {
                removed = one.remove(2) => format!("remove: {removed:?}"),
                why = two.stopped() => format!("stopped: {why}"),
            }
        };
        timeout(UNHEARD, any).await.ok()
    };
    tokio::select! {
        left = &mut leaving => panic!("leave has returned {left:?}"),
        heard = heard => assert_eq!(heard, None),
    }
    drop(hanging);
    assert_eq!(leaving.await, Ok(()));
    assert_eq!(one.remove(2).await, Ok(()));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_node_whose_request_to_leave_times_out_may_still_be_removed() {
    let site = Site::new();
    let (one, two, disk) = pair(&site, Point::Appended).await;
    let hanging = disk.lock().await;
    let left = two.leave().await;
    assert!(matches!(left, Err(Error::Unknown(_))), "{left:?}");
    drop(hanging);
    until(&one, |status| status.voters == [1]).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn the_outcome_of_leaving_is_unknown_if_the_other_member_stops() {
    let site = Site::new();
    let (one, two, disk) = pair(&site, Point::Committed).await;
    let hanging = disk.lock().await;
    let leaving = async {
        let left = two.leave().await;
        drop(hanging);
        left
    };
    let stopping = async {
        until(&one, |status| status.voters == [1]).await;
        one.stop().await;
    };
    let (left, ()) = tokio::join!(leaving, stopping);
    assert!(matches!(left, Err(Error::Unknown(_))), "{left:?}");
}

#[tokio::test(flavor = "multi_thread")]
async fn leaving_certainly_fails_if_the_others_would_have_no_majority() {
    let site = Site::new();
    let [one, two, three] = site.three().await;
    three.stop().await;
    for node in [&one, &two] {
        until(node, |it| it.reachable.iter().eq(&[1, 2])).await;
    }
    let left = two.leave().await;
    let is_refused = matches!(&left, Err(Error::NotDone(why))
        if why.to_string().contains("no majority"));
    assert!(is_refused, "{left:?}");
}
