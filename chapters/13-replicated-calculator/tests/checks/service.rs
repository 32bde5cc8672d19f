//! Runs and queries the services of chapters 13 to 17.
#![allow(dead_code, reason = "each chapter needs only a part")]

use std::fmt::Debug;
use std::io::{self, Write};
use std::net::TcpStream;
use std::process::Command;

use harness::{Console, TIMEOUT};
use lesson::{Result, ensure};

pub(crate) use crate::data::Data;

/// Compares two values. `what` is the subject of the sentence that reports a difference.
#[allow(clippy::needless_pass_by_value, reason = "most are temporary values")]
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

impl Data {
    /// The command for node `id`, which joins the node at the address `join`.
    pub(crate) fn node(&self, program: &str, id: u8, join: Option<&str>) -> Command {
        let mut command = Command::new(program);
        command.arg(self.0.join(id.to_string()));
        command.args(join.map(|member| format!("--join={member}")));
        command
    }
}

/// Waits for a line such as `node 1 at ADDRESS`, and returns the address.
pub(crate) fn address(node: &mut Console) -> Result<String> {
    while let Some(line) = node.next_line() {
        if let Some(at) = line.find("127.0.0.1:") {
            return Ok(line[at..].trim().to_owned());
        }
    }
    node.ended();
    Err(format!("A node ends before it prints its address:\n{}", node.log()).into())
}

/// Sends a request such as `GET /`, and returns the status and the body. Each header ends in CRLF.
pub(crate) fn http(
    address: &str,
    request: &str,
    headers: &str,
    body: &str,
) -> Result<(u16, String)> {
    let exchange = || {
        let mut stream = TcpStream::connect(address)?;
        stream.set_read_timeout(Some(TIMEOUT))?;
        let length = body.len();
        let text = format!(
            "{request} HTTP/1.0\r\nHost: {address}\r\n{headers}Content-Length: {length}\r\n\r\n{body}"
        );
        stream.write_all(text.as_bytes())?;
        io::read_to_string(stream)
    };
    let response = exchange().map_err(|error| format!("`{request}` fails: {error}"))?;
    let unanswered = || format!("`{request}` gets no answer.");
    let (head, body) = response.split_once("\r\n\r\n").ok_or_else(unanswered)?;
    let status = head.split(' ').nth(1).ok_or_else(unanswered)?;
    Ok((status.parse()?, body.trim().to_owned()))
}
