//! What `cargo run -p ch05-two-node-cluster -- --seed 1` prints: a second node joins the first. The
//! nodes are driven by hand in the first run, and by threads in the second.

use std::io::Write;
use std::time::Duration;

use ch01_single_node_cluster::Result;
use raft_kernel::{Change, ConfChange, NodeId};

use crate::by_hand::ByHand;
use crate::narration::describe_message;
use crate::{Clock, Member, Network, Node, PATIENCE, Proposal, Replica, Ticket};

/// The clock's period. Only the speed of the program depends on it.
const PERIOD: Duration = Duration::from_millis(1);

/// Prints how a second node joins a cluster of one.
pub fn tell(seed: u64, out: &mut dyn Write) -> Result<()> {
    by_hand(seed, out)?;
    with_threads(seed, out)
}

fn add_voter(id: NodeId) -> Proposal<u8> {
    Proposal::Change(ConfChange::single(Change::AddVoter(id)))
}

fn by_hand(seed: u64, out: &mut dyn Write) -> Result<()> {
    writeln!(out, "By hand: two nodes, one message at a time.\n")?;
    let mut cluster = ByHand::default();
    cluster.add(Node::found(1, seed)?);
    cluster.turn()?;
    while cluster.node(1).status().soft_state.leader.is_none() {
        cluster.tick(1)?;
        cluster.turn()?;
    }
    for command in [10, 20, 30] {
        let _ = cluster.propose(1, Proposal::Command(command))?;
    }
    cluster.turn()?;
    cluster.add(Node::join(2, seed)?);
    for id in [1, 2] {
        writeln!(out, "{}", cluster.node(id))?;
    }

    writeln!(out, "\nPropose to node 1: node 2 becomes a voter.")?;
    let mut waiting = Some(cluster.propose(1, add_voter(2))?);
    deliver_all(&mut cluster, &mut waiting, out)?;

    writeln!(out, "\nPropose to node 1: command 40.")?;
    waiting = Some(cluster.propose(1, Proposal::Command(40))?);
    deliver_all(&mut cluster, &mut waiting, out)?;

    writeln!(out, "\nNode 2 goes offline. Propose to node 1: command 50.")?;
    let offline = cluster.remove(2).ok_or("there is no node 2")?;
    waiting = Some(cluster.propose(1, Proposal::Command(50))?);
    deliver_all(&mut cluster, &mut waiting, out)?;
    if waiting.is_some() {
        writeln!(out, "  The proposer has no answer yet.")?;
    }

    writeln!(out, "\nNode 2 comes back, and one tick passes.")?;
    cluster.add(offline);
    cluster.tick(1)?;
    deliver_all(&mut cluster, &mut waiting, out)
}

/// Delivers messages until there are none left. Prints each message and the resulting state of its
/// receiver. Also prints the proposal's outcome as soon as it is known.
fn deliver_all(
    cluster: &mut ByHand<Node>,
    waiting: &mut Option<Ticket>,
    out: &mut dyn Write,
) -> Result<()> {
    cluster.turn()?;
    tell_answer(waiting, out)?;
    while let Some(message) = cluster.next_message()? {
        let to = message.to;
        writeln!(out, "  {}", describe_message(&message))?;
        cluster.deliver(message)?;
        cluster.turn()?;
        writeln!(out, "    {}", cluster.node(to))?;
        tell_answer(waiting, out)?;
    }
    Ok(())
}

/// Prints the outcome of a proposal once it is known, and drops the ticket.
fn tell_answer(waiting: &mut Option<Ticket>, out: &mut dyn Write) -> Result<()> {
    if let Some(outcome) = waiting.as_ref().and_then(Ticket::outcome) {
        writeln!(out, "  The proposer gets its answer: {outcome}.")?;
        *waiting = None;
    }
    Ok(())
}

fn with_threads(seed: u64, out: &mut dyn Write) -> Result<()> {
    writeln!(
        out,
        "\nWith threads: the same nodes, each in a thread of its own.\n"
    )?;
    let (network, clock) = (Network::default(), Clock::start(PERIOD));
    let one = Member::start(Node::found(1, seed)?, &network, &clock);
    for command in [10, 20, 30] {
        let index = one.insist(&Proposal::Command(command))?;
        writeln!(out, "Node 1: {command} is applied as entry {index}.")?;
    }

    let two = Member::start(Node::join(2, seed)?, &network, &clock);
    let joined = one.insist(&add_voter(2))?;
    two.wait_until("it has joined", move |node| node.status().applied >= joined)?;
    writeln!(
        out,
        "Node 2 has joined and has applied all {joined} entries."
    )?;

    let ticket = two.propose(Proposal::Command(40));
    let answer = ticket.wait(PATIENCE).ok_or("node 2 does not answer")?;
    writeln!(out, "Node 2: 40 is {answer}.")?;

    let index = one.insist(&Proposal::Command(40))?;
    writeln!(out, "Node 1: 40 is applied as entry {index}.")?;
    two.wait_until("it has 40", move |node| node.status().applied >= index)?;

    for member in [one, two] {
        let (id, node) = (member.id(), member.stop()?);
        writeln!(out, "Node {id} has stopped with {}.", node.machine())?;
    }
    Ok(())
}
