//! Sittings 10c and 10d: nodes that keep everything in memory.

use harness::free_address;
use lesson::processes::Node as Process;
use lesson::{MemoryStorage, Probe, Result, claim, ensure, violation};

use crate::network_node::Tested;
use crate::program::node::Node;
use crate::program::protocol::Member;
use crate::{PROGRAM, clients, transport};

pub(crate) struct Home;

impl Home {
    pub(crate) fn start(member: Member) -> Result<Tested> {
        Ok(Tested {
            node: Node::new(member)?,
            home: Home,
        })
    }

    #[allow(clippy::unused_self, reason = "later chapters have a disk")]
    pub(crate) fn probe(&self) -> Option<Probe<Result<MemoryStorage>>> {
        None
    }
}

/// Three processes keep the sum when the first is killed. Returns its address, and the survivors.
pub(crate) fn failover() -> (String, [Process; 2]) {
    // These name the cause of a mistake that the processes would show only as a timeout.
    lesson::given(transport::all);
    lesson::given(clients::all);
    let mut result = None;
    claim("10c Joining", || {
        let one = PROGRAM.start(&["bootstrap", &free_address()]);
        let two = PROGRAM.join(&["join", "127.0.0.1:0", "--id", "2", "--via", &one.address]);
        if two.address.ends_with(":0") {
            let why = "After listening on port 0, a node must announce the port that it got.";
            violation("10c Two ways to start", why);
        }
        let three = PROGRAM.join(&["join", &free_address(), "--id", "3", "--via", &two.address]);
        let sum = PROGRAM.sum_after(&three, 5);
        PROGRAM.until(&two, "1, 2, 3");
        PROGRAM.until(&three, "1, 2, 3");
        let address = one.address.clone();
        drop(one);
        let now = PROGRAM.sum(&two);
        ensure!(
            now == sum,
            "The sum was {sum}. After node 1 was killed, it is {now}."
        );
        result = Some((address, [two, three]));
        Ok(())
    });
    result.expect("the claim has held")
}
