//! Collects the messages of a node, so that a test can deliver them.

use raft_kernel::Message;
use test_nodes::cluster::{Post, Undelivered};

#[derive(Default)]
pub(crate) struct Outbox(pub(crate) Vec<Message>);

impl Post for Outbox {
    fn send(&mut self, message: Message) -> Result<(), Undelivered> {
        self.0.push(message);
        Ok(())
    }
}
