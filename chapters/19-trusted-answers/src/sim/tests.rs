use std::io::Write;

use super::history::{self, Kind::Add, Kind::Read, Operation};
use super::{cluster, faults, fs, run};
use crate::protocol::{Addition, Response};
use crate::sessions::Sessions;

fn variable(name: &str) -> Option<u64> {
    let number = std::env::var(name).ok()?.parse();
    Some(number.unwrap_or_else(|_| panic!("{name} must be a number")))
}

#[test]
fn all_seeds_pass() {
    let all = 1..=variable("SEEDS").unwrap_or(50).max(1);
    for seed in variable("SEED").map_or(all, |seed| seed..=seed) {
        println!("--- seed {seed}");
        if let Err(why) = run(cluster::new(seed), faults::ALL) {
            let name = env!("CARGO_PKG_NAME");
            panic!("{why}\nto replay: SEED={seed} cargo test -p {name} --bins seeds");
        }
    }
}

#[test]
fn each_fault_can_depose_a_leader() {
    let deposes = |seed, faults: &[_]| {
        let seen = run(cluster::new(seed), faults);
        let seen = seen.unwrap_or_else(|why| panic!("seed {seed}, with one kind of fault: {why}"));
        seen.statuses[&1].term > 2
    };
    assert!(!deposes(1, &[]), "the term has changed without a fault");
    for (index, fault) in faults::ALL.iter().enumerate() {
        let works = (1..=20).any(|seed| deposes(seed, &[*fault]));
        assert!(works, "faults::ALL[{index}] has no effect");
    }
}

#[test]
fn a_seed_repeats_its_run() {
    for seed in 1..=8 {
        let once = || run(cluster::new(seed), faults::ALL).map_err(|why| why.to_string());
        assert!(once() == once(), "seed {seed} gave two different runs");
    }
}

#[test]
fn only_power_failures_lose_unsynced_bytes() {
    let tears = |seed, fault: faults::Fault| {
        let (sim, path) = (cluster::new(seed), cluster::directory(1).join("note"));
        let mut file = fs::File::create(&path).unwrap();
        file.write_all(b"never synced").unwrap();
        let seen = run(sim, &[fault]);
        seen.unwrap_or_else(|why| panic!("seed {seed}, with one kind of fault: {why}"));
        fs::read(&path).is_ok_and(|bytes| bytes != b"never synced")
    };
    let ever_tears = |seeds, fault| (1..=seeds).any(|seed| tears(seed, fault));
    assert!(!ever_tears(3, faults::kill), "a kill loses bytes");
    assert!(ever_tears(20, faults::blackout), "a blackout loses nothing");
    assert!(ever_tears(20, faults::flicker), "a flicker loses nothing");
}

#[test]
fn the_checker_accepts_only_possible_histories() {
    let op = |kind, start, end, sum| Operation {
        kind,
        start,
        end,
        sum,
    };
    let (add, silent) = (op(Add, 10, 40, Some(1)), op(Add, 10, 40, None));
    history::check(&[add, op(Read, 20, 50, Some(0))]).unwrap();
    history::check(&[silent, op(Read, 50, 60, Some(0)), op(Read, 70, 80, Some(1))]).unwrap();
    for impossible in [
        [add, op(Read, 50, 60, Some(0))],
        [add, op(Add, 20, 50, Some(1))],
        [silent, op(Read, 0, 5, Some(1))],
    ] {
        println!("{}", history::check(&impossible).unwrap_err());
    }
}

#[test]
fn outdated_additions_are_refused() {
    let (mut sessions, mut sum) = (Sessions::default(), 0);
    let session = sessions.open();
    let numbered = |sequence| Addition {
        session,
        sequence,
        number: 5,
    };
    sessions.add_once(numbered(2), &mut sum);
    let late = sessions.add_once(numbered(1), &mut sum);
    assert!(matches!(late, Response::Refused(_)), "{late:?}");
    assert!((0..10_000).all(|_| sessions.open() != session));
    let expired = sessions.add_once(numbered(2), &mut sum);
    assert!(matches!(expired, Response::Refused(_)), "{expired:?}");
    assert_eq!(sum, 5);
}
