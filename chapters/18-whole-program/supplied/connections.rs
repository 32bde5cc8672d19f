//! Accepts connections, and keeps silent ones from using up the node's open files.

use std::time::Duration;

use serde::Serialize;
use serde::de::DeserializeOwned;
use tokio::sync::oneshot;
use tokio::task::JoinSet;
use tokio::time::{sleep, timeout};

use super::report::complain;
use super::system::{TcpListener, TcpStream};
use super::{Result, wire};

/// Below the 256 open files that some systems allow a process.
const MAX_CONNECTIONS: usize = 200;
/// How long a client may take to send its next frame.
const CLIENT_IDLE: Duration = Duration::from_secs(10);
/// How long a peer may be silent. Two followers have nothing to say until the next election.
const PEER_IDLE: Duration = Duration::from_secs(1000);
/// How long a client's connection is kept open without an answer.
const ANSWER_TIMEOUT: Duration = Duration::from_secs(5);
const ACCEPT_RETRY_DELAY: Duration = Duration::from_millis(100);

/// An incoming connection. Dropping it hangs up.
pub struct Connection {
    stream: TcpStream,
    idle: Duration,
}

impl Connection {
    /// Waits for the next frame. Fails if the other side is silent for too long.
    pub async fn read<T: DeserializeOwned>(&mut self) -> Result<T> {
        timeout(self.idle, wire::read_frame(&mut self.stream)).await?
    }

    /// Allows the long silences that are normal between nodes.
    pub fn mark_as_peer(&mut self) {
        self.idle = PEER_IDLE;
    }

    /// Waits for a response, and sends it. Fails if it is late, or if its sender is dropped.
    pub async fn answer(&mut self, response: oneshot::Receiver<impl Serialize>) -> Result<()> {
        let response = timeout(ANSWER_TIMEOUT, response).await??;
        wire::write_frame(&mut self.stream, &response).await
    }
}

/// Runs `receive` for each incoming connection, in a task of its own.
pub async fn accept<F>(listener: TcpListener, receive: impl Fn(Connection) -> F)
where
    F: Future<Output = Result<()>> + Send + 'static,
{
    let mut tasks = JoinSet::new();
    loop {
        // A finished task stays in the set until `join_next` takes it out.
        if tasks.len() == MAX_CONNECTIONS {
            tasks.join_next().await;
        }
        match listener.accept().await {
            Ok((stream, _)) => {
                let idle = CLIENT_IDLE;
                tasks.spawn(report_failure(receive(Connection { stream, idle })));
            }
            Err(error) => {
                complain(format!("cannot accept a connection: {error}"));
                sleep(ACCEPT_RETRY_DELAY).await;
            }
        }
    }
}

async fn report_failure(receiving: impl Future<Output = Result<()>>) {
    // An I/O error only means that the other side has gone, as every client does in the end.
    if let Err(error) = receiving.await
        && !error.is::<std::io::Error>()
    {
        complain(format!("closed a connection: {error}"));
    }
}
