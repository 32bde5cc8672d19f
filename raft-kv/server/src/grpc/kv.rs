//! The `KV` service: reads and writes keys.

use std::io;
use std::sync::Arc;

use prost::Message;
use raft_kv_store::View;
use raft_kv_store::api::{self, Answer};
use tonic::{Request, Response, Status, async_trait};

use crate::errors;
use crate::formats::LIMITS_SINCE_VERSION;
use crate::grpc::answers::{Account, Size};
use crate::grpc::convert;
use crate::limit_log;
use crate::limits::{MAX_RANGE, PAGE_KEYS};
use crate::member::Member;
use crate::proto::etcdserverpb::kv_server::Kv;
use crate::proto::etcdserverpb::request_op::Request as Operation;
use crate::proto::etcdserverpb::{
    CompactionRequest, CompactionResponse, DeleteRangeRequest, DeleteRangeResponse, PutRequest,
    PutResponse, RangeRequest, RangeResponse, TxnRequest, TxnResponse,
};

/// The sizes that are tried for an answer, one after another.
const PAGE: &[Size] = &[Size::Small, Size::Page, Size::Large];
const LIST: &[Size] = &[Size::Small, Size::Medium, Size::Large];

/// The `KV` service of one member.
#[derive(Clone)]
pub struct KvService {
    member: Member,
}

impl KvService {
    /// Serves the keys of this member.
    pub fn new(member: Member) -> Self {
        KvService { member }
    }
}

#[async_trait]
impl Kv for KvService {
    async fn range(
        &self,
        request: Request<RangeRequest>,
    ) -> Result<Response<RangeResponse>, Status> {
        let member = self.member.for_request(&request);
        let account = Account::of(&request);
        let request = request.into_inner();
        let is_serializable = request.serializable;
        let range = convert::range(request)?;
        // Check for an empty key first, so that the client gets this error even if there is no
        // quorum.
        if range.keys.key.is_empty() {
            return Err(errors::from_store(api::Error::NoKey));
        }
        if !is_serializable {
            member.catch_up().await?;
        }
        member.activity().ranges.inc();
        let (revision, found) = read_range(&member, &account, range, MAX_RANGE).await?;
        let header = member.header(revision);
        Ok(Response::new(convert::found(header, found)))
    }

    async fn put(&self, request: Request<PutRequest>) -> Result<Response<PutResponse>, Status> {
        let member = self.member.for_request(&request);
        let request = request.into_inner();
        check_size(&member, &request)?;
        member.check_space()?;
        let put = convert::put(request);
        let (revision, answer) = member.write(api::Command::Put(put)).await?;
        let Answer::Put(prev_kv) = answer else {
            return Err(errors::unexpected_output());
        };
        Ok(Response::new(PutResponse {
            header: Some(member.header(revision)),
            prev_kv: prev_kv.map(Into::into),
        }))
    }

    async fn delete_range(
        &self,
        request: Request<DeleteRangeRequest>,
    ) -> Result<Response<DeleteRangeResponse>, Status> {
        let member = self.member.for_request(&request);
        let account = Account::of(&request);
        let request = request.into_inner();
        check_size(&member, &request)?;
        let delete = api::Command::Delete(convert::delete(request));
        let (revision, answer) = write(&member, &account, delete).await?;
        let Answer::Delete(deleted, prev_kvs) = answer else {
            return Err(errors::unexpected_output());
        };
        Ok(Response::new(DeleteRangeResponse {
            header: Some(member.header(revision)),
            deleted,
            prev_kvs: prev_kvs.into_iter().map(Into::into).collect(),
        }))
    }

    async fn txn(&self, request: Request<TxnRequest>) -> Result<Response<TxnResponse>, Status> {
        let member = self.member.for_request(&request);
        let account = Account::of(&request);
        let request = request.into_inner();
        check_size(&member, &request)?;
        if puts(&request) {
            member.check_space()?;
        }
        let (revision, answer) = run_txn(&member, &account, request).await?;
        let Answer::Txn(succeeded, answers) = answer else {
            return Err(errors::unexpected_output());
        };
        let header = member.header(revision);
        Ok(Response::new(convert::txn_done(header, succeeded, answers)))
    }

    async fn compact(
        &self,
        request: Request<CompactionRequest>,
    ) -> Result<Response<CompactionResponse>, Status> {
        let member = self.member.for_request(&request);
        let request = request.into_inner();
        let compact = api::Command::Compact(request.revision);
        let (revision, _) = member.write(compact).await?;
        if request.physical {
            let mut freed = member.reader().freed();
            let freed = freed.wait_for(|freed| *freed >= request.revision).await;
            freed.map_err(|_| errors::stopped())?;
        }
        Ok(Response::new(CompactionResponse {
            header: Some(member.header(revision)),
        }))
    }
}

/// Proposes a command that may read many keys. No other command is applied meanwhile, on any
/// member. So this function first refuses the command if a dry run exceeds a limit. The dry run
/// also reserves the memory for the answer.
async fn write(
    member: &Member,
    account: &Account,
    command: api::Command,
) -> Result<(i64, Answer), Status> {
    if command.may_exceed_limits() {
        // Check the size of the results with an up-to-date view. An older view may contain
        // fewer keys than the command will read.
        member.catch_up().await?;
        let is_checked_again = member.cluster_version() >= LIMITS_SINCE_VERSION;
        let max_operations = member.max_txn_ops();
        let command = command.clone();
        let check = move |view: &View, max_bytes| match view.check_limits_up_to(
            &command,
            max_operations,
            max_bytes,
        )? {
            Ok(()) if !is_checked_again => view.check_answer(&command),
            checked => Ok(checked),
        };
        let (_, checked) = read_in_budget(member, account, LIST, check).await?;
        checked.map_err(errors::from_store)?;
    }
    member.write(command).await
}

async fn run_txn(
    member: &Member,
    account: &Account,
    request: TxnRequest,
) -> Result<(i64, Answer), Status> {
    let is_serializable = is_serializable(&request);
    let (txn, max) = (convert::txn(request)?, member.max_txn_ops());
    // Without these limits, nested transactions could read all keys thousands of times.
    if ranges(&txn) > max {
        return Err(errors::from_store(api::Error::TooManyOperations));
    }
    txn.check_ranges_within(max).map_err(errors::from_store)?;
    if txn.has_writes() {
        return write(member, account, api::Command::Txn(txn)).await;
    }
    // Like any other read, a read-only transaction needs no entry in the log.
    txn.check_within(max).map_err(errors::from_store)?;
    if !is_serializable {
        member.catch_up().await?;
    }
    let mut operations = txn.success.iter().chain(&txn.failure);
    let is_few = operations.all(|it| matches!(it, api::Operation::Range(it) if is_page(it)));
    let sizes = if is_few { PAGE } else { LIST };
    let run = move |view: &View, max_bytes| view.txn_up_to(&txn, max, max_bytes);
    let (revision, answer) = read_in_budget(member, account, sizes, run).await?;
    let answer = answer.map_err(errors::from_store)?;
    member.activity().count(&answer);
    Ok((revision, answer))
}

/// Whether a transaction has operations, and all of them are serializable reads. etcd also counts a
/// transaction without operations, although its client has not asked for stale data.
pub(super) fn is_serializable(txn: &TxnRequest) -> bool {
    let mut operations = txn.success.iter().chain(&txn.failure).peekable();
    operations.peek().is_some()
        && operations.all(|operation| {
            matches!(&operation.request, Some(Operation::RequestRange(range)) if range.serializable)
        })
}

/// Refuses requests that are too large for the log.
fn check_size(member: &Member, request: &impl Message) -> Result<(), Status> {
    if request.encoded_len() > member.max_request_bytes() {
        return Err(errors::too_large());
    }
    Ok(())
}

/// Whether a transaction contains a put. Deletions are allowed even if there is no space left.
fn puts(txn: &TxnRequest) -> bool {
    let mut operations = txn.success.iter().chain(&txn.failure);
    operations.any(|operation| match &operation.request {
        Some(Operation::RequestPut(_)) => true,
        Some(Operation::RequestTxn(txn)) => puts(txn),
        _ => false,
    })
}

/// Returns the maximum number of reads that this transaction performs. This includes reads in
/// nested transactions and reads of previous values, but not comparisons.
fn ranges(txn: &api::Txn) -> usize {
    let in_branch = |operations: &[api::Operation]| -> usize {
        let ranges = operations.iter().map(|operation| match operation {
            api::Operation::Range(_) => 1,
            api::Operation::Txn(txn) => ranges(txn),
            api::Operation::Put(put) => usize::from(put.prev_kv || put.ignore_value),
            api::Operation::Delete(delete) => usize::from(delete.prev_kv),
        });
        ranges.sum()
    };
    // Only one of the branches runs.
    in_branch(&txn.success).max(in_branch(&txn.failure))
}

fn answered<T>(result: io::Result<Result<T, api::Error>>) -> Result<T, Status> {
    let result = result.map_err(|error| errors::from_io(&error))?;
    result.map_err(errors::from_store)
}

fn is_page(range: &api::Range) -> bool {
    range.keys.end.is_empty() || (1..=PAGE_KEYS).contains(&range.limit)
}

/// Reads a range, unless its keys and values take more than `max_bytes`.
async fn read_range(
    member: &Member,
    account: &Account,
    range: api::Range,
    max_bytes: usize,
) -> Result<(i64, api::Found), Status> {
    let mut sizes = if is_page(&range) { PAGE } else { LIST };
    if range.keys.end.is_empty() {
        // A single key is no larger than a request, and reserves nothing.
        let view = member.local_view()?;
        if view.may_block() {
            return read(view, move |view| view.range(&range)).await;
        }
        return Ok((view.revision(), answered(view.range(&range))?));
    }
    if range.limit != 1 && account.try_reserve(sizes[1]) {
        // A list is often large, and should not be read twice.
        sizes = &sizes[1..];
    }
    let run = move |view: &View, bytes| view.range_within(&range, max_bytes.min(bytes));
    match read_in_budget(member, account, sizes, run).await? {
        (revision, Ok(found)) => {
            let bytes: usize = found.kvs.iter().map(api::KeyValue::answer_size).sum();
            if bytes <= Size::Small.max_bytes() {
                // Without a reservation, the answer goes straight to the connection.
                account.reserve(Size::Small).await;
            }
            Ok((revision, found))
        }
        (_, Err(api::Error::AnswerTooLarge)) => {
            let why = format!(
                "the answer would be larger than {} MiB: read the keys in pages, with a limit",
                max_bytes >> 20
            );
            limit_log::reached("answer_bytes", format_args!("refused a read: {why}"));
            Err(Status::resource_exhausted(format!("etcdserver: {why}")))
        }
        (_, Err(error)) => Err(errors::from_store(error)),
    }
}

/// Calls `build` with a view and the limit in bytes of the first of `sizes`, which is reserved. While
/// the answer is too large, waits for the next size and tries again. Returns the last revision and
/// result.
async fn read_in_budget<T: Send + 'static>(
    member: &Member,
    account: &Account,
    mut sizes: &[Size],
    build: impl Fn(&View, usize) -> io::Result<Result<T, api::Error>> + Send + Sync + 'static,
) -> Result<(i64, Result<T, api::Error>), Status> {
    let build = Arc::new(build);
    loop {
        // Take the view after the wait, because it keeps the store from reusing space.
        let (view, size) = (member.local_view()?, sizes[0]);
        if size != Size::Small {
            member.recheck_auth()?;
        }
        let (build, held) = (Arc::clone(&build), account.clone());
        let attempt = read(view, move |view| {
            let _held = held;
            build(view, size.max_bytes()).map(Ok)
        });
        sizes = &sizes[1..];
        match (attempt.await?, sizes.first()) {
            ((_, Err(api::Error::AnswerTooLarge)), Some(next)) => account.reserve(*next).await,
            (result, _) => return Ok(result),
        }
    }
}

/// Reads many keys of a view. Returns the view's revision and the result.
pub(super) async fn read<T: Send + 'static>(
    view: View,
    read: impl FnOnce(&View) -> io::Result<Result<T, api::Error>> + Send + 'static,
) -> Result<(i64, T), Status> {
    let revision = view.revision();
    // A range may have millions of keys. Read them on a separate thread, so that other requests are
    // not delayed.
    let result = tokio::task::spawn_blocking(move || read(&view)).await;
    let result =
        result.map_err(|error| Status::internal(format!("etcdserver: cannot read: {error}")))?;
    Ok((revision, answered(result)?))
}

#[cfg(test)]
mod tests;
