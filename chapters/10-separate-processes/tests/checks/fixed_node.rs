//! The node of sittings 10a and 10b, whose peers have fixed addresses. The sitting's test provides
//! what differs between the two.

use std::net::SocketAddr;
use std::rc::Rc;

use lesson::processes::{Node as Process, sum_in};
use lesson::{Cluster, Message, NodeId, Probe, Result, Subject, claim};

use crate::program::node::Node;
pub(crate) use crate::{Frame, frame, message};
use crate::{PROGRAM, transport};

pub(crate) struct Tested {
    pub(crate) node: Node,
}

pub(crate) fn address(id: NodeId) -> SocketAddr {
    ([127, 0, 0, 1], u16::try_from(id).unwrap()).into()
}

/// Checks what all other claims rely on, so that they do not blame their own sections.
pub(crate) fn prerequisites() {
    lesson::given(|| {
        transport::format();
        claim("10a A connection for each peer", || {
            Cluster::<Tested>::new(2).map(drop)
        });
    });
}

/// Starts three processes, on other ports than the reader's own cluster.
pub(crate) fn processes() -> Vec<Process> {
    let all = [(); 3].map(|()| harness::free_address());
    let start =
        |(id, own): (_, &String)| PROGRAM.start_at(own, &["node", id, &all[0], &all[1], &all[2]]);
    ["1", "2", "3"].into_iter().zip(&all).map(start).collect()
}

impl Subject for Tested {
    fn new(id: NodeId) -> Result<Self> {
        let node = Node::new(id, (1..=5).map(|id| (id, address(id))).collect())?;
        Ok(Tested { node })
    }

    fn bootstrap(&mut self) -> Result {
        self.node.bootstrap(&[1])
    }

    fn tick(&mut self) -> Result {
        self.node.tick()
    }

    fn step(&mut self, message: Message) -> Result {
        self.node.step(message)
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
        self.node.add_voter(id).map(drop)
    }

    fn state(&mut self) -> Result<String> {
        Ok(format!("sum {}", sum_in(&self.status())?))
    }

    fn outbox(&self) -> Probe<Vec<Message>> {
        Rc::new(|| lesson_tokio::take_sent().filter_map(message).collect())
    }
}
