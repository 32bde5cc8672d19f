//! The claims of chapter 13. `cargo exercise test 13` checks them on your own crate.
#![allow(clippy::duplicate_mod, reason = "see `routes`")]

#[allow(dead_code, unreachable_pub)]
#[path = "../src/main.rs"]
mod program;
// This lets the program say `crate::` as well as `super::`.
#[allow(unused_imports, clippy::wildcard_imports)]
use program::*;
// That import leaves out the private modules.
#[allow(dead_code)]
#[path = "../src/routes.rs"]
mod routes;

// A call such as `service::…` leads to one of these files, which has its scenario.
#[path = "../../11-persistence-shutdown/tests/checks/data.rs"]
mod data;
#[path = "checks/minority.rs"]
mod minority;
#[path = "checks/service.rs"]
mod service;

use harness::poll::blocking::{eventually, until};
use harness::{Console, free_address};
use lesson::{Result, claim};
use program::calculator::Command;
use serde::Deserialize;
use serde::de::IntoDeserializer;
use serde::de::value::{MapAccessDeserializer, MapDeserializer};
use service::{Data, address, http, same};

/// A running node. Dropping it is `kill -9`.
struct Node {
    address: String,
    clients: String,
    /// `None` for a node in this process.
    _process: Option<Console>,
}

impl Node {
    fn start(data: &Data, id: u8, join: Option<&Node>) -> Result<Node> {
        let join = join.map(|it| it.address.as_str());
        let mut command = data.node(env!("CARGO_BIN_EXE_ch13-small"), id, join);
        let listen = free_address();
        command.args(["--http=127.0.0.1:0", "--listen", &listen]);
        let mut process = Console::start(command);
        same(
            "With --listen, the address",
            address(&mut process)?,
            &*listen,
        )?;
        Ok(Node {
            address: listen,
            clients: address(&mut process)?,
            _process: Some(process),
        })
    }

    fn ask(&self, request: &str, key: Option<&str>) -> Result<(u16, String)> {
        let header = key.map(|key| format!("Idempotency-Key: {key}\r\n"));
        http(&self.clients, request, &header.unwrap_or_default(), "")
    }

    fn answers(&self, request: &str, key: Option<&str>, value: i64) -> Result {
        let what = format!("The answer to {}", describe(request, key));
        same(&what, self.ask(request, key)?, (200, value.to_string()))
    }

    fn refuses(&self, request: &str, key: Option<&str>, status: u16) -> Result {
        let what = format!("The status of {}", describe(request, key));
        same(&what, self.ask(request, key)?.0, status)
    }

    fn value_after_election(&self) -> String {
        eventually(|| match self.ask("GET /", None)? {
            (200, value) => Result::<_>::Ok(value),
            (_, why) => Err(why.into()),
        })
    }
}

fn describe(request: &str, key: Option<&str>) -> String {
    match key {
        Some(key) => format!("`{request}` with the key {key:?}"),
        None => format!("`{request}` without a key"),
    }
}

/// Goes through serde, so that `Add { number }` and `Add(number)` both pass.
fn add_one() -> Command {
    fn add(fields: impl IntoDeserializer<'static>) -> Option<Command> {
        let variant = MapDeserializer::new([("Add", fields)].into_iter());
        Command::deserialize(MapAccessDeserializer::new(variant)).ok()
    }
    let command = add(vec![1]).or_else(|| add(1));
    command.expect("`Command` should have a variant `Add` with one number")
}

#[test]
fn every_node_adds_subtracts_and_reads() {
    claim("13a Requests", || {
        let data = Data::new()?;
        let first = Node::start(&data, 1, None)?;
        let second = Node::start(&data, 2, Some(&first))?;
        first.answers("POST /add/5", None, 5)?;
        second.answers("POST /add/5", None, 10)?;
        first.answers("POST /subtract/13", None, -3)?;
        first.refuses("POST /add/five", None, 400)?;
        second.answers("GET /", None, -3)
    });
}

#[test]
fn a_result_that_does_not_fit_changes_nothing() {
    claim("13a An error is a result", || {
        let data = Data::new()?;
        let node = Node::start(&data, 1, None)?;
        node.answers("POST /add/5", None, 5)?;
        node.refuses(&format!("POST /add/{}", i64::MAX), None, 409)?;
        node.refuses(&format!("POST /subtract/{}", i64::MIN), None, 409)?;
        node.answers("GET /", None, 5)
    });
}

#[test]
fn a_retry_with_a_key_counts_once_even_if_the_leader_is_killed() {
    claim("13a A key makes a retry safe", || {
        let data = Data::new()?;
        let first = Node::start(&data, 1, None)?;
        let second = Node::start(&data, 2, Some(&first))?;
        let third = Node::start(&data, 3, Some(&first))?;
        first.answers("POST /add/5", Some("a"), 5)?;
        first.answers("POST /subtract/3", Some("b"), 2)?;
        drop(first);
        second.value_after_election();
        second.answers("POST /add/5", Some("a"), 5)?;
        third.answers("POST /subtract/3", Some("b"), 2)?;
        third.refuses("POST /add/6", Some("a"), 422)?;
        third.refuses("POST /add/6", Some(""), 400)?;
        second.answers("GET /", None, 2)
    });
}

#[test]
fn a_node_without_a_majority_says_only_what_it_knows() {
    claim("13a When there is no answer", || {
        let data = Data::new()?;
        let runtime = tokio::runtime::Runtime::new()?;
        let listener = runtime.block_on(tokio::net::TcpListener::bind("127.0.0.1:0"))?;
        let command = || raft_node::once::Keyed::new(add_one(), None);
        let alone = runtime.block_on(minority::leader(&data, command))?;
        let node = Node {
            address: alone.address().to_owned(),
            clients: listener.local_addr()?.to_string(),
            _process: None,
        };
        runtime.spawn(axum::serve(listener, routes::routes(alone.clone())).into_future());
        let status = || runtime.block_on(alone.status()).expect("the node runs");

        let before = status().last;
        let (answer, _) = node.ask("POST /add/5", None)?;
        // On a busy machine, the leader may step down before the write arrives.
        let expected = if status().last > before { 504 } else { 503 };
        same(
            "The status of a write that cannot be committed",
            answer,
            expected,
        )?;
        node.refuses("GET /", None, 503)?;
        until("the leader to step down", || {
            status().leader.is_none().then_some(())
        });
        node.refuses("POST /add/1", None, 503)?;
        node.refuses("POST /add/1", Some("a"), 504)?;
        runtime.block_on(alone.stop());
        Ok(())
    });
}

#[test]
fn a_restarted_node_reaches_the_same_value() {
    claim("13a The same result on every node", || {
        let data = Data::new()?;
        Node::start(&data, 1, None)?.answers("POST /add/10", None, 10)?;
        let node = Node::start(&data, 1, None)?;
        same(
            "After a restart, the value",
            node.value_after_election(),
            "10",
        )
    });
}

#[test]
fn a_node_that_restarts_without_a_majority_answers_503() {
    claim("13a A node", || {
        let data = Data::new()?;
        let first = Node::start(&data, 1, None)?;
        let second = Node::start(&data, 2, Some(&first))?;
        drop((first, second));

        // Without a leader, the node does not print its addresses.
        let clients = free_address();
        let mut command = data.node(env!("CARGO_BIN_EXE_ch13-small"), 2, None);
        command.args(["--http", &clients, "--listen", &free_address()]);
        let _alone = Console::start(command);
        let (status, _) = eventually(|| http(&clients, "GET /", "", ""));
        same("After a restart, the status of `GET /`", status, 503)
    });
}
