//! Errors as gRPC statuses. Clients identify an error by its code and its text, so this module uses
//! the same codes and texts as etcd.

use std::io;

use raft_kv_store::api;
use raft_node::Reason;
use tonic::Status;

use crate::limit_log::reached;
use crate::limits::{MAX_LEASES, MAX_RECORD, MAX_RECORDS, MAX_RECORDS_SIZE};

/// The request exceeds [`MAX_REQUEST`](crate::limits::MAX_REQUEST).
pub fn too_large() -> Status {
    Status::invalid_argument("etcdserver: request is too large")
}

/// The error for a request that finds no room among those in progress.
pub(crate) fn too_many_requests() -> Status {
    reached(
        "requests",
        "refused a request, because too many are in progress. Check that a majority is running \
         and that its disks keep up, or let the clients send fewer at a time",
    );
    Status::resource_exhausted("etcdserver: too many requests")
}

/// The member knows no leader.
pub fn no_leader() -> Status {
    Status::unavailable("etcdserver: no leader")
}

/// The cluster did not answer in time. A write may still take effect.
pub fn timed_out() -> Status {
    Status::unavailable("etcdserver: request timed out")
}

/// The member has stopped.
pub fn stopped() -> Status {
    Status::unavailable("etcdserver: server stopped")
}

/// The `NOSPACE` alarm is active: a member has no space left.
pub fn no_space() -> Status {
    Status::resource_exhausted("etcdserver: mvcc: database space exceeded")
}

/// The `CORRUPT` alarm is active.
pub fn corrupt() -> Status {
    Status::data_loss("etcdserver: corrupt cluster")
}

/// A range request has an unknown sort order or sort target.
pub fn invalid_sort() -> Status {
    Status::invalid_argument("etcdserver: invalid sort option")
}

/// Authentication was enabled after a member had accepted the request. This error makes clients log
/// in and try again.
pub fn auth_changed() -> Status {
    Status::invalid_argument("etcdserver: revision of auth store is old")
}

/// Authentication was enabled after a client without a token had opened a stream. The status code
/// `UNAVAILABLE` makes etcd's client libraries log in and reopen the stream. The status code of
/// [`auth_changed`] would not have that effect.
pub fn stream_needs_token() -> Status {
    Status::unavailable("etcdserver: authentication was enabled")
}

/// No watch of a stream is permitted any longer. After `UNAVAILABLE`, clients log in again and
/// resume their watches, so each is refused with its own reason.
pub(crate) fn watches_revoked() -> Status {
    Status::unavailable("etcdserver: the user may no longer watch these keys")
}

/// Why a watch ends. Clients expect the text that Go's gRPC library produces for a status.
pub(crate) fn cancel_reason(status: &Status) -> String {
    let (code, message) = (status.code(), status.message());
    format!("rpc error: code = {code:?} desc = {message}")
}

/// The store refused a request.
pub fn from_store(error: api::Error) -> Status {
    match error {
        api::Error::NoKey => Status::invalid_argument("etcdserver: key is not provided"),
        api::Error::ValueProvided => Status::invalid_argument("etcdserver: value is provided"),
        api::Error::LeaseProvided => Status::invalid_argument("etcdserver: lease is provided"),
        api::Error::KeyNotFound => Status::invalid_argument("etcdserver: key not found"),
        api::Error::DuplicateKey => {
            Status::invalid_argument("etcdserver: duplicate key given in txn request")
        }
        api::Error::TooManyOperations => {
            reached(
                "transaction_work",
                "refused a transaction that has too many operations or reads too much. The client \
                 should split it",
            );
            Status::invalid_argument("etcdserver: too many operations in txn request")
        }
        api::Error::Compacted => {
            Status::out_of_range("etcdserver: mvcc: required revision has been compacted")
        }
        api::Error::Future => {
            Status::out_of_range("etcdserver: mvcc: required revision is a future revision")
        }
        api::Error::LeaseNotFound => Status::not_found("etcdserver: requested lease not found"),
        api::Error::LeaseExists => Status::failed_precondition("etcdserver: lease already exists"),
        api::Error::TtlTooLarge => Status::out_of_range("etcdserver: too large lease TTL"),
        api::Error::ReadOnly => Status::internal(format!("etcdserver: {error}")),
        // etcd has no such limit, so there is no etcd message to match.
        api::Error::AnswerTooLarge => {
            reached(
                "answer_bytes",
                "refused a transaction or a deletion whose answer would exceed 128 MiB. The client \
                 should read or delete fewer keys at a time",
            );
            Status::resource_exhausted(format!("etcdserver: {error}"))
        }
    }
}

/// The node did not carry out a command or a read, or does not know whether it did.
pub fn from_node(error: raft_node::Error) -> Status {
    // A change of the members was proposed before it became impossible, so it may still commit.
    if let raft_node::Error::Unknown(Reason::Impossible(_)) = error {
        return timed_out();
    }
    let (raft_node::Error::NotDone(reason) | raft_node::Error::Unknown(reason)) = error;
    match reason {
        Reason::NoLeader | Reason::TooSlow => timed_out(),
        Reason::TooLarge(_) => too_large(),
        Reason::TooMany(_) | Reason::TooMuch(_) => too_many_requests(),
        // This node's session expired, so the node cannot know the outcome.
        Reason::SessionEnded => Status::unavailable(
            "etcdserver: request timed out, possibly due to previous leader failure",
        ),
        Reason::Stopped(why) => {
            tracing::debug!("refused a request: the node has stopped: {why}");
            stopped()
        }
        other => Status::internal(format!("etcdserver: {other}")),
    }
}

/// The files of the store cannot be read, or the member has stopped.
pub fn from_io(error: &io::Error) -> Status {
    if error.kind() == io::ErrorKind::NotConnected {
        return stopped();
    }
    tracing::error!("cannot read the store: {error}");
    let why = format!("etcdserver: cannot read the store: {error}");
    if error.kind() == io::ErrorKind::InvalidData {
        return Status::data_loss(why);
    }
    Status::internal(why)
}

/// The state machine returned the wrong kind of output for a command.
pub fn unexpected_output() -> Status {
    Status::internal("etcdserver: unexpected output of a command")
}

/// There are [`MAX_LEASES`] leases.
pub(crate) fn too_many_leases() -> Status {
    reached(
        "leases",
        format_args!(
            "refused a lease, because there are already {MAX_LEASES}. Revoke unused leases, or let \
             clients share a lease between keys"
        ),
    );
    Status::resource_exhausted("etcdserver: too many leases")
}

/// The users and roles would take more than `limit` bytes.
pub(crate) fn too_many_users(limit: usize) -> Status {
    reached(
        "users",
        format_args!(
            "refused a user, role or permission, because they would take more than {limit} bytes \
             together. Delete unused ones, or grant prefixes instead of single keys"
        ),
    );
    Status::resource_exhausted("etcdserver: too many users, roles and permissions")
}

/// The queue of passwords is full.
pub(crate) fn too_many_logins() -> Status {
    reached(
        "logins",
        "refused a login, because too many passwords are waiting to be checked. Let clients reuse \
         their tokens instead of logging in for each request",
    );
    Status::resource_exhausted("etcdserver: too many requests")
}

/// A change of the record `name` exceeds a limit.
pub(crate) fn record_too_large(name: &str) -> Status {
    reached(
        "records",
        format_args!(
            "refused to change the record {name:.64?}. There can be {MAX_RECORDS} records, with \
             {MAX_RECORD} bytes each and {MAX_RECORDS_SIZE} bytes in all. Remove unused entries, \
             such as alarms and announced members"
        ),
    );
    too_large()
}

/// Records that a request was refused before it was decoded, because of its size.
pub(crate) fn log_request_too_large() {
    reached(
        "request_bytes",
        "refused a request that is too large. Split large transactions, and store large values \
         elsewhere",
    );
}
