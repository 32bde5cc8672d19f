//! The tasks of a running node: the event loop, and a task for each incoming connection.

use std::net::SocketAddr;
use std::time::Duration;

use raft_kernel::Message;
use tokio::net::TcpListener;
use tokio::sync::{mpsc, oneshot};
use tokio::time::{MissedTickBehavior, interval};

use super::Result;
use super::connections::{Connection, accept};
use super::node::{Node, Reply};
use super::protocol::{Frame, Request};
use super::report::say;

const TICK: Duration = Duration::from_millis(100);
/// The number of inputs that can wait for the event loop.
const INBOX: usize = 1024;

enum Input {
    Message(SocketAddr, Message),
    Request(Request, Reply),
}

/// The event loop. It returns only if the node cannot continue.
pub async fn run(mut node: Node, listener: TcpListener) -> Result<()> {
    let (inbox, mut inputs) = mpsc::channel(INBOX);
    tokio::spawn(accept(listener, move |new| receive(new, inbox.clone())));
    let mut clock = interval(TICK);
    // A burst of missed ticks would start an election after every pause.
    clock.set_missed_tick_behavior(MissedTickBehavior::Delay);
    let mut batch = Vec::new();
    let mut shown = String::new();
    loop {
        node.settle()?;
        if node.status() != shown {
            shown = node.status();
            say(shown.clone());
        }
        tokio::select! {
            _ = clock.tick() => node.tick()?,
            _ = inputs.recv_many(&mut batch, INBOX) => {}
        }
        for input in batch.drain(..) {
            match input {
                Input::Message(sender, message) => node.step(sender, message)?,
                Input::Request(request, reply) => node.handle(request, reply)?,
            }
        }
    }
}

/// Passes frames to the event loop. Any error closes this connection, and affects nothing else.
async fn receive(mut connection: Connection, inbox: mpsc::Sender<Input>) -> Result<()> {
    loop {
        match connection.read().await? {
            Frame::Raft(sender, message) => {
                connection.mark_as_peer();
                inbox.send(Input::Message(sender, message)).await?;
            }
            Frame::Client(request) => {
                let (reply, response) = oneshot::channel();
                inbox.send(Input::Request(request, reply)).await?;
                connection.answer(response).await?;
            }
        }
    }
}
