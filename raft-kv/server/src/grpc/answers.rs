//! The memory that all large answers of a member share.
//!
//! The rule: a call reserves memory before it builds a large answer, and keeps it until the answer
//! is sent. It holds nothing while it waits, so calls cannot deadlock.
//!
//! The size of an answer is unknown until it is built. So a call tries one [`Size`] after another,
//! and returns what it does not need once the answer is encoded.
//!
//! Slow clients can hold the common memory for minutes. So pages and medium answers each have a
//! pool of their own besides, and wait only for answers of the same kind.

mod streams;

use std::pin::Pin;
use std::sync::{Arc, Mutex, MutexGuard, OnceLock, PoisonError};
use std::task::{Context, Poll, ready};
use std::time::Duration;

use axum::body::{Body, Bytes, HttpBody};
use axum::http::Response;
use axum::http::header::CONTENT_LENGTH;
use http_body_util::BodyExt;
use hyper::body::Frame;
use tokio::sync::{OwnedSemaphorePermit, Semaphore, mpsc, watch};
use tokio::time::{Instant, timeout};

use crate::limit_log;
use crate::limits::{
    ANSWER_MEMORY, LARGE_SHARE, MAX_ANSWER_STALL, MAX_RANGE, MEDIUM_ANSWER, MEDIUM_SHARE,
    MIN_ANSWER_RATE, OWN_MEMORY, PAGE_ANSWER, SMALL_ANSWER,
};

/// A connection gets an answer in pieces of this many bytes.
const PIECE: usize = 128 << 10;

/// How often the answer of a slow client checks whether other calls need its memory.
const RECHECK: Duration = Duration::from_millis(250);

/// The size class of an answer.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Size {
    /// Needs no reservation.
    Small,
    /// Has few keys, and so needs less memory for each byte than a medium answer.
    Page,
    Medium,
    Large,
}

impl Size {
    pub(crate) fn max_bytes(self) -> usize {
        match self {
            Size::Small => SMALL_ANSWER,
            Size::Page => PAGE_ANSWER,
            Size::Medium => MEDIUM_ANSWER,
            Size::Large => MAX_RANGE,
        }
    }
}

/// The memory for the answers of one member. Each pool has one permit for each byte.
pub(crate) struct Budget {
    common: Arc<Semaphore>,
    pages: Arc<Semaphore>,
    medium: Arc<Semaphore>,
}

impl Default for Budget {
    fn default() -> Self {
        let pool = |bytes| Arc::new(Semaphore::new(bytes as usize));
        Budget {
            common: pool(ANSWER_MEMORY),
            pages: pool(OWN_MEMORY),
            medium: pool(OWN_MEMORY),
        }
    }
}

impl Budget {
    /// The reserved bytes. While a call waits, it collects all that become free.
    pub(crate) fn reserved(&self) -> u64 {
        let free = [&self.common, &self.pages, &self.medium].map(|it| it.available_permits());
        u64::from(ANSWER_MEMORY + 2 * OWN_MEMORY) - free.iter().sum::<usize>() as u64
    }

    /// The bytes that it takes to build an answer of `size`, and the pool that it has to itself.
    fn share(&self, size: Size) -> (u32, Option<Arc<Semaphore>>) {
        match size {
            Size::Small => (0, None),
            Size::Page => (MEDIUM_SHARE, Some(Arc::clone(&self.pages))),
            Size::Medium => (MEDIUM_SHARE, Some(Arc::clone(&self.medium))),
            Size::Large => (LARGE_SHARE, None),
        }
    }
}

type Reservation = OwnedSemaphorePermit;

/// What one call has reserved. The router adds it to the request's extensions. Clones share the
/// reservation, so work that goes on after its client has left must keep a clone.
#[derive(Clone)]
pub(crate) struct Account(Arc<Holdings>);

struct Holdings {
    budget: Arc<Budget>,
    reservation: Mutex<Option<Reservation>>,
    /// Set if the response is a [stream](streams).
    stream: OnceLock<Mutex<streams::Handle>>,
}

impl Account {
    pub(crate) fn new(budget: Arc<Budget>) -> Self {
        Account(Arc::new(Holdings {
            budget,
            reservation: Mutex::default(),
            stream: OnceLock::new(),
        }))
    }

    /// The account of a request. A caller in the same process may keep its answer for ever, so it
    /// gets a budget of its own.
    pub(crate) fn of<T>(request: &tonic::Request<T>) -> Self {
        let account = request.extensions().get().cloned();
        account.unwrap_or_else(|| Account::new(Arc::default()))
    }

    fn budget(&self) -> &Budget {
        &self.0.budget
    }

    fn reservation(&self) -> MutexGuard<'_, Option<Reservation>> {
        self.0
            .reservation
            .lock()
            .unwrap_or_else(PoisonError::into_inner)
    }

    /// Gives up the current reservation, and reserves the memory to build an answer of `size` if
    /// that takes no waiting. Returns whether it has.
    pub(crate) fn try_reserve(&self, size: Size) -> bool {
        let mut reservation = self.reservation();
        *reservation = None;
        if size == Size::Small {
            return true;
        }
        let (bytes, own) = self.budget().share(size);
        let mut pools = [Arc::clone(&self.budget().common)].into_iter().chain(own);
        *reservation = pools.find_map(|pool| pool.try_acquire_many_owned(bytes).ok());
        reservation.is_some()
    }

    /// Gives up the current reservation, and waits for the memory to build an answer of `size`.
    pub(crate) async fn reserve(&self, size: Size) {
        if self.try_reserve(size) {
            return;
        }
        limit_log::reached(
            "answer_memory",
            "the memory for large answers is in use, so further ones have to wait. Clients \
             should read in pages, or with RangeStream",
        );
        let (bytes, own) = self.budget().share(size);
        let acquire = async |pool: Option<Arc<Semaphore>>| {
            // The semaphores are never closed.
            pool?.acquire_many_owned(bytes).await.ok()
        };
        let memory = tokio::select! {
            memory = acquire(Some(Arc::clone(&self.budget().common))) => memory,
            Some(memory) = acquire(own) => Some(memory),
        };
        *self.reservation() = memory;
    }

    /// Ties the reservation, if there is one, to the body of `response`.
    ///
    /// A connection neither polls nor drops a body while its client does not read. So a task owns
    /// the answer, and passes on copies of small pieces. It can free the answer at any time.
    pub(crate) fn deliver(self, mut response: Response<Body>) -> Response<Body> {
        if response.body().is_end_stream() {
            return response;
        }
        if let Some(handle) = self.0.stream.get() {
            return response.map(|body| streams::share(body, handle));
        }
        if self.reservation().is_none() {
            return response;
        }
        if let Some(length) = response.body().size_hint().exact() {
            response.headers_mut().insert(CONTENT_LENGTH, length.into());
        }
        response.map(|body| Delivery::start(self, body, None))
    }

    /// Frees all but the `bytes` of an encoded answer.
    fn shrink(&self, bytes: usize) {
        if let Some(memory) = &mut *self.reservation() {
            drop(memory.split(memory.num_permits().saturating_sub(bytes)));
        }
    }

    /// Whether other calls wait for the pool that the reservation is from.
    fn is_needed(&self) -> bool {
        let is_exhausted = |memory: &Reservation| memory.semaphore().available_permits() == 0;
        self.reservation().as_ref().is_some_and(is_exhausted)
    }
}

/// A part of a body, or `None` at its end.
type Piece = Option<Result<Frame<Bytes>, axum::Error>>;

/// Passes an answer to its connection. Its methods return `None` if the client is gone or too slow.
struct Delivery {
    account: Account,
    pieces: mpsc::Sender<Piece>,
    /// How much longer the client may stall. It earns time by reading.
    time_left: Duration,
    /// For a stream, the number of bytes that have been passed on.
    counter: Option<watch::Sender<usize>>,
}

impl Delivery {
    /// Returns the body for the connection.
    fn start(account: Account, body: Body, counter: Option<watch::Sender<usize>>) -> Body {
        let (pieces, receiver) = mpsc::channel(1);
        let delivery = Delivery {
            account,
            pieces,
            time_left: MAX_ANSWER_STALL,
            counter,
        };
        tokio::spawn(delivery.run(body));
        Body::new(Pieces(Some(receiver)))
    }

    async fn run(mut self, mut body: Body) -> Option<()> {
        while let Some(frame) = tokio::select! {
            frame = body.frame() => frame,
            () = self.pieces.closed() => return None,
        } {
            let Some(data) = frame.as_ref().ok().and_then(Frame::data_ref) else {
                self.send(Some(frame)).await?;
                break;
            };
            if self.counter.is_none() {
                self.account.shrink(data.len());
            }
            for piece in data.chunks(PIECE) {
                let frame = Frame::data(Bytes::copy_from_slice(piece));
                self.send(Some(Ok(frame))).await?;
                let earned = Duration::from_secs(piece.len() as u64) / MIN_ANSWER_RATE;
                self.time_left = MAX_ANSWER_STALL.min(self.time_left + earned);
            }
            if let Some(counter) = &self.counter {
                counter.send_modify(|total| *total = total.wrapping_add(data.len()));
            }
        }
        drop((body, self.account));
        self.pieces.send(None).await.ok()
    }

    async fn send(&mut self, piece: Piece) -> Option<()> {
        loop {
            let began = Instant::now();
            let slot = timeout(self.time_left.max(RECHECK), self.pieces.reserve()).await;
            self.time_left = self.time_left.saturating_sub(began.elapsed());
            if let Ok(slot) = slot {
                slot.ok()?.send(piece);
                return Some(());
            }
            if self.account.is_needed() {
                limit_log::reached(
                    "slow_reader",
                    "aborted a large answer: its client reads too slowly, and other answers need \
                     the memory. Look for a client that hangs, or a slow network",
                );
                return None;
            }
        }
    }
}

/// The body that the connection sees. `None` after its end.
struct Pieces(Option<mpsc::Receiver<Piece>>);

impl HttpBody for Pieces {
    type Data = Bytes;
    type Error = axum::Error;

    fn poll_frame(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Piece> {
        let Some(pieces) = &mut self.0 else {
            return Poll::Ready(None);
        };
        let aborted = || Some(Err(axum::Error::new("the client reads too slowly")));
        let piece = ready!(pieces.poll_recv(context)).unwrap_or_else(aborted);
        if !matches!(piece, Some(Ok(_))) {
            self.0 = None;
        }
        Poll::Ready(piece)
    }
}

#[cfg(test)]
mod tests {
    use tokio::time::sleep;

    use super::*;

    const ANSWER: usize = 8 << 20;

    async fn reserved(budget: &Arc<Budget>, size: Size) -> Account {
        let account = Account::new(Arc::clone(budget));
        account.reserve(size).await;
        account
    }

    /// Reads an answer with a pause after each piece. Returns whether all of it has arrived.
    async fn is_delivered(pause: Duration, waiting_calls: usize) -> bool {
        let budget = Arc::default();
        let account = reserved(&budget, Size::Medium).await;
        let mut body = account.deliver(Response::new(vec![0; ANSWER].into()));
        let _building = reserved(&budget, Size::Large).await;
        for budget in vec![budget; waiting_calls] {
            tokio::spawn(async move { reserved(&budget, Size::Large).await });
        }
        let mut length = 0;
        while let Some(frame) = body.frame().await {
            let Ok(frame) = frame else { return false };
            length += frame.data_ref().map_or(0, Bytes::len);
            sleep(pause).await;
        }
        assert_eq!(length, ANSWER, "a truncated answer must end with an error");
        true
    }

    #[tokio::test(start_paused = true)]
    async fn a_slow_client_loses_its_answer_only_if_others_wait() {
        assert!(is_delivered(2 * MAX_ANSWER_STALL, 0).await);
        assert!(!is_delivered(2 * MAX_ANSWER_STALL, 1).await);
        assert!(!is_delivered(Duration::from_secs(2), 1).await);
        assert!(is_delivered(Duration::from_millis(900), 1).await);
    }

    #[tokio::test(start_paused = true)]
    async fn clients_that_never_read_delay_only_their_own_kind_and_for_a_limited_time() {
        for (slow, other) in [
            (Size::Large, Size::Medium),
            (Size::Large, Size::Page),
            (Size::Medium, Size::Page),
            (Size::Page, Size::Medium),
        ] {
            let (budget, mut unread) = (Arc::default(), Vec::new());
            let answer = Bytes::from(vec![0; ANSWER]);
            while let account = Account::new(Arc::clone(&budget))
                && account.try_reserve(slow)
            {
                unread.push(account.deliver(Response::new(answer.clone().into())));
                // The delivery returns what the answer does not need.
                tokio::task::yield_now().await;
            }
            let began = Instant::now();
            let (waiting, other) = tokio::join!(
                timeout(2 * MAX_ANSWER_STALL, reserved(&budget, slow)),
                timeout(RECHECK, reserved(&budget, other)),
            );
            assert!(other.is_ok(), "behind {slow:?}");
            assert!(waiting.is_ok() && began.elapsed() >= MAX_ANSWER_STALL);
        }
    }
}
