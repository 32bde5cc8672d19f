//! A node uses only the directory that it has opened, and only if the data there is its own.

use std::collections::BTreeMap;
use std::fs;
use std::hash::{BuildHasher, BuildHasherDefault, DefaultHasher};
use std::path::{Path, PathBuf};

use raft_node::once::{Key, Keyed, Once};
use raft_node::{StartErrorKind, StateMachine};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

use crate::nodes::Site;

fn contents(directory: &Path) -> BTreeMap<PathBuf, u64> {
    let files = fs::read_dir(directory).unwrap();
    let files = files.map(|it| it.unwrap().path());
    // A CRC would not notice a change to a record that ends with its own CRC.
    let hasher = BuildHasherDefault::<DefaultHasher>::default();
    let checksum = |path: &Path| hasher.hash_one(fs::read(path).unwrap());
    files.map(|it| (it.clone(), checksum(&it))).collect()
}

#[cfg(unix)]
#[tokio::test]
async fn a_node_stops_and_spares_the_directory_that_has_replaced_its_own() {
    for script in [
        "mv a aside; mv new a",
        "mkdir aside; mv a/* aside; mv new/* a",
    ] {
        let site = Site::new();
        let node = site.node("a").start().await.unwrap();
        let mut acknowledged = node.propose(0).await.unwrap();
        fs::create_dir(site.directory("new")).unwrap();
        fs::write(site.directory("new/lock"), "").unwrap();
        let mut shell = std::process::Command::new("sh");
        harness::output(shell.args(["-ec", script]).current_dir(site.directory(""))).unwrap();
        let before = contents(&site.directory("a"));
        harness::poll::until("a failed write", async || {
            let proposed = node.propose(1).await;
            proposed.map(|count| acknowledged = count).err()
        })
        .await;
        let why = node.stopped().await;
        assert_eq!(why.kind(), raft_node::StopKind::Storage);
        assert!(why.to_string().contains("moved or replaced"), "{why}");
        node.stop().await;
        assert_eq!(contents(&site.directory("a")), before, "{script}");
        let aside = site.node("aside").start().await.unwrap();
        assert!(aside.propose(2).await.unwrap() > acknowledged, "{script}");
    }
}

#[derive(Default, Serialize, Deserialize)]
struct Service<T>(Vec<T>);

impl<T: Default + Serialize + DeserializeOwned + Send + 'static> StateMachine for Service<T> {
    type Command = T;
    type Output = ();
    const VERSION: u32 = 2;

    fn apply(&mut self, command: T) {
        self.0.push(command);
    }
}

#[tokio::test]
async fn the_directory_of_another_service_is_refused_and_left_alone() {
    let site = Site::new();
    let node = site.node_with::<Once<Service<u64>>>("a").start().await;
    let node = node.unwrap();
    for number in 0..5 {
        let key = Key::new(format!("the key of request {number}")).ok();
        let proposed = node.propose(Keyed::new(number, key)).await;
        proposed.unwrap().unwrap();
    }
    node.stop().await;
    // A node that was killed may have only its log, and a `Machine` never writes `types`.
    for missing in [None, Some("snapshot"), Some("types")] {
        if let Some(ending) = missing {
            let mut files = contents(&site.directory("a")).into_keys();
            let file = files.find(|it| it.to_string_lossy().ends_with(ending));
            fs::remove_file(file.expect(ending)).unwrap();
        }
        let before = contents(&site.directory("a"));
        let Err(why) = site.node_with::<Service<String>>("a").start().await else {
            panic!("the node has started without {missing:?}");
        };
        assert_eq!(why.kind(), StartErrorKind::Incompatible, "{why}");
        assert!(why.to_string().contains("another service"), "{why}");
        assert_eq!(contents(&site.directory("a")), before, "{missing:?}");
    }
}

#[tokio::test]
async fn no_node_begins_beside_a_member_of_etcd() {
    let site = Site::new();
    fs::create_dir_all(site.directory("a/member/snap")).unwrap();
    fs::write(site.directory("a/member/snap/db"), "").unwrap();
    let why = site.node("a").start().await.err().unwrap();
    assert!(why.to_string().contains("another service"), "{why}");
    assert_eq!(fs::read_dir(site.directory("a")).unwrap().count(), 1);
}
