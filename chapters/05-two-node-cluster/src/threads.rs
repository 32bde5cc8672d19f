//! Runs each node in a thread of its own.

use std::thread;
use std::time::{Duration, Instant};

use crossbeam_channel::{Receiver, Sender, bounded, select_biased, tick};
use raft_kernel::{Message, NodeId, Role};

use super::Result;
use super::node::Node;
use super::peers::Peers;

const TICK: Duration = Duration::from_millis(100);

/// Something for a node's thread to do.
type Request = Box<dyn FnOnce(&mut Node) + Send>;

/// The way to a node's thread. Dropping it stops the node.
pub(super) struct Handle(pub(super) Sender<Request>);

impl Handle {
    /// Runs `function` in the node's thread, and waits for its result.
    pub(super) fn call<T: Send + 'static>(
        &self,
        function: impl FnOnce(&mut Node) -> Result<T> + Send + 'static,
    ) -> Result<T> {
        let (reply, result) = bounded(1);
        let request = Box::new(move |node: &mut Node| drop(reply.send(function(node))));
        self.0.send(request).map_err(|_| "the node has stopped")?;
        result.recv()?
    }

    fn wait_until(&self, condition: impl Fn(&Node) -> bool + Copy + Send + 'static) -> Result<()> {
        let deadline = Instant::now() + 100 * TICK;
        while !self.call(move |node| Ok(condition(node)))? {
            if Instant::now() > deadline {
                return Err(format!("gave up on {}", self.call(|node| node.status())?).into());
            }
            thread::sleep(TICK / 10);
        }
        Ok(())
    }
}

/// Starts a thread that calls `run` with a new node.
pub(super) fn spawn(id: NodeId, peers: &Peers, inbox: &Receiver<Message>) -> Result<Handle> {
    let (node, inbox) = (Node::new(id, peers.clone())?, inbox.clone());
    let (handle, requests) = bounded(0);
    thread::spawn(move || {
        if let Err(error) = run(node, &inbox, &requests) {
            eprintln!("node {id} has failed: {error}");
        }
    });
    Ok(Handle(handle))
}

/// Starts two nodes, and proposes some commands.
pub fn demo() -> Result<()> {
    let (peers, inboxes) = Peers::new(2);
    let one = spawn(1, &peers, &inboxes[0])?;
    let two = spawn(2, &peers, &inboxes[1])?;
    one.call(|node| node.bootstrap(&[1]))?;
    one.wait_until(|node| node.raft().role() == Role::Leader)?;
    one.call(|node| node.add_voter(2))?;

    for number in [10, 20, 30, 40] {
        one.call(move |node| node.propose(&[number]))?;
    }
    for handle in [&one, &two] {
        handle.wait_until(|node| node.raft().status().applied == 7)?;
        println!("{}", handle.call(|node| node.status())?);
    }
    Ok(())
}

/// Runs a node until nobody can send it requests any more.
fn run(mut node: Node, inbox: &Receiver<Message>, requests: &Receiver<Request>) -> Result<()> {
    let clock = tick(TICK);
    loop {
        select_biased! {
            recv(inbox) -> message => node.step(message?)?,
            recv(clock) -> _ => node.tick()?,
            recv(requests) -> request => match request {
                Ok(request) => request(&mut node),
                Err(_) => return Ok(()),
            },
        }
        node.settle()?;
    }
}
