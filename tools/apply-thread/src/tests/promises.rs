//! Even with threads and lost messages, a node never promises anything that is not on disk.

use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use raft_kernel::{AppendOutcome, MemoryStorage, Message, MessageBody, Storage, VoteOutcome};
use test_nodes::cluster::{Post, Proposal, Undelivered};
use test_nodes::disk_writes::{Asynchronous, Hands, SlowDisk};
use test_nodes::snapshots::Sum;

use crate::VOTERS;
use crate::cluster::Cluster;
use crate::tests::lossy::Lossy;

/// Counts promises, and records any that were not yet on disk when they were sent.
#[derive(Default)]
struct Record {
    broken: Mutex<Vec<String>>,
    votes: AtomicUsize,
    acknowledgements: AtomicUsize,
}

/// Checks the disk whenever a message is sent.
struct Watched<P> {
    post: P,
    storage: MemoryStorage,
    record: Arc<Record>,
}

impl<P: Post> Post for Watched<P> {
    fn send(&mut self, message: Message) -> Result<(), Undelivered> {
        let kept = match &message.body {
            MessageBody::RequestVoteResponse(VoteOutcome::Granted) => {
                self.record.votes.fetch_add(1, Ordering::Relaxed);
                let stored = self.storage.hard_state();
                // A node that has stored a later term cannot vote again in the term of the message.
                stored.term > message.term
                    || (stored.term == message.term && stored.vote == Some(message.to))
            }
            MessageBody::AppendEntriesResponse(AppendOutcome::Accepted { match_index }) => {
                self.record.acknowledgements.fetch_add(1, Ordering::Relaxed);
                let last = self.storage.last_index().expect("memory does not fail");
                let term = self.storage.hard_state().term;
                // In a later term, another leader may have removed the entry.
                term > message.term || (term == message.term && last >= *match_index)
            }
            _ => true,
        };
        if !kept {
            let stored = self.storage.hard_state();
            let last = self.storage.last_index();
            let broken = format!("{message:?}, but the disk holds {stored:?} and {last:?}");
            self.record.broken.lock().expect("no panic").push(broken);
        }
        self.post.send(message)
    }
}

#[test]
fn votes_and_acknowledgements_are_on_the_disk_before_they_are_sent() {
    for seed in 0..5 {
        let record = Arc::new(Record::default());
        let mut cluster = Cluster::<Sum>::new(Duration::from_millis(1));
        for id in VOTERS {
            let disk = SlowDisk {
                storage: MemoryStorage::new(),
                delay: Duration::from_micros(500),
            };
            let storage = disk.storage.clone();
            let watched = |luck| Watched {
                post: Lossy::new(cluster.network().clone(), 25, luck),
                storage: storage.clone(),
                record: Arc::clone(&record),
            };
            let (post, answers) = (watched(seed ^ id), watched(seed ^ !id));
            let hands = Hands::new(disk, 20).expect("a new disk");
            let node = Asynchronous::found(id, &VOTERS, seed, storage).expect("a founder");
            cluster.start(node, hands, post, answers);
        }
        for number in 0..30 {
            cluster.insist(&Proposal::Command(number)).expect("in time");
        }
        for id in VOTERS {
            cluster.stop(id).expect("no error");
        }
        let broken = record.broken.lock().expect("no panic");
        assert!(broken.is_empty(), "seed {seed}: {broken:#?}");
        assert!(
            record.votes.load(Ordering::Relaxed) > 0,
            "there were no votes"
        );
        assert!(record.acknowledgements.load(Ordering::Relaxed) >= 30);
    }
}
