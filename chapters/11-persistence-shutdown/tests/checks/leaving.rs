//! Sitting 11d: a member that leaves, and comes back.

use std::net::TcpListener;

use harness::free_address;
use lesson::{Cluster, Role, claim, ensure};

use crate::PROGRAM;
use crate::clients::ask;
use crate::network_node::{Tested, member};
use crate::persistence::Home;
use crate::program::protocol::{Member, Request, Response};

/// A member can leave and come back. The leader first hands over, and the last member stays.
pub(crate) fn removal() {
    claim("11d Removing a member", || {
        let mut cluster = Cluster::<Tested>::new(1)?;
        for (id, who) in [(1, "the last member"), (9, "an unknown node")] {
            let response = ask(&mut cluster, 1, Request::Remove(id))?;
            ensure!(
                matches!(response, Response::Refused(_)),
                "Removing {who} must be refused, but gets {response:?}."
            );
        }
        cluster.join(2)?;
        cluster.join(3)?;
        cluster.isolated = vec![3];
        cluster.propose(1, [1])?;
        let response = ask(&mut cluster, 1, Request::Remove(1))?;
        ensure!(
            matches!(response, Response::Retry(_))
                && cluster.status(2).soft_state.role == Role::Leader,
            "A leader that is to leave should hand over to the voter with the longest log, and answer `Retry`."
        );
        cluster.isolated.clear();
        cluster.run(2)?;
        for (request, is_voter) in [
            (Request::Remove(1), false),
            (Request::Join(member(1)), true),
        ] {
            let response = ask(&mut cluster, 2, request)?;
            ensure!(
                matches!(response, Response::Done(_))
                    && cluster.status(2).config.voters.contains(1) == is_voter,
                "{request:?} should change the voters, and be answered with `Done`. It gets {response:?}."
            );
            let wiped = Request::Join(Member {
                incarnation: 8,
                ..member(1)
            });
            let response = ask(&mut cluster, 2, wiped)?;
            ensure!(
                matches!(response, Response::Refused(_)),
                "A node that has lost its data must not use its id again, but gets {response:?}."
            );
        }
        Ok(())
    });
}

/// A node with a log does not wait for an answer before it serves.
pub(crate) fn coming_back() {
    claim("11d Coming back", || {
        let home = Home::new()?;
        PROGRAM.sum(&PROGRAM.start(&["bootstrap", &free_address(), &home.data()]));
        let silent = TcpListener::bind("127.0.0.1:0")?;
        let via = silent.local_addr()?.to_string();
        let node = PROGRAM.start(&["restart", &home.data(), "--via", &via]);
        ensure!(
            PROGRAM.run(&["status", &node.address]).0 == 0,
            "A node with entries in its log must serve while it asks to be admitted."
        );
        Ok(())
    });
}
