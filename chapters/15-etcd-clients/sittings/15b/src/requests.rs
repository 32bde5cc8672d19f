//! Turns etcd's requests into operations of the store, or refuses them.

use std::mem::take;

use bytes::Bytes;
use tonic::{Result, Status};

use crate::convert::keys;
use crate::proto;
use crate::store::{Keys, Operation};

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

pub(crate) fn take_key(key: &mut Bytes) -> Result<Bytes> {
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
