//! The claims of sitting 16a, which also hold for the finished detector.

use std::collections::BTreeSet;
use std::fmt::Debug;

use lesson::{Result, claim, ensure};

use crate::PROGRAM;
use crate::program::detector::{Detector, PERIOD};
use crate::program::network::Network;
use crate::program::rumour::State::{self, Alive, Gone};
use crate::program::rumour::{Body, Check, Message, NodeId, Rumour};

#[allow(clippy::needless_pass_by_value)]
pub(crate) fn same<A: PartialEq<E> + Debug, E: Debug>(
    what: &str,
    actual: A,
    expected: E,
) -> Result {
    ensure!(
        actual == expected,
        "{what} should be {expected:?}, not {actual:?}."
    );
    Ok(())
}

fn gone_rumour(node: NodeId) -> Rumour {
    let mut rumour = Rumour::alive(node);
    rumour.state = Gone;
    rumour
}

/// Node 1 of six.
pub(crate) fn first_node() -> Detector {
    Detector::new(1, &[2, 3, 4, 5, 6], 1)
}

/// Delivers a message from node 2 to node 1.
pub(crate) fn deliver(node: &mut Detector, body: Body, rumours: &[Rumour]) -> Option<Message> {
    let (from, to, rumours) = (2, 1, rumours.to_vec());
    node.step(&Message {
        from,
        to,
        body,
        rumours,
    })
}

pub(crate) fn check(origin: NodeId, target: NodeId) -> Check {
    Check { origin, target }
}

/// Pings node 1 with these rumours, and returns those in its answer.
pub(crate) fn tell(node: &mut Detector, rumours: &[Rumour]) -> Result<Vec<Rumour>> {
    let answer = deliver(node, Body::Ping(check(2, 1)), rumours);
    Ok(answer.ok_or("A ping gets no answer.")?.rumours)
}

/// Lets time pass while every ping of node 1 is answered. Returns the receivers of its messages.
pub(crate) fn answered(node: &mut Detector, periods: u64) -> Vec<NodeId> {
    let mut receivers = Vec::new();
    for _ in 0..periods * PERIOD {
        for message in node.tick() {
            receivers.push(message.to);
            deliver(node, Body::Ack(check(1, message.to)), &[]);
        }
    }
    receivers
}

/// The nodes that `node` believes to be in `state`.
pub(crate) fn believed(node: &Detector, state: State) -> Vec<NodeId> {
    let rumours = node.view().filter(|rumour| rumour.state == state);
    rumours.map(|rumour| rumour.node).collect()
}

#[test]
fn a_node_pings_one_other_per_period_in_a_shuffled_order() {
    claim("16a Pings", || {
        let mut node = first_node();
        let orders: BTreeSet<_> = (0..5).map(|_| answered(&mut node, 5)).collect();
        for mut order in orders.clone() {
            order.sort_unstable();
            same(
                "The nodes that node 1 pings in five periods",
                order,
                [2, 3, 4, 5, 6],
            )?;
        }
        ensure!(orders.len() > 1, "Every round has the same order.");
        let gone = if answered(&mut node, 1) == [6] { 5 } else { 6 };
        tell(&mut node, &[gone_rumour(gone)])?;
        ensure!(
            !answered(&mut node, 200).contains(&gone),
            "A node that is gone still gets pings."
        );
        Ok(())
    });
}

#[test]
fn a_node_sends_two_messages_per_period_at_any_size() {
    claim("16a Pings", || {
        for size in [2, 6, 200] {
            let (mut network, mut sent) = (Network::new(size, 1), 0);
            for _ in 0..5 * PERIOD {
                network.tick();
                sent += network.in_flight.len() as u64;
            }
            let what = format!("The number of messages from {size} nodes in five periods");
            same(&what, sent, 2 * 5 * size)?;
        }
        Ok(())
    });
}

#[test]
fn only_the_target_can_answer_a_ping() {
    claim("16a Pings", || {
        let mut node = first_node();
        let answer = deliver(&mut node, Body::Ping(check(2, 3)), &[]);
        same(
            "The answer to a ping that is meant for another node",
            answer,
            None,
        )?;
        let target = node.tick().pop().ok_or("The first tick sends no ping.")?.to;
        deliver(&mut node, Body::Ack(check(1, 9)), &[]);
        for _ in 0..PERIOD {
            node.tick();
        }
        ensure!(
            !believed(&node, Alive).contains(&target),
            "Node {target} has not answered its ping, but still counts as alive."
        );
        PROGRAM.prints(&["crash"], &["......", "100", ".....x"])
    });
}

#[test]
fn a_node_passes_on_what_it_finds_out() {
    claim("16a Rumours", || {
        let mut node = first_node();
        node.tick();
        for _ in 0..PERIOD {
            node.tick();
        }
        let news = node.view().find(|it| it.state != Alive);
        let news = news.ok_or("An unanswered ping changes no belief.")?;
        // A rumour about the receiver would be included anyway.
        let from = if news.node == 2 { 3 } else { 2 };
        let answer = node.step(&Message {
            from,
            to: 1,
            body: Body::Ping(check(from, 1)),
            rumours: Vec::new(),
        });
        ensure!(
            answer.is_some_and(|it| it.rumours.contains(&news)),
            "Node 1 keeps {news:?} to itself."
        );
        Ok(())
    });
}

#[test]
fn a_node_repeats_news_for_a_while_and_ignores_old_rumours() {
    claim("16a Rumours", || {
        let (mut node, news) = (first_node(), gone_rumour(3));
        let mut repeats = 0;
        for _ in 0..20 {
            repeats += u32::from(tell(&mut node, &[news])?.contains(&news));
        }
        same(
            "With six nodes, the number of messages that repeat a rumour",
            repeats,
            6,
        )?;
        same(
            "Without news, the rumours from node 1 to node 2",
            tell(&mut node, &[Rumour::alive(3)])?,
            [Rumour::alive(1), Rumour::alive(2)],
        )
    });
}
