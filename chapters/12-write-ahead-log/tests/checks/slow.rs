//! The page's program as real processes, in scenarios that are too slow for its `lesson.rs`.

#[path = "../../../11-persistence-shutdown/tests/checks/durable.rs"]
mod durable;
#[allow(dead_code, unreachable_pub)]
#[path = "../../src/main.rs"]
mod program;

use std::fs;

use durable::Data;
use lesson::processes::Program;
use program::disk::{Disk, Update};
use program::log::{End, scan};
use program::{contents, record, wire};
use raft_kernel::{Entry, HardState, MemoryStorage, Payload, Storage};

const SMALL: Program = Program(env!("CARGO_BIN_EXE_ch12-small"));

/// Lets a node add 5 and then 7, and kills it. Returns its file, and the offset of the last record.
fn log_of_twelve(data: &Data) -> (Vec<u8>, usize) {
    let one = data.bootstrap();
    SMALL.add(&one, 5);
    let before = fs::read(data.file(1)).expect("a file");
    SMALL.add(&one, 7);
    let after = fs::read(data.file(1)).expect("a file");
    assert!(after.starts_with(&before), "a write only appends");
    (after, before.len())
}

#[test]
fn a_torn_write_is_dropped_and_later_writes_survive() {
    let data = Data::new();
    let (log, last) = log_of_twelve(&data);
    let earlier = scan(&log[..last]).0;
    for cut in last + 1..log.len() {
        let zeros = |range| {
            let mut torn = log.clone();
            <[u8]>::fill(&mut torn[range], 0);
            torn
        };
        for torn in [log[..cut].to_vec(), zeros(cut..log.len()), zeros(last..cut)] {
            if torn != log {
                assert_eq!(scan(&torn), (earlier.clone(), End::Torn(last)), "at {cut}");
            }
        }
    }
    fs::write(data.file(1), &log[..log.len() - 9]).expect("a file");
    let (code, text) = SMALL.run(&["inspect", &data.of(1)]);
    assert!(
        code == 0 && text.ends_with(&format!("byte {last}: a torn write\n")),
        "{text}"
    );
    SMALL.add(&data.restart(1), 100);
    assert_eq!(SMALL.sum(&data.restart(1)), 105);
}

#[test]
fn damage_before_the_last_record_is_reported_and_left_as_it_is() {
    let data = Data::new();
    let (mut log, last) = log_of_twelve(&data);
    for place in 0..last {
        let mut changed = log.clone();
        changed[place] ^= 1;
        assert!(
            matches!(scan(&changed).1, End::Damaged(at) if at <= place),
            "byte {place}"
        );
    }
    log[last - 20..last].fill(0);
    fs::write(data.file(1), &log).expect("a file");
    let (code, text) = SMALL.run(&["restart", &data.of(1)]);
    assert!(code == 1 && text.contains("is damaged at byte"), "{text}");
    assert_eq!(fs::read(data.file(1)).expect("a file"), log);
}

/// The limit that the chapter states.
#[test]
fn a_torn_record_that_contains_a_valid_one_is_taken_for_damage() {
    let data = Data::new();
    let one = data.bootstrap();
    SMALL.add(&one, 558_161_692);
    let log = fs::read(data.file(1)).expect("a file");
    let (_, end) = scan(&log[..log.len() - 3]);
    assert!(matches!(end, End::Damaged(_)), "{end:?}");
}

#[test]
fn a_later_record_replaces_the_entries_of_an_earlier_one() {
    let update = |term, indexes: &[u64]| {
        let entry = |&index| Entry {
            term,
            index,
            payload: Payload::Empty,
        };
        wire::encode(&Update {
            entries: indexes.iter().map(entry).collect(),
            hard_state: HardState {
                term,
                ..HardState::default()
            },
        })
    };
    let checkpoint = contents::encode(durable::member(), &MemoryStorage::new());
    let records = [checkpoint, update(1, &[1, 2, 3]), update(2, &[2])]
        .map(|payload| record::seal(&payload.expect("small")).expect("small"));
    let directory = tempfile::tempdir().expect("a temporary directory");
    fs::write(directory.path().join("node"), records.concat()).expect("a file");
    let storage = Disk::open(directory.path()).expect("a valid log").storage;
    assert_eq!((storage.last_index(), storage.term(2)), (Ok(2), Ok(2)));
}

/// The failure that the chapter demonstrates.
#[test]
fn damage_to_the_last_record_loses_an_acknowledged_number() {
    let data = Data::new();
    let (mut log, last) = log_of_twelve(&data);
    log[last + 20] ^= 1;
    fs::write(data.file(1), log).expect("a file");
    assert_eq!(SMALL.sum(&data.restart(1)), 5);
}
