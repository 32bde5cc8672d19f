//! The client of section 8 of the paper: it looks for the leader, and repeats a command under the
//! same number until it has an answer.

use std::io::{self, BufReader};
use std::net::SocketAddr;
use std::thread;
use std::time::{Duration, Instant};

use course_api::{Answer, ClientId, Command, NodeId, Operation};
use serde::de::DeserializeOwned;

use crate::cluster::Cluster;
use crate::wire::{self, Request};
use crate::{NODES, network, random};

/// How long the client waits for one node before it tries the next.
const ATTEMPT_TIMEOUT: Duration = Duration::from_secs(1);
/// The pause between two attempts, which keeps the client from spinning during an election.
const RETRY_PAUSE: Duration = Duration::from_millis(20);

/// One session with the cluster.
pub(crate) struct Client {
    /// Random, because the nodes remember the sessions of earlier runs.
    id: ClientId,
    sequence: u64,
    /// The node to ask first.
    target: NodeId,
}

impl Client {
    pub(crate) fn new() -> Self {
        Client {
            // Every JSON library keeps a number of 53 bits exact.
            id: random() >> 11,
            sequence: 0,
            target: NODES[0],
        }
    }

    /// Returns the result, or `None` if the outcome is still unknown after `timeout`.
    pub(crate) fn execute(
        &mut self,
        cluster: &Cluster,
        operation: Operation,
        timeout: Duration,
    ) -> Option<String> {
        self.sequence += 1;
        let request = Request::Execute(Command {
            client: self.id,
            sequence: self.sequence,
            operation,
        });
        let deadline = Instant::now() + timeout;
        // Each round asks every node, so outdated hints cannot keep the client from the leader.
        let mut unasked = NODES.to_vec();
        while Instant::now() < deadline {
            let process = cluster.process(self.target);
            let hint = match process.and_then(|process| call(process.address, &request).ok()) {
                Some(Answer::Value(result)) => return Some(result),
                Some(Answer::NotLeader(hint)) => hint,
                None => None,
            };
            unasked.retain(|node| *node != self.target);
            if unasked.is_empty() {
                unasked.extend(NODES.iter().filter(|node| **node != self.target));
            }
            self.target = hint.filter(|it| unasked.contains(it)).unwrap_or(unasked[0]);
            thread::sleep(RETRY_PAUSE);
        }
        // A session must not begin a command while its last one has no answer.
        *self = Client::new();
        None
    }
}

/// Sends one request to a node, and waits for the response.
pub(crate) fn call<T: DeserializeOwned>(address: SocketAddr, request: &Request) -> io::Result<T> {
    let stream = network::connect(address, ATTEMPT_TIMEOUT)?;
    wire::write(&stream, request)?;
    wire::read(&mut BufReader::new(stream))
}
