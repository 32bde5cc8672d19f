//! The demo's options, prompt, exit codes and wire format.

#[path = "../support/process.rs"]
#[allow(dead_code, reason = "the demos of chapters 11 and 12 use the rest")]
mod process;

mod command_line;
mod hostile;
mod joining;
mod processes;

use std::process::Command;

use process::Node;

harness::the_demo_names_the_pages_program!();

/// Builds a command that runs this chapter's program with these arguments.
fn program(arguments: &[&str]) -> Command {
    let mut command = Command::new(env!("CARGO_BIN_EXE_ch10-separate-processes"));
    command
        .env("NO_DEMO_NOTICE", "1")
        .args(arguments)
        .env_remove("RUST_LOG");
    command
}

/// Starts a node of this chapter's program, and returns it with its address.
fn listening(arguments: &[&str]) -> (Node, String) {
    let mut command = program(arguments);
    command.env("RUST_LOG", "info");
    let mut node = Node::start(command);
    let address = node.address();
    (node, address)
}
