//! The quota, defragmentation, and disks that fill up.

use std::fs;

use harness::SmallDisk;
use raft_kv_server::proto::etcdserverpb::alarm_request::AlarmAction;
use raft_kv_server::proto::etcdserverpb::kv_client::KvClient;
use raft_kv_server::proto::etcdserverpb::maintenance_client::MaintenanceClient;
use raft_kv_server::proto::etcdserverpb::request_op::Request;
use raft_kv_server::proto::etcdserverpb::{
    AlarmMember, AlarmRequest, AlarmType, CompactionRequest, DefragmentRequest, DeleteRangeRequest,
    RangeRequest, RequestOp, StatusRequest, StatusResponse, TxnRequest,
};
use tonic::Code;

use crate::support::{Member, Sandbox, put, start_all, until};

const MIB: u64 = 1 << 20;

async fn put_megabyte(member: &Member, number: usize) -> tonic::Result<()> {
    let request = put(&format!("big/{number}"), &"x".repeat(1_000_000));
    KvClient::new(member.channel()).put(request).await.map(drop)
}

/// Writes this number of keys with values of 1 MB.
pub(crate) async fn fill(member: &Member, count: usize) {
    for number in 0..count {
        put_megabyte(member, number).await.unwrap();
    }
}

/// Writes until the member refuses with etcd's error, and returns how many megabytes it accepted.
async fn fill_until_refused(member: &Member, limit: usize) -> usize {
    for number in 0..limit {
        if let Err(status) = put_megabyte(member, number).await {
            let expected = "etcdserver: mvcc: database space exceeded";
            assert_eq!(
                (status.code(), status.message()),
                (Code::ResourceExhausted, expected)
            );
            return number;
        }
    }
    panic!("the member accepted {limit} MB");
}

pub(crate) async fn status(member: &Member) -> StatusResponse {
    let mut client = MaintenanceClient::new(member.channel());
    client.status(StatusRequest {}).await.unwrap().into_inner()
}

pub(crate) async fn alarm(
    member: &Member,
    action: AlarmAction,
    alarm: AlarmMember,
) -> Vec<AlarmMember> {
    let request = AlarmRequest {
        action: action.into(),
        member_id: alarm.member_id,
        alarm: alarm.alarm,
    };
    let answer = MaintenanceClient::new(member.channel())
        .alarm(request)
        .await;
    answer.unwrap().into_inner().alarms
}

pub(crate) async fn alarms(member: &Member) -> Vec<AlarmType> {
    let alarms = alarm(member, AlarmAction::Get, AlarmMember::default()).await;
    alarms.iter().map(AlarmMember::alarm).collect()
}

/// Does what `etcdctl alarm disarm` does.
pub(crate) async fn disarm(member: &Member) {
    for active in alarm(member, AlarmAction::Get, AlarmMember::default()).await {
        alarm(member, AlarmAction::Deactivate, active).await;
    }
}

async fn delete_and_compact(member: &Member) {
    let mut kv = KvClient::new(member.channel());
    let delete = DeleteRangeRequest {
        key: "big/".into(),
        range_end: "big0".into(),
        ..DeleteRangeRequest::default()
    };
    let deleted = kv.delete_range(delete).await.unwrap().into_inner();
    let compact = CompactionRequest {
        revision: deleted.header.unwrap().revision,
        physical: false,
    };
    kv.compact(compact).await.unwrap();
}

/// Deletes the large keys, and follows etcd's recipe for `NOSPACE`.
async fn shrink(members: &[Member]) {
    delete_and_compact(&members[0]).await;
    for member in members {
        let mut client = MaintenanceClient::new(member.channel());
        client.defragment(DefragmentRequest {}).await.unwrap();
    }
    disarm(&members[0]).await;
}

async fn value(member: &Member, key: &str) -> Vec<u8> {
    let range = RangeRequest {
        key: key.to_owned().into(),
        ..RangeRequest::default()
    };
    let found = KvClient::new(member.channel()).range(range).await;
    found.unwrap().get_ref().kvs[0].value.to_vec()
}

async fn until_writable(member: &Member) {
    until("a successful put", async || {
        KvClient::new(member.channel())
            .put(put("a", "c"))
            .await
            .ok()
    })
    .await;
}

#[tokio::test]
async fn the_quota_stops_puts_until_the_store_is_shrunk() {
    let sandbox = Sandbox::new();
    let mut members = sandbox.listed("--quota-backend-bytes 8000000 --snapshot-count 3");
    start_all(&mut members).await;
    let [a, b, _] = &members;
    a.put("a", "b").await;
    assert!(fill_until_refused(a, 20).await >= 2);
    assert!(alarms(b).await.contains(&AlarmType::Nospace));
    assert!(status(b).await.errors[0].contains("alarm:NOSPACE"));
    assert_eq!(fill_until_refused(b, 1).await, 0);
    assert_eq!(value(b, "a").await, b"b");
    assert_eq!(b.probe("/health").await.unwrap().0, 503);
    assert_eq!(b.metric("etcd_server_quota_backend_bytes").await, Some(8e6));

    disarm(a).await;
    until("the alarm to return", async || alarms(a).await.pop()).await;

    shrink(&members).await;
    for (member, name) in members.iter().zip(["a", "b", "c"]) {
        let file = fs::metadata(sandbox.path(&format!("{name}.etcd/member/snap/db")));
        assert!(file.unwrap().len() < 3 * MIB, "{name}");
        // A member refuses puts until it has applied the end of the alarm, which a read waits for.
        value(member, "a").await;
        member.put("a", "c").await;
    }
    assert_eq!(alarms(a).await, []);
}

#[tokio::test]
async fn the_size_in_use_is_what_a_defragmentation_leaves() {
    async fn percent_in_use(member: &Member, wanted: std::ops::RangeInclusive<i64>) {
        until(&format!("{wanted:?} % in use"), async || {
            let status = status(member).await;
            let percent = 100 * status.db_size_in_use / status.db_size;
            wanted.contains(&percent).then_some(())
        })
        .await;
    }
    let sandbox = Sandbox::new();
    let mut members = [sandbox.plain("a", "--snapshot-count 3")];
    let [member] = &mut members;
    member.start().await;
    // The file has each key twice, and the quota counts it once.
    for batch in 0..10 {
        let key = |number| format!("{number:03}{batch}{:500}", "");
        let request = |number| Some(Request::RequestPut(put(&key(number), "")));
        let success = (0..128).map(request).map(|request| RequestOp { request });
        let txn = TxnRequest {
            success: success.collect(),
            ..TxnRequest::default()
        };
        KvClient::new(member.channel()).txn(txn).await.unwrap();
    }
    fill(member, 8).await;
    shrink(&members).await;
    let [member] = &mut members;
    percent_in_use(member, 85..=100).await;
    let counted = member.metric("raft_kv_quota_used_bytes").await.unwrap();
    assert!((640e3..720e3).contains(&counted), "{counted}");
    member.stop().await;
    member.start().await;
    percent_in_use(member, 70..=100).await;

    fill(member, 8).await;
    delete_and_compact(member).await;
    percent_in_use(member, 1..=40).await;
}

#[tokio::test]
async fn a_quota_of_zero_is_the_default_and_a_negative_one_is_none() {
    let sandbox = Sandbox::new();
    for (given, quota) in [("0", 2_147_483_648.0), ("-1", -1.0)] {
        let mut member = sandbox.plain("a", "");
        member.environment = vec![("ETCD_QUOTA_BACKEND_BYTES".into(), given.into())];
        member.add_options(&format!("--data-dir quota{given}"));
        member.start().await;
        member.put("a", "b").await;
        let reported = member.metric("etcd_server_quota_backend_bytes").await;
        assert_eq!(reported, Some(quota));
    }
}

#[tokio::test]
async fn a_filling_disk_makes_the_member_read_only_until_there_is_room() {
    let sandbox = Sandbox::new();
    let Some(disk) = SmallDisk::new(&sandbox.path("disk"), 400) else {
        return;
    };
    let mut member = sandbox.plain("a", "--data-dir disk/a --snapshot-count 3");
    member.start().await;
    member.put("a", "b").await;
    disk.leave_free(40 * MIB);
    fill_until_refused(&member, 40).await;
    assert!(disk.free() > 8 * MIB);
    assert_eq!(alarms(&member).await, [AlarmType::Nospace]);
    assert_eq!(value(&member, "a").await, b"b");
    member.logged("the disk is nearly full").await;

    disk.release();
    until_writable(&member).await;
}

#[tokio::test]
async fn one_nearly_full_disk_of_three_does_not_stop_writes() {
    let sandbox = Sandbox::new();
    let disks = ["b", "c"].map(|name| SmallDisk::new(&sandbox.path(name), 200));
    let [Some(second), Some(third)] = disks else {
        return;
    };
    let mut members = sandbox.listed("");
    members[1].options += " --data-dir b/data";
    members[2].options += " --data-dir c/data";
    start_all(&mut members).await;
    let [a, b, c] = &mut members;
    third.leave_free(4 * MIB);
    c.logged("the disk is nearly full").await;
    a.put("a", "b").await;
    assert_eq!(alarms(a).await, []);

    second.leave_free(4 * MIB);
    b.logged("raised the NOSPACE alarm").await;
    c.logged("raised the NOSPACE alarm").await;
    assert_eq!(alarms(a).await, [AlarmType::Nospace; 2]);
    // The alarm of a member that has stopped ends too.
    c.kill();
    second.release();
    until_writable(a).await;
}

#[tokio::test]
async fn a_member_with_a_full_disk_can_be_started_read_and_shrunk() {
    let sandbox = Sandbox::new();
    let Some(disk) = SmallDisk::new(&sandbox.path("disk"), 400) else {
        return;
    };
    let mut member = sandbox.plain("a", "--data-dir disk/a --snapshot-count 3");
    member.start().await;
    fill(&member, 16).await;
    member.put("a", "b").await;
    member.kill();
    disk.leave_free(0);

    member.spawn();
    until("readiness", async || {
        let ready = member.probe("/readyz").await.ok();
        ready.filter(|(code, _)| *code == 200)
    })
    .await;
    assert_eq!(value(&member, "a").await, b"b");
    shrink(std::slice::from_ref(&member)).await;
    let file = fs::metadata(sandbox.path("disk/a/member/snap/db"));
    assert!(file.unwrap().len() < 3 * MIB);
    assert!(disk.free() > 12 * MIB);
    until_writable(&member).await;
}
