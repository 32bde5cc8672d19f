//! Tests the small server as a cluster of processes. The client is generated from the complete API,
//! so these tests also check the field numbers in the small server's `etcd.proto`.

#[path = "../../../11-persistence-shutdown/tests/checks/data.rs"]
mod data;

use std::path::Path;
use std::process::Command;

use harness::{Console, TIMEOUT};
use raft_kv_server::proto::etcdserverpb::kv_client::KvClient;
use raft_kv_server::proto::etcdserverpb::watch_client::WatchClient;
use raft_kv_server::proto::etcdserverpb::watch_request::RequestUnion;
use raft_kv_server::proto::etcdserverpb::{
    PutRequest, RangeRequest, RangeResponse, WatchCancelRequest, WatchCreateRequest, WatchRequest,
    WatchResponse,
};
use raft_kv_server::proto::mvccpb::Event;
use raft_kv_server::proto::mvccpb::event::EventType::{Delete, Put};
use tokio::sync::mpsc;
use tokio::time::timeout;
use tokio_stream::wrappers::UnboundedReceiverStream;
use tonic::transport::{Channel, Endpoint};
use tonic::{Code, Status, Streaming};

/// A running `small-etcd`. Dropping it kills the process, as `kill -9` does.
struct Server {
    _process: Console,
    /// The address for other nodes.
    address: String,
    clients: String,
}

impl Server {
    fn start(directory: &Path, join: Option<&Server>) -> Self {
        Server::wait_for(Server::spawn(directory, join))
    }

    fn spawn(directory: &Path, join: Option<&Server>) -> Console {
        let mut command = Command::new(env!("CARGO_BIN_EXE_small-etcd"));
        command.arg(directory).arg("--clients=127.0.0.1:0");
        command.args(join.map(|member| format!("--join={}", member.address)));
        Console::start(command)
    }

    fn wait_for(mut process: Console) -> Self {
        let [address, clients] = [(); 2].map(|()| {
            let line = process.line();
            line.split_once(" at ").expect(&line).1.to_owned()
        });
        Server {
            _process: process,
            address,
            clients,
        }
    }

    fn channel(&self) -> Channel {
        let endpoint = Endpoint::from_shared(format!("http://{}", self.clients)).unwrap();
        endpoint.timeout(TIMEOUT).connect_lazy()
    }

    /// Returns the revision of the write.
    async fn put(&self, request: PutRequest) -> Result<i64, Status> {
        let response = KvClient::new(self.channel()).put(request).await?;
        Ok(response.into_inner().header.unwrap().revision)
    }

    async fn range(&self, request: RangeRequest) -> Result<RangeResponse, Status> {
        let response = KvClient::new(self.channel()).range(request).await?;
        Ok(response.into_inner())
    }

    async fn watches(&self) -> Watches {
        let (requests, stream) = mpsc::unbounded_channel();
        let mut client = WatchClient::new(self.channel());
        let responses = client.watch(UnboundedReceiverStream::new(stream)).await;
        Watches {
            requests,
            responses: responses.unwrap().into_inner(),
        }
    }
}

struct Watches {
    requests: mpsc::UnboundedSender<WatchRequest>,
    responses: Streaming<WatchResponse>,
}

impl Watches {
    async fn next(&mut self) -> WatchResponse {
        let response = timeout(TIMEOUT, self.responses.message()).await;
        response.expect("a response arrives").unwrap().unwrap()
    }

    async fn ask(&mut self, request: RequestUnion) -> WatchResponse {
        let request_union = Some(request);
        self.requests.send(WatchRequest { request_union }).unwrap();
        self.next().await
    }

    /// Returns the id of the new watch.
    async fn create(&mut self, key: &'static str, start_revision: i64) -> i64 {
        let request = WatchCreateRequest {
            key: key.into(),
            start_revision,
            ..WatchCreateRequest::default()
        };
        let response = self.ask(RequestUnion::CreateRequest(request)).await;
        assert!(response.created, "{response:?}");
        response.watch_id
    }

    /// Receives events up to revision `last`. Returns the watch and the revision of each.
    async fn until(&mut self, last: i64) -> Vec<(i64, i64)> {
        let mut seen = Vec::new();
        while seen.last().is_none_or(|&(_, revision)| revision < last) {
            let response = self.next().await;
            for event in response.events {
                seen.push((response.watch_id, event.kv.unwrap().mod_revision));
            }
        }
        seen
    }
}

fn put(key: &'static str, value: &'static str) -> PutRequest {
    PutRequest {
        key: key.into(),
        value: value.into(),
        ..PutRequest::default()
    }
}

fn range(key: &'static str, range_end: &'static str, revision: i64) -> RangeRequest {
    RangeRequest {
        key: key.into(),
        range_end: range_end.into(),
        revision,
        ..RangeRequest::default()
    }
}

#[tokio::test]
async fn a_client_reads_ranges_and_earlier_revisions() {
    let root = tempfile::tempdir().unwrap();
    let server = Server::start(root.path(), None);
    for (key, value) in [("a", "1"), ("b", "2"), ("c", "3"), ("a", "4")] {
        server.put(put(key, value)).await.unwrap();
    }
    for (request, expected) in [
        (range("a", "", 0), vec!["4"]),
        (range("a", "c", 0), vec!["4", "2"]),
        (range("b", "\0", 0), vec!["2", "3"]),
        (range("a", "\0", 3), vec!["1", "2"]),
        (range("c", "a", 0), vec![]),
    ] {
        let found = server.range(request.clone()).await.unwrap();
        let values: Vec<_> = found.kvs.into_iter().map(|kv| kv.value).collect();
        assert_eq!(values, expected, "{request:?}");
        assert_eq!(usize::try_from(found.count), Ok(expected.len()));
        assert_eq!(found.header.unwrap().revision, 5);
    }
    let a = &server.range(range("a", "", 0)).await.unwrap().kvs[0];
    assert_eq!((a.create_revision, a.mod_revision, a.version), (2, 5, 2));
    let future = server.range(range("a", "", 6)).await;
    assert_eq!(future.unwrap_err().code(), Code::OutOfRange);
}

#[tokio::test]
async fn each_watch_begins_at_its_revision_and_ends_when_cancelled() {
    let root = tempfile::tempdir().unwrap();
    let server = Server::start(root.path(), None);
    server.put(put("a", "1")).await.unwrap();
    let mut watches = server.watches().await;
    let future = watches.create("a", 5).await;
    let now = watches.create("a", 0).await;
    // The event of revision 3 shows that the server has polled the watch for revision 5 too.
    server.put(put("a", "2")).await.unwrap();
    assert_eq!(watches.until(3).await, [(now, 3)]);

    let cancel = RequestUnion::CancelRequest(WatchCancelRequest { watch_id: now });
    let response = watches.ask(cancel).await;
    assert!(response.canceled && response.watch_id == now);
    for value in ["3", "4"] {
        server.put(put("a", value)).await.unwrap();
    }
    assert_eq!(watches.until(5).await, [(future, 5)]);
}

#[tokio::test]
async fn a_watch_with_a_negative_revision_or_an_empty_range_is_refused() {
    let root = tempfile::tempdir().unwrap();
    let server = Server::start(root.path(), None);
    for (range_end, start_revision) in [("", -1), ("a", 0), ("c", 0)] {
        let request = WatchCreateRequest {
            key: "c".into(),
            range_end: range_end.into(),
            start_revision,
            ..WatchCreateRequest::default()
        };
        let request_union = Some(RequestUnion::CreateRequest(request));
        let mut call = server.watches().await;
        call.requests.send(WatchRequest { request_union }).unwrap();
        let answer = timeout(TIMEOUT, call.responses.message()).await.unwrap();
        assert_eq!(answer.unwrap_err().code(), Code::InvalidArgument);
    }
}

#[tokio::test]
async fn a_directory_of_version_1_opens_with_its_whole_history() {
    let archive = "../14-key-value-store/tests/checks/version-1.tar.gz";
    let data = data::Data::new().unwrap();
    if !harness::unpack(archive, &data.0) {
        return;
    }
    for directory in ["log", "snapshot"] {
        let server = Server::start(&data.0.join(directory), None);
        assert_eq!(server.put(put("a", "2")).await.unwrap(), 5);
        let mut watches = server.watches().await;
        watches.create("a", 1).await;
        let events = watches.next().await.events;
        let kinds: Vec<_> = events.iter().map(Event::r#type).collect();
        assert_eq!(kinds, [Put, Delete, Put, Put]);
    }
}

#[tokio::test]
async fn a_watch_resumes_after_its_server_is_killed() {
    let root = tempfile::tempdir().unwrap();
    let directories = ["1", "2", "3"].map(|name| root.path().join(name));
    let first = Server::start(&directories[0], None);
    let second = Server::start(&directories[1], Some(&first));
    let third = Server::start(&directories[2], Some(&first));
    let mut watches = first.watches().await;
    let id = watches.create("a", 0).await;
    second.put(put("a", "1")).await.unwrap();
    assert_eq!(watches.until(2).await, [(id, 2)]);

    drop(first);
    second.put(put("a", "2")).await.unwrap();
    let mut watches = third.watches().await;
    let id = watches.create("a", 3).await;
    second.put(put("a", "3")).await.unwrap();
    assert_eq!(watches.until(4).await, [(id, 3), (id, 4)]);

    drop(second);
    let mut stale = range("a", "", 0);
    stale.serializable = true;
    assert_eq!(third.range(stale).await.unwrap().kvs[0].value, "3");

    // After all have been killed, the server that missed two writes still reports them.
    drop(third);
    let [first, _second] = [0, 1]
        .map(|at| Server::spawn(&directories[at], None))
        .map(Server::wait_for);
    let mut watches = first.watches().await;
    let id = watches.create("a", 1).await;
    assert_eq!(watches.until(4).await, [(id, 2), (id, 3), (id, 4)]);
}
