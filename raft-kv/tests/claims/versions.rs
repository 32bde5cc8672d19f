//! The members agree on a version before they use it.

use raft_kv_server::formats::CLUSTER_VERSION;

use crate::support::{Member, Sandbox, start_all, until};

pub(crate) async fn reaches(member: &Member, version: f64) {
    until(&format!("cluster version {version}"), async || {
        (member.metric("raft_kv_cluster_version").await == Some(version)).then_some(())
    })
    .await;
}

#[tokio::test]
async fn the_version_rises_only_when_every_member_is_present_and_allows_it() {
    const HOLD: &str = "--max-cluster-version 1";
    let sandbox = Sandbox::new();
    let mut members = sandbox.listed(HOLD);
    start_all(&mut members).await;
    for member in &mut members {
        member.put("key", "value").await;
        assert_eq!(member.metric("raft_kv_cluster_version").await, Some(1.0));
        member.stop().await;
        member.options = member.options.replace(HOLD, "");
        if member.options.contains("--name c") {
            break;
        }
        member.start().await;
    }
    let [a, b, c] = &mut members;
    for member in [&*a, &*b] {
        member.put("key", "value").await;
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
