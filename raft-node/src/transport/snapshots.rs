//! Snapshot transfers: in pieces, and over separate connections, so that they do not delay
//! heartbeats.
//!
//! An interrupted transfer is resumed where it stopped. Neither side has more than one piece in
//! memory.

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
use crate::store::{SnapshotInfo, SnapshotStore};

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
}

impl<T: Transport, N: SnapshotStore> SendingSnapshots<T, N> {
    /// Sends the snapshot that `message` refers to, and reports the outcome to the node.
    pub(crate) async fn send(self, message: Message, addresses: Vec<String>) {
        let to = message.to;
        let sent = self.try_to_send(message, &addresses).await;
        let outcome = match sent {
            Ok(()) => SnapshotOutcome::Arrived,
            Err(why) => {
                tracing::warn!("cannot send a snapshot to node {to}: {why}");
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
        for address in addresses.iter().cycle() {
            let mut at = 0;
            let why = match self.attempt(&message, address, &sent, &info, &mut at).await {
                Ok(()) => return Ok(()),
                Err(why) => why,
            };
            attempts = if at > furthest { 0 } else { attempts + 1 };
            furthest = furthest.max(at);
            if attempts == ATTEMPTS {
                return Err(why);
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
        let message = message.clone();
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
                Ok::<_, crate::store::StoreError>(piece)
            });
            let piece = read.await?.map_err(|error| error.to_string())?;
            if piece.is_empty() {
                return Err("the snapshot file is truncated".to_owned());
            }
            *at += piece.len() as u64;
            let piece = Question::Piece(Bytes::from(piece));
            writer.send(&piece).await.map_err(failed)?;
        }
        arrived(&mut reader, CHECK_TIME).await.map(|_| ())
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
        Ok(Ok((Reply::Unusable(why), _))) => Err(printable(&why)),
        Ok(Ok(_)) => Err(StreamError::Unexpected.to_string()),
        Ok(Err(error)) => Err(error.to_string()),
    }
}

/// Receives a snapshot. Returns its length, or the reason why it cannot be used.
pub(super) async fn receive<N: SnapshotStore, S: AsyncRead + AsyncWrite>(
    snapshots: &N,
    message: &Message,
    reader: &mut FrameReader<ReadHalf<S>>,
    writer: &mut FrameWriter<WriteHalf<S>>,
) -> Result<Result<u64, String>, StreamError> {
    let Some(info) = snapshot_in(message).and_then(referred) else {
        return Err(StreamError::Unexpected);
    };
    let length = info.length;
    let store = snapshots.clone();
    let begun = match blocking(move || store.receive(&info)).await {
        Ok(Ok(begun)) => begun,
        Ok(Err(error)) => return Ok(Err(error.to_string())),
        Err(why) => return Ok(Err(why)),
    };
    let (mut received, mut at) = begun;
    writer.send(&Reply::Arrived(at)).await?;
    while at < length {
        let next = timeout(PIECE_TIME, reader.next::<Question>()).await;
        let (question, _) = next.map_err(|_| StreamError::Silent)??;
        let Question::Piece(piece) = question else {
            return Err(StreamError::Unexpected);
        };
        at += piece.len() as u64;
        if piece.is_empty() || at > length {
            return Err(StreamError::Unexpected);
        }
        let store = snapshots.clone();
        let write = move || {
            let written = store.write_received(&mut received, &piece);
            written.map(|()| received)
        };
        received = match blocking(write).await {
            Ok(Ok(received)) => received,
            Ok(Err(error)) => return Ok(Err(error.to_string())),
            Err(why) => return Ok(Err(why)),
        };
    }
    let store = snapshots.clone();
    Ok(
        match blocking(move || store.finish_received(received)).await {
            Ok(finished) => finished.map(|()| length).map_err(|error| error.to_string()),
            Err(why) => Err(why),
        },
    )
}

/// Runs blocking file operations in a separate thread.
async fn blocking<T: Send + 'static>(
    work: impl FnOnce() -> T + Send + 'static,
) -> Result<T, String> {
    let done = tokio::task::spawn_blocking(work).await;
    done.map_err(|_| "the node is stopping".to_owned())
}
