//! Checks the permission for each request before it reaches a service.

use std::collections::HashSet;
use std::sync::Arc;

use bytes::Bytes;
use tokio_stream::Stream;
use tonic::{Request, Response, Status, async_trait};

use super::stream::{violated, while_permitted};
use super::{Auth, Caller, Credentials, Use, sent_by};
use crate::formats::CHECKED_SINCE_VERSION;
use crate::grpc::framing::BoxStream;
use crate::grpc::kv::is_serializable;
use crate::proto::etcdserverpb::alarm_request::AlarmAction;
use crate::proto::etcdserverpb::cluster_server::Cluster;
use crate::proto::etcdserverpb::kv_server::Kv;
use crate::proto::etcdserverpb::maintenance_server::Maintenance;
use crate::proto::etcdserverpb::request_op::Request as Operation;
use crate::proto::etcdserverpb::{
    self as pb, CompactionRequest, CompactionResponse, DeleteRangeRequest, DeleteRangeResponse,
    PutRequest, PutResponse, RangeRequest, RangeResponse, TxnRequest, TxnResponse,
};
use crate::proto::v3lockpb::lock_server::Lock;
use crate::proto::v3lockpb::{LockRequest, LockResponse, UnlockRequest, UnlockResponse};

/// A service that first checks whether the caller has the permission for a request.
#[derive(Clone)]
pub struct Guard<S> {
    pub(super) auth: Auth,
    pub(super) service: S,
}

/// Who may make a call that concerns no keys.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Needs {
    /// Any user, as far as this member knows. The check needs no quorum.
    User,
    /// The role `root`, as far as this member knows. This is for calls that examine or repair a
    /// single member.
    Root,
    /// The role `root` now. Changes of the membership are not checked again when they are applied,
    /// so the check catches up even if authentication seems to be disabled.
    CurrentRoot,
}

impl<S> Guard<S> {
    /// Guards a service.
    pub fn new(auth: Auth, service: S) -> Self {
        Guard { auth, service }
    }

    /// Returns the caller if it has what the call `needs`.
    async fn admit(&self, credentials: &Credentials, needs: Needs) -> Result<Caller, Status> {
        if needs == Needs::CurrentRoot && self.auth.member.access().has_users() {
            self.auth.member.catch_up().await?;
        }
        let caller = self.auth.recent_caller(credentials).await?;
        match needs {
            Needs::User => caller.must_be_known()?,
            Needs::Root | Needs::CurrentRoot => caller.must_be_root()?,
        }
        Ok(caller)
    }

    /// Returns the caller if it passes `check`, and may use the leases that `check` returns.
    ///
    /// Use this only for a request that is checked again, when it is applied or after its
    /// linearizable read. Then only a refusal has to wait for the latest permissions.
    async fn precheck<L: IntoIterator<Item = i64>>(
        &self,
        credentials: &Credentials,
        check: impl Fn(&Caller) -> Result<L, Status>,
    ) -> Result<Caller, Status> {
        if self.auth.member.cluster_version() >= CHECKED_SINCE_VERSION
            && let Ok(caller) = self.auth.known_caller(credentials)
            && let Ok(leases) = check(&caller)
            && self
                .may_use_leases(&caller, Use::Write, leases)
                .await
                .is_ok()
        {
            return Ok(caller);
        }
        let caller = self.auth.current_caller(credentials).await?;
        self.may_use_leases(&caller, Use::Write, check(&caller)?)
            .await?;
        Ok(caller)
    }

    /// Waits for a lock or an election, but only while the caller has the permission for it.
    pub(super) async fn wait_in_queue<T>(
        &self,
        caller: Caller,
        name: Bytes,
        waiting: impl Future<Output = Result<T, Status>>,
    ) -> Result<T, Status> {
        let condition = move |access| may_queue(&caller.under(access)?, &READ_AND_WRITE, &name);
        tokio::select! {
            biased;
            status = violated(self.auth.member.clone(), Arc::new(condition)) => Err(status),
            result = waiting => result,
        }
    }
}

impl Auth {
    /// Returns the sender of a read. A serializable read needs no quorum for that.
    async fn reader_of(&self, request: &Request<RangeRequest>) -> Result<Caller, Status> {
        let credentials = Credentials::of(request);
        if request.get_ref().serializable {
            self.recent_caller(&credentials).await
        } else {
            self.current_caller(&credentials).await
        }
    }

    /// Opens a stream of the keys in a range, which ends when the caller may no longer read them.
    pub(in crate::grpc) async fn guard_range_stream<T: 'static, S, F>(
        self,
        request: Request<RangeRequest>,
        open: impl FnOnce(Request<RangeRequest>) -> F,
    ) -> Result<BoxStream<T>, Status>
    where
        F: Future<Output = Result<S, Status>>,
        S: Stream<Item = Result<T, Status>> + Send + 'static,
    {
        let caller = self.reader_of(&request).await?;
        let range = request.get_ref();
        let (key, end) = (range.key.clone(), range.range_end.clone());
        caller.may(Use::Read, &key, &end)?;
        let answers = open(sent_by(&caller, request)).await?;
        let condition = move |access| caller.under(access)?.may(Use::Read, &key, &end);
        Ok(while_permitted(answers, self.member, Arc::new(condition)))
    }
}

/// What a client needs to take part in a lock or an election.
pub(super) const READ_AND_WRITE: [Use; 2] = [Use::Read, Use::Write];

fn may_put(caller: &Caller, put: &PutRequest) -> Result<(), Status> {
    caller.may(Use::Write, &put.key, &[])?;
    if put.prev_kv {
        caller.may(Use::Read, &put.key, &[])?;
    }
    Ok(())
}

fn may_delete(caller: &Caller, delete: &DeleteRangeRequest) -> Result<(), Status> {
    caller.may(Use::Write, &delete.key, &delete.range_end)?;
    if delete.prev_kv {
        caller.may(Use::Read, &delete.key, &delete.range_end)?;
    }
    Ok(())
}

/// Checks the permissions for a transaction and all its nested transactions, and collects the
/// leases that they attach keys to.
fn may_run(caller: &Caller, txn: &TxnRequest, leases: &mut HashSet<i64>) -> Result<(), Status> {
    for compare in &txn.compare {
        caller.may(Use::Read, &compare.key, &compare.range_end)?;
    }
    for operation in txn.success.iter().chain(&txn.failure) {
        match &operation.request {
            Some(Operation::RequestRange(range)) => {
                caller.may(Use::Read, &range.key, &range.range_end)?;
            }
            Some(Operation::RequestPut(put)) => {
                may_put(caller, put)?;
                leases.insert(put.lease);
            }
            Some(Operation::RequestDeleteRange(delete)) => may_delete(caller, delete)?,
            // This recursion is bounded: messages nested more than about a hundred levels deep
            // cannot be decoded.
            Some(Operation::RequestTxn(txn)) => may_run(caller, txn, leases)?,
            None => {}
        }
    }
    Ok(())
}

fn has_writes(txn: &TxnRequest) -> bool {
    let mut operations = txn.success.iter().chain(&txn.failure);
    operations.any(|operation| match &operation.request {
        Some(Operation::RequestPut(_) | Operation::RequestDeleteRange(_)) => true,
        Some(Operation::RequestTxn(txn)) => has_writes(txn),
        Some(Operation::RequestRange(_)) | None => false,
    })
}

/// Returns an error unless the caller may use all keys of a lock or an election. These keys begin
/// with its name and a slash.
pub(super) fn may_queue(caller: &Caller, what: &[Use], name: &[u8]) -> Result<(), Status> {
    let (key, end) = ([name, b"/"].concat(), [name, b"0"].concat());
    what.iter()
        .try_for_each(|what| caller.may(*what, &key, &end))
}

#[async_trait]
impl<S: Kv> Kv for Guard<S> {
    async fn range(
        &self,
        request: Request<RangeRequest>,
    ) -> Result<Response<RangeResponse>, Status> {
        let credentials = Credentials::of(&request);
        let range = request.get_ref();
        let (key, end) = (range.key.clone(), range.range_end.clone());
        let check = |caller: &Caller| caller.may(Use::Read, &key, &end);
        let caller = if range.serializable {
            let caller = self.auth.recent_caller(&credentials).await?;
            check(&caller).map(|()| caller)?
        } else {
            self.precheck(&credentials, |caller| check(caller).map(|()| None))
                .await?
        };
        let answer = self.service.range(sent_by(&caller, request)).await;
        self.auth.recheck_auth(&caller, check)?;
        answer
    }

    async fn put(&self, request: Request<PutRequest>) -> Result<Response<PutResponse>, Status> {
        let put = request.get_ref();
        let check = |caller: &Caller| may_put(caller, put).map(|()| [put.lease]);
        let caller = self.precheck(&Credentials::of(&request), check).await?;
        self.service.put(sent_by(&caller, request)).await
    }

    async fn delete_range(
        &self,
        request: Request<DeleteRangeRequest>,
    ) -> Result<Response<DeleteRangeResponse>, Status> {
        let check = |caller: &Caller| may_delete(caller, request.get_ref()).map(|()| None);
        let caller = self.precheck(&Credentials::of(&request), check).await?;
        self.service.delete_range(sent_by(&caller, request)).await
    }

    async fn txn(&self, request: Request<TxnRequest>) -> Result<Response<TxnResponse>, Status> {
        let credentials = Credentials::of(&request);
        let txn = request.get_ref();
        let check = |caller: &Caller| {
            caller.must_be_known()?;
            let mut leases = HashSet::new();
            if !caller.is_root() || caller.is_outdated {
                may_run(caller, txn, &mut leases)?;
            }
            Ok(leases)
        };
        let caller = if is_serializable(txn) {
            let caller = self.auth.recent_caller(&credentials).await?;
            check(&caller).map(|_| caller)?
        } else {
            self.precheck(&credentials, check).await?
        };
        // A transaction without writes does not go through the log, where it would be checked
        // again. Without authentication, the member refuses it once it learns of a change.
        let reads = (caller.access.enabled && !has_writes(txn)).then(|| txn.clone());
        let answer = self.service.txn(sent_by(&caller, request)).await;
        if let Some(reads) = reads {
            let check = |caller: &Caller| may_run(caller, &reads, &mut HashSet::new());
            self.auth.recheck_auth(&caller, check)?;
        }
        answer
    }

    async fn compact(
        &self,
        request: Request<CompactionRequest>,
    ) -> Result<Response<CompactionResponse>, Status> {
        let caller = self.auth.current_caller(&Credentials::of(&request)).await?;
        caller.must_be_root()?;
        self.service.compact(sent_by(&caller, request)).await
    }
}

#[async_trait]
impl<S: Lock> Lock for Guard<S> {
    async fn lock(&self, request: Request<LockRequest>) -> Result<Response<LockResponse>, Status> {
        let caller = self.auth.current_caller(&Credentials::of(&request)).await?;
        let lock = request.get_ref();
        let name = lock.name.clone();
        may_queue(&caller, &READ_AND_WRITE, &name)?;
        self.may_use_leases(&caller, Use::Write, [lock.lease])
            .await?;
        let waiting = self.service.lock(sent_by(&caller, request));
        self.wait_in_queue(caller, name, waiting).await
    }

    async fn unlock(
        &self,
        request: Request<UnlockRequest>,
    ) -> Result<Response<UnlockResponse>, Status> {
        let caller = self.auth.current_caller(&Credentials::of(&request)).await?;
        caller.may(Use::Write, &request.get_ref().key, &[])?;
        self.service.unlock(sent_by(&caller, request)).await
    }
}

/// Implements a service from a table. Each row has a method, its messages, and who may call it.
macro_rules! guard_by_table {
    ($service:ident $(with $stream:ident)?: $($method:ident($request:ty) -> $response:ty, $needs:expr;)*) => {
        #[async_trait]
        impl<S: $service> $service for Guard<S> {
            $(type $stream = S::$stream;)?

            $(async fn $method(&self, request: Request<$request>) -> Result<Response<$response>, Status> {
                let needs: fn(&$request) -> Needs = $needs;
                let caller = self.admit(&Credentials::of(&request), needs(request.get_ref())).await?;
                self.service.$method(sent_by(&caller, request)).await
            })*
        }
    };
}

guard_by_table! { Cluster:
    member_add(pb::MemberAddRequest) -> pb::MemberAddResponse, |_| Needs::CurrentRoot;
    member_remove(pb::MemberRemoveRequest) -> pb::MemberRemoveResponse, |_| Needs::CurrentRoot;
    member_update(pb::MemberUpdateRequest) -> pb::MemberUpdateResponse, |_| Needs::CurrentRoot;
    member_promote(pb::MemberPromoteRequest) -> pb::MemberPromoteResponse, |_| Needs::CurrentRoot;
    member_list(pb::MemberListRequest) -> pb::MemberListResponse, |_| Needs::User;
}

guard_by_table! { Maintenance with SnapshotStream:
    status(pb::StatusRequest) -> pb::StatusResponse, |_| Needs::User;
    defragment(pb::DefragmentRequest) -> pb::DefragmentResponse, |_| Needs::Root;
    hash(pb::HashRequest) -> pb::HashResponse, |_| Needs::Root;
    hash_kv(pb::HashKvRequest) -> pb::HashKvResponse, |_| Needs::Root;
    snapshot(pb::SnapshotRequest) -> S::SnapshotStream, |_| Needs::Root;
    move_leader(pb::MoveLeaderRequest) -> pb::MoveLeaderResponse, |_| Needs::CurrentRoot;
    downgrade(pb::DowngradeRequest) -> pb::DowngradeResponse, |_| Needs::CurrentRoot;
    alarm(pb::AlarmRequest) -> pb::AlarmResponse, |alarm| {
        if alarm.action == i32::from(AlarmAction::Get) { Needs::User } else { Needs::CurrentRoot }
    };
}
