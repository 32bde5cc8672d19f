//! Tests of the log on a simulated disk that fails and loses power.

use std::collections::BTreeMap;

use proptest::prelude::*;
use raft_kernel::{Payload, Term};

use super::*;
use crate::testing::{Fate, SimulatedDirectory};

/// Small enough that a few entries fill a segment.
const SMALL: WalSettings = WalSettings {
    segment_bytes: 1536,
    cache_bytes: 256,
};

fn entry(index: Index, term: Term, bytes: usize) -> Entry {
    // The contents differ, so that no entry can be mistaken for another.
    let byte = u8::try_from((index * 31 + term * 7) % 250).expect("the number is small") + 1;
    Entry {
        term,
        index,
        payload: Payload::Command(vec![byte; bytes].into()),
    }
}

fn open(directory: &SimulatedDirectory) -> Result<Wal<SimulatedDirectory>, LogError> {
    Wal::open(directory.clone(), SMALL)
}

fn all(log: &Wal<SimulatedDirectory>) -> Vec<Entry> {
    let reader = log.reader();
    let range = reader.before_first().index + 1..reader.last_index() + 1;
    let entries = reader
        .entries(range, u64::MAX)
        .expect("the log is readable");
    entries.expect("the range is in the log")
}

/// A log of several segments, with an overwritten tail and a write without entries.
fn example() -> (SimulatedDirectory, Vec<Entry>) {
    let directory = SimulatedDirectory::new();
    let mut log = open(&directory).expect("a new log is created");
    for index in 1..=12 {
        log.append(&[entry(index, 1, 100)])
            .expect("the entry is next");
        log.sync().expect("the disk works");
    }
    log.append(&[entry(10, 2, 700), entry(11, 2, 0)])
        .expect("entries can be replaced");
    log.set_commit(9);
    log.sync().expect("the disk works");
    log.set_commit(10);
    log.sync().expect("the disk works");
    log.append(&[entry(12, 3, 5)]).expect("the entry is next");
    log.sync().expect("the disk works");
    let entries = all(&log);
    assert_eq!(entries.len(), 12);
    (directory, entries)
}

#[test]
fn synced_entries_survive_a_crash_and_others_do_not() {
    let (directory, entries) = example();
    let mut log = open(&directory).expect("the log is intact");
    assert_eq!((all(&log), log.commit()), (entries.clone(), 10));
    log.append(&[entry(13, 3, 9)]).expect("the entry is next");

    let log = open(&directory.after_crash(Fate::Lost)).expect("the log is intact");
    assert_eq!((all(&log), log.commit()), (entries, 10));
}

#[test]
fn entries_from_files_and_from_the_cache_are_the_same() {
    let (directory, entries) = example();
    let log = open(&directory).expect("the log is intact");
    let reader = log.reader();
    for from in 1..=12 {
        for to in from + 1..=13 {
            let expected = &entries[from - 1..to - 1];
            let range = from as u64..to as u64;
            let read = reader
                .entries(range.clone(), u64::MAX)
                .expect("the files are intact");
            assert_eq!(read.as_deref(), Some(expected), "{range:?}");
            let one = reader.entries(range, 0).expect("the files are intact");
            assert_eq!(
                one.as_deref(),
                Some(&expected[..1]),
                "the first entry is returned whatever the limit is"
            );
        }
    }
    assert!(matches!(reader.entries(0..2, 9), Ok(None)));
    assert!(matches!(reader.entries(12..14, 9), Ok(None)));
    assert_eq!(
        (reader.term(10), reader.term(12), reader.term(13)),
        (Some(2), Some(3), None)
    );
}

/// If a length field in the middle of etcd's log becomes zero, etcd takes it for the end of the
/// log, and loses everything after it. This log must not lose entries in that way.
#[test]
fn no_changed_byte_or_truncation_silently_loses_an_entry() {
    let (directory, entries) = example();
    let names = directory.names().expect("listing works");
    let names = names.iter().filter(|name| segment::number(name).is_some());
    let (mut reported, mut harmless) = (0, 0);
    for name in names {
        let whole = directory.read(name).expect("the file exists");
        let mut judge = |bytes: Vec<u8>, what: String| {
            let copy = directory.after_crash(Fate::Kept);
            copy.write(name, bytes);
            match open(&copy) {
                Ok(log) => {
                    harmless += 1;
                    assert_eq!(all(&log), entries, "{name}: {what}");
                }
                Err(LogError::Damaged { file, .. }) => {
                    reported += 1;
                    assert!(
                        file.ends_with(name),
                        "the error names {file}, not {name}: {what}"
                    );
                }
                Err(error) => panic!("{name}: {what}: {error}"),
            }
        };
        for at in 0..whole.len() {
            judge(whole[..at].to_vec(), format!("cut off at {at}"));
            for mask in [0x01, 0xff] {
                let mut changed = whole.clone();
                changed[at] ^= mask;
                judge(changed, format!("byte {at} changed by {mask:#x}"));
            }
            // Simulate a zeroed length field, which etcd would mistake for the end of its log.
            for zeros in [4, 8] {
                if at % zeros == 0 && at + zeros <= whole.len() {
                    let mut changed = whole.clone();
                    changed[at..at + zeros].fill(0);
                    judge(changed, format!("{zeros} zero bytes at {at}"));
                }
            }
        }
    }
    assert!(
        reported > 1000 && harmless > 100,
        "{reported} and {harmless}"
    );
}

/// A zeroed sector looks like a torn write. Only the frames after it show that it is not one.
#[test]
fn a_zeroed_sector_before_a_valid_frame_is_damage() {
    let directory = SimulatedDirectory::new();
    let settings = WalSettings {
        segment_bytes: 8192,
        ..SMALL
    };
    let mut log = Wal::open(directory.clone(), settings).expect("a new log is created");
    let mut last_frame = 0;
    for index in 1..=12 {
        last_frame = usize::try_from(log.segment.end).expect("the number is small");
        log.append(&[entry(index, 1, 200)])
            .expect("the entry is next");
        log.sync().expect("the disk works");
    }
    let name = segment::name(1);
    let sectors = 1..last_frame / SECTOR;
    assert!(sectors.len() > 3, "{sectors:?}");
    for sector in sectors {
        let copy = directory.after_crash(Fate::Kept);
        let mut bytes = copy.read(&name).expect("the file exists");
        bytes[sector * SECTOR..][..SECTOR].fill(0);
        copy.write(&name, bytes);
        let error = Wal::open(copy, settings).err();
        let is_reported = matches!(error, Some(LogError::Damaged { .. }));
        assert!(is_reported, "sector {sector}: {error:?}");
    }
}

#[test]
fn the_error_names_a_missing_segment() {
    let (directory, _) = example();
    let names = directory.names().expect("listing works");
    assert!(names.len() > 2, "{names:?}");
    let copy = directory.after_crash(Fate::Kept);
    copy.remove(&names[1]).expect("the file exists");
    let missing = open(&copy).err().expect("a segment is missing").to_string();
    assert!(
        missing.contains(&names[1]) && missing.contains("missing"),
        "{missing}"
    );
}

/// A log whose first segment has `spare` unused bytes. The next write needs a new segment.
fn nearly_full(spare: u64) -> SimulatedDirectory {
    let with_entry_of = |bytes| {
        let directory = SimulatedDirectory::new();
        let mut log = open(&directory).expect("a new log is created");
        log.append(&[entry(1, 1, bytes)]).expect("it is next");
        log.sync().expect("the disk works");
        let is_wanted = log.segment.number == 1 && log.segment.end + spare == log.segment.length;
        is_wanted.then_some(directory)
    };
    let mut sizes = 0..usize::try_from(SMALL.segment_bytes).expect("a small segment");
    sizes.find_map(with_entry_of).expect("one size fits")
}

fn add_entry(log: &mut Wal<SimulatedDirectory>) -> Result<(), LogError> {
    log.append(&[entry(log.reader().last_index() + 1, 1, 100)])?;
    log.sync()
}

#[test]
fn a_missing_last_segment_is_noticed_after_a_crash_at_any_step_of_starting_it() {
    for spare in [0, 8] {
        for steps in 0.. {
            let directory = nearly_full(spare);
            let mut log = open(&directory).expect("the log is intact");
            directory.fail_after(steps);
            let is_done = add_entry(&mut log).is_ok();
            for fate in [|| Fate::Kept, || Fate::Lost] {
                let mut directory = directory.after_crash(fate());
                if !is_done {
                    let mut log = open(&directory).expect("a crash is no damage");
                    add_entry(&mut log).expect("the disk works");
                    directory = directory.after_crash(Fate::Lost);
                }
                let names = directory.names().expect("listing works");
                let last = names.iter().rfind(|it| segment::number(it).is_some());
                let last = last.expect("the log has files");
                directory.remove(last).expect("the file exists");
                let error = open(&directory).err().map(|it| it.to_string());
                assert!(
                    error.is_some_and(|it| it.contains("the next segment is missing")),
                    "{spare} spare bytes, a crash after {steps} steps"
                );
            }
            if is_done {
                break;
            }
        }
    }
}

#[test]
fn a_last_segment_may_be_exactly_full() {
    let log = open(&nearly_full(0).after_crash(Fate::Lost)).expect("the log is intact");
    assert_eq!(log.reader().last_index(), 1);
}

#[test]
fn a_report_shows_the_readable_part_of_a_damaged_log() {
    let (directory, entries) = example();
    let whole = inspect(&directory).expect("the log is readable");
    assert!(whole.damage.is_none(), "{whole:#?}");
    assert_eq!((whole.last.index, whole.commit), (12, 10));
    let written: u64 = whole.segments.iter().map(|segment| segment.entries).sum();
    assert_eq!(written, 15, "three were replaced");

    let name = segment::name(2);
    let mut bytes = directory.read(&name).expect("the file exists");
    bytes[700] ^= 1;
    directory.write(&name, bytes);
    let before = directory.operations();
    let damaged = inspect(&directory).expect("the log is readable");
    let damage = damaged.damage.expect("a byte was changed").to_string();
    assert!(
        damage.contains(&name) && damage.contains("damaged"),
        "{damage}"
    );
    assert!(
        (1..12).contains(&damaged.last.index),
        "{}",
        damaged.last.index
    );
    assert!(
        entries
            .iter()
            .any(|entry| entry.index == damaged.last.index)
    );
    assert_eq!(directory.operations(), before, "nothing was changed");

    // The rest can still be read.
    let mut later = Vec::new();
    let report = inspect(&directory).expect("the log is readable");
    let visited = report.visit_after_damage(&directory, |entry| later.push(entry));
    visited.expect("the log is readable");
    assert_eq!(later.last(), entries.last());
    let ends = report.after_damage.iter().map(|range| *range.end());
    assert_eq!(ends.max(), Some(12), "{report:#?}");
}

/// Every entry before the damage is correct, and every segment before it is complete.
#[test]
fn a_report_is_correct_wherever_the_damage_is() {
    let (directory, entries) = example();
    let names = directory.names().expect("listing works");
    let (whole, _) = read_stopped(&directory).expect("the log is readable");
    for (place, name) in names.iter().enumerate() {
        let bytes = directory.read(name).expect("the file exists");
        let missing = std::iter::once(None);
        let changed = (0..bytes.len()).step_by(61).map(|at| {
            let mut changed = bytes.clone();
            changed[at] ^= 1;
            Some(changed)
        });
        for changed in missing.chain(changed) {
            let copy = directory.after_crash(Fate::Kept);
            match changed {
                Some(changed) => copy.write(name, changed),
                None => copy.remove(name).expect("the file exists"),
            }
            let (report, reader) = read_stopped(&copy).expect("the log is readable");
            let range = report.before_first.index + 1..report.last.index + 1;
            let read = reader
                .entries(range.clone(), u64::MAX)
                .expect("the range is intact");
            if report.damage.is_none() {
                continue;
            }
            for entry in read.unwrap_or_default() {
                // Entries 10 to 12 were replaced later, perhaps after the damage.
                let original = &entries[usize::try_from(entry.index).expect("the index fits") - 1];
                assert!(entry == *original || entry.index >= 10, "{name}: {entry:?}");
            }
            let intact = place.saturating_sub(1);
            assert_eq!(
                report.segments[..intact],
                whole.segments[..intact],
                "{name}"
            );
        }
    }
}

#[test]
fn a_segment_of_another_log_is_refused() {
    let ((directory, _), (other, _)) = (example(), example());
    let name = segment::name(2);
    directory.write(&name, other.read(&name).expect("the file exists"));
    let error = open(&directory)
        .err()
        .expect("the segment is foreign")
        .to_string();
    assert!(error.contains("belongs to another log"), "{error}");
}

#[test]
fn a_snapshot_restarts_the_log() {
    let (directory, _) = example();
    let mut log = open(&directory).expect("the log is intact");
    log.append(&[entry(13, 3, 9)]).expect("the entry is next");
    let last = EntryId { index: 90, term: 4 };
    log.begin_after(last).expect("the disk works");
    assert_eq!(log.reader().before_first(), last);
    log.append(&[entry(91, 4, 10)])
        .expect("the entry follows the snapshot");
    log.sync().expect("the disk works");
    let log = open(&directory.after_crash(Fate::Lost)).expect("the log is intact");
    assert_eq!(log.reader().before_first(), last);
    assert_eq!((all(&log), log.commit()), (vec![entry(91, 4, 10)], 90));
}

#[test]
fn compaction_removes_files_but_no_needed_entries() {
    let (directory, entries) = example();
    let mut log = open(&directory).expect("the log is intact");
    let before = directory.names().expect("listing works").len();
    log.compact(8).expect("the disk works");
    let first = log.reader().before_first().index;
    assert!((3..=8).contains(&first), "{first}");
    assert!(directory.names().expect("listing works").len() < before);
    let kept = &entries[usize::try_from(first).expect("the number is small")..];
    assert_eq!(all(&log), kept);
    assert_eq!(log.reader().term(first), Some(1));
    let log = open(&directory.after_crash(Fate::Lost)).expect("the log is intact");
    assert_eq!(all(&log), kept);
}

#[test]
fn entries_that_do_not_follow_are_refused_and_change_nothing() {
    let (directory, entries) = example();
    let mut log = open(&directory).expect("the log is intact");
    for wrong in [
        vec![entry(14, 3, 1)],
        vec![entry(13, 3, 1), entry(15, 3, 1)],
    ] {
        assert!(matches!(log.append(&wrong), Err(LogError::Gap { .. })));
    }
    log.sync().expect("there is nothing to write");
    assert_eq!(all(&log), entries);
}

#[test]
fn a_compacted_entry_cannot_be_replaced() {
    let (directory, _) = example();
    let mut log = open(&directory).expect("the log is intact");
    let last = EntryId { index: 90, term: 4 };
    log.begin_after(last).expect("the disk works");
    for found in [1, 90] {
        let refused = log
            .append(&[entry(found, 4, 1)])
            .expect_err("the entry was compacted");
        assert!(matches!(refused, LogError::Compacted { first: 91, found: it } if it == found));
        assert_eq!(
            refused.to_string(),
            format!(
                "cannot replace the entry at index {found}, which was compacted: the log begins at \
                 index 91"
            )
        );
    }
    log.append(&[entry(91, 4, 1)]).expect("the entry is next");
}

#[test]
fn after_a_failure_the_log_refuses_writes() {
    let (directory, _) = example();
    let mut log = open(&directory).expect("the log is intact");
    directory.fail_after(1);
    log.append(&[entry(13, 3, 9)]).expect("the entry is next");
    assert!(matches!(log.sync(), Err(LogError::Io { .. })));
    assert!(matches!(log.sync(), Err(LogError::FailedBefore(_))));
}

/// An operation on the log.
#[derive(Clone, Debug)]
enum Step {
    Append { back: u64, count: u64, bytes: usize },
    Sync,
    Commit,
    Compact,
    BeginAfter,
    Restart,
}

fn steps() -> impl Strategy<Value = Vec<Step>> {
    let append = (
        0..4_u64,
        1..4_u64,
        prop_oneof![Just(0), 1..60_usize, 400..1500_usize],
    );
    let step = prop_oneof![
        6 => append.prop_map(|(back, count, bytes)| Step::Append { back, count, bytes }),
        6 => Just(Step::Sync),
        1 => Just(Step::Commit),
        1 => Just(Step::Compact),
        1 => Just(Step::BeginAfter),
        1 => Just(Step::Restart),
    ];
    prop::collection::vec(step, 1..24)
}

/// A simple model of the log.
#[derive(Clone, Debug, Default)]
struct Model {
    before: EntryId,
    entries: BTreeMap<Index, Entry>,
}

impl Model {
    fn last(&self) -> Index {
        let last = self.entries.keys().next_back();
        last.copied().unwrap_or(self.before.index)
    }

    fn append(&mut self, entries: &[Entry]) {
        for entry in entries {
            let _replaced = self.entries.split_off(&entry.index);
            self.entries.insert(entry.index, entry.clone());
        }
    }

    /// Whether the log matches the model, except for compacted entries.
    fn is(&self, log: &Wal<SimulatedDirectory>) -> bool {
        let first = log.reader().before_first().index;
        let expected = self.entries.range(first + 1..).map(|(_, entry)| entry);
        first >= self.before.index
            && log.reader().last_index() == self.last()
            && expected.eq(all(log).iter())
    }
}

/// A log, and the states that are possible after a crash.
struct Run {
    directory: SimulatedDirectory,
    /// The state at the last sync, and every state since: a write may be durable before it is
    /// synced.
    possible: Vec<Model>,
    commit: Index,
    term: Term,
}

impl Run {
    fn newest(&self) -> Model {
        self.possible.last().cloned().unwrap_or_default()
    }

    /// Opens the log, which must be in one of the possible states.
    fn open(&mut self) -> Result<Wal<SimulatedDirectory>, LogError> {
        let report = inspect(&self.directory)?;
        assert!(report.damage.is_none(), "a crash left damage: {report:#?}");
        let log = open(&self.directory)?;
        assert_eq!(report.last.index, log.reader().last_index());
        let found = self.possible.iter().rev().find(|model| model.is(&log));
        let Some(found) = found.cloned() else {
            panic!("found {:?}, possible were {:#?}", all(&log), self.possible);
        };
        self.commit = self.commit.min(found.last()).max(found.before.index);
        // Continue in a new term: new entries may reuse the indexes of lost ones, and entries with
        // the same index and term must be equal.
        self.term += 1;
        self.possible = vec![found];
        Ok(log)
    }

    fn play(&mut self, steps: &[Step]) -> Result<(), LogError> {
        let mut log = self.open()?;
        for step in steps {
            let mut model = self.newest();
            match step {
                Step::Append { back, count, bytes } => {
                    self.term += u64::from(*back > 0);
                    // Committed entries are never replaced.
                    let after = model.last().saturating_sub(*back).max(self.commit);
                    let indexes = after + 1..=after + count;
                    let entries = indexes.map(|index| entry(index, self.term, *bytes));
                    let entries: Vec<Entry> = entries.collect();
                    model.append(&entries);
                    self.possible.push(model);
                    log.append(&entries)?;
                }
                Step::Sync => {
                    log.sync()?;
                    self.possible = vec![model];
                }
                Step::Commit => {
                    log.sync()?;
                    self.commit = model.last();
                    self.possible = vec![model];
                    log.set_commit(self.commit);
                }
                Step::Compact => log.compact(self.commit)?,
                Step::BeginAfter => {
                    let last = EntryId {
                        index: model.last() + 5,
                        term: self.term,
                    };
                    let fresh = Model {
                        before: last,
                        entries: BTreeMap::new(),
                    };
                    self.possible.push(fresh.clone());
                    log.begin_after(last)?;
                    self.commit = last.index;
                    self.possible = vec![fresh];
                }
                Step::Restart => {
                    drop(log);
                    log = self.open()?;
                }
            }
        }
        Ok(())
    }
}

proptest! {
    #![proptest_config(ProptestConfig {
        cases: 400,
        failure_persistence: None,
        ..ProptestConfig::default()
    })]

    /// The disk fails at some operation and then loses power; this happens twice. All synced
    /// entries must survive, and a prefix of the unsynced entries may survive.
    #[test]
    fn synced_entries_survive_a_crash_at_any_step(
        lives in prop::collection::vec((steps(), 0..60_u64), 2),
        fates in prop::collection::vec(any::<bool>(), 1..40),
    ) {
        let mut run = Run {
            directory: SimulatedDirectory::new(),
            possible: vec![Model::default()],
            commit: 0,
            term: 1,
        };
        let mut fates = fates.into_iter().cycle();
        for (steps, operations) in lives {
            run.directory.fail_after(operations);
            match run.play(&steps) {
                Ok(()) | Err(LogError::Io { .. } | LogError::FailedBefore(_)) => {}
                Err(error) => panic!("{error}"),
            }
            let mut choose = || fates.next().unwrap_or(true);
            run.directory = run.directory.after_crash(Fate::Chosen(&mut choose));
        }
        run.open().expect("a crash never damages the log");
    }
}

/// Uses a real directory, because preparing space writes zeros only in real files.
#[test]
fn preparing_space_overwrites_no_frame_and_extends_no_file() {
    let place = tempfile::tempdir().expect("a directory");
    let directory = crate::disk::RealDirectory::open(place.path()).expect("the directory exists");
    let settings = WalSettings {
        segment_bytes: 700_001,
        ..WalSettings::default()
    };
    let mut index = 0;
    for _ in 0..5 {
        let mut log = Wal::open(directory.clone(), settings).expect("nothing is damaged");
        assert_eq!(log.reader().last_index(), index);
        // The large frame ends after the prepared space.
        for size in [10, 300_000, 10, 20_000, 20_000] {
            index += 1;
            log.append(&[entry(index, 1, size)])
                .expect("the entry is next");
            log.sync().expect("the disk works");
            let length = log.segment.file.length().expect("the disk works");
            assert_eq!(length, settings.segment_bytes);
        }
        assert!(log.segment.prepared >= log.segment.end);
    }
}
