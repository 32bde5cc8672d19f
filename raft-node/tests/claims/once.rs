//! Commands with a key are applied once, as long as the key is remembered.

use std::ops::Range;
use std::time::Duration;

use proptest::prelude::*;
use raft_node::once::{InvalidKey, Key, KeyError, Keyed, MAX_BYTES, MAX_KEY, MAX_KEYS, Once};
use raft_node::{Error, Machine, Node, StateMachine};
use serde::{Deserialize, Serialize};
use tokio::time::timeout;

use crate::nodes::{List, Site, until, within};

/// Answers each command with a string of the requested length that starts with the command count.
#[derive(Default, Serialize, Deserialize)]
struct Texts(u64);

impl StateMachine for Texts {
    type Command = usize;
    type Output = String;

    fn apply(&mut self, length: usize) -> String {
        self.0 += 1;
        text(self.0, length)
    }
}

fn text(number: u64, length: usize) -> String {
    let mut text = number.to_string();
    text += &" ".repeat(length.saturating_sub(text.len()));
    text
}

fn key(name: &impl ToString) -> Key {
    Key::new(name.to_string()).expect("the key is short")
}

/// Returns the state machine as restored from its own snapshot.
fn restarted<M: Machine>(machine: &M) -> M {
    let mut snapshot = Vec::new();
    let image = machine.image().expect("writing to memory succeeds");
    image(&mut snapshot).expect("writing to memory succeeds");
    let mut rest = &snapshot[..];
    let restored = M::restore(&mut rest).expect("the snapshot is valid");
    assert!(rest.is_empty(), "everything is read");
    restored
}

/// The documented behaviour of [`Once`], written as simply as possible.
#[derive(Default)]
struct Model {
    applied: u64,
    /// Keys, commands and outputs, oldest first.
    known: Vec<(u8, usize, String)>,
}

impl Model {
    fn apply(&mut self, length: usize, key: Option<u8>) -> Result<String, KeyError> {
        let known = self.known.iter().find(|(known, ..)| Some(*known) == key);
        if let Some((_, command, output)) = known {
            return match output {
                _ if *command != length => Err(KeyError::Reused),
                output if output.len() + 8 > 1 << 20 => Err(KeyError::OutputLost),
                output => Ok(output.clone()),
            };
        }
        self.applied += 1;
        let output = text(self.applied, length);
        if let Some(key) = key {
            self.known.push((key, length, output.clone()));
            while self.size() > MAX_BYTES {
                self.known.remove(0);
            }
        }
        Ok(output)
    }

    fn size(&self) -> usize {
        let sizes = self.known.iter().map(|(key, _, output)| {
            let output = output.len() + 8;
            key.to_string().len() + if output > 1 << 20 { 0 } else { output }
        });
        sizes.sum()
    }
}

/// A command, its key, and whether one of the nodes restarts from a snapshot after it.
type Step = (usize, Option<u8>, bool);

/// Applies the commands on two nodes, and compares their outputs with the model.
fn compare(steps: &[Step]) {
    let (mut one, mut other) = (Once::<Texts>::new(), Once::<Texts>::new());
    let mut model = Model::default();
    for (place, &(length, number, restarts)) in steps.iter().enumerate() {
        let keyed = Keyed::new(length, number.map(|number| key(&number)));
        let output = one.apply(keyed.clone());
        // Not `assert_eq`, because an output can be a megabyte long.
        assert!(output == model.apply(length, number), "command {place}");
        assert!(
            output == other.apply(keyed),
            "command {place}, after a restart"
        );
        if restarts {
            other = restarted(&other);
        }
    }
    assert_eq!(one.machine().0, model.applied);
}

proptest! {
    #![proptest_config(ProptestConfig { failure_persistence: None, ..ProptestConfig::default() })]

    #[test]
    fn a_command_with_a_known_key_is_applied_once_even_after_snapshots(
        steps in prop::collection::vec(
            (1..4_usize, prop::option::weighted(0.8, 0..8_u8), any::<bool>()),
            0..40,
        ),
    ) {
        compare(&steps);
    }
}

#[test]
fn the_oldest_outputs_are_forgotten_beyond_the_limit_in_bytes() {
    const LARGEST: usize = (1 << 20) - 8;
    let larger = (LARGEST + 1, Some(100), true);
    let all = (0..40).map(|number| (LARGEST, Some(number), number == 35));
    let again = (0..40).rev().map(|number| (LARGEST, Some(number), false));
    let steps: Vec<Step> = [larger, larger]
        .into_iter()
        .chain(all)
        .chain(again)
        .collect();
    compare(&steps);
}

#[test]
fn the_oldest_key_is_forgotten_beyond_the_limit() {
    let mut texts = Once::<Texts>::new();
    let mut ask = |number: usize| {
        let output = texts.apply(Keyed::new(1, Some(key(&number))));
        output
            .expect("the key matches the command")
            .trim()
            .to_owned()
    };
    for number in 1..=MAX_KEYS {
        ask(number);
    }
    assert_eq!(ask(1), "1", "the last {MAX_KEYS} keys are remembered");
    ask(MAX_KEYS + 1);
    assert_eq!(ask(2), "2");
    assert_eq!(
        ask(1),
        (MAX_KEYS + 2).to_string(),
        "the first command is applied again"
    );
}

#[test]
fn a_key_has_a_limited_length() {
    assert_eq!(Key::new(""), Err(InvalidKey));
    assert!(Key::new("k".repeat(MAX_KEY)).is_ok());
    assert_eq!(Key::new("k".repeat(MAX_KEY + 1)), Err(InvalidKey));
}

#[test]
fn a_snapshot_without_keys_is_refused() {
    let mut plain = List(vec![1, 2, 3]);
    StateMachine::apply(&mut plain, 4);
    let mut snapshot = Vec::new();
    let image = plain.image().expect("writing to memory succeeds");
    image(&mut snapshot).expect("writing to memory succeeds");
    assert!(Once::<List>::restore(&mut &snapshot[..]).is_err());
}

/// Clients retry each request on another node, while leaders change and nodes restart.
#[tokio::test(flavor = "multi_thread")]
async fn a_retried_request_is_applied_once_whichever_node_gets_it() {
    const CLIENTS: u64 = 3;
    const REQUESTS: u64 = 20;
    let site = Site::new();
    let start = async |name: &str, member: Option<&str>| {
        let mut node = site
            .node_with::<Once<List>>(name)
            .snapshots(25, u64::MAX, 5);
        if let Some(member) = member {
            node = node.join(member);
        }
        node.start().await.expect("the node starts")
    };
    let one = start("one", None).await;
    let two = start("two", Some(one.address())).await;
    let three = start("three", Some(one.address())).await;
    let mut nodes = [one, two, three];
    until(&nodes[0], |status| status.voters.len() == 3).await;

    let clients: Vec<_> = (0..CLIENTS)
        .map(|client| client * REQUESTS..(client + 1) * REQUESTS)
        .map(|numbers| tokio::spawn(send(nodes.clone(), numbers)))
        .collect();
    for next in [1, 2, 0, 1] {
        // This may fail, for example if the next leader is behind.
        let _ = nodes[0].lead(nodes[next].id()).await;
    }
    let mut places = Vec::new();
    for client in clients {
        places.extend(client.await.expect("no panic"));
    }

    for (node, name) in nodes.iter_mut().zip(["one", "two", "three"]) {
        node.stop().await;
        *node = start(name, None).await;
    }
    let read = || nodes[0].read(|once| once.machine().0.clone());
    let list = within(Duration::from_secs(20), read).await;
    assert_eq!(
        list.len() as u64,
        CLIENTS * REQUESTS,
        "each request counts once"
    );
    for (number, place) in places {
        let index = usize::try_from(place).expect("the number is small") - 1;
        assert_eq!(
            list[index], number,
            "the client got the output of its command"
        );
        if number % 10 == 0 {
            assert_eq!(request(&nodes, number).await, place, "even after a restart");
        }
    }
}

/// Sends requests, and returns each number paired with its answer.
async fn send(nodes: [Node<Once<List>>; 3], numbers: Range<u64>) -> Vec<(u64, u64)> {
    let mut places = Vec::new();
    for number in numbers {
        places.push((number, request(&nodes, number).await));
    }
    places
}

/// Retries a request on each node in turn until one answers.
async fn request(nodes: &[Node<Once<List>>; 3], number: u64) -> u64 {
    let first = usize::try_from(number % 3).expect("the number is small");
    let mut nodes = nodes.iter().cycle().skip(first);
    // The first attempts time out quickly, so that some of them are applied without an answer.
    let mut limit = Duration::from_micros(500);
    loop {
        let node = nodes.next().expect("the cycle has no end");
        let keyed = Keyed::new(number, Some(key(&number)));
        match timeout(limit, node.propose(keyed)).await {
            Ok(Ok(place)) => return place.expect("the key matches the command"),
            Err(_) | Ok(Err(Error::NotDone(_) | Error::Unknown(_))) => limit *= 2,
        }
    }
}
