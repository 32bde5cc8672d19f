//! The claims of sitting 11a. `cargo exercise test 11a` checks them on your own crate.

// The program is compiled against wrappers, which fail a check if it breaks a rule of the loop.
// The rules are in `tools/test/lesson/src`; "persist, then send", for example, in `cluster.rs`.
extern crate lesson as raft_kernel;
extern crate lesson_std as std;
extern crate lesson_tokio as tokio;

#[allow(dead_code, unreachable_pub)]
#[path = "../src/main.rs"]
mod program;

// A call such as `replication::…` leads to one of these files, which has its scenario.
#[path = "../../../../10-separate-processes/tests/checks/clients.rs"]
mod clients;
#[path = "../../../../10-separate-processes/tests/checks/hazards.rs"]
mod hazards;
#[path = "../../../../10-separate-processes/tests/checks/joining.rs"]
mod joining;
#[path = "../../../../10-separate-processes/tests/checks/network_node.rs"]
mod network_node;
#[path = "../../../tests/checks/persistence.rs"]
mod persistence;
#[path = "../../../../05-two-node-cluster/tests/checks/replication.rs"]
mod replication;
#[path = "../../../../06-two-node-snapshot/tests/checks/snapshots.rs"]
mod snapshots;
#[path = "../../../../10-separate-processes/tests/checks/transport.rs"]
mod transport;

use harness::free_address;
use hazards::member;
use lesson::processes::Program;
use lesson::{Cluster, Entry, HardState, MemoryStorage, Result, Snapshot, claim, ensure};
use lesson_std::power;
use network_node::Tested;
use persistence::Home;
use program::directory::Directory;
use program::protocol::Member;
use program::{record, wire};
use std::fs;

const PROGRAM: Program = Program(env!("CARGO_BIN_EXE_ch11a-small"));

/// The program cannot read its file yet.
fn read_back(home: &Home) -> Result<MemoryStorage> {
    let bytes = fs::read(home.file())?;
    let (payload, _) = record::unseal(&bytes).ok_or("its file is not a valid record.")?;
    let contents: (Member, Snapshot, Vec<Entry>, HardState) = wire::decode(payload)?;
    let (_, snapshot, entries, hard_state) = contents;
    let storage = MemoryStorage::from_snapshot(snapshot);
    storage.append(&entries)?;
    storage.set_hard_state(hard_state);
    Ok(storage)
}

#[test]
fn an_interrupted_write_leaves_the_old_file_or_the_new_one() {
    claim("11a A file that is replaced", || {
        for calls in 0.. {
            let home = Home::new()?;
            let directory = Directory::create(home.data().as_ref())?;
            directory.replace(b"old")?;
            let (_, failed) = power::with_failure(calls, || directory.replace(b"new"));
            let left = fs::read(home.file())?;
            let Some(call) = failed else {
                let durable = power::durable(home.data().as_ref())?;
                ensure!(
                    durable.values().any(|it| it == b"new") && left == b"new",
                    "A power failure can undo `replace`. Does it sync the file and the directories?"
                );
                break;
            };
            ensure!(
                left == b"old" || left == b"new",
                "If `replace` ends at a {call}, the file is neither the old one nor the new one."
            );
        }
        Ok(())
    });
}

#[test]
fn a_record_reveals_any_changed_or_missing_byte() {
    claim("11a What is in the file", || {
        let good = record::seal(b"payload")?;
        ensure!(
            record::unseal(&good) == Some((b"payload", b"")),
            "`unseal` should return the payload that `seal` was given."
        );
        for place in 0..good.len() {
            let mut changed = good.clone();
            changed[place] ^= 1;
            ensure!(
                record::unseal(&changed).is_none() && record::unseal(&good[..place]).is_none(),
                "`unseal` accepts a record that is changed or cut off at byte {place}."
            );
        }
        ensure!(
            record::unseal(&[0; 8]).is_none(),
            "Eight zeros pass as a record. The checksum must cover the length."
        );
        Ok(())
    });
}

#[test]
fn a_promise_is_durable_before_it_is_sent() {
    // The cluster compares each message with what a power failure would leave of its sender.
    claim("11a The disk", || {
        let mut cluster = Cluster::<Tested>::new(3)?;
        cluster.propose(1, 1..=12)?;
        cluster.elect(2)
    });
}

#[test]
fn a_node_stops_if_a_write_or_a_sync_fails() {
    power::stays_on(persistence::failing_disks);
}

#[test]
fn the_earlier_claims_still_hold() {
    lesson::covers_all_before("11a");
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
}
