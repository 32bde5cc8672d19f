//! The call `KV/RangeStream` of etcd 3.7: a range of any size, in many messages.
//!
//! All messages show the same revision. Each is read from a new view, so a slow client holds neither
//! a thread nor old data, and only a few small messages.
//! As in etcd, a compaction beyond that revision ends the call.

use std::pin::Pin;

use axum::body::Body;
use raft_kv_store::View;
use raft_kv_store::api::{self, Found, Range, SortBy};
use tokio::sync::mpsc;
use tokio_stream::wrappers::ReceiverStream;
use tonic::codec::CompressionEncoding;
use tonic::server::{Grpc, ServerStreamingService};
use tonic::{Request, Response, Status};
use tonic_prost::ProstCodec;

use super::auth::Auth;
use super::framing::BoxStream;
use super::{convert, kv};
use crate::errors;
use crate::limits::RANGE_STREAM_CHUNK;
use crate::member::Member;
use crate::proto::etcdserverpb::{RangeRequest, RangeResponse, RangeStreamResponse};

/// The path of the call.
pub(super) const PATH: &str = "/etcdserverpb.KV/RangeStream";

type Answers = mpsc::Sender<Result<RangeStreamResponse, Status>>;

/// Some keys, and whether more follow.
type Page = (Vec<api::KeyValue>, bool);

/// Serves the call, and checks the permission for it.
#[derive(Clone)]
pub(super) struct RangeStream {
    pub(super) auth: Auth,
    pub(super) member: Member,
}

impl RangeStream {
    /// Answers a gRPC request.
    pub(super) async fn answer(
        self,
        request: axum::http::Request<Body>,
    ) -> axum::http::Response<tonic::body::Body> {
        let codec = ProstCodec::<RangeStreamResponse, RangeRequest>::default();
        let limit = self.member.config().max_grpc_message();
        let mut grpc = Grpc::new(codec)
            .accept_compressed(CompressionEncoding::Gzip)
            .max_decoding_message_size(limit);
        grpc.server_streaming(self, request).await
    }
}

impl ServerStreamingService<RangeRequest> for RangeStream {
    type Response = RangeStreamResponse;
    type ResponseStream = BoxStream<RangeStreamResponse>;
    type Future =
        Pin<Box<dyn Future<Output = Result<Response<Self::ResponseStream>, Status>> + Send>>;

    fn call(&mut self, request: Request<RangeRequest>) -> Self::Future {
        let RangeStream { auth, member } = self.clone();
        Box::pin(async move {
            let open = move |request| open(member, request);
            let answers = auth.guard_range_stream(request, open).await?;
            Ok(Response::new(answers))
        })
    }
}

async fn open(
    member: Member,
    request: Request<RangeRequest>,
) -> Result<ReceiverStream<Result<RangeStreamResponse, Status>>, Status> {
    let member = member.for_request(&request);
    let is_serializable = request.get_ref().serializable;
    let mut range = convert::range(request.into_inner())?;
    if range.keys.key.is_empty() {
        return Err(errors::from_store(api::Error::NoKey));
    }
    if range.sort_by != SortBy::Key || range.descending {
        return Err(Status::unimplemented(
            "RangeStream does not support custom sort orders",
        ));
    }
    if range.has_filter() {
        return Err(Status::unimplemented(
            "RangeStream does not support revision filters",
        ));
    }
    if !is_serializable {
        member.catch_up().await?;
    }
    member.activity().ranges.inc();
    let (answers, stream) = mpsc::channel(1);
    if range.count_only {
        let counted = kv::read(member.local_view()?, move |view| view.range(&range));
        let (revision, found) = counted.await?;
        // The channel has room for one message.
        let _ = answers.try_send(Ok(message(convert::found(member.header(revision), found))));
        return Ok(ReceiverStream::new(stream));
    }
    let (revision, first) = read_page(&member, &range).await?;
    if range.revision <= 0 {
        range.revision = revision;
    }
    tokio::spawn(async move {
        let last = send_chunks(&member, range, first, &answers).await;
        let last = last.map(|found| message(convert::found(member.header(revision), found)));
        // The client may have left.
        let _ = answers.send(last).await;
    });
    Ok(ReceiverStream::new(stream))
}

/// Sends all messages but the last, and returns the content of that one. Only it has a count.
async fn send_chunks(
    member: &Member,
    mut range: Range,
    (mut kvs, mut more): Page,
    answers: &Answers,
) -> Result<Found, Status> {
    let mut total = 0;
    loop {
        let length = i64::try_from(kvs.len()).unwrap_or(i64::MAX);
        total += length;
        let Some(last) = kvs.last().filter(|_| more) else {
            return Ok(Found {
                kvs,
                more,
                count: total,
            });
        };
        range.keys.key = [&last.key[..], &[0]].concat().into();
        if range.limit == length {
            let count = total + count(member, range).await?.count;
            return Ok(Found { kvs, more, count });
        }
        range.limit = range.limit.saturating_sub(length).max(0);
        let chunk = message(RangeResponse {
            kvs: kvs.into_iter().map(Into::into).collect(),
            ..RangeResponse::default()
        });
        let sent = answers.send(Ok(chunk)).await;
        sent.map_err(|_| Status::cancelled("the client has left"))?;
        (_, (kvs, more)) = read_page(member, &range).await?;
    }
}

/// Reads the first keys of a range. Also returns the store's revision.
async fn read_page(member: &Member, range: &Range) -> Result<(i64, Page), Status> {
    let range = range.clone();
    let page = move |view: &View| view.page(&range, RANGE_STREAM_CHUNK);
    kv::read(member.local_view()?, page).await
}

async fn count(member: &Member, mut range: Range) -> Result<Found, Status> {
    // Unlike `count_only`, a limit lets the store reuse the count of a list's earlier page.
    (range.limit, range.keys_only) = (1, true);
    let counted = kv::read(member.local_view()?, move |view| view.range(&range));
    Ok(counted.await?.1)
}

fn message(part: RangeResponse) -> RangeStreamResponse {
    RangeStreamResponse {
        range_response: Some(part),
    }
}
