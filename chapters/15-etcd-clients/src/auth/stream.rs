//! Ends the streams that were opened without a token, as soon as authentication is enabled.
//!
//! A stream may outlive its client's permissions, so checking the permissions only when the stream
//! opens is not enough.

use std::future::pending;
use std::pin::Pin;
use std::task::{Context, Poll};

use tokio_stream::Stream;
use tonic::Status;

use crate::member::Member;
use crate::problem;

/// The answers to a request.
pub(super) type BoxStream<T> = Pin<Box<dyn Stream<Item = Result<T, Status>> + Send>>;

/// Wraps `answers` in a stream that ends as soon as authentication is enabled. If `needs_token` is
/// true, the request's token was already checked, and `answers` is returned unchanged. The caller
/// must determine `needs_token` before it passes the request to the service, because authentication
/// may be enabled while the service handles the request.
pub(super) fn until_enabled<T: 'static>(
    answers: impl Stream<Item = Result<T, Status>> + Send + 'static,
    needs_token: bool,
    member: Member,
) -> BoxStream<T> {
    let answers = Box::pin(answers);
    if needs_token {
        return answers;
    }
    Box::pin(WithoutToken {
        answers,
        end: Some(Box::pin(enabled(member))),
    })
}

/// Waits until authentication is enabled.
async fn enabled(member: Member) {
    let mut records = member.watch_records();
    let is_stopped = records.wait_for(|_| member.needs_token()).await.is_err();
    if is_stopped {
        // The member has stopped, so the service itself ends the stream.
        pending::<()>().await;
    }
}

/// A stream that began while clients needed no token.
struct WithoutToken<T> {
    answers: BoxStream<T>,
    /// Completes when the stream has to end. `None` if it has ended.
    end: Option<Pin<Box<dyn Future<Output = ()> + Send>>>,
}

impl<T> Stream for WithoutToken<T> {
    type Item = Result<T, Status>;

    fn poll_next(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Option<Self::Item>> {
        let Some(end) = &mut self.end else {
            return Poll::Ready(None);
        };
        // A member enables authentication before it makes any later change visible. So this check
        // ends the stream before the client can see such a change.
        if end.as_mut().poll(context).is_ready() {
            self.end = None;
            return Poll::Ready(Some(Err(problem::stream_needs_token())));
        }
        self.answers.as_mut().poll_next(context)
    }
}
