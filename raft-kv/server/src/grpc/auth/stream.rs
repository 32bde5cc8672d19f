//! Ends streams and waiting calls when their clients lose the permission for them.
//!
//! Such a call may outlive its client's permissions, so checking the permissions only when the call
//! begins is not enough.

use std::future::pending;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll};

use tokio_stream::Stream;
use tonic::Status;

use super::Access;
use crate::grpc::framing::BoxStream;
use crate::member::Member;

/// Returns an error if a call must end under these users and roles.
pub(super) type Condition = Arc<dyn Fn(Arc<Access>) -> Result<(), Status> + Send + Sync>;

/// Wraps `answers` in a stream that ends with the first error of `condition`.
pub(super) fn while_permitted<T: 'static>(
    answers: impl Stream<Item = Result<T, Status>> + Send + 'static,
    member: Member,
    condition: Condition,
) -> BoxStream<T> {
    Box::pin(WhilePermitted {
        answers: Box::pin(answers),
        end: Some(Box::pin(violated(member.clone(), Arc::clone(&condition)))),
        member,
        condition,
    })
}

/// Waits until `condition` returns an error.
pub(super) async fn violated(member: Member, condition: Condition) -> Status {
    let mut records = member.watch_records();
    loop {
        if let Err(status) = condition(member.access()) {
            return status;
        }
        if records.changed().await.is_err() {
            // The member has stopped, so the service itself ends the call.
            return pending().await;
        }
    }
}

struct WhilePermitted<T> {
    answers: BoxStream<T>,
    /// Completes when the stream has to end. `None` if it has ended.
    end: Option<Pin<Box<dyn Future<Output = Status> + Send>>>,
    member: Member,
    condition: Condition,
}

impl<T> Stream for WhilePermitted<T> {
    type Item = Result<T, Status>;

    fn poll_next(self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Option<Self::Item>> {
        let this = self.get_mut();
        let Some(end) = &mut this.end else {
            return Poll::Ready(None);
        };
        let status = match this.answers.as_mut().poll_next(context) {
            // A member publishes permissions no later than keys. So a check after the answer was
            // produced uses permissions that are at least as new as the answer.
            Poll::Ready(Some(Ok(answer))) => match (this.condition)(this.member.access()) {
                Ok(()) => return Poll::Ready(Some(Ok(answer))),
                Err(status) => status,
            },
            Poll::Ready(other) => return Poll::Ready(other),
            Poll::Pending => std::task::ready!(end.as_mut().poll(context)),
        };
        this.end = None;
        Poll::Ready(Some(Err(status)))
    }
}
