//! Backups, and recovery from a lost majority.

use std::time::Duration;

use raft_node::backup::{self, BackupError};

use crate::nodes::{List, Site, within};

const LONG: Duration = Duration::from_secs(120);

#[tokio::test]
async fn a_backup_becomes_a_new_cluster_that_others_can_join() {
    let (site, files) = (Site::new(), tempfile::tempdir().unwrap());
    let one = site.node("one").patience(LONG).start().await.unwrap();
    one.propose(7).await.unwrap();
    let file = files.path().join("backup");
    let index = one.backup(&file).await.unwrap();
    one.propose(8).await.unwrap();
    let seen = one.status().await.unwrap();
    let failed = one.backup(files.path().join("missing/backup")).await;
    assert!(matches!(failed, Err(BackupError::Write(..))));
    assert_eq!(files.path().read_dir().unwrap().count(), 1);
    one.stop().await;

    let restore = |name| backup::restore::<List>(&file, &site.directory(name));
    assert_eq!(restore("new").unwrap(), index);
    assert!(
        restore("one")
            .unwrap_err()
            .to_string()
            .contains("already contains a node")
    );
    let new = site.node("new").patience(LONG).start().await.unwrap();
    assert_ne!(new.cluster(), one.cluster());
    let now = new.status().await.unwrap();
    assert!(now.first > seen.last && now.term > seen.term + 1, "{now:?}");
    let two = site
        .node("two")
        .patience(LONG)
        .join(new.address())
        .start()
        .await
        .unwrap();
    assert_eq!(two.propose(9).await, Ok(2));
    assert_eq!(new.read(Clone::clone).await, Ok(List(vec![7, 9])));

    let good = std::fs::read(&file).unwrap();
    for at in 0..good.len() {
        let mut flipped = good.clone();
        flipped[at] ^= 1;
        for bad in [&flipped[..], &good[..at]] {
            std::fs::write(&file, bad).unwrap();
            assert!(restore("damaged").is_err(), "byte {at}");
        }
    }
    assert!(!site.directory("damaged").exists());
}

#[tokio::test]
async fn a_directory_that_never_belonged_to_a_cluster_is_no_survivor() {
    let site = Site::new();
    let waiting = site.node("wiped").join("gone:1");
    let started = waiting.join_timeout(Duration::ZERO).start().await;
    assert!(started.is_err());
    let recovered = backup::recover::<List>(&site.directory("wiped"), &site.directory("new"));
    let why = recovered.unwrap_err().to_string();
    assert!(why.contains("never joined a cluster"), "{why}");
    assert!(!site.directory("new").exists());
}

#[tokio::test]
async fn one_survivor_of_three_becomes_a_new_cluster() {
    let site = Site::new();
    let nodes = site.three().await;
    // An unknown outcome is fine, as long as the command is there in the end.
    while within(LONG, || nodes[2].read(|list| list.0.is_empty())).await {
        let _ = nodes[2].propose(7).await;
    }
    let recover = || backup::recover::<List>(&site.directory("three"), &site.directory("new"));
    assert!(
        recover()
            .unwrap_err()
            .to_string()
            .contains("stop the node first")
    );
    for node in &nodes {
        node.stop().await;
    }
    recover().unwrap();
    let new = site.node("new").patience(LONG).start().await.unwrap();
    new.propose(8).await.unwrap();
    let list = new.read(|list| list.0.clone()).await.unwrap();
    assert_eq!((list.first(), list.last()), (Some(&7), Some(&8)));
    assert_eq!(new.status().await.unwrap().voters, [1]);
}
