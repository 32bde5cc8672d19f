//! Members whose data is damaged, or differs from that of the others.

use std::fs;
use std::io::{Seek, SeekFrom, Write};
use std::path::Path;
use std::time::Duration;

use raft_kv_server::proto::etcdserverpb::alarm_request::AlarmAction;
use raft_kv_server::proto::etcdserverpb::kv_client::KvClient;
use raft_kv_server::proto::etcdserverpb::lease_client::LeaseClient;
use raft_kv_server::proto::etcdserverpb::maintenance_client::MaintenanceClient;
use raft_kv_server::proto::etcdserverpb::{
    AlarmMember, AlarmType, CompactionRequest, DeleteRangeRequest, LeaseGrantRequest,
    LeaseRevokeRequest, MoveLeaderRequest, RangeRequest, SnapshotRequest,
};
use raft_kv_store::{Store, api};
use raft_node::Machine;
use tonic::Code;

use crate::space::{alarm, alarms, disarm, status};
use crate::support::{Member, Sandbox, http, put, start_all, until};

const RIGHT: &str = "balance=1000;";

/// Where `RIGHT` has the digit that the tests change.
fn digits(bytes: &[u8]) -> Vec<usize> {
    let windows = bytes.windows(RIGHT.len()).enumerate();
    let found = windows.filter(|(_, window)| *window == RIGHT.as_bytes());
    let digits: Vec<_> = found.map(|(at, _)| at + 8).collect();
    assert!(!digits.is_empty());
    digits
}

/// Changes `RIGHT` in a store's file, as a failing disk would.
fn damage(path: &Path) {
    let mut file = fs::File::options().write(true).open(path).unwrap();
    for at in digits(&fs::read(path).unwrap()) {
        file.seek(SeekFrom::Start(at as u64)).unwrap();
        file.write_all(b"9").unwrap();
    }
}

/// Changes the store of a stopped member behind the log's back. All checksums stay valid.
fn tamper(directory: &Path, change: fn(Store) -> Store) {
    let store = Store::open(directory).unwrap();
    let note = store.note().unwrap();
    change(store).save(&note).unwrap();
}

fn change_a_value(store: Store) -> Store {
    let mut image = Vec::new();
    store.image().unwrap()(&mut image).unwrap();
    for at in digits(&image) {
        image[at] ^= 8;
    }
    store.restore_over(&mut &image[..]).unwrap()
}

fn add_a_key(mut store: Store) -> Store {
    store.apply(api::Command::Put(api::Put {
        key: "ghost".into(),
        ..api::Put::default()
    }));
    store
}

async fn local_read(member: &Member) -> tonic::Result<Vec<u8>> {
    let range = RangeRequest {
        key: "account".into(),
        serializable: true,
        ..RangeRequest::default()
    };
    let found = KvClient::new(member.channel()).range(range).await?;
    Ok(found.get_ref().kvs[0].value.to_vec())
}

async fn backup(member: &Member) -> tonic::Result<()> {
    let mut client = MaintenanceClient::new(member.channel());
    let mut pieces = client.snapshot(SnapshotRequest {}).await?.into_inner();
    while pieces.message().await?.is_some() {}
    Ok(())
}

async fn until_refused(member: &Member, cause: &str) {
    until(cause, async || {
        let refused = local_read(member).await.err();
        refused.filter(|status| status.message().contains(cause))
    })
    .await;
}

async fn cluster(sandbox: &Sandbox, options: &str) -> [Member; 3] {
    let mut members = sandbox.listed(options);
    start_all(&mut members).await;
    members[2]
        .put("account", &format!("{RIGHT}{:8000}", ""))
        .await;
    // The tests read and change each member's own copy, so all must have applied the put.
    for member in &members {
        until("a linearizable read", async || member.all_at(0).await.ok()).await;
    }
    members
}

/// Waits until every member has computed `count` more hashes.
async fn rounds(members: &[&Member], count: f64) {
    for member in members {
        let hashes = async || member.metric("raft_kv_hash_checks_total").await;
        let before = until("the metric", hashes).await;
        until("more hashes", async || {
            hashes().await.filter(|now| *now >= before + count)
        })
        .await;
    }
}

/// Returns the leader and its term, once these members agree on them.
pub(crate) async fn leader(members: [&Member; 2]) -> (&Member, u64) {
    until("a leader", async || {
        let (one, other) = (status(members[0]).await, status(members[1]).await);
        let ids = [one.header?.member_id, other.header?.member_id];
        let at = ids
            .iter()
            .position(|id| *id == one.leader && *id == other.leader)?;
        Some((members[at], one.raft_term))
    })
    .await
}

fn warnings(member: &Member) -> usize {
    member.log().matches("hashkv").count()
}

async fn id(member: &Member) -> u64 {
    status(member).await.header.unwrap().member_id
}

#[tokio::test]
async fn the_corrupt_alarm_stops_writes_and_readiness_until_it_is_disarmed() {
    let sandbox = Sandbox::new();
    let member = sandbox.member("a", "").await;
    let revision = member.put("account", RIGHT).await;
    let corrupt = AlarmMember {
        member_id: id(&member).await,
        alarm: AlarmType::Corrupt.into(),
    };
    alarm(&member, AlarmAction::Activate, corrupt).await;
    let mut kv = KvClient::new(member.channel());
    let mut leases = LeaseClient::new(member.channel());
    let delete = DeleteRangeRequest {
        key: "account".into(),
        ..DeleteRangeRequest::default()
    };
    let physical = false;
    for refused in [
        kv.put(put("a", "b")).await.err(),
        kv.delete_range(delete).await.err(),
        kv.compact(CompactionRequest { revision, physical })
            .await
            .err(),
        leases
            .lease_grant(LeaseGrantRequest { ttl: 9, id: 1 })
            .await
            .err(),
        leases
            .lease_revoke(LeaseRevokeRequest { id: 1 })
            .await
            .err(),
    ] {
        let status = refused.unwrap();
        assert_eq!(
            (status.code(), status.message()),
            (Code::DataLoss, "etcdserver: corrupt cluster")
        );
    }
    assert_eq!(local_read(&member).await.unwrap(), RIGHT.as_bytes());
    for (page, code) in [("/livez", 200), ("/readyz", 503), ("/health", 503)] {
        assert_eq!(member.probe(page).await.unwrap().0, code, "{page}");
    }
    disarm(&member).await;
    member.put("a", "b").await;
}

#[tokio::test]
async fn a_member_that_differs_stops_serving_and_leading_while_the_majority_serves() {
    let sandbox = Sandbox::new();
    let [a, b, mut c] = cluster(&sandbox, "").await;
    c.stop().await;
    tamper(&sandbox.path("c.etcd/member"), change_a_value);
    c.spawn();
    until_refused(&c, "differs from that of the majority").await;
    c.logged("start it with an empty data directory").await;
    assert_eq!(c.probe("/readyz").await.unwrap().0, 503);
    assert_eq!(alarms(&c).await, [AlarmType::Corrupt]);
    let put_on_c = KvClient::new(c.channel()).put(put("a", "b")).await;
    assert_eq!(put_on_c.unwrap_err().code(), Code::Unavailable);
    assert_eq!(backup(&c).await.unwrap_err().code(), Code::Unavailable);

    let (target_id, term) = (id(&c).await, status(&c).await.raft_term);
    until("leadership to move to c and away again", async || {
        let now = status(&c).await;
        if now.raft_term == term {
            for member in [&a, &b] {
                let mut client = MaintenanceClient::new(member.channel());
                let _ = client.move_leader(MoveLeaderRequest { target_id }).await;
            }
        }
        (now.raft_term > term && ![0, target_id].contains(&now.leader)).then_some(())
    })
    .await;
    for member in [&a, &b] {
        member.put("a", "b").await;
        assert_eq!(member.probe("/health").await.unwrap().0, 200);
        assert!(
            local_read(member)
                .await
                .unwrap()
                .starts_with(RIGHT.as_bytes())
        );
    }

    // It remembers the verdict, even if nobody is there to confirm it.
    c.stop().await;
    drop((a, b));
    c.spawn();
    let first = until("an answer", async || {
        c.probe("/metrics")
            .await
            .ok()
            .filter(|(code, _)| *code == 200)?;
        Some(local_read(&c).await)
    });
    assert!(first.await.unwrap_err().message().contains("differs"));
}

#[tokio::test]
async fn a_member_whose_history_differs_stops_serving_until_that_is_compacted() {
    let sandbox = Sandbox::new();
    let [a, _b, mut c] = cluster(&sandbox, "--corrupt-check-time 500ms").await;
    let (revision, physical) = (c.put("account", "closed").await, false);
    c.stop().await;
    tamper(&sandbox.path("c.etcd/member"), change_a_value);
    c.spawn();
    until_refused(&c, "differs from that of the majority").await;
    a.put("a", "b").await;
    let compact = CompactionRequest { revision, physical };
    KvClient::new(a.channel()).compact(compact).await.unwrap();
    until("c to serve again", async || local_read(&c).await.ok()).await;
}

#[tokio::test]
async fn a_single_member_finds_damage_in_a_value_that_nobody_reads() {
    let sandbox = Sandbox::new();
    let mut member = sandbox.member("a", "--corrupt-check-time 100ms").await;
    let old = member.put("account", &format!("{RIGHT}{:8000}", "")).await;
    member.put("account", "closed").await;
    // A compaction moves the value out of the member's recent changes, which a start loads.
    let (revision, physical) = (old, true);
    let compact = CompactionRequest { revision, physical };
    let mut kv = KvClient::new(member.channel());
    kv.compact(compact).await.unwrap();
    member.stop().await;
    damage(&sandbox.path("a.etcd/member/snap/db"));
    member.spawn();
    member.logged("damaged").await;
}

#[tokio::test]
async fn two_members_that_disagree_wait_for_the_third() {
    let sandbox = Sandbox::new();
    let [a, mut b, mut c] = cluster(&sandbox, "").await;
    b.stop().await;
    c.stop().await;
    tamper(&sandbox.path("c.etcd/member"), add_a_key);
    c.spawn();
    for member in [&a, &c] {
        until_refused(member, "no majority agrees").await;
    }
    b.spawn();
    until_refused(&c, "differs from that of the majority").await;
    until("a to serve again", async || local_read(&a).await.ok()).await;
}

#[tokio::test]
async fn a_fault_ends_the_watches_of_a_member() {
    use raft_kv_server::proto::etcdserverpb::WatchRequest;
    use raft_kv_server::proto::etcdserverpb::watch_client::WatchClient;
    use tonic::codegen::tokio_stream;

    let sandbox = Sandbox::new();
    let [mut a, mut b, mut c] = cluster(&sandbox, "").await;
    for member in [&mut c, &mut b, &mut a] {
        member.stop().await;
    }
    tamper(&sandbox.path("c.etcd/member"), add_a_key);
    c.spawn();
    let watch = async || {
        let requests = tokio_stream::pending::<WatchRequest>();
        WatchClient::new(c.channel()).watch(requests).await
    };
    let open = until("a watch", async || watch().await.ok()).await;
    a.spawn();
    b.spawn();
    let mut open = open.into_inner();
    let ended = tokio::time::timeout(Duration::from_secs(60), open.message()).await;
    let ended = ended.expect("the watch ends").unwrap_err();
    assert!(ended.message().contains("corrupt member"), "{ended}");
    assert_eq!(watch().await.unwrap_err().code(), Code::Unavailable);
}

#[tokio::test]
async fn members_that_agree_compare_again_and_again_and_keep_serving() {
    let sandbox = Sandbox::new();
    let members = cluster(&sandbox, "--corrupt-check-time 100ms").await;
    until("several rounds", async || {
        let mut fewest = f64::MAX;
        for member in &members {
            member.put("a", "b").await;
            fewest = fewest.min(member.metric("raft_kv_hash_checks_total").await?);
        }
        (fewest > 6.0).then_some(())
    })
    .await;
    assert!(members.iter().all(|it| !it.log().contains("CORRUPT")));
}

#[tokio::test]
async fn restarts_cause_no_warning_about_hashes_and_a_member_that_differs_only_one() {
    let sandbox = Sandbox::new();
    let mut members = cluster(&sandbox, "--corrupt-check-time 100ms").await;
    for at in 0..3 {
        members[at].kill();
        rounds(&[&members[(at + 1) % 3]], 2.0).await;
        members[at].start().await;
        rounds(&members.each_ref(), 2.0).await;
    }
    assert_eq!(members.each_ref().map(warnings), [0; 3]);

    let [a, b, mut c] = members;
    c.stop().await;
    tamper(&sandbox.path("c.etcd/member"), change_a_value);
    c.spawn();
    until_refused(&c, "differs from that of the majority").await;
    leader([&a, &b]).await.0.logged(r#"member "c""#).await;
    rounds(&[&a, &b], 4.0).await;
    assert!(warnings(&a) <= 1 && warnings(&b) <= 1);
}

#[tokio::test]
async fn a_flipped_bit_is_neither_served_nor_backed_up() {
    let sandbox = Sandbox::new();
    let [mut a, mut b, mut c] = cluster(&sandbox, "").await;
    // A compaction moves the value out of the member's recent changes, which a start loads.
    let (revision, physical) = (c.put("a", "b").await, true);
    let compact = CompactionRequest { revision, physical };
    KvClient::new(c.channel()).compact(compact).await.unwrap();
    // Without the others, nothing reads the value into the cache after the restart.
    for member in [&mut c, &mut b, &mut a] {
        member.stop().await;
    }
    c.spawn();
    // A scrape would measure the pages in use, and so read the value too.
    let version = async || {
        http(&c.connections, &c.client, "GET /version", "")
            .await
            .ok()
    };
    until("a started member", version).await;
    damage(&sandbox.path("c.etcd/member/snap/db"));
    a.spawn();
    b.start().await;
    until("a", async || local_read(&a).await.ok()).await;

    // Nobody reads the key. The comparison at the start finds the damage.
    c.logged("damaged").await;
    assert!(local_read(&c).await.is_err());
    assert!(backup(&c).await.is_err());
    assert!(!c.probe("/readyz").await.is_ok_and(|(code, _)| code == 200));
    a.put("a", "b").await;
    assert!(local_read(&b).await.unwrap().starts_with(RIGHT.as_bytes()));
}
