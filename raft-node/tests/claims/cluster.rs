//! Running clusters: commands, reads, lost nodes, restarts and membership changes.

use std::time::Duration;

use raft_node::{Error, Leadership, Node, Reason};

use crate::nodes::{List, Site, until, within};

#[tokio::test(flavor = "multi_thread")]
async fn every_node_takes_commands_and_answers_reads() {
    let site = Site::new();
    let nodes = site.three().await;
    for (number, node) in (1..).zip(nodes.iter().cycle().take(9)) {
        assert_eq!(node.propose(number * 10).await, Ok(number));
        for node in &nodes {
            let seen = node.read(|list| list.0.len() as u64).await;
            assert_eq!(seen, Ok(number), "what was acknowledged is seen everywhere");
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_restarted_node_has_all_its_data() {
    let site = Site::new();
    let node = site
        .node("one")
        .start()
        .await
        .expect("the node creates a cluster");
    for number in 0..100 {
        node.propose(number)
            .await
            .expect("a single node can commit");
    }
    node.stop().await;
    assert!(matches!(
        node.propose(1).await,
        Err(Error::NotDone(Reason::Stopped(_)))
    ));
    let node = site.node("one").start().await.expect("the node restarts");
    let list = node.read(|list| list.0.clone()).await;
    assert_eq!(list, Ok((0..100).collect()));
}

#[tokio::test(flavor = "multi_thread")]
async fn two_of_three_nodes_continue_and_one_alone_does_not() {
    let site = Site::new();
    let [one, two, three] = site.three().await;
    one.propose(1).await.expect("all nodes are running");
    three.stop().await;
    assert_eq!(two.propose(2).await, Ok(2));
    two.stop().await;
    let alone = one.propose(3).await;
    assert!(
        matches!(alone, Err(Error::NotDone(_) | Error::Unknown(_))),
        "{alone:?}"
    );
    let stale = one.read_stale(|list| list.0[..2].to_vec()).await;
    assert_eq!(stale, Ok(vec![1, 2]));

    let two = site.node("two").start().await.expect("the node restarts");
    let next = within(Duration::from_secs(20), || two.propose(4)).await;
    assert!(
        (3..=4).contains(&next),
        "the command without an answer counts once or not at all"
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn dropping_the_future_of_a_command_never_applies_it_twice() {
    let site = Site::new();
    let [one, two, _three] = site.three().await;
    for number in 0..50 {
        let proposing = two.propose(number);
        let _ = tokio::time::timeout(Duration::from_micros(200), proposing).await;
    }
    one.propose(99).await.expect("the cluster still works");
    let list = two.read(List::clone).await.expect("the node answers");
    let mut numbers = list.0.clone();
    numbers.sort_unstable();
    numbers.dedup();
    assert_eq!(numbers.len(), list.0.len(), "no command was applied twice");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_lost_member_is_replaced_in_one_step() {
    let site = Site::new();
    let [one, two, three] = site.three().await;
    one.propose(7).await.expect("all nodes are running");
    let lost = three.id();
    three.stop().await;
    // The leader counts a node as reachable until it notices that the connection is closed.
    until(&one, |status| !status.reachable.contains(&lost)).await;

    let refused = one
        .remove(two.id())
        .await
        .expect_err("only one of two voters would be running");
    assert!(
        refused.to_string().contains("would have no majority"),
        "{refused}"
    );

    let four = site
        .node("four")
        .join(one.address())
        .replace(lost)
        .start()
        .await;
    let four = four.expect("the node joins");
    until(&one, |status| {
        !status.members.contains_key(&lost) && status.voters.len() == 3
    })
    .await;
    // Now the cluster tolerates the loss of another node.
    two.stop().await;
    assert_eq!(within(Duration::from_secs(20), || four.propose(8)).await, 2);
    assert_eq!(four.read(List::clone).await, Ok(List(vec![7, 8])));
}

#[tokio::test]
async fn a_replacement_has_joined_only_once_the_lost_member_no_longer_counts() {
    let site = Site::new();
    let [one, two, three] = site.three().await;
    let lost = three.id();
    three.stop().await;
    until(&one, |status| !status.reachable.contains(&lost)).await;

    let four = site.node("four").join(one.address()).replace(lost);
    let four = four.start().await.expect("the node joins");
    four.joined().await.expect("the node runs");
    let (status, ()) = tokio::join!(four.status(), two.stop());
    assert!(!status.expect("the node runs").members.contains_key(&lost));
    within(Duration::from_secs(20), || four.propose(8)).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_node_leaves_and_the_others_continue() {
    let site = Site::new();
    let [one, two, three] = site.three().await;
    one.leave().await.expect("two members remain");
    assert_eq!(
        within(Duration::from_secs(20), || three.propose(5)).await,
        1
    );
    until(&two, |status| status.voters.len() == 2).await;
    two.leave().await.expect("one member remains");
    let last = within(Duration::from_secs(20), || three.propose(6)).await;
    assert_eq!(last, 2);
    let refused = three.leave().await.expect_err("nobody would remain");
    assert!(
        refused
            .to_string()
            .contains("no connection to another member"),
        "{refused}"
    );
    assert_eq!(three.propose(7).await, Ok(3), "the node still works");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_removed_node_stops_and_says_why_even_if_it_was_down() {
    let site = Site::new();
    let [one, two, three] = site.three().await;
    three.stop().await;
    one.remove(three.id()).await.expect("two members remain");
    let three = site.node("three").start().await.expect("the node restarts");
    let why = three.stopped_because().await;
    assert!(why.contains("removed from its cluster"), "{why}");

    // This node is running, but does not learn about its removal from the log either.
    one.remove(two.id()).await.expect("one member remains");
    let why = two.stopped_because().await;
    assert!(why.contains("removed from its cluster"), "{why}");
    assert_eq!(one.propose(5).await, Ok(1));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_new_member_gets_a_snapshot_if_the_log_was_compacted() {
    let site = Site::new();
    // The log frees only whole segments.
    let log = raft_node::wal::WalSettings {
        segment_bytes: 4096,
        ..Default::default()
    };
    let one = site.node("one").log(log).snapshots(50, u64::MAX, 10);
    let one = one.start().await.expect("the node creates a cluster");
    for number in 0..500 {
        one.propose(number).await.expect("a single node can commit");
    }
    until(&one, |status| status.first > 1).await;
    let two = site
        .node("two")
        .join(one.address())
        .start()
        .await
        .expect("the node joins");
    let length = within(Duration::from_secs(20), || two.read(|list| list.0.len()));
    assert_eq!(length.await, 500);
    until(&two, |status| status.voters.len() == 2).await;
    two.propose(500).await.expect("both nodes are running");
    two.stop().await;
    let two = site.node("two").start().await.expect("the node restarts");
    let list = within(Duration::from_secs(20), || two.read(|list| list.0.clone())).await;
    assert_eq!(list, (0..=500).collect::<Vec<_>>());
}

#[tokio::test(flavor = "multi_thread")]
async fn requests_beyond_a_limit_are_refused_and_the_error_names_it() {
    use raft_node::{Node, StateMachine};
    use serde::{Deserialize, Serialize};

    #[derive(Default, Serialize, Deserialize)]
    struct Last(Vec<u8>);
    impl StateMachine for Last {
        type Command = Vec<u8>;
        type Output = usize;
        fn apply(&mut self, bytes: Vec<u8>) -> usize {
            self.0 = bytes;
            self.0.len()
        }
    }

    let place = tempfile::tempdir().expect("a temporary directory");
    let node = Node::<Last>::open(place.path())
        .start()
        .await
        .expect("the node creates a cluster");
    let large = (2 << 20) - 100;
    assert_eq!(node.propose(vec![1; large]).await, Ok(large));
    let refused = node.propose(vec![1; 2 << 20]).await;
    assert_eq!(refused, Err(Error::NotDone(Reason::TooLarge(2 << 20))));
    let mut waiting = Vec::new();
    for _ in 0..6000 {
        let node = node.clone();
        waiting.push(tokio::spawn(async move { node.propose(vec![1; 10]).await }));
    }
    let (mut done, mut refused) = (0, 0);
    for answer in waiting {
        match answer.await.expect("no panic") {
            Ok(_) => done += 1,
            Err(Error::NotDone(Reason::TooMany(_))) => refused += 1,
            Err(error) => panic!("{error}"),
        }
    }
    assert_eq!(done + refused, 6000);
    assert!(done >= 4096, "{done}");
}

#[tokio::test(flavor = "multi_thread")]
async fn the_largest_command_and_a_larger_output_reach_all_nodes() {
    use raft_node::StateMachine;
    use serde::{Deserialize, Serialize};

    /// Returns the concatenation of all commands so far.
    #[derive(Default, Serialize, Deserialize)]
    struct All(String);
    impl StateMachine for All {
        type Command = String;
        type Output = String;
        fn apply(&mut self, text: String) -> String {
            self.0 += &text;
            self.0.clone()
        }
    }

    const LARGEST: usize = (2 << 20) - 8;
    let site = Site::new();
    let start = async |name: &str, member: &str| {
        // The snapshots contain the outputs too.
        let node = site.node_with::<All>(name).snapshots(3, u64::MAX, 0);
        let started = match member {
            "" => node.start().await,
            member => node.join(member).start().await,
        };
        started.expect("the node starts")
    };
    let one = start("one", "").await;
    let two = start("two", one.address()).await;
    until(&one, |status| status.voters.len() == 2).await;
    // Node 2 forwards its command to the leader, which replicates it to both nodes.
    for times in 1..=4 {
        let output = two.propose("x".repeat(LARGEST)).await;
        assert_eq!(output.map(|output| output.len()), Ok(times * LARGEST));
    }
    two.stop().await;
    let two = start("two", one.address()).await;
    let output = within(Duration::from_secs(20), || two.propose(String::new())).await;
    assert_eq!(output.len(), 4 * LARGEST);
    let three = start("three", one.address()).await;
    let length = within(Duration::from_secs(20), || three.read(|all| all.0.len())).await;
    assert_eq!(length, 4 * LARGEST);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_directory_in_use_and_a_wrong_id_are_refused() {
    let site = Site::new();
    let one = site
        .node("one")
        .start()
        .await
        .expect("the node creates a cluster");
    let second = site
        .node("one")
        .start()
        .await
        .err()
        .expect("the directory is in use");
    // Windows lets nobody read the process id from a locked file.
    let expected = if cfg!(windows) {
        "in use by another process"
    } else {
        "in use by process"
    };
    assert!(second.to_string().contains(expected), "{second}");
    one.stop().await;
    let other = site
        .node("one")
        .id(9)
        .start()
        .await
        .err()
        .expect("the wrong id is refused");
    assert!(
        other.to_string().contains("holds node 1, not node 9"),
        "{other}"
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn every_node_knows_the_leader_and_the_term() {
    let site = Site::new();
    let nodes = site.three().await;
    let mut known = nodes[0].leadership();
    let before = known.wait_for(|now| now.leader.is_some()).await;
    let before = *before.expect("the node is running");
    let is_leader = |node: &&Node<List>| before.leader == Some(node.id());
    let stopped = nodes
        .iter()
        .find(is_leader)
        .expect("the leader is a member");
    let mut known_to_it = stopped.leadership();
    stopped.stop().await;
    assert_eq!(known_to_it.borrow_and_update().leader, None);
    assert!(
        known_to_it.changed().await.is_err(),
        "the channel is closed"
    );
    for node in nodes.iter().filter(|node| !is_leader(node)) {
        let mut known = node.leadership();
        let is_new = |now: &Leadership| now.leader.is_some() && now.leader != before.leader;
        let after = known.wait_for(is_new).await;
        assert!(after.expect("the node is running").term > before.term);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn members_that_all_moved_find_each_other_through_one_of_them() {
    let site = Site::new();
    for node in site.three().await {
        node.stop().await;
    }
    let moved = |name: &str| site.node(name).listen(format!("moved-{name}:0"));
    let one = moved("one").start().await.expect("the node restarts");
    let two = moved("two").join(one.address()).start().await;
    let three = moved("three").join(one.address()).start().await;
    let (two, _three) = (
        two.expect("the node restarts"),
        three.expect("the node restarts"),
    );
    assert_eq!(within(Duration::from_secs(20), || two.propose(1)).await, 1);
    until(&two, |status| {
        let mut addresses = status.members.values();
        addresses.all(|address| address.starts_with("moved-"))
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_node_takes_its_earlier_port_so_that_the_others_find_it() {
    let site = Site::new();
    let nodes = site.three().await;
    let addresses = nodes.each_ref().map(|node| node.address().to_owned());
    for node in nodes {
        node.stop().await;
    }
    let start = async |name: &str| site.node(name).start().await.expect("the node restarts");
    let again = [start("one").await, start("two").await, start("three").await];
    assert_eq!(
        again.each_ref().map(|node| node.address().to_owned()),
        addresses
    );
    assert_eq!(
        within(Duration::from_secs(20), || again[2].propose(1)).await,
        1
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn no_id_is_used_twice() {
    let site = Site::new();
    let [one, _two, three] = site.three().await;
    let gone = three.id();
    three.stop().await;
    one.remove(gone).await.expect("two members remain");
    let again = site.node("four").id(gone).join(one.address()).start().await;
    let refused = again.err().expect("a used id is refused").to_string();
    assert!(refused.contains("ids are not used twice"), "{refused}");
    let four = site
        .node("five")
        .join(one.address())
        .start()
        .await
        .expect("the node joins");
    assert!(four.id() > gone, "{}", four.id());
}

#[tokio::test(flavor = "multi_thread")]
async fn nodes_that_join_at_the_same_time_get_different_ids() {
    let site = Site::new();
    let [one, two, three] = site.three().await;
    let join = async |name: &str, member: &str| {
        let node = site.node(name).join(member).start().await;
        node.expect("the node joins")
    };
    let (four, five, six) = tokio::join!(
        join("four", one.address()),
        join("five", two.address()),
        join("six", three.address())
    );
    let mut ids = [four.id(), five.id(), six.id()];
    ids.sort_unstable();
    assert_eq!(ids, [4, 5, 6]);
    until(&one, |status| status.voters.len() == 6).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_panic_in_apply_names_its_entry_and_a_repaired_program_recovers_everything() {
    #[derive(Default, serde::Serialize, serde::Deserialize)]
    struct Faulty(Vec<u64>);
    impl raft_node::StateMachine for Faulty {
        type Command = u64;
        type Output = u64;

        fn apply(&mut self, number: u64) -> u64 {
            self.0.push(number);
            assert_ne!(number, 13, "a mistake of the user");
            self.0.len() as u64
        }
    }
    let (site, patience) = (Site::new(), Duration::from_secs(120));
    let faulty = || site.node_with::<Faulty>("one").patience(patience).start();
    let node = faulty().await.expect("the node creates a cluster");
    assert_eq!(node.propose(7).await, Ok(1));
    let index = node.status().await.expect("the node runs").last + 1;
    let outcome = node.propose(13).await;
    assert!(matches!(outcome, Err(Error::Unknown(_))), "{outcome:?}");
    let expected = format!("the state machine has panicked at entry {index}");
    assert_eq!(node.stopped_because().await, expected);
    node.stop().await;

    let again = faulty().await.expect("the node starts");
    assert_eq!(again.stopped_because().await, expected);
    again.stop().await;

    let repaired = site.node("one").patience(patience).start().await;
    let repaired = repaired.expect("the node starts");
    assert_eq!(repaired.read(|it| it.0.clone()).await, Ok(vec![7, 13]));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_node_without_its_vote_does_not_start() {
    let site = Site::new();
    let node = site.node("one").start().await;
    let node = node.expect("the node creates a cluster");
    node.propose(1).await.expect("a single node can commit");
    node.stop().await;
    std::fs::remove_file(site.directory("one").join("vote")).expect("the vote file exists");
    let refused = site.node("one").start().await;
    let refused = refused.err().expect("the start is refused").to_string();
    assert!(refused.contains("the file `vote` is missing"), "{refused}");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_node_without_its_log_does_not_start() {
    let site = Site::new();
    let node = site
        .node("one")
        .start()
        .await
        .expect("the node creates a cluster");
    node.propose(1).await.expect("a single node can commit");
    node.stop().await;
    for file in std::fs::read_dir(site.directory("one")).expect("the directory exists") {
        let path = file.expect("the directory can be read").path();
        if path.extension().is_some_and(|extension| extension == "log") {
            std::fs::remove_file(path).expect("the file can be removed");
        }
    }
    let refused = site
        .node("one")
        .start()
        .await
        .err()
        .expect("the start is refused");
    assert!(
        refused.to_string().contains("files of the log are missing"),
        "{refused}"
    );
}

#[tokio::test]
async fn leadership_is_not_offered_to_a_node_that_is_down() {
    let site = Site::new();
    let [one, _two, three] = site.three().await;
    three.stop().await;
    until(&one, |status| !status.reachable.contains(&three.id())).await;
    let refused = one.lead(three.id()).await;
    assert!(
        matches!(refused, Err(Error::NotDone(Reason::Impossible(_)))),
        "{refused:?}"
    );

    let three = site.node("three").start().await.expect("the node restarts");
    until(&one, |status| status.reachable.contains(&three.id())).await;
    let accepted = one.lead(three.id()).await;
    assert!(!matches!(accepted, Err(Error::NotDone(_))), "{accepted:?}");
}
