//! What `cargo run -p ch07-detour-change-state-machine -- --seed 1` prints.
//!
//! In all but the last part of the story, one thread delivers the messages in an order that depends
//! only on the seed. The last part has a thread for each node and prints only what is the same in
//! every run.

use std::io::Write;
use std::time::Duration;

use ch01_single_node_cluster::Result;
use ch02_single_node_proposals::CommandList;
use ch05_two_node_cluster::by_hand::ByHand;
use ch05_two_node_cluster::{Clock, Member, Network, Outcome, PATIENCE, Proposal, Replica};
use ch06_two_node_snapshot::{Node, StateMachine};
use raft_kernel::{Change, ConfChange, MessageBody, NodeId, Role, Storage};
use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};

use crate::{Answers, Paced, Pipeline, Sum, WINDOW};

type Adder = Paced<Sum>;

/// The length of a tick when the nodes run in threads.
const TICK: Duration = Duration::from_millis(1);

/// The number of proposals made before node 3 joins, and again after it has joined.
const HALF: usize = 5_000;

/// The compaction intervals of nodes 1, 2 and 3 in the run with threads, in entries. Node 3 never
/// reaches its interval of a million entries, so any snapshot it has must come from the leader.
const PACES: [u64; 3] = [100, 37, 1_000_000];

/// The upper limit for the proposed numbers. The limit keeps the printed sums short.
const LARGEST: u64 = 999_999;

/// Shows the new state machine, and how each node keeps its own log short.
pub fn tell(seed: u64, out: &mut dyn Write) -> Result<()> {
    compare_snapshots(out)?;
    two_paces(seed, out)?;
    price_of_a_pace(seed, out)?;
    writeln!(out)?;
    tell_threads(seed, out)
}

/// Compares the snapshots of both state machines after the same number of commands.
fn compare_snapshots(out: &mut dyn Write) -> Result<()> {
    writeln!(out, "The size of a snapshot after a thousand commands:")?;
    writeln!(
        out,
        "  the list  {:>4} bytes",
        snapshot_size::<CommandList>(&7)?
    )?;
    writeln!(out, "  the sum   {:>4} bytes", snapshot_size::<Sum>(&7)?)?;
    Ok(())
}

/// The size of a snapshot in bytes after a command was applied a thousand times.
fn snapshot_size<M: StateMachine>(command: &M::Command) -> Result<usize> {
    let mut machine = M::default();
    let command = M::encode(command);
    for _ in 0..1000 {
        machine.apply(&command)?;
    }
    Ok(machine.snapshot().len())
}

/// Two nodes apply the same entries, but compact their logs at different indexes.
fn two_paces(seed: u64, out: &mut dyn Write) -> Result<()> {
    writeln!(
        out,
        "\nNode 1 compacts its log after every 5 entries, node 2 after every 3:"
    )?;
    writeln!(out, "  number  index  log of node 1  log of node 2")?;
    let mut nodes = leading(seed, &[(1, 5), (2, 3)])?;
    for number in 1..=10 {
        let ticket = nodes.propose(1, Proposal::Command(number))?;
        nodes.settle(|_| Ok(()))?;
        let Some(Outcome::Applied { index }) = ticket.outcome() else {
            return Err(format!("{number} was not applied").into());
        };
        let (one, two) = (log_range(nodes.node(1))?, log_range(nodes.node(2))?);
        writeln!(out, "  {number:>6}  {index:>5}  {one:<13}  {two}")?;
    }
    for id in [1, 2] {
        writeln!(out, "  node {id}: {}", nodes.node(id).node().machine())?;
    }
    Ok(())
}

/// Compares four compaction intervals: how long the log grows, and how many snapshots are sent.
fn price_of_a_pace(seed: u64, out: &mut dyn Write) -> Result<()> {
    writeln!(
        out,
        "\nA thousand numbers, while node 3 loses about one message in ten:"
    )?;
    writeln!(out, "  compact every  longest log  snapshots sent")?;
    for pace in [1, 10, 100, 10_000] {
        let Price { longest, snapshots } = price(seed, pace)?;
        writeln!(out, "  {pace:>13}  {longest:>11}  {snapshots:>14}")?;
    }
    Ok(())
}

struct Price {
    /// The greatest length that node 1's log reached, in entries.
    longest: usize,
    /// The number of snapshots that were sent.
    snapshots: usize,
}

fn price(seed: u64, pace: u64) -> Result<Price> {
    let mut random = StdRng::seed_from_u64(seed);
    let mut nodes = leading(seed, &[(1, pace), (2, pace), (3, pace)])?;
    let (mut longest, mut snapshots) = (0, 0);
    for number in 0..1000 {
        for id in [1, 2, 3] {
            nodes.tick(id)?;
        }
        drop(nodes.propose(1, Proposal::Command(number))?);
        while let Some(message) = nodes.next_message()? {
            if matches!(message.body, MessageBody::InstallSnapshot { .. }) {
                snapshots += 1;
            }
            let is_lost = message.to == 3 && random.random_bool(0.1);
            if !is_lost {
                nodes.deliver(message)?;
            }
            longest = longest.max(nodes.node(1).node().storage().len());
        }
    }
    Ok(Price { longest, snapshots })
}

/// Runs a thread for each node. Two nodes add ten thousand numbers, and a third node joins.
pub fn tell_threads(seed: u64, out: &mut dyn Write) -> Result<()> {
    let mut random = StdRng::seed_from_u64(seed);
    let (network, clock) = (Network::default(), Clock::start(TICK));
    let start = |node, pace| -> Result<_> {
        let node = Adder::new(node, pace)?;
        Ok(Member::start(node, &network, &clock))
    };
    let one = start(Node::found(1, &[1], seed)?, PACES[0])?;
    let two = start(Node::join(2, seed)?, PACES[1])?;
    one.insist(&Proposal::Change(add(2)))?;
    two.wait_until("it knows the leader", |node| leader(node) == Some(1))?;

    // The proposer adds up the accepted numbers itself, without asking any node.
    let mut count = 0;
    let members = [&one, &two];
    let mut pipeline = Pipeline::new(&members, |number: &u64| count += number);
    let mut next = || (random.random_range(1..=2), random.random_range(0..=LARGEST));
    for (to, number) in std::iter::repeat_with(&mut next).take(HALF) {
        pipeline.propose(to, number)?;
    }
    let three = start(Node::join(3, seed)?, PACES[2])?;
    let joins = one.propose(Proposal::Change(add(3)));
    for (to, number) in std::iter::repeat_with(&mut next).take(HALF) {
        pipeline.propose(to, number)?;
    }
    let answers = pipeline.finish()?;

    tell_answers(&answers, count, out)?;
    let last = match joins.wait(PATIENCE) {
        Some(Outcome::Applied { index }) => answers.last.max(index),
        other => return Err(format!("node 3 could not join: {other:?}").into()),
    };
    let members = [one, two, three];
    for member in &members {
        member.wait_until("all is applied", move |node| node.status().applied >= last)?;
    }
    for (member, pace) in members.into_iter().zip(PACES) {
        tell_end(&member.stop()?, pace, out)?;
    }
    Ok(())
}

fn tell_answers(answers: &Answers, count: u64, out: &mut dyn Write) -> Result<()> {
    let Answers {
        accepted,
        retried,
        unknown,
        ..
    } = answers;
    writeln!(
        out,
        "With a thread for each node: {} random numbers are proposed to nodes 1\n\
         and 2, with at most {WINDOW} unanswered. After half of them, node 3 joins.",
        2 * HALF
    )?;
    writeln!(out, "  accepted   {accepted:>10}")?;
    writeln!(out, "  unknown    {unknown:>10}")?;
    writeln!(
        out,
        "  retried    {retried:>10}   node 2 dropped them and named the leader"
    )?;
    writeln!(out, "  their sum  {count:>10}   according to the proposer")?;
    Ok(())
}

/// Prints the node's sum, and where its last snapshot came from. Does not print the length of the
/// log, which depends on the timing of the threads.
fn tell_end(node: &Adder, pace: u64, out: &mut dyn Write) -> Result<()> {
    let (status, storage) = (node.status(), node.node().storage());
    let snapshot = storage.snapshot()?.index;
    let how = if snapshot == 0 || status.applied - snapshot >= pace {
        return Err(format!("the last snapshot of this node is too old\n{node}").into());
    } else if status.id == 3 {
        "started from a snapshot that the leader sent".to_owned()
    } else {
        format!("fewer than {pace} entries since its last snapshot")
    };
    let total = node.node().machine().total();
    writeln!(out, "  node {}     {total:>10}   {how}", status.id)?;
    Ok(())
}

/// A cluster without threads, with node 1 as the leader. `paces` lists each node's id and the
/// number of entries after which it compacts its log.
fn leading(seed: u64, paces: &[(NodeId, u64)]) -> Result<ByHand<Adder>> {
    let voters: Vec<NodeId> = paces.iter().map(|(id, _)| *id).collect();
    let mut nodes = ByHand::default();
    for (id, pace) in paces {
        nodes.add(Adder::new(Node::found(*id, &voters, seed)?, *pace)?);
    }
    while nodes.node(1).status().soft_state.role != Role::Leader {
        nodes.tick(1)?;
        nodes.settle(|_| Ok(()))?;
    }
    Ok(nodes)
}

/// The indexes in the node's log, such as `6 to 9`.
fn log_range(node: &Adder) -> Result<String> {
    let storage = node.node().storage();
    let (first, last) = (storage.first_index()?, storage.last_index()?);
    Ok(match last.checked_sub(first) {
        None => "empty".to_owned(),
        Some(0) => first.to_string(),
        Some(_) => format!("{first} to {last}"),
    })
}

fn leader(node: &Adder) -> Option<NodeId> {
    node.status().soft_state.leader
}

fn add(id: NodeId) -> ConfChange {
    ConfChange::single(Change::AddVoter(id))
}
