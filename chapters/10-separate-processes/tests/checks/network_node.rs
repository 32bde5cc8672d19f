//! The node from sitting 10c to chapter 12, without its network. The chapter's test provides `Home`, the
//! place where the node keeps its data, and `member`.

use std::net::SocketAddr;
use std::rc::Rc;

use lesson::processes::sum_in;
use lesson::{
    Cluster, MemoryStorage, Message, NodeId, Probe, Result, Subject, claim, ensure, violation,
};

pub(crate) use crate::member;
use crate::program::node::Node;
pub(crate) use crate::program::protocol::Frame;
use crate::program::protocol::Request;
use crate::{Home, transport};

pub(crate) struct Tested {
    pub(crate) node: Node,
    pub(crate) home: Home,
}

pub(crate) fn address(id: NodeId) -> SocketAddr {
    ([127, 0, 0, 1], u16::try_from(id).unwrap()).into()
}

pub(crate) fn frame(message: Message) -> Frame {
    Frame::Raft(address(message.from), message)
}

pub(crate) fn message(frame: Frame) -> Option<Message> {
    let Frame::Raft(sender, message) = frame else {
        return None;
    };
    if sender != address(message.from) {
        violation(
            "10c A return address",
            "A frame must carry the address of its sender.",
        );
    }
    Some(message)
}

/// Checks what all other claims rely on, so that they do not blame their own sections.
pub(crate) fn prerequisites() {
    lesson::given(transport::format);
    lesson::given(addresses);
}

fn addresses() {
    claim("10c Addresses in the log", || {
        let mut cluster = Cluster::<Tested>::new(1)?;
        cluster.start(2)?;
        cluster.act(1, |node| node.add_voter(2))?;
        if !cluster.status(1).config.voters.contains(2) {
            violation(
                "10c Who may join",
                "A new node asks to join, but does not become a voter.",
            );
        }
        let first = cluster.deliver_until(|_| true)?.ok_or(
            "The leader sends nothing to a new member. Does `apply` record the member, and does \
             `address_of` look it up?",
        )?;
        cluster.act(2, |node| node.step(first))?;
        if cluster.deliver_until(|it| it.from == 2)?.is_none() {
            violation(
                "10c A return address",
                "A node with an empty log does not answer the leader. Does it remember its senders?",
            );
        }
        let mut cluster = Cluster::<Tested>::new(3)?;
        cluster.isolated = vec![1];
        ensure!(
            cluster.elect(2).is_ok(),
            "Nodes 2 and 3 do not find each other."
        );
        Ok(())
    });
}

impl Subject for Tested {
    fn new(id: NodeId) -> Result<Self> {
        Home::start(member(id))
    }

    fn bootstrap(&mut self) -> Result {
        self.node.bootstrap()
    }

    fn tick(&mut self) -> Result {
        self.node.tick()
    }

    fn step(&mut self, message: Message) -> Result {
        self.node.step(member(message.from).address, message)
    }

    fn step_with_full_queues(&mut self, message: Message) -> Result {
        self.step(message)?;
        lesson_tokio::with_full_queues(|| self.settle())
    }

    fn settle(&mut self) -> Result {
        lesson_tokio::without_running_tasks(|| self.node.settle())
    }

    fn propose(&mut self, number: u8) -> Result {
        self.add(number.into())
    }

    fn add_voter(&mut self, id: NodeId) -> Result {
        self.request(Request::Join(member(id))).map(drop)
    }

    fn state(&mut self) -> Result<String> {
        Ok(format!("sum {}", sum_in(&self.status())?))
    }

    fn outbox(&self) -> Probe<Vec<Message>> {
        Rc::new(|| lesson_tokio::take_sent().filter_map(message).collect())
    }

    fn disk(&self) -> Option<Probe<Result<MemoryStorage>>> {
        self.home.probe()
    }
}
