//! Programs that support different cluster versions.

use std::io::{self, Read};
use std::ops::RangeInclusive;
use std::time::Duration;

use raft_node::{Image, Machine, Node};

use crate::nodes::{Site, until, within};

/// Answers each command with the version under which it was applied.
struct Program<const OLDEST: u32, const NEWEST: u32>(u32);

impl<const OLDEST: u32, const NEWEST: u32> Machine for Program<OLDEST, NEWEST> {
    type Command = ();
    type Output = u32;

    const CLUSTER_VERSIONS: RangeInclusive<u32> = OLDEST..=NEWEST;

    fn new() -> Self {
        Program(0)
    }

    fn apply(&mut self, (): ()) -> u32 {
        self.0
    }

    fn set_cluster_version(&mut self, version: u32) {
        self.0 = version;
    }

    fn image(&self) -> io::Result<Image> {
        Ok(Box::new(|_| Ok(())))
    }

    fn restore(_: &mut dyn Read) -> io::Result<Self> {
        Ok(Self::new())
    }
}

async fn version<M: Machine<Command = (), Output = u32>>(node: &Node<M>) -> u32 {
    let reading = async || match node.propose(()).await {
        Err(raft_node::Error::Unknown(why)) => Err(raft_node::Error::NotDone(why)),
        known => known,
    };
    within(Duration::from_secs(30), reading).await
}

async fn reaches<M: Machine<Command = (), Output = u32>>(node: &Node<M>, wanted: u32) {
    let waiting = async { while version(node).await != wanted {} };
    let result = tokio::time::timeout(Duration::from_secs(30), waiting).await;
    result.expect("the cluster reaches the version");
}

#[tokio::test]
async fn the_cluster_uses_the_newest_version_that_all_members_support() {
    let site = Site::new();
    let one = site.node_with::<Program<1, 1>>("one");
    let one = one.start().await.unwrap();
    let two = site
        .node_with::<Program<1, 3>>("two")
        .snapshots(2, 1 << 20, 0);
    let two = two.join(one.address()).start().await.unwrap();
    until(&two, |status| status.voters.len() == 2).await;
    two.lead(two.id()).await.ok();
    assert_eq!((version(&one).await, version(&two).await), (1, 1));

    one.stop().await;
    let one = site.node_with::<Program<1, 2>>("one");
    let one = one.start().await.unwrap();
    reaches(&one, 2).await;
    for _ in 0..4 {
        assert_eq!(version(&two).await, 2);
    }

    // The entry that raised the version is compacted, so the version comes from the snapshot.
    two.stop().await;
    let refused = site.node_with::<Program<1, 1>>("two").start().await;
    let why = refused.err().expect("the program is too old").to_string();
    assert!(
        why.contains("too old") && why.contains("version 2"),
        "{why}"
    );
    let refused = site.node_with::<Program<3, 3>>("two").start().await;
    let why = refused.err().expect("the program is too new").to_string();
    assert!(
        why.contains("too new") && why.contains("version 2"),
        "{why}"
    );
    let two = site.node_with::<Program<2, 3>>("two");
    assert_eq!(version(&two.start().await.unwrap()).await, 2);
}

#[tokio::test]
async fn a_node_that_is_too_old_or_too_new_cannot_join() {
    let site = Site::new();
    let one = site.node_with::<Program<1, 2>>("one");
    let one = one.start().await.unwrap();
    reaches(&one, 2).await;

    let old = site.node_with::<Program<1, 1>>("old").join(one.address());
    let why = old.start().await.err().expect("it is refused").to_string();
    assert!(why.contains("too old"), "{why}");
    let new = site.node_with::<Program<3, 4>>("new").join(one.address());
    let why = new.start().await.err().expect("it is refused").to_string();
    assert!(why.contains("too new"), "{why}");
    assert_eq!(one.status().await.unwrap().members.len(), 1);
}
