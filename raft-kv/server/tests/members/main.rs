//! Runs embedded members, and uses them through their services.

mod lifecycle;
mod watches;

use std::io::Write;
use std::path::Path;
use std::time::Duration;

use raft_kernel::{Message, MessageBody, Payload};
use raft_kv_server::backup;
use raft_kv_server::proto::etcdserverpb::kv_client::KvClient;
use raft_kv_server::proto::etcdserverpb::maintenance_client::MaintenanceClient;
use raft_kv_server::proto::etcdserverpb::{PutRequest, RangeRequest, SnapshotRequest};
use raft_kv_server::server::{Server, Settings};
use tokio::time::{Instant, sleep, timeout};
use tonic::Code;

async fn put(server: &Server, key: &str, value: &str) {
    let put = PutRequest {
        key: key.to_owned().into(),
        value: value.to_owned().into(),
        ..PutRequest::default()
    };
    let put = KvClient::new(server.services()).put(put).await;
    put.expect("the cluster accepts writes");
}

async fn get(server: &Server, key: &str) -> Option<String> {
    let range = RangeRequest {
        key: key.to_owned().into(),
        ..RangeRequest::default()
    };
    let found = KvClient::new(server.services()).range(range).await;
    let found = found.expect("the cluster answers").into_inner();
    let value = found.kvs.first().map(|found| found.value.to_vec());
    value.map(|value| String::from_utf8(value).expect("the value is text"))
}

async fn start(directory: &Path, name: &str, join: &[&Server]) -> Server {
    let mut settings = Settings::new(directory.join(name));
    settings.name = name.to_owned();
    let members = join
        .iter()
        .map(|server| server.member().node().address().to_owned());
    settings.join = members.collect();
    Server::start(settings).await.expect("the member starts")
}

/// Saves a backup, as `etcdctl snapshot save` does.
async fn save(server: &Server, file: &Path) {
    let mut client = MaintenanceClient::new(server.services());
    let stream = client.snapshot(SnapshotRequest {}).await;
    let mut stream = stream.expect("the member answers").into_inner();
    let mut file = std::fs::File::create(file).expect("the disk works");
    let mut last = u64::MAX;
    while let Some(piece) = stream.message().await.expect("the stream is intact") {
        assert!(piece.remaining_bytes < last || last == 0);
        last = piece.remaining_bytes;
        file.write_all(&piece.blob).expect("the disk works");
    }
    assert_eq!(last, 0);
    let size = file.metadata().expect("the disk works").len();
    assert_eq!(size % 512, 32, "etcdctl detects the hash from the size");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_member_restored_from_a_backup_has_all_keys() {
    let directory = tempfile::tempdir().expect("the disk works");
    let server = start(directory.path(), "old", &[]).await;
    put(&server, "a", "1").await;
    let file = directory.path().join("backup.db");
    save(&server, &file).await;
    put(&server, "a", "2").await;
    server.stop().await;

    let restored = directory.path().join("new");
    backup::restore(&file, &restored).expect("the backup is intact");
    let why = backup::restore(&file, &restored).expect_err("the directory is in use");
    assert!(why.to_string().contains("already contains a node"), "{why}");
    for _ in 0..2 {
        let server = start(directory.path(), "new", &[]).await;
        assert_eq!(get(&server, "a").await.as_deref(), Some("1"));
        put(&server, "b", "3").await;
        server.stop().await;
    }

    let mut bytes = std::fs::read(&file).expect("the disk works");
    bytes[9] ^= 1;
    std::fs::write(&file, bytes).expect("the disk works");
    let why = backup::restore(&file, &directory.path().join("other"));
    let why = why.expect_err("the backup is damaged");
    assert!(why.to_string().contains("damaged"), "{why}");
}

#[tokio::test(flavor = "multi_thread")]
async fn members_join_are_listed_and_leave() {
    let directory = tempfile::tempdir().expect("the disk works");
    let one = start(directory.path(), "one", &[]).await;
    let announced = one.add_member(&["http://127.0.0.1:1".to_owned()]).await;
    let announced = announced.expect("the URL is valid").id;
    let two = start(directory.path(), "two", &[&one]).await;
    let three = start(directory.path(), "three", &[&one, &two]).await;
    one.remove_member(announced)
        .await
        .expect("a member that never started can be removed");
    put(&two, "a", "1").await;
    assert_eq!(get(&three, "a").await.as_deref(), Some("1"));

    let cluster = three.cluster();
    assert_eq!(cluster.id(), one.cluster().id());
    let deadline = Instant::now() + Duration::from_secs(30);
    loop {
        let members = cluster.members().await.expect("the member runs");
        let names: Vec<&str> = members.iter().map(|member| member.name.as_str()).collect();
        let urls = cluster.client_urls().await.expect("the member runs");
        if names == ["one", "two", "three"] && urls.len() == 3 {
            break;
        }
        assert!(Instant::now() < deadline, "{members:?}");
        sleep(Duration::from_millis(20)).await;
    }

    one.remove_member(three.id())
        .await
        .expect("two of three remain");
    let stopped = timeout(Duration::from_secs(60), three.stopped_because()).await;
    assert!(stopped.is_ok(), "a removed member stops");
    put(&two, "a", "2").await;
    for server in [three, two, one] {
        server.stop().await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_member_processes_a_raft_message_from_the_program() {
    let directory = tempfile::tempdir().expect("the disk works");
    let one = start(directory.path(), "one", &[]).await;
    let two = start(directory.path(), "two", &[&one]).await;
    // Elections alone would not reach this term before the deadline.
    let term = 1000;
    let heartbeat = Message {
        from: one.id(),
        to: two.id(),
        term,
        body: MessageBody::Heartbeat {
            commit: 0,
            read: None,
        },
    };
    two.process(heartbeat).await.expect("the message is valid");
    // The other member learns the term from the response.
    let mut leadership = one.member().node().leadership();
    let elected = leadership.wait_for(|now| now.term > term && now.leader.is_some());
    let is_elected = matches!(timeout(Duration::from_secs(60), elected).await, Ok(Ok(_)));
    assert!(is_elected, "{:?}", leadership.borrow());
    put(&one, "a", "1").await;
    assert_eq!(get(&two, "a").await.as_deref(), Some("1"));
    two.stop().await;
    one.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_member_refuses_raft_messages_that_it_cannot_process() {
    let directory = tempfile::tempdir().expect("the disk works");
    let one = start(directory.path(), "one", &[]).await;
    let two = start(directory.path(), "two", &[&one]).await;
    let (own, removed, new) = (one.id(), two.id(), two.id() + 1);
    one.remove_member(removed).await.expect("both are up");
    two.stop().await;
    let message = |from, to, body| Message {
        from,
        to,
        term: 1,
        body,
    };
    let snapshot = Box::default();
    let payloads = vec![Payload::Command(vec![0; 17 << 20].into())];
    for (from, to, body, why) in [
        (new, removed, MessageBody::TimeoutNow, "addressed to"),
        (own, own, MessageBody::TimeoutNow, "not a peer"),
        (removed, own, MessageBody::TimeoutNow, "not a peer"),
        (
            new,
            own,
            MessageBody::InstallSnapshot { snapshot },
            "snapshot",
        ),
        (new, own, MessageBody::Propose { payloads }, "exceeds"),
    ] {
        let refused = one.process(message(from, to, body)).await.expect_err(why);
        assert_eq!(refused.code(), Code::InvalidArgument, "{refused}");
        assert!(refused.message().contains(why), "{refused}");
    }
    one.member().node().stop().await;
    let late = one
        .process(message(new, own, MessageBody::TimeoutNow))
        .await;
    assert_eq!(late.expect_err("a stopped node").code(), Code::Unavailable);
    one.stop().await;
}

#[tokio::test]
async fn a_directory_with_other_files_is_refused() {
    let directory = tempfile::tempdir().expect("the disk works");
    std::fs::write(directory.path().join("letter.txt"), "hello").expect("the disk works");
    let refused = Server::start(Settings::new(directory.path())).await;
    let why = refused.err().expect("the directory contains other files");
    assert!(why.contains("letter.txt"), "{why}");
}
