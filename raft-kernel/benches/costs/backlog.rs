//! Costs that must not grow with the number of pending writes, on an asynchronous leader with slow
//! storage.

use raft_kernel::{Bytes, Message};

use crate::cluster::{Backlog, Cluster, Shape, Tally};
use crate::options::Options;
use crate::table::{Case, Table};

struct Behind {
    backlog: Backlog,
    operations: u64,
}

impl Case for Behind {
    fn prepare(&mut self, operations: u64) {
        self.operations = operations;
        self.backlog.compact();
    }

    fn run(&mut self) {
        for _ in 0..self.operations {
            self.backlog.shift();
        }
    }

    fn storage(&self) -> Tally {
        self.backlog.storage()
    }
}

/// A follower catches up on entries that the leader has not persisted yet, in messages of up to 1
/// MiB.
struct CatchUp {
    cluster: Cluster,
    entries: u64,
    outbox: Vec<Message>,
}

impl CatchUp {
    /// Exchanges messages between the leader and the follower that is catching up. The leader's
    /// storage and the other follower do nothing. Returns `false` if the follower had nothing to
    /// do.
    fn turn(&mut self) -> bool {
        let [leader, follower, _] = &mut self.cluster.nodes[..] else {
            return false;
        };
        if leader.raft.has_ready() {
            leader.hand_out(&mut self.outbox);
        }
        let sent = self.outbox.drain(..).filter(|message| message.to == 2);
        for message in sent {
            follower.raft.step(message).expect("a valid message");
        }
        let mut answers = Vec::new();
        let busy = follower.work(&mut answers);
        for answer in answers {
            leader.raft.step(answer).expect("a valid answer");
        }
        busy
    }
}

impl Case for CatchUp {
    fn prepare(&mut self, operations: u64) {
        self.cluster = Cluster::start(Shape::asynchronous(3));
        for _ in 0..operations {
            self.cluster.propose(Bytes::from_static(&[0; 4096]));
            self.cluster.leader().hand_out(&mut self.outbox);
        }
        // All messages are lost.
        self.outbox.clear();
        let leader = &mut self.cluster.leader().raft;
        leader.report_unreachable(2);
        leader.tick().expect("the tick succeeds");
    }

    fn run(&mut self) {
        while self.turn() {}
        let received = self.cluster.nodes[1].storage.memory.len() as u64;
        assert!(received > self.entries, "the follower has caught up");
    }

    fn storage(&self) -> Tally {
        self.cluster.storage()
    }
}

pub(crate) fn table(options: &Options) -> Table {
    let about = "a leader with many pending writes. On 1 node, a command is proposed, and the \
                 oldest write is completed and applied. On 3 nodes, entries of 4096 B are sent to \
                 a follower that has none of them. The costs should not depend on the backlog";
    let mut table = Table::new("backlog", about);
    let depths = options.lengths().filter(|depth| *depth <= 100_000);
    for depth in [1, 10, 100].into_iter().chain(depths) {
        let name = format!("a proposal to commit, {depth} writes pending");
        table.line(name, options.operations(64), move || Behind {
            backlog: Backlog::of(depth),
            operations: 0,
        });
    }
    for entries in options.lengths().filter(|entries| *entries <= 10_000) {
        let name = format!("an entry to a lagging follower, of {entries}");
        table.line(name, entries, move || {
            let cluster = Cluster::start(Shape::asynchronous(3));
            CatchUp {
                cluster,
                entries,
                outbox: Vec::new(),
            }
        });
    }
    table
}
