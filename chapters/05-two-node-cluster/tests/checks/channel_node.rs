//! The node of chapters 05 to 09, which sends through channels. The chapter's test provides
//! `command`, which encodes a number, `describe`, which shows a state, and `settle`.

use std::rc::Rc;

use crossbeam_channel::Receiver;
use lesson::{Cluster, Message, MessageBody, NodeId, Probe, Result, Subject, claim, ensure};

use crate::program::node::Node;
use crate::program::peers::Peers;
use crate::program::state::State;

/// A node, and the inboxes to which it sends.
pub(crate) struct Tested(pub(crate) Node, Vec<Receiver<Message>>);

impl Subject for Tested {
    fn new(id: NodeId) -> Result<Self> {
        let (peers, inboxes) = Peers::new(4);
        Ok(Tested(Node::new(id, peers)?, inboxes))
    }

    fn bootstrap(&mut self) -> Result {
        self.0.bootstrap(&[1])
    }

    fn tick(&mut self) -> Result {
        self.0.tick()
    }

    fn step(&mut self, message: Message) -> Result {
        self.0.step(message)
    }

    fn step_with_full_queues(&mut self, message: Message) -> Result {
        self.1.clear();
        self.step(message)
    }

    fn settle(&mut self) -> Result {
        crate::settle(&mut self.0)
    }

    fn propose(&mut self, number: u8) -> Result {
        self.0.propose(&crate::command(number)).map(drop)
    }

    fn add_voter(&mut self, id: NodeId) -> Result {
        self.0.add_voter(id).map(drop)
    }

    fn state(&mut self) -> Result<String> {
        Ok(crate::describe(self.0.state()))
    }

    fn state_after(numbers: &[u8]) -> Result<String> {
        let mut state = State::default();
        for &number in numbers {
            state.add(&crate::command(number))?;
        }
        Ok(crate::describe(&state))
    }

    fn outbox(&self) -> Probe<Vec<Message>> {
        let inboxes = self.1.clone();
        Rc::new(move || inboxes.iter().flat_map(Receiver::try_iter).collect())
    }
}

/// Checks that the program prints these numbers in a row at least `times` times, in any wording.
pub(crate) fn prints_numbers(arguments: &[&str], numbers: &[u64], times: usize) -> Result {
    let output = crate::PROGRAM.output(arguments)?;
    let words = output.split(|it: char| !it.is_ascii_digit());
    let printed: Vec<u64> = words.filter_map(|it| it.parse().ok()).collect();
    let matches = printed.windows(numbers.len()).filter(|it| *it == numbers);
    ensure!(
        matches.count() >= times,
        "The output should show a node with {numbers:?} at least {times} times, but it is:\n{output}"
    );
    Ok(())
}

/// A message that cannot be queued is dropped.
pub(crate) fn full_inboxes() {
    claim("05a Send", || {
        let (peers, inboxes) = Peers::new(2);
        let capacity = inboxes[1].capacity().ok_or("An inbox has no limit.")?;
        let (done, result) = crossbeam_channel::bounded(1);
        std::thread::spawn(move || {
            let message = Message {
                from: 1,
                to: 2,
                term: 1,
                body: MessageBody::TimeoutNow,
            };
            done.send(
                (0..=capacity)
                    .filter(|_| peers.send(message.clone()))
                    .count(),
            )
        });
        let queued = result
            .recv_timeout(harness::TIMEOUT)
            .map_err(|_| "`send` waits for room in a full inbox.")?;
        ensure!(
            inboxes[1].is_full(),
            "Messages for node 2 do not arrive in its inbox."
        );
        ensure!(
            queued == capacity,
            "`send` must return whether it has queued the message."
        );
        Ok(())
    });
}

/// A follower does not forward proposals.
pub(crate) fn forwarding() {
    claim("05b What becomes of a proposal", || {
        let result = Cluster::<Tested>::new(2)?.node(2).propose(1);
        ensure!(
            result.is_err(),
            "A follower accepts a proposal. Is forwarding turned off?"
        );
        Ok(())
    });
}
