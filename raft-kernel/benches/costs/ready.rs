//! The cost of `has_ready`, `ready` and `advance`.
//!
//! A node has only one `Ready` at a time, so a round makes one call on each of many leaders.

use std::hint::black_box;

use raft_kernel::Ready;

use crate::cluster::{Cluster, Shape, carved, write};
use crate::options::Options;
use crate::table::{Case, Table};

/// The method to measure.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Step {
    /// `has_ready`
    Ask,
    /// `ready`
    Take,
    /// `advance`
    Advance,
}

struct Leaders {
    step: Step,
    /// The number of voters in each cluster.
    voters: u64,
    /// The number of entries that are proposed to each leader before the measurement.
    entries: usize,
    clusters: Vec<Cluster>,
    readys: Vec<Ready>,
}

impl Leaders {
    fn take(&mut self) {
        for cluster in &mut self.clusters {
            let ready = cluster.leader().raft.ready().expect("a Ready");
            self.readys.push(ready);
        }
    }

    fn advance(&mut self) {
        for (cluster, ready) in self.clusters.iter_mut().zip(self.readys.drain(..)) {
            cluster
                .leader()
                .raft
                .advance(ready)
                .expect("the Ready is accepted");
        }
    }
}

impl Case for Leaders {
    fn prepare(&mut self, operations: u64) {
        let shape = Shape::synchronous(self.voters);
        let count = usize::try_from(operations).expect("the count fits in usize");
        self.clusters.resize_with(count, || Cluster::start(shape));
        self.readys.reserve(count);
        // Complete the previous round. The clusters are reused, so their buffers are already large
        // enough when the measurement starts.
        self.advance();
        for cluster in &mut self.clusters {
            cluster.settle();
            cluster.compact_to(0);
            for command in carved(self.entries, 16) {
                cluster.propose(command);
            }
        }
        if self.step == Step::Advance {
            self.take();
            for (cluster, ready) in self.clusters.iter_mut().zip(&mut self.readys) {
                write(&cluster.leader().storage, &ready.append);
                ready.take_messages().for_each(drop);
            }
        }
    }

    fn run(&mut self) {
        match self.step {
            Step::Ask => {
                for cluster in &mut self.clusters {
                    black_box(cluster.leader().raft.has_ready());
                }
            }
            Step::Take => self.take(),
            Step::Advance => self.advance(),
        }
    }
}

pub(crate) fn table(options: &Options) -> Table {
    let about = "a single call on a synchronous leader; its new entries have 16 B";
    let mut table = Table::new("ready", about);
    for (step, call) in [
        (Step::Ask, "has_ready"),
        (Step::Take, "ready"),
        (Step::Advance, "advance"),
    ] {
        for (voters, entries) in [
            (1, 0),
            (1, 1),
            (1, 64),
            (3, 0),
            (3, 1),
            (3, 64),
            (5, 1),
            (5, 64),
        ] {
            let name = match entries {
                0 => format!("{call}, cluster of {voters}, nothing to do"),
                1 => format!("{call}, cluster of {voters}, 1 entry"),
                _ => format!("{call}, cluster of {voters}, {entries} entries"),
            };
            table.line(name, options.operations(256), move || Leaders {
                step,
                voters,
                entries,
                clusters: Vec::new(),
                readys: Vec::new(),
            });
        }
    }
    table
}
