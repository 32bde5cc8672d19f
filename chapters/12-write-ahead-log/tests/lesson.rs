//! The claims of chapter 12. `cargo exercise test 12` checks them on your own crate.

// The program is compiled against wrappers, which fail a check if it breaks a rule of the loop.
// The rules are in `tools/test/lesson/src`; "persist, then send", for example, in `cluster.rs`.
extern crate lesson as raft_kernel;
extern crate lesson_std as std;
extern crate lesson_tokio as tokio;

#[allow(dead_code, unreachable_pub)]
#[path = "../src/main.rs"]
mod program;

// A call such as `replication::…` leads to one of these files, which has its scenario.
#[path = "../../10-separate-processes/tests/checks/clients.rs"]
mod clients;
#[path = "../../11-persistence-shutdown/tests/checks/first_starts.rs"]
mod first_starts;
#[path = "../../10-separate-processes/tests/checks/hazards.rs"]
mod hazards;
#[path = "../../10-separate-processes/tests/checks/joining.rs"]
mod joining;
#[path = "../../11-persistence-shutdown/tests/checks/leaving.rs"]
mod leaving;
#[path = "../../10-separate-processes/tests/checks/network_node.rs"]
mod network_node;
#[path = "../../11-persistence-shutdown/tests/checks/persistence.rs"]
mod persistence;
#[path = "../../05-two-node-cluster/tests/checks/replication.rs"]
mod replication;
#[path = "../../11-persistence-shutdown/tests/checks/restarting.rs"]
mod restarting;
#[path = "../../08-running-cluster/tests/checks/restarts.rs"]
mod restarts;
#[path = "../../06-two-node-snapshot/tests/checks/snapshots.rs"]
mod snapshots;
#[path = "../../10-separate-processes/tests/checks/transport.rs"]
mod transport;

use harness::free_address;
use hazards::member;
use lesson::processes::Program;
use lesson::{
    Cluster, ConfState, Config, Entry, HardState, Index, MemoryStorage, Payload, RawNode, Result,
    Storage, claim, ensure, violation,
};
use lesson_std::power;
use network_node::Tested;
use persistence::Home;
use program::directory::Directory;
use program::disk::Disk;
use program::log::{End, scan};
use program::{contents, record, wire};
use restarting::read_back;
use std::fs;
use std::path::Path;

const PROGRAM: Program = Program(env!("CARGO_BIN_EXE_ch12-small"));

/// Every test begins with this, because a cluster shows only that data was lost, and not which
/// section's code has lost it.
fn prerequisites() {
    lesson::given(|| power::stays_on(check_the_disk_alone));
}

/// Checks a claim that is not about syncs.
fn claim_with_power_on(section: &'static str, check: impl FnOnce() -> Result) {
    power::stays_on(|| claim(section, check));
}

/// Tests the disk from the bottom up, without a node.
fn check_the_disk_alone() {
    claim("11a A file that is replaced", || {
        let home = Home::new()?;
        Directory::create(home.data().as_ref())?.replace(b"new")?;
        ensure!(
            is_durable(&home)? && fs::read(home.file())? == b"new",
            "A power failure can undo `replace`. Does it write all bytes, and sync the directory?"
        );
        Ok(())
    });
    claim("11a What is in the file", || {
        let bytes = [record::seal(b"payload")?, b"rest".to_vec()].concat();
        ensure!(
            record::unseal(&bytes) == Some((b"payload", b"rest")),
            "`unseal` should return a record's payload, and the bytes after the record."
        );
        Ok(())
    });
    claim("12 A write", appends_around_a_snapshot);
}

fn failing_appends() -> Result {
    for calls in 0.. {
        let home = Home::new()?;
        let mut disk = Disk::create(home.data().as_ref(), member(1))?;
        let checkpoint = fs::read(home.file())?;
        let (result, call) = power::with_failure(calls, || save(&mut disk, 1, 8));
        ensure!(
            fs::read(home.file())?.starts_with(&checkpoint),
            "`save` overwrites the checkpoint instead of appending to it."
        );
        let Some(call) = call else { break };
        ensure!(
            result.is_err(),
            "A {call} has failed, but `save` reports success."
        );
    }
    Ok(())
}

fn appends_around_a_snapshot() -> Result {
    let home = Home::new()?;
    let mut disk = Disk::create(home.data().as_ref(), member(1))?;
    ensure!(
        record::unseal(&fs::read(home.file())?).is_some(),
        "A new log should begin with a valid record."
    );
    for index in 1..=4 {
        if index == 3 {
            disk.storage
                .create_snapshot(2, ConfState::default(), vec![1])?;
            disk.storage.compact(2)?;
        }
        let before = fs::read(home.file())?;
        let entry = save(&mut disk, index, 8)?;
        let file = fs::read(home.file())?;
        ensure!(
            file != before,
            "`save` does not write entry {index} to the current file."
        );
        ensure!(
            index != 1 || file.starts_with(&before),
            "`save` overwrites the checkpoint instead of appending to it."
        );
        ensure!(
            is_durable(&home)?,
            "`save` returns before its record is synced. Does `Log::append` call `sync_data`?"
        );
        ensure!(
            index != 3 || !file.starts_with(&before),
            "After a snapshot, `save` should start a new log."
        );
        let written = file.strip_prefix(before.as_slice()).unwrap_or(&file);
        if let Err(why) = reopen(&file, &disk.storage) {
            check_record(written, &entry, &disk.storage)?;
            violation("12 What a torn write leaves behind", why);
        }
    }
    save(&mut disk, 5, 2 << 20).map_err(|why| format!("`save` cannot append 2 MiB: {why}"))?;
    if let Err(why) = reopen(&fs::read(home.file())?, &disk.storage) {
        violation("12 What a torn write leaves behind", why);
    }
    Ok(())
}

fn is_durable(home: &Home) -> Result<bool> {
    let durable = power::durable(home.data().as_ref())?;
    Ok(durable.get(Path::new("node")) == Some(&fs::read(home.file())?))
}

/// Saves a command of `size` bytes, as the loop would. Every other one begins a new term.
fn save(disk: &mut Disk, index: Index, size: usize) -> Result<Entry> {
    let term = index.div_ceil(2);
    let entry = Entry {
        term,
        index,
        payload: Payload::Command(vec![1; size].into()),
    };
    let hard_state = HardState {
        term,
        vote: Some(1),
        commit: 2 * (term - 1),
    };
    let mut ready = RawNode::new(&Config::new(1), MemoryStorage::new())?.ready()?;
    ready.append.entries = vec![entry.clone()].into();
    ready.append.hard_state = (hard_state != disk.storage.hard_state()).then_some(hard_state);
    ready.append.must_sync = true;
    disk.storage.append(&ready.append.entries)?;
    disk.storage.set_hard_state(hard_state);
    disk.save(&ready)?;
    Ok(entry)
}

fn summary(storage: &MemoryStorage) -> Result<String> {
    let (last, hard_state) = (storage.last_index()?, storage.hard_state());
    Ok(format!("a log up to entry {last} and {hard_state:?}"))
}

/// Checks that `Disk::open` finds in `file` what was saved.
fn reopen(file: &[u8], saved: &MemoryStorage) -> Result {
    let home = Home::with_file(file)?;
    let disk = Disk::open(home.data().as_ref())
        .map_err(|why| format!("`Disk::open` refuses an intact log: {why}"))?;
    let (saved, found) = (summary(saved)?, summary(&disk.storage)?);
    ensure!(
        saved == found,
        "The file holds {saved}, but `Disk::open` finds {found}."
    );
    Ok(())
}

/// Fails if the fault is in what was written, and not in the code that reads the log.
fn check_record(written: &[u8], entry: &Entry, saved: &MemoryStorage) -> Result {
    let encoded = contents::encode(member(1), saved)?;
    let (_, decoded) = contents::decode(&encoded)?;
    restarting::check_decoding(&encoded, &decoded)?;
    if summary(&decoded)? != summary(saved)? {
        violation(
            "11a The disk",
            "`contents` loses entries or the hard state.",
        );
    }
    let (payload, _) =
        record::unseal(written).ok_or("`save` does not write a whole, valid record.")?;
    for (bytes, what) in [
        (wire::encode_stored(entry)?, "the new entries"),
        (wire::encode_stored(&saved.hard_state())?, "the hard state"),
    ] {
        ensure!(
            payload.windows(bytes.len()).any(|part| part == bytes),
            "The record that `save` writes lacks {what}."
        );
    }
    Ok(())
}

/// Lets a node add 5 and then 7. Returns its cluster, its file, and the offset of the last record.
fn log_of_twelve() -> Result<(Cluster<Tested>, Vec<u8>, usize)> {
    let mut cluster = Cluster::<Tested>::new(1)?;
    let [before, after] = files_after(&mut cluster, [5, 7])?;
    Ok((cluster, after, before.len()))
}

fn files_after<const N: usize>(
    cluster: &mut Cluster<Tested>,
    numbers: [u8; N],
) -> Result<[Vec<u8>; N]> {
    let mut files = numbers.map(|_| Vec::new());
    for (number, file) in numbers.into_iter().zip(&mut files) {
        cluster.propose(1, [number])?;
        *file = fs::read(cluster.node(1).home.file())?;
    }
    Ok(files)
}

#[test]
fn a_write_appends_a_record_and_a_snapshot_starts_a_new_log() {
    lesson::covers(&["12 A write"]);
    prerequisites();
    claim_with_power_on("12 A write", || {
        let files = files_after(&mut Cluster::new(1)?, [1; 25])?;
        let new_logs = files
            .windows(2)
            .filter(|pair| !pair[1].starts_with(&pair[0]))
            .count();
        ensure!(
            new_logs == 2,
            "25 commands lead to two snapshots, so the file should be replaced twice, not {new_logs} times."
        );
        Ok(())
    });
}

#[test]
fn a_torn_write_is_dropped_and_later_writes_survive() {
    lesson::covers(&["12 What a torn write leaves behind"]);
    prerequisites();
    claim_with_power_on("12 What a torn write leaves behind", || {
        let (_, log, last) = log_of_twelve()?;
        ensure!(
            scan(&log).1 == End::Clean,
            "An intact log should end with `Clean`."
        );
        for cut in last + 1..log.len() {
            let mut with_zeros = log.clone();
            with_zeros[last..cut].fill(0);
            for torn in [&log[..cut], &with_zeros] {
                let end = scan(torn).1;
                ensure!(
                    torn == log || end == End::Torn(last),
                    "A write at byte {last} was torn at byte {cut}, but `scan` says {end:?}."
                );
            }
        }
        Ok(())
    });
    // The repair of a log must be durable too, so this part relies on the syncs.
    lesson::given(check_the_disk_alone);
    claim("12 What a torn write leaves behind", || {
        let (mut cluster, log, _) = log_of_twelve()?;
        let home = Home::with_file(&log[..log.len() - 9])?;
        cluster.act(1, |node| home.restart().map(|restarted| *node = restarted))?;
        cluster.elect(1)?;
        cluster.propose(1, [100])?;
        cluster.expect(1, [5, 100], "After a torn write of 7")
    });
}

#[test]
fn inspect_lists_the_records_and_a_torn_write() {
    prerequisites();
    claim_with_power_on("12 Look inside", || {
        let [first, second, third] = files_after(&mut Cluster::new(1)?, [5, 7, 9])?;
        let home = Home::with_file(&third[..third.len() - 9])?;
        let [record, torn] = [first, second].map(|file| file.len().to_string());
        PROGRAM.prints(&["inspect", &home.data()], &[&record, &torn])
    });
}

#[test]
fn damage_before_the_last_record_is_refused_and_left_as_it_is() {
    prerequisites();
    claim_with_power_on("12 What a torn write leaves behind", || {
        let (_, log, last) = log_of_twelve()?;
        for place in 0..last {
            let mut changed = log.clone();
            changed[place] ^= 1;
            restarting::is_refused(
                &changed,
                &format!("a log that is damaged at byte {place}, before a valid record"),
            )?;
        }
        let end = scan(&log[..9]).1;
        ensure!(
            end == End::Damaged(0),
            "The first record is never torn, but `scan` says {end:?}."
        );
        Ok(())
    });
}

#[test]
fn everything_that_a_node_has_promised_survives_a_power_failure() {
    restarting::covers_durability();
    prerequisites();
    check_the_disk_alone();
    restarting::power_failures();
}

#[test]
fn a_node_stops_if_a_write_or_a_sync_fails() {
    prerequisites();
    claim_with_power_on("12 A write", failing_appends);
    power::stays_on(persistence::failing_disks);
}

#[test]
fn the_sum_survives_when_all_processes_are_killed() {
    prerequisites();
    power::stays_on(restarting::kills);
}

#[test]
fn a_first_start_that_was_interrupted_can_be_completed_safely() {
    prerequisites();
    power::stays_on(first_starts::interrupted_starts);
    power::stays_on(first_starts::interrupted_joins);
}

#[test]
fn the_earlier_claims_still_hold() {
    lesson::covers_all_before("11a");
    lesson::covers(&["11a What is in the file"]);
    lesson::given(check_the_disk_alone);
    network_node::prerequisites();
    replication::all::<Tested>();
    snapshots::all::<Tested>();
    transport::all();
    clients::all();
    joining::admission();
    joining::return_addresses();
    let home = Home::new().expect("a temporary directory");
    joining::unanswered_joins(&["join", &free_address(), &home.data()]);
    hazards::amnesia();
    hazards::idle_connections();
    hazards::invalid_frames();
    restarting::files();
    restarting::directories();
    leaving::removal();
    leaving::coming_back();
}
