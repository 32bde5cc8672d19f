//! Talks to the `Watch` service as a client does, but without a network.

use std::time::Duration;

use raft_kv_server::grpc::watch::WatchService;
use raft_kv_server::member::Member;
use raft_kv_server::proto::etcdserverpb::watch_client::WatchClient;
use raft_kv_server::proto::etcdserverpb::watch_create_request::FilterType;
use raft_kv_server::proto::etcdserverpb::watch_request::RequestUnion;
use raft_kv_server::proto::etcdserverpb::watch_server::WatchServer;
use raft_kv_server::proto::etcdserverpb::{
    WatchCancelRequest, WatchCreateRequest, WatchProgressRequest, WatchRequest, WatchResponse,
};
use raft_kv_server::proto::mvccpb;
use raft_kv_server::watch::{Hub, Limits, WatchId};
use raft_kv_store::api::{Command, Delete, Keys, Put, Revision};
use tempfile::TempDir;
use tokio::sync::mpsc;
use tokio::time::timeout;
use tokio_stream::wrappers::ReceiverStream;
use tonic::Streaming;

/// How long to wait for an answer.
const TIMEOUT: Duration = Duration::from_secs(20);

struct Server {
    member: Member,
    hub: Hub,
    _running: raft_kv_server::server::Server,
    _directory: TempDir,
}

impl Server {
    async fn start() -> Self {
        let directory = tempfile::tempdir().expect("a temporary directory");
        let server = super::start(directory.path(), "a", &[]).await;
        let member = server.member().clone();
        Server {
            hub: Hub::start(member.reader().clone(), Limits::default()),
            member,
            _running: server,
            _directory: directory,
        }
    }

    async fn write(&self, command: Command) -> Revision {
        self.member
            .write(command)
            .await
            .expect("the write succeeds")
            .0
    }

    async fn put(&self, key: &'static str, value: &'static str) -> Revision {
        let put = Put {
            key: key.into(),
            value: value.into(),
            ..Put::default()
        };
        self.write(Command::Put(put)).await
    }

    async fn delete(&self, key: &'static str) -> Revision {
        let keys = Keys {
            key: key.into(),
            ..Keys::default()
        };
        let prev_kv = false;
        self.write(Command::Delete(Delete { keys, prev_kv })).await
    }

    async fn connect(&self) -> Connection {
        self.connect_to(WatchService::with_hub(
            self.member.clone(),
            self.hub.clone(),
        ))
        .await
    }

    async fn connect_to(&self, service: WatchService) -> Connection {
        let mut client = WatchClient::new(WatchServer::new(service));
        let (requests, stream) = mpsc::channel(10);
        let answers = client.watch(ReceiverStream::new(stream)).await;
        Connection {
            requests: Some(requests),
            answers: answers.expect("the stream opens").into_inner(),
        }
    }
}

struct Connection {
    requests: Option<mpsc::Sender<WatchRequest>>,
    answers: Streaming<WatchResponse>,
}

impl Connection {
    async fn send(&self, request: RequestUnion) {
        let request = WatchRequest {
            request_union: Some(request),
        };
        let requests = self.requests.as_ref().expect("the stream is open");
        requests.send(request).await.expect("the service listens");
    }

    async fn answer(&mut self) -> WatchResponse {
        let answer = timeout(TIMEOUT, self.answers.message()).await;
        let answer = answer.expect("an answer in time").expect("no error");
        answer.expect("the stream goes on")
    }

    async fn watch(&mut self, create: WatchCreateRequest) -> WatchResponse {
        self.send(RequestUnion::CreateRequest(create)).await;
        self.answer().await
    }

    async fn progress(&mut self) -> WatchResponse {
        let request = RequestUnion::ProgressRequest(WatchProgressRequest {});
        self.send(request).await;
        self.answer().await
    }
}

fn watch(key: &'static str, start_revision: Revision) -> WatchCreateRequest {
    WatchCreateRequest {
        key: key.into(),
        start_revision,
        ..WatchCreateRequest::default()
    }
}

/// The id, and the type, key, value and revision of each event.
fn events(answer: &WatchResponse) -> (WatchId, Vec<(i32, &str, &str, Revision)>) {
    let text = |bytes| std::str::from_utf8(bytes).expect("the bytes are UTF-8");
    let events = answer.events.iter().map(|event| {
        let kv = event.kv.as_ref().expect("an event has a key");
        (
            event.r#type,
            text(&kv.key),
            text(&kv.value),
            kv.mod_revision,
        )
    });
    (answer.watch_id, events.collect())
}

#[tokio::test]
async fn one_stream_has_many_watches_with_ids_of_the_service_or_the_client() {
    let server = Server::start().await;
    let mut client = server.connect().await;
    let mut ids = Vec::new();
    for wanted in [0, 0, 3, 0, 0] {
        let create = WatchCreateRequest {
            watch_id: wanted,
            ..watch("a", 0)
        };
        let created = client.watch(create).await;
        assert!(created.created && !created.canceled);
        ids.push(created.watch_id);
    }
    assert_eq!(ids, [0, 1, 3, 2, 4]);
    let duplicate = client.watch(WatchCreateRequest {
        watch_id: 3,
        ..watch("b", 0)
    });
    let duplicate = duplicate.await;
    assert!(duplicate.created && duplicate.canceled);
    assert_eq!(duplicate.watch_id, -1);
    let reason = "mvcc: duplicate watch ID provided on the WatchStream";
    assert_eq!(duplicate.cancel_reason, reason);
    // The client still receives answers after it has closed its request stream.
    client.requests = None;
    server.put("a", "1").await;
    for id in 0..5 {
        assert_eq!(events(&client.answer().await), (id, vec![(0, "a", "1", 2)]));
    }
}

#[tokio::test]
async fn a_watch_starts_in_the_past_now_or_in_the_future() {
    let server = Server::start().await;
    let mut client = server.connect().await;
    server.put("a", "1").await;
    server.put("b", "2").await;
    let newest = server.delete("a").await;
    let created = client.watch(watch("a", 2)).await;
    assert_eq!(created.header.map(|header| header.revision), Some(newest));
    let past = client.answer().await;
    assert_eq!(events(&past), (0, vec![(0, "a", "1", 2), (1, "a", "", 4)]));
    client.watch(watch("a", 0)).await;
    client.watch(watch("a", 6)).await;
    server.put("a", "5").await;
    assert_eq!(events(&client.answer().await), (0, vec![(0, "a", "5", 5)]));
    assert_eq!(events(&client.answer().await), (1, vec![(0, "a", "5", 5)]));
    server.put("a", "6").await;
    for id in 0..3 {
        assert_eq!(events(&client.answer().await), (id, vec![(0, "a", "6", 6)]));
    }
}

#[tokio::test]
async fn a_watch_that_needs_compacted_events_ends_and_the_others_go_on() {
    let server = Server::start().await;
    let mut client = server.connect().await;
    for value in ["2", "3", "4"] {
        server.put("a", value).await;
    }
    server.write(Command::Compact(3)).await;
    assert!(!client.watch(watch("a", 2)).await.canceled);
    let end = client.answer().await;
    assert!(end.canceled && !end.created && end.events.is_empty());
    assert_eq!((end.watch_id, end.compact_revision), (0, 3));
    assert_eq!(end.cancel_reason, "");
    assert_eq!(end.header.map(|header| header.revision), Some(0));
    assert_eq!(client.watch(watch("a", 3)).await.watch_id, 1);
    let rest = client.answer().await;
    assert_eq!(events(&rest), (1, vec![(0, "a", "3", 3), (0, "a", "4", 4)]));
    let negative = client.watch(watch("a", -1)).await;
    assert!(negative.created && negative.canceled);
    let reason = "etcdserver: mvcc: required revision has been compacted";
    assert_eq!(
        (negative.watch_id, &negative.cancel_reason[..]),
        (-1, reason)
    );
}

#[tokio::test]
async fn a_range_has_to_end_after_its_key_and_an_empty_key_is_the_first_one() {
    let server = Server::start().await;
    let mut client = server.connect().await;
    let refused = client.watch(WatchCreateRequest {
        range_end: "a".into(),
        ..watch("b", 0)
    });
    let refused = refused.await;
    assert!(refused.created && refused.canceled);
    let reason = "mvcc: watcher range is empty";
    assert_eq!((refused.watch_id, &refused.cancel_reason[..]), (-1, reason));
    let all = client.watch(WatchCreateRequest {
        range_end: "\0".into(),
        ..watch("", 0)
    });
    assert!(!all.await.canceled);
    server.put("a", "1").await;
    assert_eq!(events(&client.answer().await), (0, vec![(0, "a", "1", 2)]));
}

#[tokio::test]
async fn a_canceled_watch_has_no_more_events() {
    let server = Server::start().await;
    let mut client = server.connect().await;
    client.watch(watch("a", 0)).await;
    client.watch(watch("a", 0)).await;
    for watch_id in [7, 0] {
        let cancel = WatchCancelRequest { watch_id };
        client.send(RequestUnion::CancelRequest(cancel)).await;
    }
    // There is no answer for the unknown id 7.
    let canceled = client.answer().await;
    assert!(canceled.canceled);
    assert_eq!((canceled.watch_id, &canceled.cancel_reason[..]), (0, ""));
    server.put("a", "1").await;
    assert_eq!(events(&client.answer().await), (1, vec![(0, "a", "1", 2)]));
}

#[tokio::test]
async fn an_answer_about_progress_follows_all_events_up_to_its_revision() {
    let server = Server::start().await;
    let mut client = server.connect().await;
    server.put("a", "1").await;
    let newest = server.put("b", "1").await;
    client.watch(watch("a", 1)).await;
    let request = RequestUnion::ProgressRequest(WatchProgressRequest {});
    client.send(request).await;
    assert_eq!(events(&client.answer().await), (0, vec![(0, "a", "1", 2)]));
    let progress = client.answer().await;
    assert_eq!(events(&progress), (-1, vec![]));
    assert_eq!(progress.header.map(|header| header.revision), Some(newest));
    let newest = server.put("b", "2").await;
    let progress = client.progress().await.header;
    assert_eq!(progress.map(|header| header.revision), Some(newest));
}

#[tokio::test]
async fn a_watch_gets_no_progress_from_before_its_start() {
    let server = Server::start().await;
    let service = WatchService::with_hub(server.member.clone(), server.hub.clone());
    let mut client = server
        .connect_to(service.progress_after(Duration::ZERO))
        .await;
    let notify = |start| WatchCreateRequest {
        progress_notify: true,
        ..watch("a", start)
    };
    for request in [
        RequestUnion::CreateRequest(notify(3)),
        RequestUnion::ProgressRequest(WatchProgressRequest {}),
        RequestUnion::CreateRequest(notify(0)),
    ] {
        client.send(request).await;
    }
    // Only the second watch, which has no start revision, is told of progress.
    let mut told = 0;
    while told < 3 {
        let answer = client.answer().await;
        if !answer.created {
            assert_eq!(events(&answer), (1, vec![]));
            told += 1;
        }
    }
    server.put("b", "1").await;
    server.put("b", "2").await;
    let mut answer = client.answer().await;
    while answer.watch_id != 0 {
        answer = client.answer().await;
    }
    assert_eq!(answer.header.map(|header| header.revision), Some(3));
}

#[tokio::test]
async fn silent_watches_report_their_progress_if_the_client_wants_it() {
    let server = Server::start().await;
    let service = WatchService::with_hub(server.member.clone(), server.hub.clone());
    let mut client = server
        .connect_to(service.progress_after(Duration::ZERO))
        .await;
    client.watch(watch("a", 0)).await;
    let notify = client.watch(WatchCreateRequest {
        progress_notify: true,
        ..watch("a", 0)
    });
    notify.await;
    let newest = server.put("b", "1").await;
    loop {
        let progress = client.answer().await;
        assert_eq!(events(&progress), (1, vec![]));
        // The first progress notification may precede the write.
        if progress.header.map(|header| header.revision) == Some(newest) {
            break;
        }
    }
}

#[tokio::test]
async fn a_client_chooses_which_events_it_gets_and_with_which_fields() {
    let server = Server::start().await;
    let mut client = server.connect().await;
    for filter in [FilterType::Noput, FilterType::Nodelete] {
        let create = WatchCreateRequest {
            filters: vec![filter.into()],
            prev_kv: true,
            ..watch("a", 0)
        };
        client.watch(create).await;
    }
    server.put("a", "1").await;
    let created = client.answer().await;
    assert_eq!(events(&created), (1, vec![(0, "a", "1", 2)]));
    assert_eq!(created.events[0].prev_kv, None);
    server.delete("a").await;
    let deleted = client.answer().await;
    assert_eq!(events(&deleted), (0, vec![(1, "a", "", 3)]));
    let kv = mvccpb::KeyValue {
        key: "a".into(),
        mod_revision: 3,
        ..mvccpb::KeyValue::default()
    };
    assert_eq!(deleted.events[0].kv, Some(kv));
    assert_eq!(deleted.events[0].prev_kv, created.events[0].kv);
}
