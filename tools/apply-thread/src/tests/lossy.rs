//! A network that loses messages silently.
//!
//! `Network` returns an error when it drops a message. A real network does not.

use raft_kernel::Message;
use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};
use test_nodes::cluster::{Post, Undelivered};

/// Drops some messages and forwards the rest.
#[derive(Debug)]
pub(crate) struct Lossy<P> {
    post: P,
    percent: u32,
    random: StdRng,
}

impl<P: Post> Lossy<P> {
    /// Drops `percent` % of the messages at random, and sends the others with `post`. The
    /// same `seed` drops the same messages.
    pub(crate) fn new(post: P, percent: u32, seed: u64) -> Self {
        Lossy {
            post,
            percent: percent.min(100),
            random: StdRng::seed_from_u64(seed),
        }
    }
}

impl<P: Post> Post for Lossy<P> {
    fn send(&mut self, message: Message) -> Result<(), Undelivered> {
        if self.random.random_ratio(self.percent, 100) {
            // The sender does not learn about the loss.
            return Ok(());
        }
        self.post.send(message)
    }
}
