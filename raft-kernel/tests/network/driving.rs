//! Drives each node's loop, one step at a time or until there is nothing left to do.

use raft_kernel::{Message, NodeId};

use super::Network;

impl Network {
    /// Checks Raft's guarantees after the node has received an input.
    pub(super) fn observe(&mut self, id: NodeId) {
        if let Some(server) = self.servers.get(&id) {
            self.observer.saw(server);
        }
    }

    fn send(&mut self, id: NodeId, messages: Vec<Message>) {
        let server = self.servers.get(&id).expect("the server exists");
        for message in &messages {
            self.observer.saw_sent(server, message);
        }
        self.wire.extend(messages);
        self.observe(id);
    }

    /// Processes the node's next `Ready`. Returns `false` if there was none.
    pub(crate) fn turn(&mut self, id: NodeId) -> bool {
        let server = self.servers.get_mut(&id).expect("a server of the test");
        let Some(messages) = server.turn(&mut self.observer) else {
            return false;
        };
        self.send(id, messages);
        true
    }

    /// Completes the oldest write of an asynchronous node, without acknowledging it.
    pub(crate) fn write_oldest(&mut self, id: NodeId) -> bool {
        let Some(messages) = self.server(id).write_oldest() else {
            return false;
        };
        self.send(id, messages);
        true
    }

    pub(crate) fn acknowledge_oldest(&mut self, id: NodeId) -> bool {
        let done = self.server(id).acknowledge_oldest().is_some();
        self.observe(id);
        done
    }

    pub(crate) fn apply_oldest(&mut self, id: NodeId) -> bool {
        let server = self.servers.get_mut(&id).expect("a server of the test");
        let done = server.apply_oldest(&mut self.observer).is_some();
        self.observe(id);
        done
    }

    /// Delivers or drops the oldest message. Returns `false` if there was none.
    pub(crate) fn deliver_oldest(&mut self) -> bool {
        let Some(message) = self.wire.pop_front() else {
            return false;
        };
        if self.is_lost(&message) {
            self.lose(message);
        } else {
            self.deliver(message);
        }
        true
    }

    /// Processes all of a node's work, except for writes and entries that the test holds back.
    pub(crate) fn work(&mut self, id: NodeId) -> bool {
        let mut worked = false;
        while self.work_once(id) {
            worked = true;
        }
        worked
    }

    fn work_once(&mut self, id: NodeId) -> bool {
        let server = self.server(id);
        let (writes, applies) = (!server.holds_appends, !server.holds_applies);
        self.turn(id)
            || (writes && self.write_oldest(id))
            || (writes && self.acknowledge_oldest(id))
            || (applies && self.apply_oldest(id))
    }

    /// Processes all nodes and messages until there is nothing left to do.
    pub(crate) fn settle(&mut self) {
        const ENOUGH: usize = 100_000;
        for _ in 0..ENOUGH {
            let mut worked = false;
            for id in self.ids() {
                worked |= self.work(id);
            }
            if !self.deliver_oldest() && !worked {
                return;
            }
        }
        panic!("the cluster still has work after {ENOUGH} rounds");
    }

    /// Delivers a message, lets only its recipient process it, and returns the messages that this
    /// node sends.
    pub(crate) fn hear(&mut self, message: Message) -> Vec<Message> {
        let to = message.to;
        self.deliver(message);
        self.answers(to)
    }

    /// Lets a node do all its work, and returns the messages that it sends.
    pub(crate) fn answers(&mut self, id: NodeId) -> Vec<Message> {
        self.work(id);
        self.wire.drain(..).collect()
    }
}
