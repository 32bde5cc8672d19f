//! The queue of network events, bounded in both length and total size.

use std::sync::Arc;

use tokio::sync::{OwnedSemaphorePermit, Semaphore, mpsc};

use super::Event;

/// The maximum number of queued events. If the queue is full, no connection is read, and TCP slows
/// down the senders.
const EVENTS: usize = 1024;

/// The maximum total size of the queued frames in bytes. This limit counts the frames as they
/// arrive, before decoding. A frame from a malicious sender can need many times its size in
/// memory once it is decoded. The `codec` module gives the upper bound.
const BYTES: usize = 32 << 20;

/// A queued event. Its size counts towards the queue's limit until this value is dropped.
pub struct Delivery {
    /// The event.
    pub event: Event,
    _room: Option<OwnedSemaphorePermit>,
}

/// The error returned once the loop has ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct NobodyListens;

/// The sending end of the queue. It is cheap to clone.
#[derive(Clone)]
pub struct Inbox {
    events: mpsc::Sender<Delivery>,
    room: Arc<Semaphore>,
}

/// Creates a queue, and returns both ends.
pub fn inbox() -> (Inbox, mpsc::Receiver<Delivery>) {
    let (events, receiver) = mpsc::channel(EVENTS);
    let room = Arc::new(Semaphore::new(BYTES));
    (Inbox { events, room }, receiver)
}

impl Inbox {
    /// Sends a locally generated event. Waits while the queue is full.
    pub async fn put(&self, event: Event) -> Result<(), NobodyListens> {
        let delivery = Delivery { event, _room: None };
        let put = self.events.send(delivery).await;
        put.map_err(|_| NobodyListens)
    }

    /// Sends an event that arrived as a frame of `bytes` bytes. Waits while the queue is full.
    pub async fn put_sized(&self, event: Event, bytes: usize) -> Result<(), NobodyListens> {
        // An event that exceeds the limit, such as a large snapshot, waits until the queue is
        // empty.
        let wanted = u32::try_from(bytes.min(BYTES)).unwrap_or(u32::MAX);
        let room = Arc::clone(&self.room).acquire_many_owned(wanted).await;
        let delivery = Delivery {
            event,
            _room: room.ok(),
        };
        let put = self.events.send(delivery).await;
        put.map_err(|_| NobodyListens)
    }
}
