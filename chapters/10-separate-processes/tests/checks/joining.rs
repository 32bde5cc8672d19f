//! Sitting 10c: who may join, and how.

use std::sync::atomic::Ordering;

use lesson::{Cluster, claim, ensure, violation};

use crate::PROGRAM;
use crate::clients::{answering, ask};
use crate::network_node::{Tested, address, member};
use crate::program::protocol::{Member, Request, Response};
use crate::snapshots;
use crate::transport::heartbeat;

/// A request to join can be repeated, but ids and addresses are not shared.
pub(crate) fn admission() {
    claim("10c Who may join", || {
        let mut cluster = Cluster::<Tested>::new(1)?;
        snapshots::fill_until_snapshot(&mut cluster, 1, 1)?;
        // Node 2 learns about node 1 only from a snapshot.
        cluster.join(2)?;
        cluster.elect(2)?;
        let response = ask(&mut cluster, 2, Request::Join(member(1)))?;
        ensure!(
            matches!(response, Response::Done(_)),
            "A member that asks to join again gets {response:?}."
        );
        for (who, stranger) in [
            ("with the id of a voter", Member { id: 1, ..member(3) }),
            ("with the address of a voter", Member { id: 3, ..member(1) }),
        ] {
            let response = ask(&mut cluster, 2, Request::Join(stranger))?;
            ensure!(
                matches!(response, Response::Refused(_)),
                "A node {who} must be refused, but gets {response:?}."
            );
        }
        cluster.act(2, |node| node.request(Request::Join(member(3))))?;
        let response = ask(&mut cluster, 2, Request::Join(member(4)))?;
        if !matches!(response, Response::Retry(_)) {
            let why =
                format!("During another change, a node should get `Retry`, not {response:?}.");
            violation("10c Addresses in the log", why);
        }
        Ok(())
    });
}

/// Node 2 is refused when it returns as `restarted`, with another incarnation.
pub(crate) fn amnesia(restarted: Member) {
    claim("10c Who may join", || {
        let response = ask(&mut Cluster::new(2)?, 1, Request::Join(restarted))?;
        ensure!(
            matches!(response, Response::Refused(_)),
            "A node with another incarnation must be refused, but gets {response:?}."
        );
        Ok(())
    });
}

/// An address in the log counts for more than one that a message claims.
pub(crate) fn return_addresses() {
    claim("10c A return address", || {
        let mut cluster = Cluster::<Tested>::new(2)?;
        cluster.act(2, |it| it.node.step(address(9), heartbeat()))?;
        ensure!(
            ask(&mut cluster, 2, Request::Add(1))? != Response::Redirect(address(9)),
            "`address_of` should prefer the address in the log to that of a sender."
        );
        Ok(())
    });
}

/// After an unanswered request, a new node asks again. It runs only once it is admitted.
pub(crate) fn unanswered_joins(command: &[&str]) {
    claim("10c Joining", || {
        let (via, unused) = answering(vec![None, Some(Response::Refused("no".into()))])?;
        let via = via.to_string();
        PROGRAM.is_refused(&[command, &["--id", "2", "--via", &via]].concat())?;
        ensure!(
            unused.load(Ordering::SeqCst) == 0,
            "A new node gives up after an unknown outcome. It should ask again."
        );
        Ok(())
    });
}
