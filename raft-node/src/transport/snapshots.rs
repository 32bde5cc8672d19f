//! Snapshot transfers: in pieces, and over separate connections, so that they do not delay
//! heartbeats.
//!
//! An interrupted transfer is resumed where it stopped. Neither side has more than one piece in
//! memory.

use std::io;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use raft_kernel::{Message, SnapshotOutcome};
use tokio::io::{AsyncRead, AsyncWrite, ReadHalf, WriteHalf};
use tokio::time::{sleep, timeout};

use super::Transport;
use super::frame::{Question, Reply};
use super::incoming::{Arrival, Inbox};
use super::links::{Local, open, printable};
use super::stream::{FrameReader, FrameWriter, StreamError};
use crate::core::{referred, snapshot_in};
use crate::store::{SnapshotInfo, SnapshotStore, StoreError};
use crate::work::{Chore, Upkeep};

/// The size of a piece in bytes.
const PIECE: usize = 256 << 10;

/// After this many attempts without progress, a transfer fails. The engine then starts a new
/// transfer.
const ATTEMPTS: u32 = 5;

const PAUSE: Duration = Duration::from_millis(500);

/// The timeout for the final check, in which the receiver reads the whole snapshot.
const CHECK_TIME: Duration = Duration::from_secs(600);

/// The timeout for the next piece.
const PIECE_TIME: Duration = Duration::from_secs(10);

/// Sends snapshots. Cheap to clone.
#[derive(Clone)]
pub(crate) struct SendingSnapshots<T, N> {
    pub(crate) transport: T,
    pub(crate) local: Arc<Local>,
    pub(crate) inbox: Inbox,
    pub(crate) snapshots: N,
    pub(crate) upkeep: Upkeep,
}

impl<T: Transport, N: SnapshotStore> SendingSnapshots<T, N> {
    /// Sends the snapshot that `message` refers to, and reports the outcome to the node.
    pub(crate) async fn send(self, message: Message, addresses: Vec<String>) {
        let to = message.to;
        let sent = self.try_to_send(message, &addresses).await;
        let outcome = match sent {
            Ok(()) => SnapshotOutcome::Arrived,
            Err(why) => {
                let what = format!("cannot send a snapshot to node {to}");
                let failures = &self.upkeep.failures;
                failures.record(Chore::SnapshotSend, what, &StoreError::new(why));
                SnapshotOutcome::Failed
            }
        };
        // Ignore errors: the node may have stopped.
        let _ = self.inbox.put(Arrival::SnapshotSent(to, outcome), 0).await;
    }

    async fn try_to_send(&self, message: Message, addresses: &[String]) -> Result<(), String> {
        let info = snapshot_in(&message).and_then(referred);
        let info = info.ok_or("the message has no snapshot")?;
        // Keep the snapshot open for all attempts, because a newer snapshot may replace it.
        let snapshots = self.snapshots.clone();
        let held = blocking(move || snapshots.send(&info).map(|sent| (sent, info))).await?;
        let (sent, info) = held.map_err(|error| error.to_string())?;
        let sent = Arc::new(sent);
        let mut furthest = 0;
        let mut attempts = 0;
        let mut cause = None;
        for address in addresses.iter().cycle() {
            let mut at = 0;
            let attempt = self.attempt(&message, address, &sent, &info, &mut at);
            let why = match attempt.await {
                Ok(()) => return Ok(()),
                Err(why) => why,
            };
            if at > furthest {
                (furthest, attempts, cause) = (at, 0, None);
            } else {
                attempts += 1;
            }
            // Report what stopped the progress: the later failures may only be its consequences.
            let cause = cause.get_or_insert(why);
            if attempts == ATTEMPTS {
                return Err(std::mem::take(cause));
            }
            sleep(PAUSE).await;
        }
        Err("its address is not known".to_owned())
    }

    /// Makes one attempt, and sets `at` to the offset that was reached.
    async fn attempt(
        &self,
        message: &Message,
        address: &str,
        sent: &Arc<N::Sent>,
        info: &SnapshotInfo,
        at: &mut u64,
    ) -> Result<(), String> {
        let hello = self.local.hello(message.to);
        let opened = open(&self.transport, address, &hello).await;
        let opened = opened.map_err(|why| why.to_string())?;
        let (mut reader, mut writer) = (opened.reader, opened.writer);
        let failed = |error: StreamError| error.to_string();
        if let Some(bytes) = self.upkeep.space_to_restore(info.index) {
            let space = Question::SpaceToRestore(info.index, bytes);
            writer.send(&space).await.map_err(failed)?;
            let answer = timeout(PIECE_TIME, reader.next::<Reply>()).await;
            answer.unwrap_or(Err(StreamError::Silent)).map_err(failed)?;
        }
        let (to, message) = (message.to, message.clone());
        writer
            .send(&Question::Snapshot { message })
            .await
            .map_err(failed)?;
        *at = arrived(&mut reader, PIECE_TIME).await?;
        while *at < info.length {
            let (snapshots, sent, from) = (self.snapshots.clone(), Arc::clone(sent), *at);
            let read = blocking(move || {
                let mut piece = vec![0; PIECE];
                let read = snapshots.read_sent(&sent, &mut piece, from)?;
                piece.truncate(read);
                Ok::<_, StoreError>(piece)
            });
            let piece = read.await?.map_err(|error| error.to_string())?;
            if piece.is_empty() {
                return Err("the snapshot file is truncated".to_owned());
            }
            *at += piece.len() as u64;
            self.local.traffic.count_sent(to, piece.len() as u64);
            let piece = Question::Piece(Bytes::from(piece));
            if let Err(error) = writer.send(&piece).await {
                // The receiver may have given its reason before it closed the connection.
                let reason = timeout(PAUSE, refusal(&mut reader)).await;
                return Err(reason.ok().flatten().unwrap_or_else(|| failed(error)));
            }
            if *at < info.length {
                tokio::select! {
                    biased;
                    reason = refusal(&mut reader) => {
                        return Err(reason.unwrap_or_else(|| failed(StreamError::Closed)));
                    }
                    () = std::future::ready(()) => {}
                }
            }
        }
        arrived(&mut reader, CHECK_TIME).await.map(|_| ())
    }
}

fn refused(why: &str) -> String {
    format!("that node reports: {}", printable(why))
}

/// Waits for a frame during a transfer. Returns the receiver's reason if it has given up.
async fn refusal<R: AsyncRead + Unpin>(reader: &mut FrameReader<R>) -> Option<String> {
    match reader.next::<Reply>().await {
        Ok((Reply::Unusable(why), _)) => Some(refused(&why)),
        _ => None,
    }
}

/// Waits until the receiver reports how many bytes it has.
async fn arrived<R: AsyncRead + Unpin>(
    reader: &mut FrameReader<R>,
    limit: Duration,
) -> Result<u64, String> {
    match timeout(limit, reader.next::<Reply>()).await {
        Err(_) => Err(StreamError::Silent.to_string()),
        Ok(Ok((Reply::Arrived(length), _))) => Ok(length),
        Ok(Ok((Reply::Unusable(why), _))) => Err(refused(&why)),
        Ok(Ok(_)) => Err(StreamError::Unexpected.to_string()),
        Ok(Err(error)) => Err(error.to_string()),
    }
}

/// Why a snapshot was not received.
enum NotReceived {
    /// The transfer can be resumed.
    Connection(StreamError),
    Store(StoreError),
}

impl From<StreamError> for NotReceived {
    fn from(error: StreamError) -> Self {
        NotReceived::Connection(error)
    }
}

/// Receives a snapshot, and returns its length. If it cannot be stored, removes what has arrived,
/// tells the sender why, and returns `None`.
pub(super) async fn receive<N: SnapshotStore, S: AsyncRead + AsyncWrite>(
    (snapshots, upkeep): (&N, &Upkeep),
    message: &Message,
    reader: &mut FrameReader<ReadHalf<S>>,
    writer: &mut FrameWriter<WriteHalf<S>>,
) -> Result<Option<u64>, StreamError> {
    let Some(info) = snapshot_in(message).and_then(referred) else {
        return Err(StreamError::Unexpected);
    };
    let length = info.length;
    let error = match store(snapshots, info, upkeep, reader, writer).await {
        Ok(()) => return Ok(Some(length)),
        Err(NotReceived::Connection(error)) => return Err(error),
        Err(NotReceived::Store(error)) => error,
    };
    let store = snapshots.clone();
    let _ = blocking(move || store.discard_received()).await;
    let what = format!("cannot receive a snapshot from node {}", message.from);
    upkeep.failures.record(Chore::SnapshotReceive, what, &error);
    writer.send(&Reply::Unusable(error.to_string())).await?;
    // Closing a connection with unread data resets it, and the sender could lose the reason.
    let drain = async { while reader.next::<Question>().await.is_ok() {} };
    let _ = timeout(PIECE_TIME, drain).await;
    Ok(None)
}

/// Stores the pieces of a snapshot, provided that there is room to install it.
async fn store<N: SnapshotStore, S: AsyncRead + AsyncWrite>(
    snapshots: &N,
    info: SnapshotInfo,
    upkeep: &Upkeep,
    reader: &mut FrameReader<ReadHalf<S>>,
    writer: &mut FrameWriter<WriteHalf<S>>,
) -> Result<(), NotReceived> {
    let length = info.length;
    let ((needed, asked), place) = (upkeep.space_to_install(&info), upkeep.place());
    let check_room = move |store: &N, at: u64| match store.available_space() {
        Some(free) if free < needed.saturating_sub(at) => {
            Err(no_room(&place, asked, free.saturating_add(at)))
        }
        _ => Ok(()),
    };
    let check_again = check_room.clone();
    let begin = move |store: &N| {
        let (received, at) = store.receive(&info)?;
        check_room(store, at).map(|()| (received, at))
    };
    let (mut received, mut at) = with_store(snapshots, begin).await?;
    writer.send(&Reply::Arrived(at)).await?;
    while at < length {
        let next = timeout(PIECE_TIME, reader.next::<Question>()).await;
        let (question, _) = next.map_err(|_| StreamError::Silent)??;
        let Question::Piece(piece) = question else {
            return Err(StreamError::Unexpected.into());
        };
        at += piece.len() as u64;
        if piece.is_empty() || at > length {
            return Err(StreamError::Unexpected.into());
        }
        let write = move |store: &N| {
            let written = store.write_received(&mut received, &piece);
            written.map(|()| received)
        };
        received = with_store(snapshots, write).await?;
    }
    // The disk may have filled up during the transfer. This is the last chance to refuse.
    let finish = move |store: &N| {
        check_again(store, length)?;
        store.finish_received(received)
    };
    with_store(snapshots, finish).await
}

fn no_room(place: &str, needed: u64, free: u64) -> StoreError {
    let why = format!(
        "No space left on device: installing the snapshot needs {} MiB in {place}, but {} MiB are \
         free",
        needed.div_ceil(1 << 20),
        free >> 20
    );
    StoreError::new(io::Error::new(io::ErrorKind::StorageFull, why))
}

async fn with_store<N: SnapshotStore, T: Send + 'static>(
    snapshots: &N,
    work: impl FnOnce(&N) -> Result<T, StoreError> + Send + 'static,
) -> Result<T, NotReceived> {
    let snapshots = snapshots.clone();
    let done = blocking(move || work(&snapshots)).await;
    let done = done.map_err(|_| StreamError::Closed)?;
    done.map_err(NotReceived::Store)
}

/// Runs blocking file operations in a separate thread.
async fn blocking<T: Send + 'static>(
    work: impl FnOnce() -> T + Send + 'static,
) -> Result<T, String> {
    let done = tokio::task::spawn_blocking(work).await;
    done.map_err(|_| "the node is stopping".to_owned())
}
