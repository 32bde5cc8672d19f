//! Sends Raft messages to other nodes, without ever making the caller wait.

use std::collections::HashMap;
use std::net::SocketAddr;
use std::time::Duration;

use tokio::net::TcpStream;
use tokio::sync::mpsc;

use super::protocol::Frame;
use super::report::complain;
use super::{Result, wire};

/// The number of frames that can wait for one peer.
const QUEUE: usize = 1024;
/// The time allowed for connecting to a peer and writing one frame.
const SEND_TIMEOUT: Duration = Duration::from_secs(2);

/// A queue and a task for each address that this node has sent to.
#[derive(Default)]
pub struct Peers {
    queues: HashMap<SocketAddr, mpsc::Sender<Frame>>,
}

impl Peers {
    /// Queues a frame. If the queue is full, drops the frame and returns `false`.
    pub fn send(&mut self, to: SocketAddr, frame: Frame) -> bool {
        let queue = self.queues.entry(to).or_insert_with(|| {
            let (queue, frames) = mpsc::channel(QUEUE);
            tokio::spawn(deliver(to, frames));
            queue
        });
        queue.try_send(frame).is_ok()
    }
}

async fn deliver(to: SocketAddr, mut frames: mpsc::Receiver<Frame>) {
    let mut connection = None;
    while let Some(frame) = frames.recv().await {
        let sending = send_on(connection.take(), to, &frame);
        let in_time = tokio::time::timeout(SEND_TIMEOUT, sending).await;
        match in_time.unwrap_or_else(|_| Err("it does not respond".into())) {
            Ok(stream) => connection = Some(stream),
            Err(error) => {
                complain(format!("cannot send to {to}: {error}"));
                // The waiting frames are out of date. The engine repeats what still matters.
                while frames.try_recv().is_ok() {}
            }
        }
    }
}

/// Sends a frame, after connecting if necessary. Returns the connection if it still works.
async fn send_on(open: Option<TcpStream>, to: SocketAddr, frame: &Frame) -> Result<TcpStream> {
    let mut stream = match open {
        Some(stream) => stream,
        None => wire::connect(to).await?,
    };
    wire::write_frame(&mut stream, frame).await?;
    Ok(stream)
}
