//! The page's program as real processes, in scenarios that are too slow for its `lesson.rs`.

mod durable;
#[allow(dead_code, unreachable_pub)]
#[path = "../../src/main.rs"]
mod program;

use std::io::{self, Write};
use std::net::TcpListener;
use std::{fs, thread};

use durable::Data;
use harness::free_address;
use harness::poll::blocking::eventually;
use lesson::processes::{Node, Program};

const SMALL: Program = Program(env!("CARGO_BIN_EXE_ch11-small"));

/// Removes a member, and returns the output of the attempt that had a definite outcome.
fn remove(via: &Node, id: usize) -> String {
    eventually(
        || match SMALL.run(&["remove", &via.address, &id.to_string()]) {
            (3, text) => Err(text),
            (_, text) => Ok(text),
        },
    )
}

#[test]
fn a_damaged_file_is_reported_and_left_as_it_is() {
    let data = Data::new();
    SMALL.add(&data.bootstrap(), 5);
    let good = fs::read(data.file(1)).expect("a file");
    for place in 0..good.len() {
        let mut changed = good.clone();
        changed[place] ^= 1;
        assert_eq!(program::record::unseal(&changed), None, "byte {place}");
        assert_eq!(
            program::record::unseal(&good[..place]),
            None,
            "{place} bytes"
        );
    }
    for bad in [
        vec![],
        vec![0; 8],
        good[1..].to_vec(),
        [&good[..], b"x"].concat(),
    ] {
        fs::write(data.file(1), &bad).expect("a file");
        let (code, text) = SMALL.run(&["restart", &data.of(1)]);
        assert!(code == 1 && text.contains("node is damaged"), "{text}");
        assert_eq!(fs::read(data.file(1)).expect("a file"), bad);
    }
}

#[test]
fn a_node_that_cannot_write_stops_without_acknowledging() {
    let data = Data::new();
    let mut one = data.bootstrap();
    SMALL.add(&one, 5);
    let temporary = data.file(1).with_extension("new");
    fs::create_dir(&temporary).expect("a free name");
    assert!(!SMALL.try_add(&one.address, 7));
    assert_eq!(one.exit_code(), Some(1));
    // This is what a kill in the middle of a write leaves behind.
    fs::remove_dir(&temporary).expect("an empty directory");
    fs::write(&temporary, "half a record").expect("a free name");
    assert_eq!(SMALL.sum(&data.restart(1)), 5);
}

#[test]
fn the_leader_can_leave_and_come_back_with_its_file() {
    let data = Data::new();
    let mut nodes = data.cluster(3);
    let leader = SMALL.leader(&nodes);
    remove(&nodes[(leader + 1) % 3], leader + 1);
    drop(nodes.remove(leader));
    let others: Vec<_> = (1..=3).filter(|id| *id != leader + 1).collect();
    SMALL.until(&nodes[0], &format!("voters {others:?}"));
    SMALL.add(&nodes[0], 5);
    let back = SMALL.join(&["restart", &data.of(leader + 1), "--via", &nodes[0].address]);
    SMALL.until(&back, "sum 5, voters [1, 2, 3]");
}

#[test]
fn a_node_that_has_lost_its_file_cannot_use_its_id_again() {
    let data = Data::new();
    let mut nodes = data.cluster(3);
    let address = nodes.remove(2).address.clone();
    let (directory, via) = (data.of(3), &nodes[0].address);
    fs::remove_dir_all(&directory).expect("a directory");
    let (code, text) = SMALL.run(&["join", &address, &directory, "--id", "3", "--via", via]);
    assert!(code == 1 && text.contains("id 3 is taken"), "{text}");
    // The refused node has stored an identity, which must not let it in.
    let (code, text) = SMALL.run(&["restart", &directory]);
    assert!(code == 1 && text.contains("pass --via"), "{text}");
    remove(&nodes[0], 3);
    let (code, text) = SMALL.run(&["restart", &directory, "--via", via]);
    assert!(code == 1 && text.contains("id 3 is taken"), "{text}");
    let four = SMALL.join(&[
        "join",
        &free_address(),
        &data.of(4),
        "--id",
        "4",
        "--via",
        via,
    ]);
    SMALL.until(&four, "voters [1, 2, 4]");
}

#[test]
fn a_refused_node_is_told_how_to_try_again() {
    let data = Data::new();
    let mut nodes = data.cluster(3);
    let address = nodes.remove(2).address.clone();
    SMALL.sum(&nodes[0]);
    let (directory, via) = (data.of(4), &nodes[0].address);
    let join = ["join", &address, &directory, "--id", "4", "--via", via];
    let (_, refusal) = SMALL.run(&join);
    assert!(refusal.contains("belongs to node 3"), "{refusal}");
    assert!(refusal.contains("delete its directory"), "{refusal}");
    fs::remove_dir_all(&directory).expect("a directory");
    // The removal frees the address.
    remove(&nodes[0], 3);
    SMALL.until(&SMALL.join(&join), "voters [1, 2, 4]");
}

/// Loses the answer to one request, and refuses the others as a member would that has yet to learn
/// of a removal. Returns its address.
fn outdated_member() -> String {
    let listener = TcpListener::bind("127.0.0.1:0").expect("a free port");
    let address = listener.local_addr().expect("an address").to_string();
    let refusal = program::protocol::Response::Refused("that still belongs to node 3".into());
    let refusal = program::wire::encode(&refusal).expect("a small value");
    let length = u32::try_from(refusal.len()).expect("a small value");
    let frame = [&length.to_le_bytes()[..], &refusal].concat();
    thread::spawn(move || {
        for mut stream in listener.incoming().flatten().skip(1) {
            stream.write_all(&frame).expect("an open connection");
            // Closing with the request unread could discard the answer.
            _ = io::copy(&mut stream, &mut io::sink());
        }
    });
    address
}

#[test]
fn a_refusal_after_an_unknown_outcome_does_not_advise_deleting() {
    let data = Data::new();
    let (address, directory, via) = (free_address(), data.of(4), outdated_member());
    let (_, first) = SMALL.run(&["join", &address, &directory, "--id", "4", "--via", &via]);
    assert!(first.contains("no answer"), "{first}");
    // This process cannot know what became of the first one's requests.
    let (_, again) = SMALL.run(&["restart", &directory, "--via", &via]);
    for text in [first, again] {
        assert!(text.contains("belongs to node 3"), "{text}");
        assert!(text.contains("Keep") && !text.contains("delete"), "{text}");
    }
}

#[test]
fn the_last_member_does_not_wait_for_one_that_has_left() {
    let data = Data::new();
    let nodes = data.cluster(2);
    remove(&nodes[0], 2);
    drop(nodes);
    let one = data.restart(1);
    assert_eq!(SMALL.sum(&one), 0);
    assert!(remove(&one, 1).contains("the last member cannot leave"));
}

/// The failure that the chapter demonstrates.
#[test]
fn removing_a_live_member_while_another_is_down_stops_the_cluster() {
    let data = Data::new();
    let mut nodes = data.cluster(3);
    drop(nodes.remove(2));
    SMALL.sum(&nodes[0]);
    let leader = SMALL.leader(&nodes);
    remove(&nodes[leader], 2 - leader);
    SMALL.until(&nodes[leader], "candidate");
    // Nothing is lost: the cluster continues when the missing node is back.
    let _three = data.restart(3);
    assert_eq!(SMALL.sum(&nodes[leader]), 0);
}
