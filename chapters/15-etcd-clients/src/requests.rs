//! Turns etcd's requests into operations of the store, or refuses them.

use std::mem::take;

use bytes::Bytes;
use tonic::{Result, Status};

use crate::convert::keys;
use crate::proto::{self, compare::Target, request_op::Kind};
use crate::store::{Compare, Keys, Operation, Txn};

pub(crate) fn put(mut request: proto::PutRequest) -> Result<Vec<Operation>> {
    let (key, value) = (take_key(&mut request.key)?, take(&mut request.value));
    refuse_rest(&request)?;
    Ok(vec![Operation::Put { key, value }])
}

/// Fails if the client has set a field that nobody has taken.
pub(crate) fn refuse_rest<T: Default + PartialEq>(request: &T) -> Result<()> {
    if *request != T::default() {
        return Err(Status::unimplemented("unsupported option"));
    }
    Ok(())
}

fn take_key(key: &mut Bytes) -> Result<Bytes> {
    if key.is_empty() {
        return Err(Status::invalid_argument("etcdserver: key is not provided"));
    }
    Ok(take(key))
}

pub(crate) fn range(mut request: proto::RangeRequest) -> Result<Keys> {
    let keys = keys(take_key(&mut request.key)?, take(&mut request.range_end));
    refuse_rest(&request)?;
    Ok(keys)
}

pub(crate) fn delete(mut request: proto::DeleteRangeRequest) -> Result<Vec<Operation>> {
    let keys = keys(take_key(&mut request.key)?, take(&mut request.range_end));
    refuse_rest(&request)?;
    Ok(vec![Operation::Get(keys.clone()), Operation::Delete(keys)])
}

pub(crate) fn txn(request: proto::TxnRequest) -> Result<Txn> {
    let comparisons = request.compare.into_iter().map(compare);
    Ok(Txn {
        compare: comparisons.collect::<Result<_>>()?,
        success: branch(request.success)?,
        failure: branch(request.failure)?,
    })
}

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
            Some(Kind::Delete(request)) => operations.extend(delete(request)?),
            Some(Kind::Range(request)) => operations.push(Operation::Get(range(request)?)),
            None => return Err(Status::unimplemented("nested transaction")),
        }
    }
    let is_read = |operation: &&Operation| matches!(operation, Operation::Get(_));
    if operations.iter().filter(is_read).count() > 1 {
        return Err(Status::unimplemented("only one get or del in a branch"));
    }
    Ok(operations)
}
