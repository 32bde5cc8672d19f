//! The threads that connect a server to its peers and to the client.
//!
//! The server's own thread never waits for the network. A message that cannot be sent is dropped,
//! because Raft repeats what matters.

use std::collections::BTreeMap;
use std::io::{self, BufReader};
use std::net::{SocketAddr, TcpListener, TcpStream};
use std::sync::mpsc::{self, Receiver, Sender, SyncSender};
use std::thread;
use std::time::Duration;

use course_api::{Answer, Command, CustomMessage, Message, NodeId};

use crate::NODES;
use crate::wire::{self, Addresses, Request, Status};

/// How many messages can wait for one peer.
const OUTBOX_CAPACITY: usize = 256;
/// How long connecting to a peer, or writing to it, may take.
const PEER_TIMEOUT: Duration = Duration::from_secs(1);

/// Something for the server's thread to handle.
pub(crate) enum Event {
    Message(NodeId, Message),
    CustomMessage(NodeId, CustomMessage),
    Execute(Command, Sender<Answer>),
    Status(Sender<Status>),
    Addresses(Addresses),
}

/// Turns what arrives at `listener` into events, with a thread for each connection.
pub(crate) fn accept(id: NodeId, listener: TcpListener, events: SyncSender<Event>) {
    thread::spawn(move || {
        for stream in listener.incoming().flatten() {
            let events = events.clone();
            thread::spawn(move || {
                if let Err(why) = serve(id, &stream, &events)
                    && why.kind() == io::ErrorKind::InvalidData
                {
                    eprintln!("node {id} closed a connection: {why}");
                }
            });
        }
    });
}

fn serve(id: NodeId, stream: &TcpStream, events: &SyncSender<Event>) -> io::Result<()> {
    let submit = |event| events.send(event).map_err(io::Error::other);
    let mut reader = BufReader::new(stream);
    loop {
        match wire::read(&mut reader)? {
            Request::Peer { from, .. } | Request::CustomPeer { from, .. }
                if from == id || !NODES.contains(&from) =>
            {
                let why = format!("node {from} is not a peer");
                return Err(io::Error::new(io::ErrorKind::InvalidData, why));
            }
            Request::Peer { from, message } => submit(Event::Message(from, message))?,
            Request::CustomPeer { from, message } => submit(Event::CustomMessage(from, message))?,
            Request::Execute(command) => {
                let (sender, answer) = mpsc::channel();
                submit(Event::Execute(command, sender))?;
                wire::write(stream, &answer.recv().map_err(io::Error::other)?)?;
            }
            Request::Status => {
                let (sender, status) = mpsc::channel();
                submit(Event::Status(sender))?;
                wire::write(stream, &status.recv().map_err(io::Error::other)?)?;
            }
        }
    }
}

/// A queue and a sending thread for each running peer.
pub(crate) struct Peers {
    id: NodeId,
    outboxes: BTreeMap<NodeId, (SocketAddr, SyncSender<Request>)>,
}

impl Peers {
    pub(crate) fn new(id: NodeId) -> Self {
        let outboxes = BTreeMap::new();
        Peers { id, outboxes }
    }

    /// Starts a thread for each new address, and ends those for addresses that are gone.
    pub(crate) fn update(&mut self, addresses: &Addresses) {
        self.outboxes
            .retain(|peer, (address, _)| addresses.get(peer) == Some(address));
        for (&peer, &address) in addresses.iter().filter(|(peer, _)| **peer != self.id) {
            self.outboxes.entry(peer).or_insert_with(|| {
                let (outbox, requests) = mpsc::sync_channel(OUTBOX_CAPACITY);
                thread::spawn(move || deliver(address, &requests));
                (address, outbox)
            });
        }
    }

    pub(crate) fn send(&self, to: NodeId, message: Message) {
        let from = self.id;
        self.enqueue(to, Request::Peer { from, message });
    }

    pub(crate) fn send_custom(&self, to: NodeId, message: CustomMessage) {
        let from = self.id;
        self.enqueue(to, Request::CustomPeer { from, message });
    }

    /// Drops the request if the peer is down or its queue is full.
    fn enqueue(&self, to: NodeId, request: Request) {
        if let Some((_, outbox)) = self.outboxes.get(&to) {
            let _ = outbox.try_send(request);
        }
    }
}

fn deliver(address: SocketAddr, requests: &Receiver<Request>) {
    let mut connection = None;
    for request in requests {
        connection = connection
            .or_else(|| connect(address, PEER_TIMEOUT).ok())
            .filter(|stream| wire::write(stream, &request).is_ok());
    }
}

/// Opens a connection on which no single step takes longer than `timeout`.
pub(crate) fn connect(address: SocketAddr, timeout: Duration) -> io::Result<TcpStream> {
    let stream = TcpStream::connect_timeout(&address, timeout)?;
    stream.set_nodelay(true)?;
    stream.set_read_timeout(Some(timeout))?;
    stream.set_write_timeout(Some(timeout))?;
    Ok(stream)
}
