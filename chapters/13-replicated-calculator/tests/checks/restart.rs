//! This is not among the reader's checks, because a crate from an earlier release would fail it.

#[path = "../../../11-persistence-shutdown/tests/checks/data.rs"]
mod data;
mod service;

use harness::poll::blocking::eventually;
use harness::{Console, free_address};
use service::{Data, address, http, same};

#[test]
fn a_node_that_restarts_without_a_majority_answers_503() -> lesson::Result {
    let data = Data::new()?;
    let start = |id, join, clients: &str| {
        let mut command = data.node(env!("CARGO_BIN_EXE_ch13-small"), id, join);
        command.args(["--http", clients, "--listen", &free_address()]);
        Console::start(command)
    };
    let mut first = start(1, None, "127.0.0.1:0");
    let member = address(&mut first)?;
    let mut second = start(2, Some(&member), "127.0.0.1:0");
    address(&mut second)?;
    drop((first, second));

    let clients = free_address();
    let _alone = start(2, None, &clients);
    let (status, _) = eventually(|| http(&clients, "GET /", "", ""));
    same("The status", status, 503)
}
