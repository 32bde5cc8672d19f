//! Situations that are too important to leave to chance. All use seed 1, in which node 1 leads.

use std::time::Duration;

use tokio::time::{sleep, timeout};

use super::cluster::{self, address, host};
use crate::client::{Outcome, Session, exchange};
use crate::protocol::{Request, Response};

#[test]
fn two_nodes_serve_promptly_while_the_third_is_silent() -> turmoil::Result {
    let mut sim = cluster::new(1);
    sim.client(host(11), async {
        sleep(Duration::from_secs(20)).await;
        turmoil::hold(host(3), host(1));
        turmoil::hold(host(3), host(2));
        let mut session = Session::default();
        for count in 1..=50 {
            let addition = session.add(address(1), 1);
            let outcome = timeout(Duration::from_secs(2), addition).await;
            let outcome = outcome.map_err(|_| format!("addition {count} has stalled"))?;
            assert_eq!(outcome, Outcome::Done(format!("the sum is {count}")));
        }
        Ok(())
    });
    sim.run()
}

#[test]
fn a_connection_that_dies_silently_is_replaced() -> turmoil::Result {
    let mut sim = cluster::new(1);
    sim.client(host(11), async {
        sleep(Duration::from_secs(20)).await;
        turmoil::partition(host(1), host(3));
        sleep(Duration::from_secs(5)).await;
        turmoil::repair(host(1), host(3));
        sleep(Duration::from_secs(40)).await;
        let outcome = Session::default().add(address(3), 5).await;
        assert_eq!(outcome, Outcome::Done("the sum is 5".into()));
        Ok(())
    });
    sim.run()
}

#[test]
fn an_addition_whose_answer_is_lost_counts_once() -> turmoil::Result {
    let mut sim = cluster::new(1);
    sim.client(host(11), async {
        let mut session = Session::default();
        session.add(address(1), 5).await;
        turmoil::partition_oneway(host(1), host(11));
        tokio::spawn(async {
            sleep(Duration::from_secs(3)).await;
            turmoil::repair_oneway(host(1), host(11));
        });
        let outcome = session.add(address(1), 5).await;
        assert_ne!(outcome, Outcome::Unknown, "no retry within RETRY_FOR");
        assert_eq!(outcome, Outcome::Done("the sum is 10".into()));
        Ok(())
    });
    sim.run()
}

#[test]
fn a_retry_counts_once_under_a_new_leader() -> turmoil::Result {
    let mut sim = cluster::new(1);
    sim.client(host(11), async {
        sleep(Duration::from_secs(20)).await;
        let mut session = Session::default();
        session.add(address(2), 5).await;
        turmoil::partition_oneway(host(1), host(11));
        tokio::spawn(async {
            sleep(Duration::from_secs(1)).await;
            turmoil::hold(host(1), host(2));
            turmoil::hold(host(1), host(3));
        });
        let outcome = session.add(address(2), 5).await;
        assert_eq!(outcome, Outcome::Done("the sum is 10".into()));
        Ok(())
    });
    sim.run()
}

#[test]
fn an_unknown_outcome_does_not_swallow_the_next_addition() -> turmoil::Result {
    let mut sim = cluster::new(1);
    sim.client(host(11), async {
        let mut session = Session::default();
        session.add(address(1), 5).await;
        turmoil::partition_oneway(host(1), host(11));
        assert_eq!(session.add(address(1), 5).await, Outcome::Unknown);
        turmoil::repair_oneway(host(1), host(11));
        let outcome = session.add(address(1), 100).await;
        assert_eq!(outcome, Outcome::Done("the sum is 110".into()));
        Ok(())
    });
    sim.run()
}

#[test]
fn every_node_serves_reads_but_only_with_a_majority() -> turmoil::Result {
    let mut sim = cluster::new(1);
    sim.client(host(11), async {
        sleep(Duration::from_secs(20)).await;
        Session::default().add(address(1), 5).await;
        let five = Some(Response::Done("the sum is 5".into()));
        for id in cluster::NODES {
            let response = exchange(address(id), Request::Read).await;
            assert_eq!(response, five, "node {id} does not serve the read");
        }
        turmoil::hold(host(1), host(2));
        turmoil::hold(host(1), host(3));
        let response = exchange(address(1), Request::Read).await;
        assert_ne!(response, five, "the leader has answered alone");
        Ok(())
    });
    sim.run()
}
