//! Times the headers of an HTTP/1.1 request from their first byte.
//!
//! `hyper` starts its timer as soon as it waits for the next request. With an ordinary timer, it
//! would close the idle connections in a client's pool.

use std::io;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll, ready};
use std::time::{Duration, Instant};

use hyper::rt::{Sleep, Timer};
use tokio::io::{AsyncRead, ReadBuf};
use tokio::sync::{Semaphore, watch};
use tokio::time::{sleep, timeout};

/// A timer that starts at the next read. Until then, it expires only if the listener is at its
/// connection limit, so that idle connections cannot keep new clients out.
pub(super) struct HeaderTimer {
    reads: watch::Sender<()>,
    places: Arc<Semaphore>,
}

impl HeaderTimer {
    /// Returns the timer, and the reader that starts it. `places` are the listener's free places.
    pub(super) fn new<R>(reader: R, places: Arc<Semaphore>) -> (Self, Observed<R>) {
        let reads = watch::Sender::new(());
        let reader = Observed(reader, reads.clone());
        (HeaderTimer { reads, places }, reader)
    }
}

impl Timer for HeaderTimer {
    fn sleep(&self, limit: Duration) -> Pin<Box<dyn Sleep>> {
        let (mut reads, places) = (self.reads.subscribe(), Arc::clone(&self.places));
        Box::pin(Expiry(Box::pin(async move {
            while timeout(limit, reads.changed()).await.is_err() {
                if places.available_permits() == 0 {
                    return;
                }
            }
            sleep(limit).await;
        })))
    }

    fn sleep_until(&self, deadline: Instant) -> Pin<Box<dyn Sleep>> {
        self.sleep(deadline.saturating_duration_since(Instant::now()))
    }
}

struct Expiry(Pin<Box<dyn Future<Output = ()> + Send + Sync>>);

impl Sleep for Expiry {}

impl Future for Expiry {
    type Output = ();

    fn poll(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<()> {
        self.0.as_mut().poll(context)
    }
}

/// A reader that reports each read to a [`HeaderTimer`].
pub(super) struct Observed<R>(R, watch::Sender<()>);

impl<R: AsyncRead + Unpin> AsyncRead for Observed<R> {
    fn poll_read(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        let read = ready!(Pin::new(&mut self.0).poll_read(context, buffer));
        let _ = self.1.send(());
        Poll::Ready(read)
    }
}
