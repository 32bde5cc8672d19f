//! The claims of chapter 15. `cargo exercise test 15` checks them on your own crate.
#![allow(clippy::duplicate_mod, reason = "see `convert`")]

#[allow(dead_code, unreachable_pub)]
#[path = "../src/main.rs"]
mod program;
// This lets the program say `crate::` as well as `super::`.
#[allow(unused_imports, clippy::wildcard_imports)]
use program::*;
// That import leaves out the private modules.
#[allow(dead_code)]
#[path = "../src/convert.rs"]
mod convert;
#[path = "../src/kv.rs"]
mod kv;
#[path = "../src/watches.rs"]
mod watches;

// A call such as `service::…` leads to one of these files, which has its scenario.
#[path = "../../11-persistence-shutdown/tests/checks/data.rs"]
mod data;
#[path = "../../13-replicated-calculator/tests/checks/minority.rs"]
mod minority;
#[path = "../../14-key-value-store/tests/checks/store.rs"]
mod rules;
#[path = "../../13-replicated-calculator/tests/checks/service.rs"]
mod service;

use std::time::Duration;

use harness::poll::blocking::eventually;
use harness::{Console, TIMEOUT, free_address};
use lesson::{Result, claim, ensure};
use program::proto::watch_request::Action;
use program::proto::{
    PutRequest, PutResponse, RangeRequest, RangeResponse, WatchCancelRequest, WatchCreateRequest,
    WatchRequest, WatchResponse,
};
use program::proto::{kv_server::KvServer, watch_server::WatchServer};
use prost::Message;
use service::{Data, address, same};
use tokio::sync::mpsc;
use tokio_stream::wrappers::UnboundedReceiverStream;
use tonic::client::Grpc;
use tonic::transport::{Channel, Endpoint, server::TcpIncoming};
use tonic::{Code, Request, Status, Streaming};
use tonic_prost::ProstCodec;

/// How long a watch may take to report what has already happened.
const WATCH_TIMEOUT: Duration = Duration::from_secs(20);

fn async_claim(section: &'static str, check: impl AsyncFnOnce(&Data) -> Result) {
    claim(section, || {
        tokio::runtime::Runtime::new()?.block_on(check(&Data::new()?))
    });
}

/// A running node. Dropping it is `kill -9`.
struct Server {
    /// `None` for a node in this process.
    process: Option<Console>,
    address: String,
    clients: String,
}

impl Server {
    /// Does not wait for a leader, so `address` is empty.
    fn spawn(data: &Data, id: u8, join: Option<&Server>) -> Server {
        let (clients, join) = (free_address(), join.map(|it| it.address.as_str()));
        let mut command = data.node(env!("CARGO_BIN_EXE_small-etcd"), id, join);
        command.args(["--clients", &clients]);
        Server {
            process: Some(Console::start(command)),
            address: String::new(),
            clients,
        }
    }

    fn start(data: &Data, id: u8, join: Option<&Server>) -> Result<Server> {
        let mut server = Server::spawn(data, id, join);
        server.address = address(server.process.as_mut().expect("it was spawned"))?;
        Ok(server)
    }

    /// The program generates no client, so the calls are made by their paths.
    async fn client(&self) -> Grpc<Channel> {
        let endpoint = Endpoint::from_shared(format!("http://{}", self.clients)).unwrap();
        let mut client = Grpc::new(endpoint.timeout(TIMEOUT).connect_lazy());
        client.ready().await.expect("a new channel has room");
        client
    }

    async fn call<R: Message + Default + 'static>(
        &self,
        method: &str,
        request: impl Message + 'static,
    ) -> Result<R, Status> {
        let path = format!("/etcdserverpb.KV/{method}").parse().unwrap();
        let mut client = self.client().await;
        let response = client.unary(Request::new(request), path, ProstCodec::default());
        Ok(response.await?.into_inner())
    }

    /// Returns the revision of the write.
    async fn put(&self, request: PutRequest) -> Result<i64, Status> {
        let response: PutResponse = self.call("Put", request).await?;
        Ok(response.header.unwrap_or_default().revision)
    }

    async fn range(&self, request: RangeRequest) -> Result<RangeResponse, Status> {
        self.call("Range", request).await
    }

    async fn watches(&self) -> Result<WatchCall> {
        let (requests, stream) = mpsc::unbounded_channel();
        let stream = Request::new(UnboundedReceiverStream::new(stream));
        let (mut client, path) = (self.client().await, "/etcdserverpb.Watch/Watch".parse()?);
        let responses = client.streaming(stream, path, ProstCodec::default());
        Ok(WatchCall {
            requests,
            responses: responses.await?.into_inner(),
        })
    }
}

struct WatchCall {
    requests: mpsc::UnboundedSender<WatchRequest>,
    responses: Streaming<WatchResponse>,
}

impl WatchCall {
    async fn next(&mut self) -> Result<WatchResponse> {
        let response = tokio::time::timeout(WATCH_TIMEOUT, self.responses.message()).await;
        let response =
            response.map_err(|_| "A watch should report something, but stays silent.")?;
        Ok(response?.ok_or("The server ends the call to Watch.")?)
    }

    async fn ask(&mut self, action: Action) -> Result<WatchResponse> {
        let action = Some(action);
        self.requests.send(WatchRequest { action })?;
        self.next().await
    }

    /// Watches the keys that begin with `a`, and returns the id of the watch.
    async fn create(&mut self, start_revision: i64) -> Result<i64> {
        let mut request = WatchCreateRequest::default();
        (request.key, request.range_end) = ("a".into(), "b".into());
        request.start_revision = start_revision;
        let response = self.ask(Action::Create(request)).await?;
        ensure!(
            response.created,
            "A new watch should be confirmed, but the client gets {response:?}."
        );
        Ok(response.watch_id)
    }

    /// Checks that the next events are for the watch `id`, and have these revisions.
    async fn reports(&mut self, id: i64, expected: &[i64]) -> Result {
        let mut seen = Vec::new();
        while seen.len() < expected.len() && expected.starts_with(&seen) {
            let response = self.next().await?;
            same(
                "The id of the watch that reports next",
                response.watch_id,
                id,
            )?;
            ensure!(
                !response.events.is_empty(),
                "A watch sends a response without events."
            );
            let states = response
                .events
                .into_iter()
                .map(|it| it.kv.unwrap_or_default());
            seen.extend(states.map(|it| it.mod_revision));
        }
        same("The revisions that a watch reports", seen, expected)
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

fn code<T>(result: Result<T, Status>) -> Code {
    result.map_or_else(|status| status.code(), |_| Code::Ok)
}

/// Encodes a message with one field at a time. The first byte holds the field's number.
macro_rules! field_numbers {
    ($($message:ident { $($field:ident: $value:expr => $number:literal),+ })+) => {$($(
        let mut message = program::proto::$message::default();
        message.$field = $value;
        let what = concat!("The number of ", stringify!($message.$field));
        same(what, message.encode_to_vec()[0] >> 3, $number)?;
    )+)+};
}

#[test]
#[allow(clippy::default_trait_access, reason = "any value will do")]
fn the_fields_have_the_same_numbers_as_in_etcd() {
    claim("15 Messages from a description", || {
        field_numbers! {
            ResponseHeader { cluster_id: 1 => 1, member_id: 1 => 2, revision: 1 => 3 }
            KeyValue { key: "a".into() => 1, create_revision: 1 => 2, mod_revision: 1 => 3 }
            KeyValue { version: 1 => 4, value: "a".into() => 5 }
            PutRequest { key: "a".into() => 1, value: "a".into() => 2 }
            PutRequest { lease: 1 => 3, ignore_value: true => 5 }
            PutResponse { header: Some(Default::default()) => 1 }
            RangeRequest { key: "a".into() => 1, range_end: "a".into() => 2 }
            RangeRequest { revision: 1 => 4, serializable: true => 7 }
            RangeResponse { header: Some(Default::default()) => 1 }
            RangeResponse { kvs: vec![Default::default()] => 2, count: 1 => 4 }
        }
        Ok(())
    });
    claim("15 Watches that miss nothing", || {
        field_numbers! {
            WatchRequest { action: Some(Action::Create(Default::default())) => 1 }
            WatchRequest { action: Some(Action::Cancel(Default::default())) => 2 }
            WatchCreateRequest { key: "a".into() => 1, range_end: "a".into() => 2 }
            WatchCreateRequest { start_revision: 1 => 3 }
            WatchCancelRequest { watch_id: 1 => 1 }
            WatchResponse { header: Some(Default::default()) => 1, watch_id: 1 => 2 }
            WatchResponse { created: true => 3, canceled: true => 4 }
            WatchResponse { events: vec![Default::default()] => 11 }
            Event { kind: 1 => 1, kv: Some(Default::default()) => 2 }
        }
        Ok(())
    });
}

#[test]
fn a_client_reads_ranges_and_earlier_revisions() {
    async_claim("15 Put and Range", async |data| {
        let server = Server::start(data, 1, None)?;
        for (key, value) in [("b", "2"), ("a", "1"), ("c", "3"), ("a", "4")] {
            server.put(put(key, value)).await?;
        }
        for (request, expected) in [
            (range("a", "", 0), vec!["4"]),
            (range("a", "c", 0), vec!["4", "2"]),
            (range("b", "\0", 0), vec!["2", "3"]),
            (range("a", "\0", 3), vec!["1", "2"]),
            (range("a", "", 1), vec![]),
        ] {
            let found = server.range(request.clone()).await?;
            let values: Vec<_> = found.kvs.into_iter().map(|kv| kv.value).collect();
            same(&format!("The values for {request:?}"), &values, &expected)?;
            same("The count", usize::try_from(found.count)?, values.len())?;
            let header = found.header.unwrap_or_default();
            same(
                "The header's member and revision",
                (header.member_id, header.revision),
                (1, 5),
            )?;
        }
        let a = server.range(range("a", "", 0)).await?.kvs.remove(0);
        let state = (a.key, a.create_revision, a.mod_revision, a.version);
        same(
            "(key, create_revision, mod_revision, version)",
            state,
            ("a".into(), 3, 5, 2),
        )?;
        let future = server.range(range("a", "", 6)).await;
        same(
            "The status for a future revision",
            code(future),
            Code::OutOfRange,
        )
    });
}

#[test]
fn a_put_that_the_server_cannot_honour_is_refused() {
    async_claim("15 Put and Range", async |data| {
        let server = Server::start(data, 1, None)?;
        let (mut leased, mut touch, mut large) = (put("a", "1"), put("a", ""), put("a", ""));
        leased.lease = 7;
        touch.ignore_value = true;
        large.value = vec![0; 3 << 20].into();
        for (what, request, expected) in [
            ("an empty key", put("", "1"), Code::InvalidArgument),
            ("a lease", leased, Code::Unimplemented),
            ("ignore_value", touch, Code::Unimplemented),
            ("a value that the node refuses", large, Code::Unavailable),
        ] {
            let status = code(server.put(request).await);
            same(
                &format!("The status of a put with {what}"),
                status,
                expected,
            )?;
        }
        same(
            "The revision of the first valid put",
            server.put(put("a", "1")).await?,
            2,
        )
    });
}

#[test]
fn a_node_without_a_majority_says_only_what_it_knows() {
    async_claim("15 Put and Range", async |data| {
        let node = minority::leader(data, || rules::put(b"a")).await?;
        let incoming = TcpIncoming::bind("127.0.0.1:0".parse()?)?;
        let server = Server {
            process: None,
            address: node.address().to_owned(),
            clients: incoming.local_addr()?.to_string(),
        };
        let services = tonic::transport::Server::builder()
            .add_service(KvServer::new(kv::KvService(node.clone())))
            .add_service(WatchServer::new(watches::WatchService(node.clone())));
        tokio::spawn(services.serve_with_incoming(incoming));

        let last_index = async || node.status().await.map(|it| it.last);
        let before = last_index().await;
        let write = code(server.put(put("a", "1")).await);
        // On a busy machine, the leader may step down before the write arrives.
        let expected = if last_index().await > before {
            Code::Unknown
        } else {
            Code::Unavailable
        };
        same(
            "The status of a write that cannot be committed",
            write,
            expected,
        )?;
        let read = code(server.range(range("a", "", 0)).await);
        same("The status of a linearizable read", read, Code::Unavailable)?;
        let watch = server.watches().await?.create(0).await;
        ensure!(
            watch.is_err(),
            "A new watch takes the current revision from a stale read."
        );
        node.stop().await;
        Ok(())
    });
}

#[test]
fn a_serializable_read_needs_no_leader() {
    async_claim("15 Put and Range", async |data| {
        let first = Server::start(data, 1, None)?;
        drop((Server::start(data, 2, Some(&first))?, first));
        let server = Server::spawn(data, 1, None);
        eventually(|| std::net::TcpStream::connect(&server.clients));
        let mut stale = range("a", "", 0);
        stale.serializable = true;
        let status = code(server.range(stale).await);
        same(
            "After a restart without a majority, the status of a serializable read",
            status,
            Code::Ok,
        )?;

        Ok(())
    });
}

#[test]
fn a_watch_reports_each_put_and_each_deletion_once() {
    async_claim("15 Watches that miss nothing", async |data| {
        let node = raft_node::Node::<program::store::Store>::open(&data.0)
            .start()
            .await?;
        let keys = program::store::Keys::one(b"a");
        let mut watch = program::watch::Watch { keys, next: 4 };
        for (txn, expected) in [
            (rules::put(b"a"), vec![]),
            (rules::put(b"a"), vec![]),
            (rules::put(b"a"), vec![0]),
            (rules::delete(b"a"), vec![1]),
            (rules::put(b"b"), vec![]),
        ] {
            node.propose(txn).await?;
            let (events, revision) = watch.poll(&node).await?;
            let kinds: Vec<_> = events.iter().map(|it| it.kind).collect();
            let what = format!(
                "A watch begins at revision 4. At revision {revision}, its new events (0 for a put, \
                 1 for a deletion)"
            );
            same(&what, kinds, expected)?;
        }
        node.stop().await;
        Ok(())
    });
}

#[test]
fn each_watch_begins_at_its_revision_and_ends_when_cancelled() {
    async_claim("15 Many watches in one call", async |data| {
        let server = Server::start(data, 1, None)?;
        server.put(put("a", "1")).await?;
        let mut call = server.watches().await?;
        let (future, now) = (call.create(5).await?, call.create(0).await?);
        ensure!(future != now, "Two watches get the same id.");
        server.put(put("ab", "2")).await?;
        call.reports(now, &[3]).await?;
        let response = call
            .ask(Action::Cancel(WatchCancelRequest { watch_id: now }))
            .await?;
        ensure!(
            response.canceled && response.watch_id == now,
            "A client cancels watch {now}, and gets {response:?}."
        );
        server.put(put("a", "3")).await?;
        for revision in [5, 6] {
            server.put(put("a", "4")).await?;
            call.reports(future, &[revision]).await?;
        }
        Ok(())
    });
}

#[test]
fn a_watch_resumes_on_another_node_and_misses_nothing() {
    async_claim("15 Three members", async |data| {
        let first = Server::start(data, 1, None)?;
        let second = Server::start(data, 2, Some(&first))?;
        let third = Server::start(data, 3, Some(&first))?;
        let mut call = third.watches().await?;
        let id = call.create(0).await?;
        second.put(put("a", "1")).await?;
        call.reports(id, &[2]).await?;
        drop(third);
        first.put(put("a", "2")).await?;
        let mut call = second.watches().await?;
        let id = call.create(3).await?;
        first.put(put("a", "3")).await?;
        call.reports(id, &[3, 4]).await
    });
}

#[test]
fn the_earlier_claims_still_hold() {
    rules::revisions();
    rules::ranges();
    rules::history();
    rules::transactions();
    rules::snapshots();
}
