//! The members agree on a version before they use it.

use raft_kv_server::formats::CLUSTER_VERSION;
use raft_kv_server::server::{Server, Settings};

use crate::support::{Member, Sandbox, until};

pub(crate) async fn reaches(member: &Member, version: f64) {
    until(&format!("cluster version {version}"), async || {
        (member.metric("raft_kv_cluster_version").await == Some(version)).then_some(())
    })
    .await;
}

/// A cluster with older data, which stays at `version` because its third member has not started.
pub(crate) async fn cluster_at(sandbox: &Sandbox, version: u32) -> [Member; 3] {
    // Unlike the program, the library can hold a cluster at any version.
    let names = ["a", "b", "c"];
    let mut members = names.map(|name| sandbox.plain(name, ""));
    let mut servers = Vec::<Server>::new();
    for (name, member) in names.iter().zip(&members) {
        let settings = Settings {
            peers: member.peer.clone(),
            join: Vec::from_iter(servers.first().map(|_| members[0].peer.clone())),
            ..Settings::new(sandbox.path(&format!("{name}.etcd")))
        };
        let clients = settings.listen_for_clients().unwrap();
        let server = Server::start_with(clients, settings, |it| it.max_cluster_version(version));
        servers.push(server.await.unwrap());
    }
    for member in servers.iter().map(Server::member) {
        until("three voters at that version", async || {
            let voters = member.node().status().await?.voters.len();
            (voters == 3 && member.cluster_version() == version).then_some(())
        })
        .await;
    }
    for server in servers {
        server.stop().await;
    }
    members[1].spawn();
    members[0].start().await;
    reaches(&members[0], version.into()).await;
    members
}

#[tokio::test]
async fn a_cluster_cannot_be_held_below_version_5() {
    let sandbox = Sandbox::new();
    let mut member = sandbox.plain("a", "--max-cluster-version 4");
    member.spawn();
    assert_eq!(member.exited().await.code(), Some(2));
    member.logged("expected 5 or more").await;
    assert!(!sandbox.path("a.etcd").exists());
}

#[tokio::test]
async fn the_version_rises_only_when_every_member_is_present() {
    let sandbox = Sandbox::new();
    let mut members = cluster_at(&sandbox, 1).await;
    let [a, b, c] = &mut members;
    a.put("key", "value").await;
    until("a read", async || b.all_at(0).await.ok()).await;
    for member in [&*a, &*b] {
        assert_eq!(member.metric("raft_kv_cluster_version").await, Some(1.0));
    }
    c.start().await;
    for member in &members {
        reaches(member, CLUSTER_VERSION.into()).await;
    }
}

#[cfg(target_os = "linux")]
#[tokio::test]
async fn a_save_does_not_write_the_answers_from_before_a_restart() {
    use raft_kv_server::proto::etcdserverpb::kv_client::KvClient;
    use raft_kv_server::proto::etcdserverpb::{CompactionRequest, DeleteRangeRequest};

    let sandbox = Sandbox::new();
    let mut member = sandbox.plain("a", "");
    member.start().await;
    for key in ["a", "b", "c"] {
        member.put(key, &"x".repeat(1 << 20)).await;
    }
    let delete = DeleteRangeRequest {
        key: "a".into(),
        range_end: "z".into(),
        prev_kv: true,
    };
    let deleted = KvClient::new(member.channel()).delete_range(delete).await;
    assert_eq!(deleted.unwrap().get_ref().prev_kvs.len(), 3);
    member.stop().await;
    member.start().await;

    let written = || -> u64 {
        let io = std::fs::read_to_string(format!("/proc/{}/io", member.pid())).unwrap();
        let line = io.lines().find_map(|line| line.strip_prefix("wchar: "));
        line.unwrap().parse().unwrap()
    };
    let mut costs = Vec::new();
    for _ in 0..3 {
        let before = written();
        let compaction = CompactionRequest {
            revision: member.put("tiny", "1").await,
            physical: true,
        };
        let compacted = KvClient::new(member.channel()).compact(compaction).await;
        compacted.unwrap();
        costs.push(written() - before);
    }
    assert!(costs.iter().min() < Some(&(1 << 20)), "{costs:?}");
}
