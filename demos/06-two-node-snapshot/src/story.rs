//! What `cargo run -p ch06-two-node-snapshot -- --seed 1` prints.
//!
//! In all parts but the last, one thread delivers the messages, so their order is the same in every
//! run. The last part has a thread for each node and prints only the results that the program has
//! explicitly waited for.

use std::io::Write;
use std::time::Duration;

use ch01_single_node_cluster::Result;
use ch02_single_node_proposals::CommandList;
use ch05_two_node_cluster::by_hand::ByHand;
use ch05_two_node_cluster::narration::describe_message;
use ch05_two_node_cluster::{Clock, Member, Network, Proposal, Replica};
use raft_kernel::{Change, ConfChange, Message, MessageBody, Role, Snapshot, Storage};

use crate::Node;

type Nodes = ByHand<Node<CommandList>>;

/// The length of a tick when the nodes run in threads.
const TICK: Duration = Duration::from_millis(1);

/// The commands that node 1 applies before and after it compacts its log.
const BEFORE: [u8; 10] = [1, 2, 3, 4, 5, 6, 7, 8, 9, 10];
const AFTER: [u8; 2] = [11, 12];

/// Shows how a new node starts from a snapshot, and how the leader resends a lost snapshot.
pub fn tell(seed: u64, out: &mut dyn Write) -> Result<()> {
    let nodes = compact(seed, out)?;
    join(nodes, seed, out)?;
    lose(seed, out)?;
    writeln!(out)?;
    tell_threads(seed, out)
}

/// Node 1 becomes the leader, applies commands, compacts its log, and applies more commands.
fn compact(seed: u64, out: &mut dyn Write) -> Result<Nodes> {
    let mut nodes = Nodes::default();
    nodes.add(Node::found(1, &[1], seed)?);
    while nodes.node(1).status().soft_state.role != Role::Leader {
        nodes.tick(1)?;
        nodes.turn()?;
    }
    for command in BEFORE {
        drop(nodes.propose(1, Proposal::Command(command))?);
    }
    nodes.turn()?;
    writeln!(
        out,
        "Node 1 leads a single-node cluster. It has applied ten commands:"
    )?;
    writeln!(out, "  {:#}", nodes.node(1))?;

    nodes.node(1).compact()?;
    writeln!(out, "\nIt takes a snapshot and compacts its log:")?;
    writeln!(out, "  {:#}", nodes.node(1))?;
    tell_snapshot(&nodes.node(1).storage().snapshot()?, out)?;

    for command in AFTER {
        drop(nodes.propose(1, Proposal::Command(command))?);
    }
    nodes.turn()?;
    writeln!(out, "\nIt applies two more commands:")?;
    writeln!(out, "  {:#}", nodes.node(1))?;
    Ok(nodes)
}

/// Node 2 joins, one message at a time.
fn join(mut nodes: Nodes, seed: u64, out: &mut dyn Write) -> Result<()> {
    writeln!(out, "\nNode 2 joins. The nodes exchange these messages:")?;
    nodes.add(Node::join(2, seed)?);
    drop(nodes.propose(1, Proposal::Change(add_node_2()))?);
    nodes.settle(|message| Ok(writeln!(out, "  {}", describe_message(message))?))?;

    writeln!(out, "\nAfterwards:")?;
    writeln!(out, "  {:#}", nodes.node(1))?;
    writeln!(out, "  {:#}", nodes.node(2))?;
    Ok(())
}

/// Repeats the join in a new cluster. This time, the first snapshot is lost in transit.
fn lose(seed: u64, out: &mut dyn Write) -> Result<()> {
    writeln!(
        out,
        "\nThe same scenario, but this time the snapshot is lost:"
    )?;
    let mut nodes = compact(seed, &mut std::io::sink())?;
    nodes.add(Node::join(2, seed)?);
    drop(nodes.propose(1, Proposal::Change(add_node_2()))?);
    while let Some(message) = nodes.next_message()? {
        writeln!(out, "  {}", describe_message(&message))?;
        if is_snapshot(&message) {
            writeln!(out, "         (lost)")?;
        } else {
            nodes.deliver(message)?;
        }
    }

    writeln!(out, "Nothing more happens until node 1's next tick:")?;
    nodes.tick(1)?;
    nodes.settle(|message| Ok(writeln!(out, "  {}", describe_message(message))?))?;
    writeln!(out, "  {:#}", nodes.node(2))?;
    Ok(())
}

/// Repeats the compaction and the join in a new cluster, with a thread for each node.
pub fn tell_threads(seed: u64, out: &mut dyn Write) -> Result<()> {
    writeln!(out, "With a thread for each node:")?;
    let (network, clock) = (Network::default(), Clock::start(TICK));
    let one = Member::start(Node::<CommandList>::found(1, &[1], seed)?, &network, &clock);
    for command in BEFORE {
        one.insist(&Proposal::Command(command))?;
    }
    let compacted = one.ask(Node::compact)??;
    writeln!(
        out,
        "  node 1 has compacted its log up to entry {compacted}"
    )?;
    for command in AFTER {
        one.insist(&Proposal::Command(command))?;
    }

    let two = Member::start(Node::<CommandList>::join(2, seed)?, &network, &clock);
    let joined = one.insist(&Proposal::Change(add_node_2()))?;
    two.wait_until("all is applied", move |node| {
        node.status().applied >= joined
    })?;
    writeln!(out, "  node 2 has applied everything up to entry {joined}")?;

    let (one, two) = (one.stop()?, two.stop()?);
    let snapshot = two.storage().snapshot()?;
    let first = two.storage().first_index()?;
    writeln!(
        out,
        "  node 2 started from a snapshot up to entry {}, so its log begins at {first}",
        snapshot.index
    )?;
    writeln!(out, "  node 1: {}", one.machine())?;
    writeln!(out, "  node 2: {}", two.machine())?;
    Ok(())
}

fn add_node_2() -> ConfChange {
    ConfChange::single(Change::AddVoter(2))
}

fn is_snapshot(message: &Message) -> bool {
    matches!(message.body, MessageBody::InstallSnapshot { .. })
}

fn tell_snapshot(snapshot: &Snapshot, out: &mut dyn Write) -> Result<()> {
    let Snapshot {
        index,
        term,
        conf_state,
        data,
    } = snapshot;
    writeln!(
        out,
        "  the snapshot covers everything up to entry {index} of term {term}"
    )?;
    writeln!(out, "    state          {} bytes", data.len())?;
    writeln!(out, "    configuration  voters {:?}", conf_state.voters)?;
    Ok(())
}
