//! Tests of `Watch.Watch`.

use bytes::Bytes;
use raft_kv_server::proto::etcdserverpb::request_op::Request;
use raft_kv_server::proto::etcdserverpb::watch_client::WatchClient;
use raft_kv_server::proto::etcdserverpb::watch_create_request::FilterType;
use raft_kv_server::proto::etcdserverpb::watch_request::RequestUnion;
use raft_kv_server::proto::etcdserverpb::{
    CompactionRequest, DeleteRangeRequest, RequestOp, TxnRequest, WatchCancelRequest,
    WatchCreateRequest, WatchProgressRequest, WatchRequest, WatchResponse,
};
use raft_kv_server::proto::mvccpb::event::EventType;
use raft_kv_server::proto::mvccpb::{Event, KeyValue};
use tokio::sync::mpsc;
use tokio_stream::wrappers::ReceiverStream;
use tonic::Streaming;
use tonic::transport::Channel;

use crate::support::{Api, TIMEOUT, alone, is_own_server, not_applicable, revision, shared};

/// A stream of watches.
struct Watches {
    requests: mpsc::Sender<WatchRequest>,
    /// What [`next`](Self::next) needs to open the stream. Opening it has to wait for the first
    /// request: without one, etcd does not even send the headers of its answer.
    unopened: Option<(WatchClient<Channel>, mpsc::Receiver<WatchRequest>)>,
    answers: Option<Streaming<WatchResponse>>,
}

impl Watches {
    fn open(api: &Api) -> Self {
        let (requests, receiver) = mpsc::channel(16);
        Watches {
            requests,
            unopened: Some((api.watch(), receiver)),
            answers: None,
        }
    }

    async fn send(&self, request: RequestUnion) {
        let request = WatchRequest {
            request_union: Some(request),
        };
        self.requests.send(request).await.unwrap();
    }

    async fn next(&mut self) -> WatchResponse {
        let next = async {
            if let Some((mut client, requests)) = self.unopened.take() {
                let answers = client.watch(ReceiverStream::new(requests)).await;
                self.answers = Some(answers.unwrap().into_inner());
            }
            let answers = self.answers.as_mut().expect("the stream is open");
            answers
                .message()
                .await
                .unwrap()
                .expect("the stream goes on")
        };
        let answer = tokio::time::timeout(TIMEOUT, next).await;
        answer.expect("the server sends an answer")
    }

    /// Creates a watch, and returns the server's first answer.
    async fn create(&mut self, request: WatchCreateRequest) -> WatchResponse {
        self.send(RequestUnion::CreateRequest(request)).await;
        let answer = self.next().await;
        assert!(answer.created && answer.events.is_empty(), "{answer:?}");
        answer
    }

    /// Returns the next `count` events. No revision may be split across answers.
    async fn events(&mut self, count: usize) -> Vec<Event> {
        let mut events: Vec<Event> = Vec::new();
        while events.len() < count {
            let answer = self.next().await;
            let last = answer
                .events
                .last()
                .expect("the answer has events")
                .kv
                .as_ref()
                .unwrap()
                .mod_revision;
            assert!(revision(answer.header.as_ref()) >= last);
            let previous = events
                .last()
                .map_or(0, |event| event.kv.as_ref().unwrap().mod_revision);
            let first = answer.events[0].kv.as_ref().unwrap().mod_revision;
            assert!(
                first > previous,
                "revision {first} is split, or out of order"
            );
            events.extend(answer.events);
        }
        assert_eq!(events.len(), count);
        events
    }
}

/// Returns a request to watch all of this test's keys.
fn all(api: &Api) -> WatchCreateRequest {
    WatchCreateRequest {
        key: api.key(""),
        range_end: api.end(),
        ..WatchCreateRequest::default()
    }
}

/// Returns the type, key name and revision of each event.
fn read(api: &Api, events: &[Event]) -> Vec<(EventType, String, i64)> {
    let read = events.iter().map(|event| {
        let kv = event.kv.as_ref().unwrap();
        (event.r#type(), api.name(&kv.key), kv.mod_revision)
    });
    read.collect()
}

#[test]
fn a_new_watch_reports_what_happens_after_it_was_created() {
    shared(async |api| {
        let first = api.put("a", "before").await;
        let mut watches = Watches::open(&api);
        let created = watches.create(all(&api)).await;
        assert_eq!((created.watch_id, created.canceled), (0, false));
        let put = api.put("a", "after").await;
        assert!(put > revision(created.header.as_ref()));
        let deleted = revision(api.delete("a").await.header.as_ref());
        let events = watches.events(2).await;
        assert_eq!(
            events[0].kv,
            Some(KeyValue {
                key: api.key("a"),
                create_revision: first,
                mod_revision: put,
                version: 2,
                value: "after".into(),
                lease: 0,
            })
        );
        let tombstone = KeyValue {
            key: api.key("a"),
            mod_revision: deleted,
            ..KeyValue::default()
        };
        assert_eq!(
            (events[1].r#type(), events[1].kv.as_ref()),
            (EventType::Delete, Some(&tombstone))
        );
        assert!(
            events.iter().all(|event| event.prev_kv.is_none()),
            "nobody asked"
        );
    });
}

#[test]
fn a_watch_from_an_old_revision_has_every_event_once() {
    shared(async |api| {
        api.put("a", "").await;
        let from = api.put("b", "").await;
        let third = api.put("c", "").await;
        let mut watches = Watches::open(&api);
        watches
            .create(WatchCreateRequest {
                start_revision: from,
                ..all(&api)
            })
            .await;
        let live = api.put("d", "").await;
        let expected = [("b", from), ("c", third), ("d", live)];
        let expected = expected.map(|(name, at)| (EventType::Put, name.to_owned(), at));
        assert_eq!(read(&api, &watches.events(3).await), expected);
    });
}

#[test]
fn a_watch_from_a_future_revision_is_silent_until_then() {
    alone(async |api| {
        let now = api.put("a", "").await;
        let mut watches = Watches::open(&api);
        watches
            .create(WatchCreateRequest {
                start_revision: now + 3,
                ..all(&api)
            })
            .await;
        for name in ["one", "two", "three"] {
            api.put(name, "").await;
        }
        let events = read(&api, &watches.events(1).await);
        assert_eq!(events, [(EventType::Put, "three".to_owned(), now + 3)]);
    });
}

#[test]
fn a_watch_from_a_compacted_revision_is_canceled_and_the_others_go_on() {
    alone(async |api| {
        let old = api.put("a", "").await;
        let compacted = api.put("a", "").await;
        let request = CompactionRequest {
            revision: compacted,
            physical: false,
        };
        api.kv().compact(request).await.unwrap();
        let mut watches = Watches::open(&api);
        let at = watches
            .create(WatchCreateRequest {
                start_revision: compacted,
                ..all(&api)
            })
            .await;
        assert!(!at.canceled);
        assert_eq!(
            watches.events(1).await[0].kv.as_ref().unwrap().mod_revision,
            compacted
        );

        let created = watches
            .create(WatchCreateRequest {
                start_revision: old,
                ..all(&api)
            })
            .await;
        assert!(!created.canceled);
        let canceled = watches.next().await;
        assert_eq!(
            (canceled.watch_id, canceled.canceled),
            (created.watch_id, true)
        );
        assert_eq!(
            (canceled.compact_revision, canceled.events.len()),
            (compacted, 0)
        );
        assert_eq!(canceled.cancel_reason, "");
        assert_eq!(revision(canceled.header.as_ref()), 0);

        api.put("b", "").await;
        assert_eq!(watches.next().await.watch_id, at.watch_id);
    });
}

#[test]
fn a_watch_that_cannot_be_created_is_canceled_with_the_reason() {
    shared(async |api| {
        let mut watches = Watches::open(&api);
        let own = watches
            .create(WatchCreateRequest {
                watch_id: 7,
                ..all(&api)
            })
            .await;
        assert_eq!(own.watch_id, 7);
        let in_use = WatchCreateRequest {
            watch_id: 7,
            ..all(&api)
        };
        let reversed = WatchCreateRequest {
            key: api.key("b"),
            range_end: api.key("a"),
            ..WatchCreateRequest::default()
        };
        for (request, reason) in [
            (
                in_use,
                "mvcc: duplicate watch ID provided on the WatchStream",
            ),
            (reversed, "mvcc: watcher range is empty"),
        ] {
            let answer = watches.create(request).await;
            assert_eq!((answer.watch_id, answer.canceled), (-1, true));
            assert_eq!(answer.cancel_reason, reason);
        }
        api.put("a", "").await;
        assert_eq!(watches.next().await.watch_id, 7, "the first watch goes on");
    });
}

#[test]
fn a_watch_from_a_negative_revision_is_canceled() {
    if !is_own_server() {
        return not_applicable("etcd 3.5.16 creates the watch, although 3.5.30 cancels it");
    }
    shared(async |api| {
        let start_revision = -1;
        let request = WatchCreateRequest {
            start_revision,
            ..all(&api)
        };
        let answer = Watches::open(&api).create(request).await;
        assert_eq!((answer.watch_id, answer.canceled), (-1, true));
        let reason = "etcdserver: mvcc: required revision has been compacted";
        assert_eq!(answer.cancel_reason, reason);
    });
}

#[test]
fn a_watch_without_a_key_begins_with_the_first_key() {
    shared(async |api| {
        let mut watches = Watches::open(&api);
        let range_end = Bytes::from_static(b"\0");
        let everything = WatchCreateRequest {
            range_end,
            ..WatchCreateRequest::default()
        };
        assert!(!watches.create(everything).await.canceled);
        let put = api.put("a", "").await;
        loop {
            let answer = watches.next().await;
            let mut kvs = answer.events.iter().filter_map(|event| event.kv.as_ref());
            if kvs.any(|kv| kv.mod_revision == put) {
                return;
            }
        }
    });
}

#[test]
fn a_canceled_watch_reports_nothing_more() {
    shared(async |api| {
        let mut watches = Watches::open(&api);
        let first = watches.create(all(&api)).await.watch_id;
        let second = watches.create(all(&api)).await.watch_id;
        assert_eq!((first, second), (0, 1));
        // An unknown id gets no answer.
        let cancel = |watch_id| RequestUnion::CancelRequest(WatchCancelRequest { watch_id });
        watches.send(cancel(99)).await;
        watches.send(cancel(first)).await;
        let canceled = watches.next().await;
        assert_eq!((canceled.watch_id, canceled.canceled), (first, true));
        api.put("a", "").await;
        api.put("b", "").await;
        watches.events(2).await;
        watches.send(cancel(second)).await;
        assert_eq!(watches.next().await.watch_id, second);
    });
}

#[test]
fn progress_is_reported_on_request_once_all_events_were_sent() {
    shared(async |api| {
        let mut watches = Watches::open(&api);
        watches.create(all(&api)).await;
        let put = api.put("a", "").await;
        watches.events(1).await;
        // etcd 3.4 and 3.5 drop a progress request while a watch lags behind.
        let progress = loop {
            watches
                .send(RequestUnion::ProgressRequest(WatchProgressRequest {}))
                .await;
            let answer = tokio::time::timeout(TIMEOUT / 20, watches.next()).await;
            if let Ok(answer) = answer {
                break answer;
            }
        };
        assert_eq!((progress.watch_id, progress.events.len()), (-1, 0));
        assert!(revision(progress.header.as_ref()) >= put);
    });
}

#[test]
fn a_watch_returns_the_previous_state_on_request() {
    shared(async |api| {
        let mut watches = Watches::open(&api);
        watches
            .create(WatchCreateRequest {
                prev_kv: true,
                ..all(&api)
            })
            .await;
        api.put("a", "one").await;
        let one = api.get("a").await;
        api.put("a", "two").await;
        let two = api.get("a").await;
        api.delete("a").await;
        let previous = watches
            .events(3)
            .await
            .into_iter()
            .map(|event| event.prev_kv);
        assert_eq!(previous.collect::<Vec<_>>(), [None, one, two]);
    });
}

#[test]
fn filters_omit_puts_or_deletions() {
    shared(async |api| {
        let mut watches = Watches::open(&api);
        for (filter, expected) in [
            (FilterType::Noput, EventType::Delete),
            (FilterType::Nodelete, EventType::Put),
        ] {
            let start_revision = api.put("a", "").await;
            let filters = vec![filter.into()];
            api.delete("a").await;
            let request = WatchCreateRequest {
                start_revision,
                filters,
                ..all(&api)
            };
            let id = watches.create(request).await.watch_id;
            assert_eq!(watches.events(1).await[0].r#type(), expected);
            watches
                .send(RequestUnion::CancelRequest(WatchCancelRequest {
                    watch_id: id,
                }))
                .await;
            assert!(watches.next().await.canceled);
        }
    });
}

#[test]
fn the_events_of_a_revision_come_together_in_their_order() {
    shared(async |api| {
        let mut watches = Watches::open(&api);
        watches.create(all(&api)).await;
        let put = |name| RequestOp {
            request: Some(Request::RequestPut(api.write(name, ""))),
        };
        let request = TxnRequest {
            success: vec![put("c"), put("a"), put("b")],
            ..TxnRequest::default()
        };
        api.kv().txn(request).await.unwrap();
        let request = DeleteRangeRequest {
            key: api.key(""),
            range_end: api.end(),
            prev_kv: false,
        };
        api.kv().delete_range(request).await.unwrap();
        let events = read(&api, &watches.events(6).await);
        let names: Vec<&str> = events.iter().map(|(_, name, _)| name.as_str()).collect();
        assert_eq!(names, ["c", "a", "b", "a", "b", "c"]);
    });
}

#[test]
fn a_large_answer_is_split_only_on_request() {
    shared(async |api| {
        let value = "x".repeat(1 << 20);
        let start_revision = api.put("0", &value).await;
        for name in ["1", "2", "3"] {
            api.put(name, &value).await;
        }
        for fragment in [false, true] {
            let mut watches = Watches::open(&api);
            let request = WatchCreateRequest {
                start_revision,
                fragment,
                ..all(&api)
            };
            watches.create(request).await;
            let mut names = Vec::new();
            let mut parts = 0;
            while names.len() < 4 {
                let answer = watches.next().await;
                names.extend(
                    read(&api, &answer.events)
                        .into_iter()
                        .map(|(_, name, _)| name),
                );
                assert!(fragment || !answer.fragment);
                assert!(
                    !answer.fragment || names.len() < 4,
                    "the last part is marked as a fragment"
                );
                parts += 1;
            }
            assert_eq!(names, ["0", "1", "2", "3"]);
            assert!(!fragment || parts > 1, "4 MiB came in one part");
        }
    });
}

#[test]
fn a_stream_goes_on_after_the_client_has_sent_its_last_request() {
    shared(async |api| {
        let mut watches = Watches::open(&api);
        watches.create(all(&api)).await;
        watches.requests = mpsc::channel(1).0;
        api.put("a", "").await;
        watches.events(1).await;
        api.put("b", "").await;
        watches.events(1).await;
    });
}
