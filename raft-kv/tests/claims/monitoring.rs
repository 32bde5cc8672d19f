//! Health checks, metrics and traces.

use raft_kv_server::proto::etcdserverpb::kv_client::KvClient;
use raft_kv_server::proto::etcdserverpb::lease_client::LeaseClient;
use raft_kv_server::proto::etcdserverpb::maintenance_client::MaintenanceClient;
use raft_kv_server::proto::etcdserverpb::{HashKvRequest, LeaseGrantRequest};
use serde_json::Value;

use crate::support::{Member, Sandbox, in_repository, put, start_all, until};

const TRACE_ID: &str = "0123456789abcdef0123456789abcdef";

async fn checks(member: &Member) -> [u16; 2] {
    [member.probe("/livez").await, member.probe("/readyz").await].map(|answer| answer.unwrap().0)
}

#[tokio::test]
async fn a_member_without_a_majority_is_live_but_not_ready() {
    let sandbox = Sandbox::new();
    let [a, mut b, mut c] = sandbox.cluster("").await;
    a.tolerates(1.0).await;
    c.kill();
    a.tolerates(0.0).await;
    b.kill();
    a.tolerates(-1.0).await;
    assert_eq!(checks(&a).await, [200, 503]);
    b.spawn();
    until("readiness", async || {
        (checks(&a).await == [200, 200]).then_some(())
    })
    .await;
}

#[tokio::test]
async fn the_leader_does_not_count_a_connected_voter_that_stores_nothing() {
    let sandbox = Sandbox::new();
    let [leader, _other, frozen] = sandbox.cluster("--election-timeout 5000").await;
    leader.tolerates(1.0).await;
    frozen.signal("STOP");
    leader.put("a", "b").await;
    assert_eq!(leader.metric("raft_kv_failure_tolerance").await, Some(0.0));
}

#[tokio::test]
async fn a_member_that_waits_to_join_is_live_but_not_ready() {
    let sandbox = Sandbox::new();
    let absent = sandbox.plain("a", "");
    let mut member = sandbox.plain("b", &format!("--join {}", absent.client));
    member.spawn();
    member.logged("waiting for the member").await;
    assert_eq!(checks(&member).await, [200, 503]);
    member.stop().await;
}

#[tokio::test]
async fn a_trace_follows_a_request_from_the_client_to_the_disk() {
    let sandbox = Sandbox::new();
    for member in &sandbox
        .cluster("--log-format json --slow-request-ms 0")
        .await
    {
        let mut request = tonic::Request::new(put("a", "b"));
        let parent = format!("00-{TRACE_ID}-0123456789abcdef-01");
        request
            .metadata_mut()
            .insert("traceparent", parent.parse().unwrap());
        KvClient::new(member.channel()).put(request).await.unwrap();
        let line: Value = serde_json::from_str(&member.logged(TRACE_ID).await).unwrap();
        let steps = line["steps"].as_str().unwrap();
        // The entry may be committed before or after the local sync.
        for middle in ["synced", "committed"] {
            let order = ["proposed", "appended", middle, "applied", "answered"];
            assert!(
                order.map(|step| steps.find(step).expect(steps)).is_sorted(),
                "{steps}"
            );
        }
        member.all_at(0).await.unwrap();
        assert!(member.logged("Range").await.contains("read confirmed"));
        assert_eq!(
            member
                .metric("raft_kv_request_duration_seconds_count")
                .await,
            Some(2.0)
        );
    }
}

#[tokio::test]
async fn the_metrics_port_has_all_metrics_of_the_dashboard_and_no_data() {
    let sandbox = Sandbox::new();
    let member = sandbox.member("a", "").await;
    member.put("a", "b").await;
    assert_eq!(member.probe("/v3/kv/range").await.unwrap().0, 404);
    let leaders = member.metric("etcd_server_leader_changes_seen_total").await;
    assert_eq!(leaders, Some(1.0));
    let (_, page) = member.probe("/metrics").await.unwrap();
    let mut prefixes = vec!["raft_kv_", "etcd_", "grpc_server_"];
    prefixes.extend(cfg!(target_os = "linux").then_some("process_"));
    for file in [
        "raft-kv/deploy/dashboard.json",
        "raft-kv/deploy/alerts.yml",
        "book/src/17-running-it-for-others.md",
    ] {
        let text = std::fs::read_to_string(in_repository(file)).unwrap();
        let words = text.split(|c: char| !c.is_ascii_lowercase() && c != '_');
        let names: Vec<_> = words
            .filter(|word| prefixes.iter().any(|it| word.starts_with(it)))
            .collect();
        assert!(names.len() >= 5, "{file}");
        for name in names {
            assert!(
                page.split(['\n', ' ', '{']).any(|word| word == name),
                "{name} in {file}"
            );
        }
    }
}

#[tokio::test]
async fn under_etcds_name_the_log_has_its_fields_and_says_when_a_majority_answers() {
    const READY: &str = "ready to serve client requests";
    const MEMBER: &str = "established TCP streaming connection with remote peer";
    let sandbox = Sandbox::new();
    let mut members = sandbox.listed("");
    start_all(&mut members).await;
    members.iter_mut().for_each(Member::kill);
    let [member, other, _] = &mut members;
    std::fs::remove_file(sandbox.path("a.log")).unwrap();
    std::os::unix::fs::symlink(&member.program, sandbox.path("etcd")).unwrap();
    member.program = sandbox.path("etcd");
    member.spawn();
    member.logged("the member has no leader").await;
    assert!(!member.log().contains(READY) && !member.log().contains(MEMBER));
    other.spawn();
    let line: Value = serde_json::from_str(&member.logged(READY).await).unwrap();
    assert_eq!([&line["level"], &line["msg"]], ["info", READY]);
    assert!(line["message"].is_null() && line["timestamp"].is_null());
    assert!(line["caller"].is_string() && line["ts"].as_str().unwrap().ends_with('Z'));
    member.logged(MEMBER).await;

    // Bitnami's image also waits for the verdict on a member of another cluster.
    member.kill();
    crate::identity::wipe(&sandbox, "a");
    sandbox.member("a", "").await.stop().await;
    std::fs::remove_file(sandbox.path("a.log")).unwrap();
    member.spawn();
    let line = member.logged(r#""error":"cluster ID mismatch""#).await;
    assert!(
        line.contains(r#""level":"fatal""#) && !member.log().contains(MEMBER),
        "{line}"
    );
}

#[tokio::test]
async fn a_store_without_keys_has_a_hash_and_counts_its_reads_and_leases() {
    let sandbox = Sandbox::new();
    let member = sandbox.member("a", "").await;
    let mut maintenance = MaintenanceClient::new(member.channel());
    let answer = maintenance.hash_kv(HashKvRequest { revision: 0 }).await;
    assert_ne!(answer.unwrap().into_inner().hash, 0);
    member.all_at(0).await.unwrap();
    let grant = LeaseGrantRequest { ttl: 1, id: 0 };
    LeaseClient::new(member.channel())
        .lease_grant(grant)
        .await
        .unwrap();
    for name in [
        "etcd_cluster_version{cluster_version=\"3.5\"}",
        "etcd_mvcc_range_total",
        "etcd_debugging_server_lease_expired_total",
        "etcd_debugging_lease_revoked_total",
    ] {
        until(name, async || {
            (member.metric(name).await == Some(1.0)).then_some(())
        })
        .await;
    }
}

#[cfg(target_os = "linux")]
#[tokio::test]
async fn the_start_time_is_that_of_the_process() {
    let now = || std::time::UNIX_EPOCH.elapsed().unwrap().as_secs_f64();
    let (sandbox, before) = (Sandbox::new(), now());
    let member = sandbox.member("a", "").await;
    let start = member.metric("process_start_time_seconds").await.unwrap();
    // Linux gives the time of its boot in whole seconds.
    assert!(
        (before - 2.0..now()).contains(&start),
        "{start}, after {before}"
    );
}
