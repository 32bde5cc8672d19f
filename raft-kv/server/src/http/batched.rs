//! Sends everything that a connection has ready in a single system call.
//!
//! The crate `h2` writes the header and the payload of a large frame separately, and flushes after
//! each such frame. Each write costs a system call and a TLS record. So writes are collected here,
//! and flushed only when the connection has nothing more to do.

use std::future::poll_fn;
use std::io;
use std::pin::{Pin, pin};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::task::{Context, Poll, ready};

use tokio::io::AsyncWrite;

/// The most bytes that a connection collects. It is also what `rustls` takes at once.
const BATCH: usize = 64 << 10;

/// A stream that is flushed by [`Batched::drive`], and not by its writer. Clones share the stream.
pub(super) struct Batched<W>(Arc<Mutex<Batch<W>>>);

struct Batch<W> {
    stream: W,
    bytes: Vec<u8>,
    /// How many of the `bytes` the stream has taken.
    written: usize,
}

impl<W> Clone for Batched<W> {
    fn clone(&self) -> Self {
        Batched(Arc::clone(&self.0))
    }
}

impl<W: AsyncWrite + Unpin> Batched<W> {
    pub(super) fn new(stream: W) -> Self {
        Batched(Arc::new(Mutex::new(Batch {
            stream,
            bytes: Vec::new(),
            written: 0,
        })))
    }

    /// Runs `writer`, and sends what it has written whenever it waits or ends. Like any writer, it
    /// has to shut the stream down to be sure that all of it is sent.
    pub(super) async fn drive<F: Future>(&self, writer: F) -> io::Result<F::Output> {
        let mut writer = pin!(writer);
        poll_fn(|context| {
            let output = writer.as_mut().poll(context);
            let mut batch = self.batch();
            if batch.poll_send(context)?.is_ready() {
                // An idle connection keeps no memory.
                batch.bytes = Vec::new();
            }
            output.map(Ok)
        })
        .await
    }

    fn batch(&self) -> MutexGuard<'_, Batch<W>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl<W: AsyncWrite + Unpin> Batch<W> {
    fn poll_send(&mut self, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        if self.bytes.is_empty() {
            return Poll::Ready(Ok(()));
        }
        while let rest @ [_, ..] = &self.bytes[self.written..] {
            match ready!(Pin::new(&mut self.stream).poll_write(context, rest))? {
                0 => return Poll::Ready(Err(io::ErrorKind::WriteZero.into())),
                taken => self.written += taken,
            }
        }
        ready!(Pin::new(&mut self.stream).poll_flush(context))?;
        self.bytes.clear();
        self.written = 0;
        Poll::Ready(Ok(()))
    }
}

impl<W: AsyncWrite + Unpin> AsyncWrite for Batched<W> {
    fn poll_write(
        self: Pin<&mut Self>,
        context: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        let mut batch = self.batch();
        if batch.bytes.len() == BATCH {
            ready!(batch.poll_send(context))?;
        }
        let taken = bytes.len().min(BATCH - batch.bytes.len());
        if taken > BATCH / 8 {
            // More is likely to follow, and growing would copy the bytes again.
            let room = BATCH - batch.bytes.len();
            batch.bytes.reserve_exact(room);
        }
        batch.bytes.extend_from_slice(&bytes[..taken]);
        Poll::Ready(Ok(taken))
    }

    fn poll_flush(self: Pin<&mut Self>, _: &mut Context<'_>) -> Poll<io::Result<()>> {
        Poll::Ready(Ok(()))
    }

    fn poll_shutdown(self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        let mut batch = self.batch();
        ready!(batch.poll_send(context))?;
        Pin::new(&mut batch.stream).poll_shutdown(context)
    }
}

#[cfg(test)]
mod tests {
    use std::future::pending;
    use std::time::Duration;

    use tokio::io::{AsyncReadExt, AsyncWriteExt, BufWriter, duplex};
    use tokio::time::timeout;

    use super::*;

    const LONG: Duration = Duration::from_secs(100);

    #[tokio::test(start_paused = true)]
    async fn a_slow_reader_gets_everything_whether_the_writer_then_waits_or_ends() {
        for length in [1, BATCH, 3 * BATCH + 1] {
            for ends in [false, true] {
                let (near, mut far) = duplex(1000);
                // Like TLS, this stream keeps bytes until it is flushed.
                let stream = Batched::new(BufWriter::new(near));
                let sent: Vec<u8> = (0..251).cycle().take(length).collect();
                let (mut writer, bytes) = (stream.clone(), sent.clone());
                let writing = async move {
                    writer.write_all(&bytes).await?;
                    if !ends {
                        pending::<()>().await;
                    }
                    writer.shutdown().await
                };
                tokio::spawn(async move { stream.drive(writing).await });
                let mut received = vec![0; length];
                let read = timeout(LONG, far.read_exact(&mut received)).await;
                assert!(matches!(read, Ok(Ok(_))), "{length} bytes: {read:?}");
                assert!(received == sent, "{length} bytes");
            }
        }
    }

    #[tokio::test(start_paused = true)]
    async fn a_client_that_does_not_read_stops_the_writer() {
        let (near, _far) = duplex(1000);
        let stream = Batched::new(near);
        let (mut writer, bytes) = (stream.clone(), vec![0; 2 * BATCH]);
        let writing = stream.drive(writer.write_all(&bytes));
        assert!(timeout(LONG, writing).await.is_err());
    }
}
