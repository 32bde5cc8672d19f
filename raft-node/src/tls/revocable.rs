//! Ends a connection when the other side's certificate is revoked.

use std::io::{self, IoSlice};
use std::pin::Pin;
use std::sync::{Mutex, PoisonError};
use std::task::{Context, Poll};

use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};

pub(super) const REVOKED: &str = "the certificate is revoked";

type Revocation = Pin<Box<dyn Future<Output = ()> + Send>>;

/// The stream below TLS. It fails once the other side's certificate is on the revocation list.
pub struct Revocable<S> {
    stream: S,
    /// The mutex is never locked. It only keeps this type [`Sync`].
    revocation: Option<Mutex<Revocation>>,
    is_revoked: bool,
}

impl<S> Revocable<S> {
    pub(super) fn new(stream: S) -> Self {
        Revocable {
            stream,
            revocation: None,
            is_revoked: false,
        }
    }

    /// The stream itself.
    pub fn get_ref(&self) -> &S {
        &self.stream
    }

    pub(super) fn end_after(&mut self, revocation: impl Future<Output = ()> + Send + 'static) {
        self.revocation = Some(Mutex::new(Box::pin(revocation)));
    }

    /// Both directions poll the revocation, because a connection may have stopped reading. The task
    /// that did so last is woken, and its error ends the connection.
    fn checked(&mut self, context: &mut Context<'_>) -> io::Result<Pin<&mut S>>
    where
        S: Unpin,
    {
        let ended = self.revocation.take_if(|revocation| {
            let revocation = revocation.get_mut().unwrap_or_else(PoisonError::into_inner);
            revocation.as_mut().poll(context).is_ready()
        });
        self.is_revoked |= ended.is_some();
        if self.is_revoked {
            return Err(io::Error::new(io::ErrorKind::ConnectionAborted, REVOKED));
        }
        Ok(Pin::new(&mut self.stream))
    }
}

impl<S: std::fmt::Debug> std::fmt::Debug for Revocable<S> {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        self.stream.fmt(f)
    }
}

impl<S: AsyncRead + Unpin> AsyncRead for Revocable<S> {
    fn poll_read(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        self.checked(context)?.poll_read(context, buffer)
    }
}

impl<S: AsyncWrite + Unpin> AsyncWrite for Revocable<S> {
    fn poll_write(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        self.checked(context)?.poll_write(context, bytes)
    }

    fn poll_write_vectored(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        slices: &[IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        self.checked(context)?.poll_write_vectored(context, slices)
    }

    fn is_write_vectored(&self) -> bool {
        self.stream.is_write_vectored()
    }

    fn poll_flush(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_flush(context)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_shutdown(context)
    }
}
