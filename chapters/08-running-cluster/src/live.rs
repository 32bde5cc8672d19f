//! The verbs of a story in real time. The nodes run by themselves, and the story only watches.

use std::collections::BTreeMap;
use std::thread;
use std::time::{Duration, Instant};

use crossbeam_channel::{Receiver, Sender, bounded};
use raft_kernel::{Message, NodeId};

use super::node::Node;
use super::peers::Peers;
use super::script::ALL;
use super::threads::{Handle, spawn};
use super::{Result, words};

const TIMEOUT: Duration = Duration::from_secs(15);
const POLL_INTERVAL: Duration = Duration::from_millis(10);
/// The number of messages that can wait in one channel.
const QUEUE: usize = 1024;

/// Nodes that each have a thread and a clock.
pub struct LiveCluster {
    running: BTreeMap<NodeId, Handle>,
    /// Each stopped node, and the channel that wakes it.
    stopped: BTreeMap<NodeId, (Handle, Sender<()>)>,
    /// Copies of the messages that belong to elections.
    overheard: Receiver<Message>,
}

impl LiveCluster {
    /// Starts three nodes that are all voters.
    pub fn of_three() -> Result<Self> {
        let (peers, inboxes) = Peers::new(3);
        let (copies, overheard) = bounded(QUEUE);
        let mut running = BTreeMap::new();
        for (id, inbox) in ALL.into_iter().zip(inboxes) {
            let handle = spawn(id, &peers, &overhear(inbox, copies.clone()))?;
            handle.call(|node| node.bootstrap(&ALL))?;
            running.insert(id, handle);
        }
        Ok(LiveCluster {
            running,
            stopped: BTreeMap::new(),
            overheard,
        })
    }

    /// Prints the election, until all running nodes follow one of them. Fails after 15 seconds.
    pub fn wait_for_leader(&self) -> Result<NodeId> {
        let start = Instant::now();
        while start.elapsed() < TIMEOUT {
            let leader = self.leader()?;
            for message in self.overheard.try_iter() {
                if self.running.contains_key(&message.to) {
                    words::print(&message);
                }
            }
            if let Some(id) = leader {
                let seconds = start.elapsed().as_secs_f32();
                println!("After {seconds:.1} s, node {id} leads.");
                for (id, handle) in &self.running {
                    println!("  node {id}: {}", handle.call(|node| Ok(role(node)))?);
                }
                return Ok(id);
            }
            thread::sleep(POLL_INTERVAL);
        }
        Err(format!("there is still no leader after {TIMEOUT:?}").into())
    }

    /// Freezes a node's thread between two inputs. Messages pile up in its inbox.
    pub fn stop(&mut self, id: NodeId) -> Result<()> {
        let handle = self.running.remove(&id).ok_or("that node is not running")?;
        let (wake, woken) = bounded(1);
        let freeze = Box::new(move |node: &mut Node| {
            if woken.recv().is_ok() {
                println!("Node {id} wakes up as {}.", role(node));
            }
        });
        handle.0.send(freeze).map_err(|_| "the node has failed")?;
        self.stopped.insert(id, (handle, wake));
        println!("Node {id} stops.");
        Ok(())
    }

    /// Lets a stopped node continue where it was.
    pub fn resume(&mut self, id: NodeId) -> Result<()> {
        let (handle, wake) = self.stopped.remove(&id).ok_or("that node is not stopped")?;
        self.running.insert(id, handle);
        Ok(wake.send(())?)
    }

    /// Returns the running node that all running nodes take for their leader, if there is one.
    fn leader(&self) -> Result<Option<NodeId>> {
        let mut opinions = Vec::new();
        for handle in self.running.values() {
            opinions.push(handle.call(|node| Ok(node.raft().leader()))?);
        }
        let mut ids = self.running.keys().copied();
        Ok(ids.find(|&id| opinions.iter().all(|&opinion| opinion == Some(id))))
    }
}

fn role(node: &Node) -> String {
    format!("t{} {}", node.raft().term(), node.raft().role())
}

/// Passes the messages on to a new inbox, and copies those about votes. A full channel drops them.
fn overhear(inbox: Receiver<Message>, copies: Sender<Message>) -> Receiver<Message> {
    let (sender, new_inbox) = bounded(QUEUE);
    thread::spawn(move || {
        for message in inbox {
            if message.body.name().contains("Vote") {
                drop(copies.try_send(message.clone()));
            }
            drop(sender.try_send(message));
        }
    });
    new_inbox
}
