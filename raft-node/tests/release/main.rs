//! Data directories and backups that the releases wrote, for programs with `VERSION` 1 and 2.
//! The script `fixtures/record` made them.
//!
//! If a test fails, users could not open their files: change the code, and not the test.

mod bank;

use std::fs;
use std::path::Path;
use std::time::Duration;

use bank::{Bank, Receipt, keyed_orders, orders};
use raft_node::once::Once;
use raft_node::transport::MemoryTransport;
use raft_node::{Node, StateMachine, backup};
use tempfile::TempDir;

/// Unpacks the files of each release.
fn unpack(version: u32) -> Vec<TempDir> {
    if cfg!(not(unix)) {
        harness::needs::skip("the fixtures are archives for Unix");
        return Vec::new();
    }
    let unpacked = ["e2abddda", "796430c9", "50137591"].map(|release| {
        let archive = format!("tests/release/fixtures/{release}-v{version}.tar.gz");
        let files = TempDir::with_prefix(release).unwrap();
        harness::unpack(&archive, &files).then_some(files)
    });
    unpacked.into_iter().flatten().collect()
}

async fn start<const VERSION: u32>(directory: &Path) -> Node<Once<Bank<VERSION>>> {
    let builder = Node::open(directory).transport(MemoryTransport::new());
    let builder = builder.patience(Duration::from_secs(120));
    builder.start().await.unwrap()
}

/// Checks the contents of the directory `data`. Checks them again after a restart, because the node
/// may have migrated its files.
async fn opens_completely<const VERSION: u32>(files: &Path, data: &str) {
    let contexts = fs::read_to_string(files.join("contexts")).unwrap();
    for _ in 0..2 {
        let node = start::<VERSION>(&files.join(data)).await;
        let bank = node.read(|once| once.machine().clone()).await.unwrap();
        assert_eq!(bank.orders, [orders("saved"), orders("logged")].concat());
        let balances = [("logged".into(), 70), ("saved".into(), 70)];
        assert_eq!(bank.balances, balances.into());
        // The retries below add contexts.
        assert_eq!(format!("{:?}", &bank.contexts[..8]), contexts);
        assert_eq!(bank.migrations, (2..=VERSION).collect::<Vec<_>>());

        // A retry gets the stored output, and is not applied again.
        let retries = keyed_orders("saved").chain(keyed_orders("logged"));
        let totals = [0, 100, 70, 70, 70, 170, 140, 140];
        for (retry, (number, total)) in retries.zip((1..).zip(totals)) {
            let output = node.propose(retry).await.unwrap();
            assert_eq!(output, Ok(Receipt { number, total }));
        }
        node.stop().await;
    }

    let node = start::<VERSION>(&files.join(data)).await;
    let order = keyed_orders("new").next().unwrap();
    assert_eq!(node.propose(order).await.unwrap().unwrap().number, 9);
    node.stop().await;
}

#[tokio::test]
async fn a_directory_of_each_release_opens_and_its_log_is_replayed() {
    for files in unpack(2) {
        opens_completely::<2>(files.path(), "data").await;
    }
}

#[tokio::test]
async fn a_backup_of_each_release_is_restored() {
    for files in unpack(2) {
        let files = files.path();
        backup::restore::<Once<Bank<2>>>(&files.join("backup"), &files.join("new")).unwrap();
        opens_completely::<2>(files, "new").await;
    }
}

#[tokio::test]
async fn a_directory_of_each_release_is_recovered_as_a_new_cluster() {
    for files in unpack(2) {
        let files = files.path();
        backup::recover::<Once<Bank<2>>>(&files.join("data"), &files.join("new")).unwrap();
        opens_completely::<2>(files, "new").await;
    }
}

#[tokio::test]
async fn the_files_of_version_1_open_too() {
    for files in unpack(1) {
        let files = files.path();
        backup::restore::<Once<Bank<1>>>(&files.join("backup"), &files.join("restored")).unwrap();
        backup::recover::<Once<Bank<1>>>(&files.join("data"), &files.join("recovered")).unwrap();
        for data in ["data", "restored", "recovered"] {
            opens_completely::<1>(files, data).await;
        }
    }
}

#[tokio::test]
async fn a_directory_of_version_1_rises_to_version_2() {
    for files in unpack(1) {
        let node = start::<2>(&files.path().join("data")).await;
        let has_risen = node.wait_for(|once| (once.machine().migrations == [2]).then_some(()));
        tokio::time::timeout(Duration::from_secs(120), has_risen)
            .await
            .unwrap()
            .unwrap();
        node.stop().await;
        opens_completely::<2>(files.path(), "data").await;
    }
}

#[tokio::test]
async fn the_types_that_each_release_has_recorded_keep_out_another_program() {
    #[derive(Default, serde::Serialize, serde::Deserialize)]
    struct Other;

    impl StateMachine for Other {
        type Command = u8;
        type Output = ();

        fn apply(&mut self, _: u8) {}
    }

    for files in unpack(1) {
        let files = files.path();
        let why = backup::recover::<Other>(&files.join("data"), &files.join("new")).unwrap_err();
        assert!(why.to_string().contains("has other types"), "{why}");
    }
}
