//! Connections within a process, for tests.

use std::collections::BTreeMap;
use std::io;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use tokio::io::{DuplexStream, duplex};
use tokio::sync::mpsc;

use super::Transport;

/// The buffer size of a connection in bytes. A full buffer blocks the writer.
const BUFFER: usize = 1 << 20;

type Listeners = BTreeMap<String, mpsc::UnboundedSender<DuplexStream>>;

/// A network in memory. Clones refer to the same network.
#[derive(Clone, Debug, Default)]
pub struct MemoryTransport {
    listeners: Arc<Mutex<Listeners>>,
}

impl MemoryTransport {
    /// Creates a network without listeners.
    pub fn new() -> Self {
        Self::default()
    }

    fn listeners(&self) -> MutexGuard<'_, Listeners> {
        self.listeners
            .lock()
            .unwrap_or_else(PoisonError::into_inner)
    }
}

#[expect(
    clippy::unused_async_trait_impl,
    reason = "the work must wait for the first poll"
)]
impl Transport for MemoryTransport {
    type Stream = DuplexStream;
    type Listener = mpsc::UnboundedReceiver<DuplexStream>;

    /// Port 0 selects the first free port.
    async fn listen(&self, address: &str) -> io::Result<(Self::Listener, String)> {
        let (sender, receiver) = mpsc::unbounded_channel();
        let mut listeners = self.listeners();
        listeners.retain(|_, listener| !listener.is_closed());
        let address = match address.strip_suffix(":0") {
            None => address.to_owned(),
            Some(host) => {
                let addresses = (1..=u16::MAX).map(|port| format!("{host}:{port}"));
                let mut free = addresses.filter(|address| !listeners.contains_key(address));
                free.next().ok_or(io::ErrorKind::AddrInUse)?
            }
        };
        if listeners.contains_key(&address) {
            return Err(io::ErrorKind::AddrInUse.into());
        }
        listeners.insert(address.clone(), sender);
        Ok((receiver, address))
    }

    async fn accept(&self, listener: &mut Self::Listener) -> io::Result<(DuplexStream, String)> {
        match listener.recv().await {
            Some(stream) => Ok((stream, "memory".to_owned())),
            // No more connections can arrive.
            None => std::future::pending().await,
        }
    }

    async fn connect(&self, address: &str) -> io::Result<DuplexStream> {
        let (ours, theirs) = duplex(BUFFER);
        let listener = self.listeners().get(address).cloned();
        let listener = listener.ok_or(io::ErrorKind::ConnectionRefused)?;
        let sent = listener.send(theirs);
        sent.map_err(|_| io::ErrorKind::ConnectionRefused)?;
        Ok(ours)
    }
}
