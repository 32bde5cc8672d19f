//! Runs the program as a cluster of real processes.

use std::fs;
use std::io::{BufRead, BufReader};
use std::process::{Child, Command, Stdio};
use std::time::{Duration, Instant};

const DATA: &str = concat!(env!("CARGO_TARGET_TMPDIR"), "/cluster");

fn program(arguments: &str) -> Command {
    let mut command = Command::new(env!("CARGO_BIN_EXE_small"));
    command.current_dir(DATA);
    command.args(arguments.split(' ')).stdout(Stdio::piped());
    command
}

/// A running node. Dropping it kills the process, even if the test fails.
struct Node {
    process: Child,
    address: String,
}

impl Node {
    fn start(arguments: &str) -> Self {
        let mut process = program(arguments).spawn().unwrap();
        let mut lines = BufReader::new(process.stdout.as_mut().unwrap()).lines();
        // "node 1 listens on ADDRESS, in process 1234"
        let line = lines.next().expect("the node did not start").unwrap();
        let address = line.split([' ', ',']).nth(4).unwrap().to_owned();
        Node { process, address }
    }

    fn add(&self, number: u64) -> String {
        let output = program(&format!("propose {} {number}", self.address)).output();
        let output = output.unwrap();
        assert!(output.status.success(), "adding {number}: {output:?}");
        String::from_utf8(output.stdout).unwrap()
    }

    fn wait_for(&self, text: &str) {
        let deadline = Instant::now() + Duration::from_secs(20);
        loop {
            let output = program(&format!("status {}", self.address)).output();
            let status = String::from_utf8(output.unwrap().stdout).unwrap();
            if status.contains(text) {
                return;
            }
            assert!(Instant::now() < deadline, "no {text:?} in {status:?}");
            std::thread::sleep(Duration::from_millis(50));
        }
    }
}

impl Drop for Node {
    fn drop(&mut self) {
        let _ = self.process.kill();
        let _ = self.process.wait();
    }
}

#[test]
fn acknowledged_numbers_survive() {
    // Clear away the last run. On the first one, there is nothing to remove.
    let _ = fs::remove_dir_all(DATA);
    fs::create_dir_all(DATA).unwrap();
    let one = Node::start("bootstrap 127.0.0.1:0 n1");
    for number in 1..=12 {
        one.add(number);
    }
    let via = &one.address;
    let [two, three] = [2, 3].map(|id| {
        let node = Node::start(&format!("join 127.0.0.1:0 n{id} --id {id} --via {via}"));
        node.wait_for("sum 78,");
        node
    });
    two.wait_for("voters [1, 2, 3]");

    for number in 13..=22 {
        one.add(number);
    }
    drop([one, two, three]);
    let [two, three] = ["restart n2", "restart n3"].map(Node::start);
    assert_eq!(two.add(0), "the sum is 253\n");
    three.wait_for("sum 253,");
}
