//! A clock for nodes that run in threads. It waits for the slowest node.
//!
//! No node gets its next tick until all nodes have received the current one. Otherwise, a leader
//! whose thread is not scheduled for a while would look like a crashed leader, and the other nodes
//! would elect a new one. With this clock, elections do not depend on how busy the machine is. But
//! such a clock works only within one process. The nodes of a real cluster have separate clocks.

use std::thread::JoinHandle;
use std::time::Duration;

use crossbeam_channel::{Receiver, Sender, bounded, select_biased, tick, unbounded};

use crate::member::Never;

/// The signal that one unit of time has passed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Tick;

/// Sends ticks to every attached node until the clock is dropped.
#[derive(Debug)]
pub(crate) struct Clock {
    newcomers: Sender<Sender<Tick>>,
    stop: Option<Sender<Never>>,
    thread: Option<JoinHandle<()>>,
}

impl Clock {
    /// Starts a clock that ticks once per `period`. The clock slows down if a node takes longer
    /// than `period` to receive its tick.
    pub(crate) fn start(period: Duration) -> Self {
        let (newcomers, arrivals) = unbounded();
        let (stop, stopped) = bounded(0);
        let thread = std::thread::spawn(move || run(period, &arrivals, &stopped));
        Clock {
            newcomers,
            stop: Some(stop),
            thread: Some(thread),
        }
    }

    /// Attaches one more node and returns the channel on which it receives its ticks. The
    /// channel is closed when the clock is dropped.
    pub(crate) fn attach(&self) -> Receiver<Tick> {
        // The channel has no buffer, so sending a tick blocks until the node receives it.
        let (ticks, node) = bounded(0);
        // This fails only if the clock's thread has ended. The node's channel is then closed.
        drop(self.newcomers.send(ticks));
        node
    }
}

fn run(period: Duration, newcomers: &Receiver<Sender<Tick>>, stop: &Receiver<Never>) {
    let beat = tick(period);
    let mut nodes: Vec<Sender<Tick>> = Vec::new();
    loop {
        select_biased! {
            recv(stop) -> _ => return,
            recv(newcomers) -> node => nodes.extend(node),
            // Wait for each node in turn, and detach the nodes that have stopped.
            recv(beat) -> _ => nodes.retain(|node| hand_over(node, stop)),
        }
    }
}

fn hand_over(node: &Sender<Tick>, stop: &Receiver<Never>) -> bool {
    select_biased! {
        recv(stop) -> _ => false,
        send(node, Tick) -> sent => sent.is_ok(),
    }
}

impl Drop for Clock {
    fn drop(&mut self) {
        self.stop = None;
        if let Some(thread) = self.thread.take() {
            // If the thread has panicked, the panic has already been printed.
            drop(thread.join());
        }
    }
}
