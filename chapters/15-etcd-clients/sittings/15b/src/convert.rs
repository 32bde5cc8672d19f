//! Translates between etcd's messages and the types of the store.
#![allow(clippy::needless_pass_by_value, reason = "`status` is for `map_err`")]

use std::mem::take;

use bytes::Bytes;
use raft_node::{Error, Node};
use tonic::Status;

use crate::proto::{self, request_op::Kind, response_op::Answer};
use crate::store::{KeyValue, Keys, Outcome, Refusal, Revision, Store};

/// An empty `range_end` means a single key, and a zero byte means a range without an end.
pub fn keys(start: Bytes, range_end: Bytes) -> Keys {
    let end = match range_end[..] {
        [] => return Keys::one(&start),
        [0] => None,
        _ => Some(range_end),
    };
    Keys { start, end }
}

/// `Unavailable` invites a retry, so a write with an unknown outcome must not get it.
pub fn status(error: Error) -> Status {
    match error {
        Error::NotDone(_) => Status::unavailable(error.to_string()),
        Error::Unknown(_) => Status::unknown(error.to_string()),
    }
}

/// Uses etcd's words, because client libraries recognize errors by their text.
pub fn out_of_range(refusal: Refusal) -> Status {
    Status::out_of_range(match refusal {
        Refusal::Future => "etcdserver: mvcc: required revision is a future revision",
        Refusal::Compacted => "etcdserver: mvcc: required revision has been compacted",
    })
}

/// Says who answers, and at which revision of the store.
pub fn header(node: &Node<Store>, revision: Revision) -> proto::ResponseHeader {
    proto::ResponseHeader {
        cluster_id: node.cluster(),
        member_id: node.id(),
        revision,
    }
}

/// Lists the keys that a read has found.
pub fn range_response(
    node: &Node<Store>,
    revision: Revision,
    found: &[KeyValue],
) -> proto::RangeResponse {
    proto::RangeResponse {
        header: Some(header(node, revision)),
        kvs: found.iter().map(key_value).collect(),
        more: false,
        count: count(found),
    }
}

/// The options of a read that only shorten its answer.
#[derive(Clone, Copy, Debug)]
pub struct Limits {
    /// 0 means no limit.
    max_keys: usize,
    keys_only: bool,
    count_only: bool,
}

impl Limits {
    /// Takes these options out of the request, and also a sort order that changes nothing.
    pub fn take(request: &mut proto::RangeRequest) -> Self {
        const ASCENDING: i32 = 1;
        if request.sort_order == ASCENDING {
            request.sort_order = 0;
        }
        Limits {
            max_keys: usize::try_from(take(&mut request.limit)).unwrap_or(0),
            keys_only: take(&mut request.keys_only),
            count_only: take(&mut request.count_only),
        }
    }

    /// Drops what the client does not want. `count` still includes every key in the range.
    pub fn shorten(self, mut response: proto::RangeResponse) -> proto::RangeResponse {
        if self.count_only {
            response.kvs.clear();
        } else if self.max_keys > 0 && self.max_keys < response.kvs.len() {
            response.kvs.truncate(self.max_keys);
            response.more = true;
        }
        if self.keys_only {
            response.kvs.iter_mut().for_each(|kv| kv.value.clear());
        }
        response
    }
}

/// Counts the keys that a transaction has read just before it deleted them.
pub fn delete_response(node: &Node<Store>, outcome: &Outcome) -> proto::DeleteRangeResponse {
    proto::DeleteRangeResponse {
        header: Some(header(node, outcome.revision)),
        deleted: count(&outcome.found),
    }
}

/// Answers each request in the branch that ran. At most one of them may have read keys.
pub fn txn_response(
    node: &Node<Store>,
    request: &proto::TxnRequest,
    outcome: &Outcome,
) -> proto::TxnResponse {
    let header = Some(header(node, outcome.revision));
    let branch = if outcome.succeeded {
        &request.success
    } else {
        &request.failure
    };
    let answer = |kind: &Kind| match kind {
        Kind::Put(_) => Answer::Put(proto::PutResponse { header }),
        Kind::Range(_) => Answer::Range(range_response(node, outcome.revision, &outcome.found)),
        Kind::Delete(_) => Answer::Delete(delete_response(node, outcome)),
    };
    let responses = branch.iter().map(|request| proto::ResponseOp {
        answer: request.kind.as_ref().map(answer),
    });
    proto::TxnResponse {
        header,
        succeeded: outcome.succeeded,
        responses: responses.collect(),
    }
}

/// A response for the watch `id`, so far without any news.
pub fn watch_response(node: &Node<Store>, id: i64, revision: Revision) -> proto::WatchResponse {
    proto::WatchResponse {
        header: Some(header(node, revision)),
        watch_id: id,
        ..proto::WatchResponse::default()
    }
}

/// Labels a change as a put or a deletion.
pub fn event(change: &KeyValue) -> proto::Event {
    let kind = match change.version {
        0 => proto::event::Kind::Delete,
        _ => proto::event::Kind::Put,
    };
    proto::Event {
        kind: kind.into(),
        kv: Some(key_value(change)),
    }
}

fn key_value(state: &KeyValue) -> proto::KeyValue {
    proto::KeyValue {
        key: state.key.clone(),
        value: state.value.clone(),
        create_revision: state.create_revision,
        mod_revision: state.mod_revision,
        version: state.version,
    }
}

fn count(found: &[KeyValue]) -> i64 {
    i64::try_from(found.len()).unwrap_or(i64::MAX)
}
