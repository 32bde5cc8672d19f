//! Serves `DeleteRange`, `Compact` and `Txn`. Each becomes one transaction of the store.

use std::mem::take;

use tonic::{Response, Result, Status};

use crate::convert::{self, keys};
use crate::kv::KvService;
use crate::proto::{self, compare::Target, request_op::Kind};
use crate::requests::{put, range, refuse_rest, take_key};
use crate::store::{Compare, Operation, Txn};

pub(crate) async fn delete_range(
    service: &KvService,
    request: proto::DeleteRangeRequest,
) -> Result<Response<proto::DeleteRangeResponse>> {
    let outcome = service.write(deletion(request)?).await?;
    let response = convert::delete_response(&service.0, &outcome);
    Ok(Response::new(response))
}

pub(crate) async fn compact(
    service: &KvService,
    request: proto::CompactionRequest,
) -> Result<Response<proto::CompactionResponse>> {
    let revision = request.revision;
    // The store ignores a revision that it cannot compact, but the client expects an error.
    let check = service.0.read(move |store| store.check(revision));
    let verdict = check.await.map_err(convert::status)?;
    verdict.map_err(convert::out_of_range)?;
    let outcome = service.write(vec![Operation::Compact { revision }]).await?;
    let header = Some(convert::header(&service.0, outcome.revision));
    Ok(Response::new(proto::CompactionResponse { header }))
}

pub(crate) async fn txn(
    service: &KvService,
    request: proto::TxnRequest,
) -> Result<Response<proto::TxnResponse>> {
    let comparisons = request.compare.iter().cloned().map(compare);
    let txn = Txn {
        compare: comparisons.collect::<Result<_>>()?,
        success: branch(request.success.clone())?,
        failure: branch(request.failure.clone())?,
    };
    let outcome = service.0.propose(txn).await.map_err(convert::status)?;
    let response = convert::txn_response(&service.0, &request, &outcome);
    Ok(Response::new(response))
}

fn deletion(mut request: proto::DeleteRangeRequest) -> Result<Vec<Operation>> {
    let keys = keys(take_key(&mut request.key)?, take(&mut request.range_end));
    refuse_rest(&request)?;
    Ok(vec![Operation::Get(keys.clone()), Operation::Delete(keys)])
}

/// The store can only test a `mod_revision` for equality, which is etcd's default operator.
/// A `create_revision` or a version of 0 means the same as a `mod_revision` of 0: a missing key.
fn compare(mut request: proto::Compare) -> Result<Compare> {
    let key = take_key(&mut request.key)?;
    let mod_revision = match Target::try_from(take(&mut request.target)) {
        Ok(Target::Mod) => take(&mut request.mod_revision),
        // Any other number stays in the request, and is refused below.
        Ok(Target::Create | Target::Version) => 0,
        _ => return Err(Status::unimplemented("unsupported comparison")),
    };
    refuse_rest(&request)?;
    Ok(Compare { key, mod_revision })
}

fn branch(requests: Vec<proto::RequestOp>) -> Result<Vec<Operation>> {
    let mut operations = Vec::new();
    for request in requests {
        match request.kind {
            Some(Kind::Put(request)) => operations.extend(put(request)?),
            Some(Kind::Delete(request)) => operations.extend(deletion(request)?),
            Some(Kind::Range(request)) => operations.push(Operation::Get(range(request)?)),
            // `etcd.proto` leaves out the fourth kind, so the decoder has skipped it.
            None => return Err(Status::unimplemented("nested transaction")),
        }
    }
    // `Outcome::found` does not say where one read ends and the next begins.
    let is_read = |operation: &&Operation| matches!(operation, Operation::Get(_));
    if operations.iter().filter(is_read).count() > 1 {
        return Err(Status::unimplemented("only one get or del in a branch"));
    }
    Ok(operations)
}
