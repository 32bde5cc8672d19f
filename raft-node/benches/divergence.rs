//! How long a member pauses to hash its state: `cargo bench -p raft-node --bench divergence`.

use std::collections::BTreeMap;
use std::error::Error;
use std::time::{Duration, Instant};

use raft_node::{Machine, StateMachine};
use serde::{Deserialize, Serialize};

#[derive(Default, Serialize, Deserialize)]
struct Queue {
    jobs: BTreeMap<u64, Job>,
}

#[derive(Serialize, Deserialize)]
struct Job {
    text: String,
    priority: u8,
    attempts: u32,
    worker: Option<u64>,
}

impl StateMachine for Queue {
    /// The number of jobs to create.
    type Command = u64;
    type Output = ();
    const VERSION: u32 = 2;

    fn apply(&mut self, count: u64) {
        let job = |id| Job {
            text: format!("resize the picture {id:011}"),
            priority: 1,
            attempts: 0,
            worker: Some(id % 7),
        };
        self.jobs.extend((0..count).map(|id| (id, job(id))));
    }
}

fn main() -> Result<(), Box<dyn Error>> {
    println!(
        "{:>9}{:>12}{:>24}",
        "jobs", "hashing", "copying for a snapshot"
    );
    for jobs in [1_000, 100_000, 1_000_000] {
        let mut queue = Queue::default();
        StateMachine::apply(&mut queue, jobs);
        let (mut hashing, mut copying) = (Duration::MAX, Duration::MAX);
        for _ in 0..10 {
            let began = Instant::now();
            #[expect(clippy::default_trait_access, reason = "the type is not exported")]
            std::hint::black_box(queue.state_digest(Default::default()));
            hashing = hashing.min(began.elapsed());
            let began = Instant::now();
            let _image = queue.image()?;
            copying = copying.min(began.elapsed());
        }
        println!("{jobs:>9}{hashing:>12.1?}{copying:>24.1?}");
    }
    Ok(())
}
