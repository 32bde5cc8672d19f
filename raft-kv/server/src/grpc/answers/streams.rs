//! Large answers in the middle of a stream.
//!
//! Most streams never have one, so their connections read their bodies directly. Before the first
//! large answer, a [`Delivery`] takes the body over, for the rest of the stream.

use std::pin::Pin;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError, Weak};
use std::task::{Context, Poll, Waker};

use axum::body::{Body, Bytes, HttpBody};
use tokio::sync::watch;

use super::{Account, Delivery, Piece, Size};

/// The body of a stream, as long as its connection has it.
pub(super) type Handle = Weak<Mutex<Shared>>;

pub(super) struct Shared {
    body: Body,
    /// Wakes the connection, which may be waiting for a body that it no longer reads.
    waker: Option<Waker>,
    /// Counts the bytes that the delivery has passed on, once there is one.
    delivered: Option<watch::Receiver<usize>>,
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

/// Wraps the body of a stream, so that a delivery can take it over.
pub(super) fn share(body: Body, handle: &Mutex<Handle>) -> Body {
    let shared = Arc::new(Mutex::new(Shared {
        body,
        waker: None,
        delivered: None,
    }));
    *lock(handle) = Arc::downgrade(&shared);
    Body::new(SharedBody(shared))
}

struct SharedBody(Arc<Mutex<Shared>>);

impl HttpBody for SharedBody {
    type Data = Bytes;
    type Error = axum::Error;

    fn poll_frame(self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Piece> {
        let mut shared = lock(&self.0);
        let frame = Pin::new(&mut shared.body).poll_frame(context);
        shared.waker = frame.is_pending().then(|| context.waker().clone());
        frame
    }
}

/// The memory for one large answer on a stream. Dropping this value frees it.
pub(crate) struct LargeAnswer {
    account: Account,
    /// `None` for a caller in the same process.
    delivered: Option<watch::Receiver<usize>>,
    delivered_before: usize,
}

impl Account {
    /// Says that the response is a stream that may have a [`LargeAnswer`].
    pub(crate) fn open_stream(&self) {
        self.0.stream.get_or_init(Mutex::default);
    }

    /// Waits for the memory to build a large answer on this stream.
    pub(crate) async fn reserve_on_stream(&self) -> LargeAnswer {
        let shared = self.0.stream.get().and_then(|it| lock(it).upgrade());
        let delivered = shared.map(|shared| self.take_over(&mut lock(&shared)));
        self.reserve(Size::Large).await;
        LargeAnswer {
            account: self.clone(),
            delivered_before: delivered.as_ref().map_or(0, |it| *it.borrow()),
            delivered,
        }
    }

    fn take_over(&self, shared: &mut Shared) -> watch::Receiver<usize> {
        if let Some(delivered) = &shared.delivered {
            return delivered.clone();
        }
        let (counter, delivered) = watch::channel(0);
        let body = std::mem::take(&mut shared.body);
        shared.body = Delivery::start(self.clone(), body, Some(counter));
        if let Some(waker) = shared.waker.take() {
            waker.wake();
        }
        shared.delivered.insert(delivered).clone()
    }
}

impl LargeAnswer {
    /// Runs `send`, which queues an answer of at least `bytes`. Keeps the memory until the connection
    /// has taken that many, or the stream has ended.
    pub(crate) async fn send<T>(mut self, bytes: usize, send: impl Future<Output = T>) -> T {
        // The answer and its encoding are in memory together.
        self.account.shrink(bytes.saturating_mul(2));
        let result = send.await;
        if let Some(delivered) = &mut self.delivered {
            let is_done = |total: &usize| total.wrapping_sub(self.delivered_before) >= bytes;
            let _ = delivered.wait_for(is_done).await;
        }
        result
    }
}

impl Drop for LargeAnswer {
    fn drop(&mut self) {
        *self.account.reservation() = None;
    }
}
