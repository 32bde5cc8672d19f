//! The memory of a member, as Linux reports it.

use raft_kv_server::proto::etcdserverpb::RangeRequest;
use raft_kv_server::proto::etcdserverpb::kv_client::KvClient;

use crate::support::{Member, Sandbox, until};

const MIB: usize = 1 << 20;

/// The size of each value, and the number of keys.
const VALUE: usize = MIB / 8;
const KEYS: usize = 800;

/// A size from `/proc/PID/status`, in bytes.
fn memory(member: &Member, field: &str) -> usize {
    let status = std::fs::read_to_string(format!("/proc/{}/status", member.pid())).unwrap();
    let line = status.lines().find(|line| line.starts_with(field)).unwrap();
    let kibibytes: usize = line.split_whitespace().nth(1).unwrap().parse().unwrap();
    kibibytes * 1024
}

async fn read(member: &Member, first: usize, limit: usize) {
    let range = RangeRequest {
        key: format!("{first:04}").into(),
        range_end: "z".into(),
        limit: limit.try_into().unwrap(),
        ..RangeRequest::default()
    };
    let mut client = KvClient::new(member.channel()).max_decoding_message_size(usize::MAX);
    let found = client.range(range).await.unwrap().into_inner();
    assert_eq!(found.kvs.len(), limit);
}

async fn fill_and_read(member: &Member) {
    for key in 0..KEYS {
        member.put(&format!("{key:04}"), &"v".repeat(VALUE)).await;
    }
    for first in (0..KEYS).step_by(8) {
        read(member, first, 8).await;
    }
}

#[tokio::test]
async fn memory_follows_the_cache_size_and_the_answers_but_not_the_data() {
    const DATA: usize = KEYS * VALUE;
    let sandbox = Sandbox::new();
    let mut member = sandbox.plain("small", "--cache-size 8MiB");
    member.start().await;
    fill_and_read(&member).await;
    let is_small = async || (memory(&member, "RssAnon") < DATA / 2).then_some(());
    until("memory well below the size of the data", is_small).await;

    let before = memory(&member, "VmRSS");
    read(&member, 0, KEYS).await;
    let peak = memory(&member, "VmHWM") - before;
    assert!(peak < 4 * DATA, "{} MiB", peak / MIB);
    drop(member);

    let mut member = sandbox.plain("large", "--cache-size 1GiB");
    member.start().await;
    fill_and_read(&member).await;
    assert!(memory(&member, "RssAnon") > DATA);
}
