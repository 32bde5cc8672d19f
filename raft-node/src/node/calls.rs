//! What a program needs for state that only the leader keeps, in memory. Nothing here waits for a
//! disk.

use std::sync::Arc;

use bytes::Bytes;
use raft_kernel::{NodeId, Role, Term};
use tokio::sync::oneshot;

use super::Node;
use super::driver::Request;
use super::reading::Read;
use crate::codec::MAX_VALUE;
use crate::core::Error;
use crate::machine::Machine;
use crate::transport::{CallHandler, Question, Reply};

impl<M: Machine> Node<M> {
    /// Sets the function that answers [calls](Node::call) to this node, or declines them with
    /// `None`. Only the first handler counts. If it owns a handle of this node, the node runs until
    /// it is [stopped](Node::stop).
    #[doc(hidden)]
    pub fn answer_calls<F>(&self, handler: impl Fn(Bytes) -> F + Send + Sync + 'static)
    where
        F: Future<Output = Option<Bytes>> + Send + 'static,
    {
        let handler: CallHandler = Arc::new(move |request| Box::pin(handler(request)));
        let _ = self.inbox.handler.set(handler);
    }

    /// Sends a request of up to 2 MiB to the [handler](Node::answer_calls) of member `id`, which
    /// may be this node. Returns `None` if no answer arrives; the handler may still have run.
    ///
    /// Each concurrent call takes a connection, so batch your requests. Use a
    /// [cluster version](Machine::CLUSTER_VERSIONS) to rule out nodes that lack this method.
    #[doc(hidden)]
    pub async fn call(&self, id: NodeId, request: Bytes) -> Option<Bytes> {
        if request.len() > MAX_VALUE {
            return None;
        }
        if id == self.id() {
            return self.inbox.call(request).await;
        }
        match self
            .membership
            .ask_member(&self.ask, id, Question::Call(request))
            .await?
        {
            Reply::Call(answer) => answer,
            _ => None,
        }
    }

    /// Waits until a majority has confirmed the leader, like [`catch_up`](Node::catch_up), but
    /// does not wait for any entry to be applied. That leader may be another node, so check
    /// [`leads_in`](Node::leads_in) afterwards if you rely on what this node keeps as the leader.
    pub async fn confirm_leader(&self) -> Result<(), Error> {
        let (answer, result) = oneshot::channel();
        let request = Request::Read(Read::Confirm(answer));
        self.send_read(request, result).await
    }

    /// Whether this node is the leader of `term`, as far as it knows. Unlike
    /// [`leadership`](Node::leadership), this is never older than an answer that the node has given.
    pub async fn leads_in(&self, term: Term) -> bool {
        let status = self.status().await;
        status.is_some_and(|status| status.role == Role::Leader && status.term == term)
    }
}
