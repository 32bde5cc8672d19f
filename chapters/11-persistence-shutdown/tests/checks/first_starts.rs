//! Sitting 11c: a node whose first start was interrupted.

use harness::free_address;
use lesson::{Cluster, NodeId, Result, claim, ensure};
use lesson_std::power;

use crate::PROGRAM;
use crate::network_node::{Tested, member};
use crate::persistence::Home;
use crate::program::client;
use crate::program::disk::Disk;
use crate::program::protocol::{Member, Request};

/// `restart` refuses whatever a crash leaves of a node that has not stored an entry yet.
pub(crate) fn interrupted_starts() {
    claim("11c A join that fails", || {
        for calls in 0.. {
            let home = Home::new()?;
            let create = || Disk::create(home.data().as_ref(), new_member(1)?).map(drop);
            let (_, failed_call) = power::with_failure(calls, create);
            PROGRAM.is_refused(&["restart", &home.data()])?;
            if failed_call.is_none() {
                break;
            }
        }
        Ok(())
    });
}

/// `restart --via` completes a `join` that the cluster has accepted, but not one that it refuses.
pub(crate) fn interrupted_joins() {
    claim("11c A join that fails", || {
        // Find a mistake in the node without waiting for a timeout.
        Cluster::<Tested>::new(2)?;
        let homes = [Home::new()?, Home::new()?, Home::new()?];
        let [first, second, wiped] = homes.each_ref().map(Home::data);
        let one = PROGRAM.start(&["bootstrap", &free_address(), &first]);
        let sum = PROGRAM.sum_after(&one, 5);

        // Node 2 crashes just after its request. Without it, node 1 cannot be elected again.
        let two = new_member(2)?;
        Disk::create(second.as_ref(), two)?;
        let request = client::ask(one.address.parse()?, Request::Join(two));
        tokio::runtime::Runtime::new()?.block_on(request);
        drop(one);
        let one = PROGRAM.start(&["restart", &first]);

        let via = &one.address;
        PROGRAM.is_refused(&["join", &free_address(), &wiped, "--id", "2", "--via", via])?;
        ensure!(
            homes[2].file().exists(),
            "A node must store its incarnation before it asks to join."
        );
        PROGRAM.is_refused(&["restart", &wiped, "--via", via])?;

        let now = PROGRAM.sum(&PROGRAM.join(&["restart", &second, "--via", via]));
        ensure!(
            now == sum,
            "The sum was {sum}. After an interrupted `join`, it is {now}."
        );
        Ok(())
    });
}

fn new_member(id: NodeId) -> Result<Member> {
    Ok(Member {
        address: free_address().parse()?,
        ..member(id)
    })
}
