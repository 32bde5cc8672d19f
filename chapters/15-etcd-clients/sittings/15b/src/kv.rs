//! The service `KV`.

use raft_node::Node;
use tonic::{Request, Response, Result};

use crate::convert;
use crate::proto::{self, kv_server::Kv};
use crate::requests;
use crate::store::{Operation, Outcome, Store, Txn};

pub(crate) struct KvService(pub(crate) Node<Store>);

impl KvService {
    pub(crate) async fn write(&self, success: Vec<Operation>) -> Result<Outcome> {
        let txn = Txn {
            success,
            ..Txn::default()
        };
        self.0.propose(txn).await.map_err(convert::status)
    }
}

type Reply<T> = Result<Response<T>>;

#[tonic::async_trait]
impl Kv for KvService {
    async fn put(&self, request: Request<proto::PutRequest>) -> Reply<proto::PutResponse> {
        let outcome = self.write(requests::put(request.into_inner())?).await?;
        let header = Some(convert::header(&self.0, outcome.revision));
        Ok(Response::new(proto::PutResponse { header }))
    }

    async fn range(&self, request: Request<proto::RangeRequest>) -> Reply<proto::RangeResponse> {
        let mut request = request.into_inner();
        let at = std::mem::take(&mut request.revision);
        let may_be_stale = std::mem::take(&mut request.serializable);
        let limits = convert::Limits::take(&mut request);
        let keys = requests::range(request)?;
        let read = move |store: &Store| {
            let now = store.revision();
            (now, store.range(&keys, if at > 0 { at } else { now }))
        };
        let result = if may_be_stale {
            self.0.read_stale(read).await
        } else {
            self.0.read(read).await
        };
        let (now, found) = result.map_err(convert::status)?;
        let found = found.map_err(convert::out_of_range)?;
        let response = convert::range_response(&self.0, now, &found);
        Ok(Response::new(limits.shorten(response)))
    }

    async fn delete_range(
        &self,
        request: Request<proto::DeleteRangeRequest>,
    ) -> Reply<proto::DeleteRangeResponse> {
        crate::operations::delete_range(self, request.into_inner()).await
    }

    async fn compact(
        &self,
        request: Request<proto::CompactionRequest>,
    ) -> Reply<proto::CompactionResponse> {
        crate::operations::compact(self, request.into_inner()).await
    }

    async fn txn(&self, request: Request<proto::TxnRequest>) -> Reply<proto::TxnResponse> {
        crate::operations::txn(self, request.into_inner()).await
    }
}
