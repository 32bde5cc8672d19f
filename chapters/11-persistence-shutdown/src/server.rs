//! The tasks of a running node: the event loop, and a task for each incoming connection.

use std::net::SocketAddr;
use std::time::Duration;

use raft_kernel::Message;
use serde::{Deserialize, Deserializer};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::{mpsc, oneshot};
use tokio::task::JoinSet;
use tokio::time::{MissedTickBehavior, interval, sleep, timeout};

use super::node::{Node, Reply};
use super::protocol::{ClusterId, Frame, Request, Response};
use super::report::{complain, say};
use super::{Result, wire};

const TICK: Duration = Duration::from_millis(100);
/// The number of inputs that can wait for the event loop.
const INBOX: usize = 1024;
/// Below the 256 open files that some systems allow a process.
const MAX_CONNECTIONS: usize = 200;
/// How long a client may take to send its next frame.
const CLIENT_IDLE: Duration = Duration::from_secs(10);
/// How long a peer may be silent. Two followers have nothing to say until the next election.
const PEER_IDLE: Duration = Duration::from_secs(1000);
/// How long a client's connection is kept open without an answer.
const ANSWER_TIMEOUT: Duration = Duration::from_secs(5);

enum Input {
    Message(Option<ClusterId>, SocketAddr, Message),
    Request(Option<ClusterId>, Request, Reply),
}

/// The event loop. It returns only if the node cannot continue.
pub async fn run(mut node: Node, listener: TcpListener) -> Result<()> {
    let (inbox, mut inputs) = mpsc::channel(INBOX);
    tokio::spawn(accept(listener, inbox));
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
                Input::Message(Some(cluster), sender, _) if node.is_foreign(cluster) => {
                    complain(format!("ignoring {sender}: it belongs to another cluster"));
                }
                Input::Message(_, sender, message) => node.step(sender, message)?,
                Input::Request(Some(cluster), _, reply) if node.is_foreign(cluster) => {
                    let why = "the node that was asked belongs to another cluster";
                    let _ = reply.send(Response::Refused(why.into()));
                }
                Input::Request(_, request, reply) => node.handle(request, reply)?,
            }
        }
    }
}

async fn accept(listener: TcpListener, inbox: mpsc::Sender<Input>) {
    let mut connections = JoinSet::new();
    loop {
        if connections.len() == MAX_CONNECTIONS {
            connections.join_next().await;
        }
        match listener.accept().await {
            Ok((stream, _)) => {
                connections.spawn(serve(stream, inbox.clone()));
            }
            Err(error) => {
                complain(format!("cannot accept a connection: {error}"));
                sleep(TICK).await;
            }
        }
    }
}

async fn serve(stream: TcpStream, inbox: mpsc::Sender<Input>) {
    // An I/O error only means that the other side has gone, as every client does in the end.
    if let Err(error) = receive(stream, inbox).await
        && !error.is::<std::io::Error>()
    {
        complain(format!("closed a connection: {error}"));
    }
}

/// Passes frames to the event loop. Any error closes this connection, and affects nothing else.
async fn receive(mut stream: TcpStream, inbox: mpsc::Sender<Input>) -> Result<()> {
    let mut idle = CLIENT_IDLE;
    loop {
        let Received(frame, cluster) = timeout(idle, wire::read_frame(&mut stream)).await??;
        match frame {
            Frame::Raft(sender, message) => {
                idle = PEER_IDLE;
                let input = Input::Message(cluster, sender, message);
                inbox.send(input).await?;
            }
            Frame::Client(request) => {
                let (reply, response) = oneshot::channel();
                inbox.send(Input::Request(cluster, request, reply)).await?;
                let response = timeout(ANSWER_TIMEOUT, response).await??;
                wire::write_frame(&mut stream, &response).await?;
            }
        }
    }
}

/// A frame, and the cluster of its sender. A sender that has none may leave it out.
#[derive(Deserialize)]
struct Received(
    Frame,
    #[serde(deserialize_with = "if_present")] Option<ClusterId>,
);

fn if_present<'a, D: Deserializer<'a>>(bytes: D) -> Result<Option<ClusterId>, D::Error> {
    Option::deserialize(bytes).or(Ok(None))
}
