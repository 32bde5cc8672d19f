//! Stories: tests that print what happens.
//! Watch one with `cargo test -q --bins NAME -- --nocapture`.

use super::cluster::Cluster;
use super::script::ALL;
use super::{Result, draw};

#[test]
fn a_lost_message() -> Result<()> {
    let mut cluster = Cluster::new(2)?;
    cluster.bootstrap()?;
    cluster.node(1)?.add_voter(2)?;
    cluster.deliver_all()?;

    println!("Propose 10, and lose the message.");
    cluster.node(1)?.propose(&10_u64.to_le_bytes())?;
    cluster.next_message()?;
    cluster.deliver_all()?;
    let log = draw::log(cluster.node(1)?.raft().storage())?;
    assert_eq!(log, "[2 t2 -] [3 t2 +node 2] [4 t2 10]?");

    println!("A tick passes.");
    cluster.node(1)?.tick()?;
    cluster.deliver_all()?;
    let log = draw::log(cluster.node(2)?.raft().storage())?;
    assert_eq!(log, "[2 t2 -] [3 t2 +node 2] [4 t2 10]");
    Ok(())
}

#[test]
fn an_election() -> Result<()> {
    let mut cluster = Cluster::of_three()?;
    cluster.time_out(1)?;
    cluster.talk(&ALL)?;
    assert_eq!(cluster.describe(1)?, "t2 leader [4 t2 -]");
    assert_eq!(cluster.describe(3)?, "t2 follower [4 t2 -]");
    Ok(())
}

#[test]
fn a_split_vote() -> Result<()> {
    // Node 3 is away, and the others time out together.
    let mut cluster = Cluster::of_three()?;
    cluster.time_out(1)?;
    cluster.time_out(2)?;
    cluster.talk(&[1, 2])?;

    // The next time, one of them is first.
    cluster.time_out(2)?;
    cluster.talk(&[1, 2])?;
    assert_eq!(cluster.describe(2)?, "t3 leader [4 t3 -]");
    Ok(())
}

#[test]
fn a_lonely_follower() -> Result<()> {
    // Node 3 is cut off, and times out twice.
    let mut cluster = Cluster::led_by_node_1()?;
    cluster.time_out(3)?;
    cluster.time_out(3)?;
    cluster.talk(&[1, 2])?;

    // It is back in time for the next heartbeat.
    cluster.tick(1)?;
    cluster.talk(&ALL)?;
    assert_eq!(cluster.describe(1)?, "t2 leader [4 t2 -]");
    Ok(())
}

#[test]
fn a_lost_leader() -> Result<()> {
    // Node 1 is cut off, but its client can still reach it.
    let mut cluster = Cluster::led_by_node_1()?;
    cluster.propose(1, 99)?;
    cluster.talk(&[2, 3])?;
    assert_eq!(cluster.describe(1)?, "t2 leader [4 t2 -] [5 t2 99]?");

    // The others time out, one after the other.
    cluster.time_out(2)?;
    cluster.talk(&[2, 3])?;
    cluster.time_out(3)?;
    cluster.talk(&[2, 3])?;
    assert_eq!(cluster.describe(3)?, "t3 leader [4 t2 -] [5 t3 -]");

    // The network heals, and both leaders send heartbeats.
    cluster.tick(1)?;
    cluster.tick(3)?;
    cluster.talk(&ALL)?;
    assert_eq!(cluster.describe(1)?, "t3 follower [4 t2 -] [5 t3 -]");
    Ok(())
}

#[test]
fn a_stale_candidate() -> Result<()> {
    // The command 10 does not reach node 3, and then node 1 is gone for good.
    let mut cluster = Cluster::led_by_node_1()?;
    cluster.propose(1, 10)?;
    cluster.talk(&[1, 2])?;

    // Node 3 tries to take its place.
    cluster.give_up_on_leader(2)?;
    cluster.time_out(3)?;
    cluster.talk(&[2, 3])?;

    // Now node 2 tries.
    cluster.time_out(2)?;
    cluster.talk(&[2, 3])?;
    let log = "[4 t2 -] [5 t2 10] [6 t3 -]";
    assert_eq!(cluster.describe(3)?, format!("t3 follower {log}"));
    Ok(())
}

#[test]
fn a_split_brain() -> Result<()> {
    // The mistake: node 1 gets another list of voters.
    let mut cluster = Cluster::new(3)?;
    cluster.node(1)?.bootstrap(&[1])?;
    cluster.node(2)?.bootstrap(&ALL)?;
    cluster.node(3)?.bootstrap(&ALL)?;
    cluster.talk(&ALL)?;

    // Its cable is plugged in late, after the first timeouts.
    cluster.time_out(1)?;
    cluster.time_out(2)?;
    cluster.talk(&[2, 3])?;

    // From now on, the network is fine, and each leader has a client.
    cluster.propose(1, 10)?;
    cluster.propose(2, 99)?;
    cluster.tick(2)?;
    cluster.talk(&ALL)?;
    assert_eq!(cluster.describe(1)?, "t2 leader [2 t2 -] [3 t2 10]");
    assert_eq!(cluster.describe(2)?, "t2 leader [4 t2 -] [5 t2 99]");
    Ok(())
}

#[test]
fn a_stopped_leader() -> Result<()> {
    let mut cluster = super::live::LiveCluster::of_three()?;
    let first = cluster.wait_for_leader()?;
    cluster.stop(first)?;
    cluster.wait_for_leader()?;

    cluster.resume(first)?;
    assert_ne!(cluster.wait_for_leader()?, first);
    Ok(())
}

#[test]
fn a_newcomer() -> Result<()> {
    let mut cluster = Cluster::new(2)?;
    cluster.bootstrap()?;
    cluster.propose(1, 10)?;
    cluster.propose(1, 20)?;
    cluster.compact(1)?;

    cluster.add_voter(1, 2)?;
    cluster.talk(&[1, 2])?;
    assert!(cluster.states_agree()?);
    Ok(())
}

#[test]
fn a_long_sleep() -> Result<()> {
    let mut cluster = Cluster::led_by_node_1()?;
    cluster.propose(1, 10)?;
    cluster.propose(1, 20)?;
    cluster.talk(&[1, 2])?;
    cluster.compact(1)?;
    assert_eq!(cluster.describe(1)?, "t2 leader [snapshot to 6]");

    // Node 3 wakes up.
    cluster.tick(1)?;
    cluster.talk_until(&ALL, "I lack your entry")?;
    cluster.tick(1)?;
    cluster.talk(&ALL)?;
    assert!(cluster.states_agree()?);
    Ok(())
}

#[test]
fn two_at_once() -> Result<()> {
    let mut cluster = Cluster::new(5)?;
    cluster.bootstrap_voters(&[1, 2, 3])?;
    cluster.time_out(1)?;
    cluster.talk(&[1, 2, 3])?;

    cluster.add_voter(1, 4)?;
    cluster.add_voter(1, 5)?;
    cluster.talk(&[1, 2, 3, 4, 5])?;
    assert_eq!(cluster.describe(5)?, "t0 follower");

    cluster.add_voter(1, 5)?;
    cluster.talk(&[1, 2, 3, 4, 5])?;
    assert_eq!(cluster.describe(5)?, cluster.describe(4)?);
    Ok(())
}

#[test]
fn a_joint_change() -> Result<()> {
    let mut cluster = Cluster::new(5)?;
    cluster.bootstrap_voters(&[1, 2, 3])?;
    cluster.time_out(1)?;
    cluster.talk(&[1, 2, 3])?;
    cluster.add_voters(1, &[4, 5])?;
    cluster.talk_until(&[1, 2], "I match")?;

    // On one side, node 1 has a client.
    cluster.propose(1, 10)?;
    cluster.tick(1)?;
    cluster.talk(&[1, 4, 5])?;

    // On the other side, node 2 stands for election.
    cluster.give_up_on_leader(3)?;
    cluster.time_out(2)?;
    cluster.talk(&[2, 3])?;
    assert!(cluster.states_agree()?);
    Ok(())
}

#[test]
fn a_quiet_day() -> Result<()> {
    let mut cluster = Cluster::led_by_node_1()?;
    cluster.propose(1, 10)?;
    cluster.talk(&ALL)?;
    assert!(cluster.states_agree()?);
    Ok(())
}

#[test]
fn a_blink() -> Result<()> {
    let mut cluster = Cluster::led_by_node_1()?;
    cluster.propose(1, 1)?;
    cluster.propose(1, 2)?;
    cluster.propose(1, 3)?;
    cluster.propose(1, 4)?;
    cluster.propose(1, 5)?;
    cluster.talk(&ALL)?;

    // Node 3 misses one command.
    cluster.propose(1, 100)?;
    cluster.talk(&[1, 2])?;
    cluster.tick(1)?;
    cluster.talk(&ALL)?;
    assert!(cluster.states_agree()?);
    Ok(())
}

#[test]
fn a_crashed_voter() -> Result<()> {
    let mut cluster = Cluster::of_three()?;
    cluster.time_out(1)?;
    cluster.talk_until(&[1, 2], "You have my vote")?;
    cluster.crash(2)?;

    cluster.time_out(3)?;
    cluster.talk(&[2, 3])?;
    assert_eq!(cluster.describe(3)?, "t2 follower");
    Ok(())
}

#[test]
fn figure_8() -> Result<()> {
    // Node 1 accepts the 10, but cannot pass it on.
    let mut cluster = Cluster::led_by_node_1()?;
    cluster.propose(1, 10)?;
    cluster.crash(1)?;
    assert_eq!(cluster.describe(1)?, "t2 follower [4 t2 -] [5 t2 10]?");

    // Node 3 wins term 3, and gets no further.
    cluster.give_up_on_leader(2)?;
    cluster.time_out(3)?;
    cluster.talk_until(&[2, 3], "You have my vote")?;
    cluster.crash(3)?;

    // Node 1 learns that term 3 is taken. It wins term 4, and gets the 10 to node 2.
    cluster.one_entry_per_message();
    cluster.time_out(1)?;
    cluster.talk(&[1, 2])?;
    cluster.time_out(1)?;
    cluster.talk_until(&[1, 2], "I match up to 5")?;
    cluster.crash(1)?;
    cluster.give_up_on_leader(2)?;

    // Node 3 learns that term 4 is taken, and asks for term 5.
    cluster.time_out(3)?;
    cluster.talk(&[2, 3])?;
    cluster.time_out(3)?;
    cluster.talk(&[2, 3])?;
    assert!(cluster.states_agree()?);
    assert_eq!(cluster.describe(3)?, "t5 leader [4 t2 -] [5 t3 -] [6 t5 -]");
    Ok(())
}

#[test]
fn a_busy_leader() -> Result<()> {
    let mut cluster = Cluster::led_by_node_1()?;
    cluster.stall_disks(&[1]);
    cluster.propose(1, 10)?;
    cluster.talk(&ALL)?;
    cluster.tick(1)?;
    cluster.talk(&ALL)?;
    cluster.states_agree()?;

    // The disk catches up.
    cluster.stall_disks(&[]);
    cluster.talk(&ALL)?;
    assert!(cluster.states_agree()?);
    Ok(())
}

#[test]
fn a_lost_write() -> Result<()> {
    // The 10 reaches node 2, but not its disk.
    let mut cluster = Cluster::led_by_node_1()?;
    cluster.stall_disks(&[2]);
    cluster.propose(1, 10)?;
    cluster.talk(&[1, 2])?;
    cluster.crash(2)?;
    cluster.stall_disks(&[]);

    // Node 1 is cut off, and the others go on without it.
    cluster.time_out(3)?;
    cluster.talk(&[2, 3])?;
    assert!(cluster.states_agree()?);
    Ok(())
}
