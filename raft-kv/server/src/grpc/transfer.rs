//! Sends a file to a client while it is being written, followed by its SHA-256.
//!
//! This module knows nothing about the file's format. A transfer holds a few pieces in memory, and
//! nothing on the disk.

use std::io::{self, Write};
use std::time::Duration;

use bytes::Bytes;
use sha2::{Digest, Sha256};
use tokio::sync::mpsc::{self, Receiver, Sender};
use tokio::time::{Instant, timeout_at};
use tokio_stream::wrappers::ReceiverStream;
use tonic::Status;

use crate::errors;
use crate::limits::{MAX_BACKUP_STALL, MIN_BACKUP_RATE};
use crate::proto::etcdserverpb::{ResponseHeader, SnapshotResponse};

/// The size of a piece, in bytes.
const PIECE: usize = 64 << 10;

/// How many pieces wait in each of the two queues.
const QUEUED: usize = 2;

/// How long a client may take for a piece on average.
const PER_PIECE: Duration = Duration::from_millis(1000 * PIECE as u64 / MIN_BACKUP_RATE);

/// The messages of a transfer.
pub(super) type Answers = ReceiverStream<Result<SnapshotResponse, Status>>;

/// Where a file is written. Writes wait for the client, and fail once it is gone.
pub(super) struct Outlet {
    pieces: Sender<(u64, Bytes)>,
    buffer: Vec<u8>,
    hash: Sha256,
    remaining: u64,
}

impl Outlet {
    /// Runs `write` to learn the size of the file, and discards its output. Every message tells the
    /// client how many bytes remain.
    pub(super) fn measure<T>(
        &mut self,
        write: impl FnOnce(&mut dyn Write) -> io::Result<T>,
    ) -> io::Result<T> {
        write(&mut Measuring(self))
    }

    fn send_buffer(&mut self) -> io::Result<()> {
        let piece = std::mem::replace(&mut self.buffer, Vec::with_capacity(PIECE));
        self.hash.update(&piece);
        self.remaining = self.remaining.saturating_sub(piece.len() as u64);
        let sent = self.pieces.blocking_send((self.remaining, piece.into()));
        sent.map_err(|_| io::ErrorKind::BrokenPipe.into())
    }

    fn finish(mut self) -> io::Result<()> {
        self.remaining = 0;
        if !self.buffer.is_empty() {
            self.send_buffer()?;
        }
        let hash = Bytes::copy_from_slice(&self.hash.finalize());
        let sent = self.pieces.blocking_send((0, hash));
        sent.map_err(|_| io::ErrorKind::BrokenPipe.into())
    }
}

impl Write for Outlet {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        if self.buffer.len() == PIECE {
            self.send_buffer()?;
        }
        let taken = bytes.len().min(PIECE - self.buffer.len());
        self.buffer.extend_from_slice(&bytes[..taken]);
        Ok(taken)
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

struct Measuring<'o>(&'o mut Outlet);

impl Write for Measuring<'_> {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.flush()?;
        self.0.remaining += bytes.len() as u64;
        Ok(bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        if self.0.pieces.is_closed() {
            return Err(io::ErrorKind::BrokenPipe.into());
        }
        Ok(())
    }
}

/// Runs `write` on a thread of its own, and returns the messages for the client. They end with the
/// checksum only if `write` succeeds. Otherwise they end with an error, which `on_failure` gets too.
pub(super) fn start(
    header: ResponseHeader,
    write: impl FnOnce(&mut Outlet) -> io::Result<()> + Send + 'static,
    on_failure: impl FnOnce(&Status) + Send + 'static,
) -> Answers {
    let (pieces, written) = mpsc::channel(QUEUED);
    let writing = tokio::task::spawn_blocking(move || {
        let mut outlet = Outlet {
            pieces,
            buffer: Vec::with_capacity(PIECE),
            hash: Sha256::new(),
            remaining: 0,
        };
        write(&mut outlet)?;
        outlet.finish()
    });
    let (client, answers) = mpsc::channel(QUEUED);
    tokio::spawn(async move {
        let forwarded = tokio::select! {
            forwarded = forward(written, header, &client) => forwarded,
            () = client.closed() => return,
        };
        let written = writing.await.unwrap_or_else(|error| Err(error.into()));
        if client.is_closed() {
            return;
        }
        let ended = forwarded.and_then(|()| written.map_err(|error| errors::from_io(&error)));
        if let Err(status) = ended {
            on_failure(&status);
            // This may wait as long as the connection lives, but the store has been released.
            let _ = client.send(Err(status)).await;
        }
    });
    ReceiverStream::new(answers)
}

/// Passes pieces on until there are no more, or the client is gone or too slow.
async fn forward(
    mut pieces: Receiver<(u64, Bytes)>,
    header: ResponseHeader,
    client: &Sender<Result<SnapshotResponse, Status>>,
) -> Result<(), Status> {
    // Only the time spent waiting for the client counts against it.
    let mut allowance = MAX_BACKUP_STALL;
    while let Some((remaining_bytes, blob)) = pieces.recv().await {
        let deadline = Instant::now() + allowance;
        let answer = SnapshotResponse {
            header: Some(header),
            remaining_bytes,
            blob,
            version: String::new(),
        };
        let sent = timeout_at(deadline, client.send(Ok(answer))).await;
        let Ok(Ok(())) = sent else {
            return Err(Status::deadline_exceeded(
                "etcdserver: the client reads the snapshot too slowly. Use a faster connection",
            ));
        };
        allowance =
            MAX_BACKUP_STALL.min(deadline.saturating_duration_since(Instant::now()) + PER_PIECE);
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use tokio_stream::StreamExt;
    use tonic::Code;

    use super::*;

    #[tokio::test]
    async fn a_file_that_cannot_be_completed_ends_with_an_error_and_no_checksum() {
        let write = |to: &mut Outlet| {
            to.write_all(&vec![1; 3 * PIECE + 1])?;
            Err(io::ErrorKind::InvalidData.into())
        };
        let mut answers: Vec<_> = start(ResponseHeader::default(), write, |_| ())
            .collect()
            .await;
        let last = answers.pop().expect("there are messages");
        assert_eq!(last.expect_err("it failed").code(), Code::DataLoss);
        let sizes = answers.iter().flatten().map(|answer| answer.blob.len());
        assert_eq!(sizes.collect::<Vec<_>>(), [PIECE; 3]);
    }
}
