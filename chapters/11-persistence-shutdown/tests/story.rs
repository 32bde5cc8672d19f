//! A node comes back from its file, unless the file is damaged or in use.
//! Watch one story with `cargo test -q --test story NAME -- --nocapture`.

#[allow(dead_code, unreachable_pub)]
#[path = "../src/main.rs"]
mod program;

use std::fs;
use std::path::Path;

use program::protocol::{Member, Request};
use program::{Result, disk::Disk, node::Node};
use tempfile::tempdir;
use tokio::sync::oneshot;

/// A new node elects itself, and adds 5 and 7. Dropping it saves nothing, like `kill -9`.
fn add_5_and_7(directory: &Path) -> Result<Node> {
    let member = Member {
        id: 1,
        address: "127.0.0.1:0".parse()?,
        incarnation: 1,
    };
    let mut node = Node::new(Disk::create(directory, member)?)?;
    node.bootstrap()?;
    elect(&mut node)?;
    for number in [5, 7] {
        node.handle(Request::Add(number), oneshot::channel().0)?;
        node.settle()?;
    }
    println!("{}", node.status());
    Ok(node)
}

/// Lets the longest election timeout pass.
fn elect(node: &mut Node) -> Result<()> {
    for _ in 0..20 {
        node.settle()?;
        node.tick()?;
    }
    node.settle()
}

#[test]
fn a_restarted_node_has_its_sum_and_its_term() -> Result<()> {
    let data = tempdir()?;
    let directory = data.path().join("one");
    drop(add_5_and_7(&directory)?);

    println!("The node is killed, starts from its file, and holds an election.");
    let mut node = Node::new(Disk::open(&directory)?)?;
    elect(&mut node)?;
    println!("{}", node.status());
    assert_eq!(node.status(), "node 1: leader, term 3, sum 12, voters [1]");
    Ok(())
}

#[test]
fn a_node_does_not_start_from_a_damaged_file() -> Result<()> {
    let data = tempdir()?;
    let directory = data.path().join("one");
    drop(add_5_and_7(&directory)?);

    let file = directory.join("node");
    let mut bytes = fs::read(&file)?;
    println!("One bit of the file's {} bytes flips.", bytes.len());
    bytes[8] ^= 2;
    fs::write(&file, &bytes)?;

    let error = Disk::open(&directory).err().expect("a refusal");
    println!("The restart fails: {error}");
    assert!(error.to_string().ends_with("node is damaged"));
    assert_eq!(fs::read(&file)?, bytes);
    Ok(())
}

#[test]
fn a_running_node_keeps_its_directory_to_itself() -> Result<()> {
    let data = tempdir()?;
    let directory = data.path().join("one");
    let _running = add_5_and_7(&directory)?;

    let error = Disk::open(&directory).err().expect("a refusal");
    println!("A second start fails: {error}");
    assert!(error.to_string().contains("is its node running?"));
    Ok(())
}
