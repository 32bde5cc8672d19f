//! The connection to a peer, which is reopened whenever it is lost.

use std::sync::Arc;
use std::sync::atomic::{AtomicU8, Ordering};
use std::time::Duration;

use raft_kernel::{Message, NodeId, SnapshotOutcome};
use tokio::net::tcp::{OwnedReadHalf, OwnedWriteHalf};
use tokio::sync::Notify;
use tokio::sync::mpsc::{self, error::TryRecvError};
use tokio::time::{Instant, MissedTickBehavior, interval_at, sleep, timeout};

use super::backoff::Backoff;
use super::opening::{OpenError, Opened, connect, printable};
use super::snapshot::{Heard, Sending};
use super::{Event, Wiring};
use crate::address::Address;
use crate::machine;
use crate::wire::frame::{Frame, Hello, Rejection};
use crate::wire::stream::{FrameReader, FrameWriter, StreamError};

/// The maximum number of frames queued for a peer. Further frames are dropped, and the engine is
/// informed.
const QUEUE: usize = 1024;

/// The size in bytes at which buffered frames are flushed. The last frame that is added may make
/// the buffer larger than this.
const WRITE_BATCH: usize = 256 << 10;

/// The interval between pings on a connection.
const PING_EVERY: Duration = Duration::from_secs(1);

/// How long a peer may stay silent before the connection to it is reopened.
const SILENCE: Duration = Duration::from_secs(5);

/// The time allowed for the other side to read the last data and close the connection.
const FAREWELL: Duration = Duration::from_millis(250);

/// How long a new member usually takes to learn that it was added.
const WELCOME_TIME: Duration = Duration::from_secs(1);

/// How long a connection must last before the backoff is reset.
const STABLE: Duration = Duration::from_secs(2);

const CONNECTING: u8 = 0;
const CONNECTED: u8 = 1;
const LOST: u8 = 2;

/// Data that waits to be sent to a peer.
enum Queued {
    Frame(Frame),
    /// A transfer number and a snapshot message. The snapshot is sent in pieces.
    Snapshot(u64, Message),
}

impl Queued {
    /// Returns the number of the transfer if this is a snapshot.
    fn transfer(&self) -> Option<u64> {
        match self {
            Queued::Frame(_) => None,
            Queued::Snapshot(transfer, _) => Some(*transfer),
        }
    }
}

/// The loop's side of a connection to a peer. The loop queues data here, and a [`Link`] sends it.
pub(super) struct Peer {
    /// The address of the peer.
    pub(super) address: Address,
    /// Another possible address of the peer.
    pub(super) other_address: Option<Address>,
    queue: mpsc::Sender<Queued>,
    state: Arc<AtomicU8>,
    /// Cuts short the delay before the next connection attempt.
    retry: Arc<Notify>,
}

impl Peer {
    /// Starts the task that maintains the connection. When the `Peer` is dropped, the task tries to
    /// send all queued frames, and ends.
    pub(super) fn connect(
        id: NodeId,
        address: Address,
        other_address: Option<Address>,
        wiring: &Wiring,
    ) -> Self {
        let (queue, receiver) = mpsc::channel(QUEUE);
        let state = Arc::new(AtomicU8::new(CONNECTING));
        let retry = Arc::new(Notify::new());
        // Try `other_address` first, because it is probably the more recent address.
        let mut addresses: Vec<Address> = other_address.iter().cloned().collect();
        addresses.push(address.clone());
        let link = Link {
            id,
            addresses,
            wiring: wiring.clone(),
            queue: receiver,
            state: Arc::clone(&state),
            retry: Arc::clone(&retry),
            last_logged: None,
        };
        tokio::spawn(link.run());
        Peer {
            address,
            other_address,
            queue,
            state,
            retry,
        }
    }

    /// Queues a frame. Returns `false` if the peer is known to be unreachable or the queue is full.
    pub(super) fn send(&self, frame: Frame) -> bool {
        self.queue(Queued::Frame(frame))
    }

    /// Queues a message with a snapshot. Returns `false` if the peer is known to be unreachable or
    /// the queue is full. If this returns `true`, the loop later receives an [`Event::Snapshot`]
    /// for this transfer, unless another snapshot replaces this one while it is in transit.
    pub(super) fn send_snapshot(&self, transfer: u64, message: Message) -> bool {
        self.queue(Queued::Snapshot(transfer, message))
    }

    fn queue(&self, queued: Queued) -> bool {
        self.state.load(Ordering::Relaxed) != LOST && self.queue.try_send(queued).is_ok()
    }

    /// Handles a sign of life from the peer. A lost connection is reopened immediately. While it is
    /// being reopened, frames are queued instead of dropped, because the peer may be waiting for a
    /// response.
    pub(super) fn retry(&self) {
        let relaxed = Ordering::Relaxed;
        let was_lost = self
            .state
            .compare_exchange(LOST, CONNECTING, relaxed, relaxed);
        if was_lost.is_ok() {
            self.retry.notify_one();
        }
    }

    /// Returns the number of queued frames.
    pub(super) fn queued(&self) -> usize {
        self.queue.max_capacity() - self.queue.capacity()
    }

    pub(super) fn is_lost(&self) -> bool {
        self.state.load(Ordering::Relaxed) == LOST
    }

    pub(super) fn is_connected(&self) -> bool {
        self.state.load(Ordering::Relaxed) == CONNECTED
    }
}

/// Connects to a member. A new member refuses connections until it learns that it was added, so
/// this function retries for up to [`WELCOME_TIME`]. Giving up at once would lose the queued
/// frames, which contain the start of the log.
async fn connect_to_member(address: &Address, hello: Hello) -> Result<Opened, OpenError> {
    let began = Instant::now();
    loop {
        match connect(address, hello).await {
            Err(OpenError::Refused(Rejection::NoClusterYet(_)))
                if began.elapsed() < WELCOME_TIME =>
            {
                sleep(WELCOME_TIME / 100).await;
            }
            result => return result,
        }
    }
}

/// The task of a [`Peer`].
struct Link {
    id: NodeId,
    /// The possible addresses of the peer, which are tried in turn.
    addresses: Vec<Address>,
    wiring: Wiring,
    queue: mpsc::Receiver<Queued>,
    state: Arc<AtomicU8>,
    retry: Arc<Notify>,
    /// The last problem that was logged.
    last_logged: Option<OpenError>,
}

/// The reason why a connection ended.
enum End {
    /// The loop does not need the connection any more.
    NotNeeded,
    /// The connection has failed.
    Lost(OpenError),
}

impl End {
    fn lost(why: &impl ToString) -> Self {
        End::Lost(OpenError::Failed(why.to_string()))
    }
}

impl Link {
    async fn run(mut self) {
        let mut backoff = Backoff::default();
        for address in self.addresses.clone().iter().cycle() {
            self.state.store(CONNECTING, Ordering::Relaxed);
            let began = Instant::now();
            let end = match self.hello() {
                None => End::lost(&"this node has no cluster yet"),
                Some(hello) => match connect_to_member(address, hello).await {
                    Ok((reader, writer)) => {
                        self.state.store(CONNECTED, Ordering::Relaxed);
                        tracing::info!("connected to node {} at {address}", self.id);
                        self.converse(reader, writer).await
                    }
                    Err(why) => End::Lost(why),
                },
            };
            let End::Lost(why) = end else { return };
            self.tell(address, why);
            if began.elapsed() > STABLE {
                backoff.reset();
            }
            self.state.store(LOST, Ordering::Relaxed);
            if self.wait_unconnected(backoff.wait()).await.is_none() {
                return;
            }
        }
    }

    /// Logs a problem, unless it is the same as the last one.
    fn tell(&mut self, address: &Address, why: OpenError) {
        if self.last_logged.as_ref() == Some(&why) {
            return;
        }
        if why.will_pass() {
            tracing::info!("node {} at {address}: {why}", self.id);
        } else {
            tracing::warn!("node {} at {address}: {why}", self.id);
        }
        self.last_logged = Some(why);
    }

    fn hello(&self) -> Option<Hello> {
        let local = &self.wiring.local;
        local.cluster.get().map(|cluster| Hello {
            cluster: Some(*cluster),
            from: local.id,
            to: self.id,
        })
    }

    /// Drops all queued data, informs the loop, and waits. Returns `None` if the connection is not
    /// needed any more.
    async fn wait_unconnected(&mut self, wait: Duration) -> Option<()> {
        let waited = sleep(wait);
        tokio::pin!(waited);
        // If several snapshots are queued, the engine expects a result only for the last one.
        let mut lost_transfer = None;
        let told = loop {
            match self.queue.try_recv() {
                Ok(queued) => lost_transfer = queued.transfer().or(lost_transfer),
                Err(TryRecvError::Empty) => {
                    break self.wiring.inbox.put(Event::PeerLost(self.id)).await;
                }
                Err(TryRecvError::Disconnected) => {
                    // The loop has dropped this connection, for example because the peer has moved.
                    // The engine may still be waiting for the result of the snapshot transfer.
                    if let Some(transfer) = lost_transfer {
                        self.report(transfer, SnapshotOutcome::Failed).await;
                    }
                    return None;
                }
            }
        };
        told.ok()?;
        loop {
            if let Some(transfer) = lost_transfer.take() {
                self.report(transfer, SnapshotOutcome::Failed).await;
            }
            tokio::select! {
                biased;
                () = self.retry.notified() => return Some(()),
                () = &mut waited => return Some(()),
                queued = self.queue.recv() => lost_transfer = queued?.transfer(),
            }
        }
    }

    async fn report(&self, transfer: u64, outcome: SnapshotOutcome) {
        let ended = Event::Snapshot {
            to: self.id,
            transfer,
            outcome,
        };
        // If the loop has ended, the event does not matter.
        let _ = self.wiring.inbox.put(ended).await;
    }

    /// Sends queued data, and processes the responses.
    async fn converse(
        &mut self,
        mut reader: FrameReader<OwnedReadHalf>,
        mut writer: FrameWriter<OwnedWriteHalf>,
    ) -> End {
        let mut sending = None;
        let end = self
            .converse_until_lost(&mut reader, &mut writer, &mut sending)
            .await;
        if let Some(sending) = sending {
            let transfer = sending.transfer();
            self.report(transfer, SnapshotOutcome::Failed).await;
        }
        match end {
            Ok(()) => {
                say_goodbye(reader, writer).await;
                End::NotNeeded
            }
            Err(error) => End::lost(&error),
        }
    }

    async fn converse_until_lost(
        &mut self,
        reader: &mut FrameReader<OwnedReadHalf>,
        writer: &mut FrameWriter<OwnedWriteHalf>,
        sending: &mut Option<Sending>,
    ) -> Result<(), StreamError> {
        let mut ping = interval_at(Instant::now() + PING_EVERY, PING_EVERY);
        ping.set_missed_tick_behavior(MissedTickBehavior::Delay);
        let mut last_heard = Instant::now();
        let local = &self.wiring.local;
        let here = Frame::Here(machine::Peer {
            address: local.address.clone(),
            incarnation: local.incarnation,
        });
        writer.send(&here).await?;
        loop {
            let has_piece = sending.as_ref().is_some_and(Sending::may_send);
            tokio::select! {
                queued = self.queue.recv() => {
                    let Some(queued) = queued else { return Ok(()) };
                    self.add(queued, writer, sending).await;
                    // Send all other queued frames together with this one.
                    while writer.waiting() < WRITE_BATCH
                        && let Ok(queued) = self.queue.try_recv()
                    {
                        self.add(queued, writer, sending).await;
                    }
                    writer.flush().await?;
                }
                frame = reader.next() => {
                    last_heard = Instant::now();
                    self.hear(frame?, sending).await?;
                }
                // Send a snapshot one piece at a time, so that heartbeats are not delayed.
                () = std::future::ready(()), if has_piece => {
                    if let Some(piece) = sending.as_mut().and_then(Sending::next) {
                        writer.send(&Frame::Snapshot(piece)).await?;
                    }
                }
                _ = ping.tick() => {
                    if last_heard.elapsed() > SILENCE {
                        return Err(StreamError::Silent);
                    }
                    self.give_up_stalled(sending).await;
                    // Announce this node's address again. The other side may have forgotten it, or
                    // may have received an older address in the meantime.
                    writer.send(&here).await?;
                    writer.send(&Frame::Ping).await?;
                }
            }
        }
    }

    async fn add(
        &mut self,
        queued: Queued,
        writer: &mut FrameWriter<OwnedWriteHalf>,
        sending: &mut Option<Sending>,
    ) {
        match queued {
            Queued::Snapshot(transfer, message) => {
                // The engine sends one snapshot at a time. If another one follows, the engine has
                // abandoned the previous one.
                *sending = Sending::new(transfer, message);
                if sending.is_none() {
                    tracing::error!("the snapshot for node {} is too large to send", self.id);
                    self.report(transfer, SnapshotOutcome::Failed).await;
                }
            }
            Queued::Frame(frame) => {
                if writer.add(&frame).is_err() {
                    tracing::error!("a frame for node {} is too large to send", self.id);
                }
            }
        }
    }

    async fn hear(
        &mut self,
        frame: Frame,
        sending: &mut Option<Sending>,
    ) -> Result<(), StreamError> {
        let frame = match frame {
            Frame::Pong => return Ok(()),
            Frame::Snapshot(frame) => frame,
            _ => return Err(StreamError::Unexpected("a response without a request")),
        };
        let Some(current) = sending else {
            return Ok(());
        };
        let transfer = current.transfer();
        match current.hear(&frame) {
            Heard::Progress => {}
            Heard::AllArrived => {
                *sending = None;
                self.report(transfer, SnapshotOutcome::Arrived).await;
            }
            Heard::Failed(why) => {
                *sending = None;
                let why = printable(&why);
                tracing::warn!("node {} has refused a snapshot: {why}", self.id);
                self.report(transfer, SnapshotOutcome::Failed).await;
            }
        }
        Ok(())
    }

    async fn give_up_stalled(&mut self, sending: &mut Option<Sending>) {
        if let Some(stalled) = sending.take_if(|sending| sending.has_stalled()) {
            tracing::warn!("the snapshot transfer to node {} has stalled", self.id);
            let transfer = stalled.transfer();
            self.report(transfer, SnapshotOutcome::Failed).await;
        }
    }
}

/// Stops sending, and waits until the other side has read everything and closed the connection. If
/// this side closed the whole connection at once, data that is still on its way could be lost.
async fn say_goodbye(mut reader: FrameReader<OwnedReadHalf>, writer: FrameWriter<OwnedWriteHalf>) {
    // This tells the other side that no more data follows.
    drop(writer);
    let closed = async { while reader.next::<Frame>().await.is_ok() {} };
    let _ = timeout(FAREWELL, closed).await;
}
