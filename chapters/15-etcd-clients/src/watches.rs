//! The service `Watch`.

use std::collections::BTreeMap;
use std::mem::take;

use raft_node::Node;
use tokio::sync::mpsc;
use tokio_stream::{StreamExt, wrappers::ReceiverStream};
use tonic::{Request, Response, Result, Status, Streaming, codegen::BoxStream};

use crate::convert::{keys, status, watch_response};
use crate::proto::{self, watch_request::Action, watch_server};
use crate::requests::refuse_rest;
use crate::store::Store;
use crate::watch::Watch;

/// The watches of one call.
struct Watches {
    node: Node<Store>,
    responses: mpsc::Sender<Result<proto::WatchResponse>>,
    by_id: BTreeMap<i64, Watch>,
    next_id: i64,
}

impl Watches {
    async fn serve(&mut self, mut requests: Streaming<proto::WatchRequest>) -> Result<()> {
        loop {
            let next = self.by_id.values().map(|watch| watch.next).min();
            let reached = move |store: &Store| next.filter(|&next| next <= store.revision());
            tokio::select! {
                Some(request) = requests.next() => match request?.action {
                    Some(Action::Create(request)) => self.create(request).await?,
                    Some(Action::Cancel(request)) => self.cancel(request.watch_id).await?,
                    None => {}
                },
                Ok(_) = self.node.wait_for(reached) => self.poll_all().await?,
                () = self.responses.closed() => return Ok(()),
            }
        }
    }

    async fn create(&mut self, mut request: proto::WatchCreateRequest) -> Result<()> {
        let keys = keys(take(&mut request.key), take(&mut request.range_end));
        let start = take(&mut request.start_revision);
        let prev = take(&mut request.prev_kv);
        refuse_rest(&request)?;
        if start < 0 || keys.end.as_ref().is_some_and(|end| *end <= keys.start) {
            return Err(Status::invalid_argument("negative revision or empty range"));
        }
        let now = self.node.read(Store::revision).await.map_err(status)?;
        let next = if start > 0 { start } else { now + 1 };
        let mut response = watch_response(&self.node, self.next_id, now);
        response.created = true;
        self.by_id.insert(self.next_id, Watch { keys, next, prev });
        self.next_id += 1;
        self.send(response).await
    }

    async fn cancel(&mut self, id: i64) -> Result<()> {
        let Some(watch) = self.by_id.remove(&id) else {
            return Ok(());
        };
        let mut response = watch_response(&self.node, id, watch.next - 1);
        response.canceled = true;
        self.send(response).await
    }

    async fn send(&self, response: proto::WatchResponse) -> Result<()> {
        let sent = self.responses.send(Ok(response)).await;
        sent.map_err(|_| Status::cancelled("the client has gone"))
    }

    async fn poll_all(&mut self) -> Result<()> {
        for (id, mut watch) in take(&mut self.by_id) {
            let response = watch.poll(&self.node, id).await?;
            if !response.canceled {
                self.by_id.insert(id, watch);
            }
            if response.canceled || !response.events.is_empty() {
                self.send(response).await?;
            }
        }
        Ok(())
    }
}

pub(crate) struct WatchService(pub(crate) Node<Store>);

#[tonic::async_trait]
impl watch_server::Watch for WatchService {
    async fn watch(
        &self,
        request: Request<Streaming<proto::WatchRequest>>,
    ) -> Result<Response<BoxStream<proto::WatchResponse>>> {
        let (responses, receiver) = mpsc::channel(16);
        let mut watches = Watches {
            node: self.0.clone(),
            responses,
            by_id: BTreeMap::new(),
            next_id: 0,
        };
        tokio::spawn(async move {
            if let Err(status) = watches.serve(request.into_inner()).await {
                // If the client has gone, there is nobody to tell.
                let _ = watches.responses.send(Err(status)).await;
            }
        });
        Ok(Response::new(Box::pin(ReceiverStream::new(receiver))))
    }
}
