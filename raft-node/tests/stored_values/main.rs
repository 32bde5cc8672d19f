//! Generated values read back with the same types and after safe changes, but not after unsafe ones.
//! The oracle is Rust's `==` with a value that is generated from the same seed.
//!
//! `SEEDS=FIRST..END` chooses the seeds. Each makes ten values.

mod changed_values;
mod family;
mod generate;
mod newtypes;
mod note;
mod ordered;
mod particular;

use std::fmt::Debug;
use std::panic::{RefUnwindSafe, catch_unwind};

use generate::{Generate, Source};
use note::{CHANGE, CHANGES, Note};
use raft_node::testing::SteppedCluster;
use raft_node::{Error, Machine, Reason, StateMachine};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

type Old = family::old::Record<Note>;
type New = family::new::Record<Note>;
type Unsafe = family::old::Record<note::Changed>;

type Outcome<T = ()> = Result<T, Box<dyn std::error::Error>>;

trait Data: Debug + Serialize + DeserializeOwned + Send + 'static {}

impl<T: Debug + Serialize + DeserializeOwned + Send + 'static> Data for T {}

/// A state that keeps its commands.
#[derive(Serialize, Deserialize)]
struct Records<T>(Vec<T>);

impl<T> Default for Records<T> {
    fn default() -> Self {
        Records(Vec::new())
    }
}

impl<T: Data> StateMachine for Records<T> {
    type Command = T;
    type Output = ();
    const VERSION: u32 = 2;

    fn apply(&mut self, record: T) {
        self.0.push(record);
    }
}

/// Keeps the last command, but stores nothing, because snapshots would take most of the time.
#[derive(Serialize, Deserialize)]
#[serde(bound = "")]
struct Last<T> {
    #[serde(skip)]
    command: Option<T>,
}

impl<T> Default for Last<T> {
    fn default() -> Self {
        Last { command: None }
    }
}

impl<T: Data> StateMachine for Last<T> {
    type Command = T;
    type Output = ();
    const VERSION: u32 = 2;

    fn apply(&mut self, record: T) {
        self.command = Some(record);
    }
}

fn values<T: Generate>(seed: u64) -> Vec<T> {
    let mut source = Source::new(seed);
    (0..10).map(|_| source.any()).collect()
}

fn store<T: Data>(values: Vec<T>) -> Outcome<Vec<u8>> {
    let mut bytes = Vec::new();
    Records(values).image()?(&mut bytes)?;
    Ok(bytes)
}

fn restore<T: Data>(mut bytes: &[u8]) -> Outcome<Vec<T>> {
    Ok(Records::restore(&mut bytes)?.0)
}

fn for_each_seed(count: u64, check: impl Fn(u64) -> Outcome + RefUnwindSafe) {
    let seeds = std::env::var("SEEDS").map_or(0..count, |seeds| {
        let (first, end) = seeds.split_once("..").expect("SEEDS=FIRST..END");
        first.parse().unwrap()..end.parse().unwrap()
    });
    for seed in seeds {
        assert!(
            catch_unwind(|| check(seed).unwrap()).is_ok(),
            "replay, several times because the order of a `HashSet` has no seed: \
             SEEDS={seed}..{} cargo test -p raft-node --test stored_values",
            seed + 1
        );
    }
}

/// Two nodes, of which the second runs the program `B`.
fn mixed_cluster<A: Machine, B: Machine>() -> Outcome<SteppedCluster<A, B>> {
    let mut cluster = SteppedCluster::new(2)?;
    cluster.run(4)?;
    cluster.upgrade(2)?;
    cluster.run(4)?;
    Ok(cluster)
}

#[test]
fn a_state_reads_back_with_the_same_types_and_after_safe_changes() {
    for_each_seed(200, |seed| {
        let bytes = store::<Old>(values(seed))?;
        assert_eq!(restore::<Old>(&bytes)?, values(seed));
        assert_eq!(restore::<New>(&bytes)?, values(seed));
        Ok(())
    });
}

#[test]
fn the_new_program_reads_each_command_of_the_old_one() {
    for_each_seed(40, |seed| {
        let mut cluster = mixed_cluster::<Last<Old>, Last<New>>()?;
        for (old, new) in values(seed).into_iter().zip(values(seed)) {
            let request = cluster.propose(1, &old)?;
            cluster.run(2)?;
            assert_eq!(cluster.answer(request), Some(&Ok(())), "{old:?}");
            assert_eq!(cluster.machine(1)?.command, Some(old));
            assert_eq!(cluster.new_machine(2)?.command, Some(new));
        }
        Ok(())
    });
}

#[test]
fn the_old_program_reads_each_command_of_the_new_one() {
    for_each_seed(40, |seed| {
        let mut cluster = mixed_cluster::<Last<Old>, Last<New>>()?;
        for (old, new) in values(seed).into_iter().zip(values(seed)) {
            let request = cluster.propose_new(2, &new)?;
            cluster.run(2)?;
            assert_eq!(cluster.new_answer(request), Some(&Ok(())), "{new:?}");
            assert_eq!(cluster.machine(1)?.command, Some(old));
            assert_eq!(cluster.new_machine(2)?.command, Some(new));
        }
        Ok(())
    });
}

#[test]
fn a_snapshot_of_the_new_program_survives_a_restart_and_a_rollback() {
    for_each_seed(20, |seed| {
        let mut cluster = mixed_cluster::<Records<Old>, Records<New>>()?;
        for value in values(seed) {
            cluster.propose(1, &value)?;
            cluster.run(2)?;
        }
        cluster.take_snapshot(2)?;
        cluster.kill(2)?;
        cluster.restart(2)?;
        assert_eq!(cluster.new_machine(2)?.0, values(seed));
        cluster.roll_back(2)?;
        assert_eq!(cluster.machine(2)?.0, values(seed));
        Ok(())
    });
}

#[test]
fn an_unsafe_change_refuses_exactly_the_values_that_it_affects() {
    for_each_seed(60, |seed| {
        let change = CHANGES[usize::try_from(seed)? % CHANGES.len()];
        CHANGE.set(change);
        let mut cluster = mixed_cluster::<Last<Old>, Last<Unsafe>>()?;
        for value in values::<Old>(seed) {
            let text = format!("{change:?}: {value:?}");
            let is_affected = text.contains("Note {");
            let request = cluster.propose(1, &value)?;
            cluster.run(2)?;
            match cluster.answer(request) {
                Some(Err(Error::NotDone(Reason::Incompatible { .. }))) if is_affected => {}
                Some(Ok(())) if !is_affected => {}
                answer => panic!("{answer:?} after {text}"),
            }
            let state = restore::<Unsafe>(&store(vec![value])?);
            assert_eq!(state.is_err(), is_affected, "{state:?} after {text}");
        }
        Ok(())
    });
}
