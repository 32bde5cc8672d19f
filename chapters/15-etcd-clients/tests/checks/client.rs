//! Starts the program, and calls it as etcd's clients do.
#![allow(dead_code, reason = "sitting 15a has no watches")]

use std::time::Duration;

use harness::{Console, TIMEOUT, free_address};
use lesson::{Result, claim, ensure};
use prost::Message;
use tokio::sync::mpsc;
use tokio_stream::wrappers::UnboundedReceiverStream;
use tonic::client::Grpc;
use tonic::service::Routes;
use tonic::transport::{Channel, Endpoint, server::TcpIncoming};
use tonic::{Code, Request, Status, Streaming};
use tonic_prost::ProstCodec;

use crate::program::proto::watch_request::Action;
use crate::program::proto::{
    PutRequest, PutResponse, RangeRequest, RangeResponse, WatchCreateRequest, WatchRequest,
    WatchResponse,
};
use crate::service::{Data, address, same};

/// How long a watch may take to report what has already happened.
const WATCH_TIMEOUT: Duration = Duration::from_secs(20);

pub(crate) fn async_claim(section: &'static str, check: impl AsyncFnOnce(&Data) -> Result) {
    claim(section, || {
        tokio::runtime::Runtime::new()?.block_on(check(&Data::new()?))
    });
}

/// A running node. Dropping it is `kill -9`.
pub(crate) struct Server {
    /// `None` for a node in this process.
    pub(crate) process: Option<Console>,
    pub(crate) address: String,
    pub(crate) clients: String,
}

impl Server {
    /// Does not wait for a leader, so `address` is empty.
    pub(crate) fn spawn(data: &Data, id: u8, join: Option<&Server>, flags: &[&str]) -> Server {
        let (clients, join) = (free_address(), join.map(|it| it.address.as_str()));
        let mut command = data.node(crate::PROGRAM, id, join);
        command.args(["--clients", &clients]).args(flags);
        Server {
            process: Some(Console::start(command)),
            address: String::new(),
            clients,
        }
    }

    pub(crate) fn start(data: &Data, id: u8, join: Option<&Server>) -> Result<Server> {
        Server::spawn(data, id, join, &[]).joined()
    }

    pub(crate) fn joined(mut self) -> Result<Server> {
        self.address = address(self.console())?;
        Ok(self)
    }

    pub(crate) fn console(&mut self) -> &mut Console {
        self.process.as_mut().expect("it was spawned")
    }

    /// Runs a service of the program in this process.
    pub(crate) fn local(routes: Routes) -> Result<Server> {
        let incoming = TcpIncoming::bind("127.0.0.1:0".parse()?)?;
        let clients = incoming.local_addr()?.to_string();
        let server = tonic::transport::Server::builder().add_routes(routes);
        tokio::spawn(server.serve_with_incoming(incoming));
        Ok(Server {
            process: None,
            address: String::new(),
            clients,
        })
    }

    /// The program generates no client, so the calls are made by their paths.
    pub(crate) async fn client(&self) -> Grpc<Channel> {
        let endpoint = Endpoint::from_shared(format!("http://{}", self.clients)).unwrap();
        let mut client = Grpc::new(endpoint.timeout(TIMEOUT).connect_lazy());
        client.ready().await.expect("a new channel has room");
        client
    }

    pub(crate) async fn call<R: Message + Default + 'static>(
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
    pub(crate) async fn put(&self, request: PutRequest) -> Result<i64, Status> {
        let response: PutResponse = self.call("Put", request).await?;
        Ok(response.header.unwrap_or_default().revision)
    }

    pub(crate) async fn range(&self, request: RangeRequest) -> Result<RangeResponse, Status> {
        self.call("Range", request).await
    }

    pub(crate) async fn watches(&self) -> Result<WatchCall> {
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

pub(crate) struct WatchCall {
    pub(crate) requests: mpsc::UnboundedSender<WatchRequest>,
    responses: Streaming<WatchResponse>,
}

impl WatchCall {
    pub(crate) async fn next(&mut self) -> Result<WatchResponse> {
        let response = tokio::time::timeout(WATCH_TIMEOUT, self.responses.message()).await;
        let response =
            response.map_err(|_| "A watch should report something, but stays silent.")?;
        Ok(response?.ok_or("The server ends the call to Watch.")?)
    }

    pub(crate) async fn ask(&mut self, action: Action) -> Result<WatchResponse> {
        let action = Some(action);
        self.requests.send(WatchRequest { action })?;
        self.next().await
    }

    /// Watches the keys that begin with `a`, and returns the id of the watch.
    pub(crate) async fn create(&mut self, start_revision: i64) -> Result<i64> {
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
    pub(crate) async fn reports(&mut self, id: i64, expected: &[i64]) -> Result {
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

pub(crate) fn put(key: &'static str, value: &'static str) -> PutRequest {
    PutRequest {
        key: key.into(),
        value: value.into(),
        ..PutRequest::default()
    }
}

pub(crate) fn range(key: &'static str, range_end: &'static str, revision: i64) -> RangeRequest {
    RangeRequest {
        key: key.into(),
        range_end: range_end.into(),
        revision,
        ..RangeRequest::default()
    }
}

pub(crate) fn code<T>(result: Result<T, Status>) -> Code {
    result.map_or_else(|status| status.code(), |_| Code::Ok)
}
