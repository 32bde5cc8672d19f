//! Situations that are too important to leave to chance. All use seed 1, in which node 1 leads.

use std::time::Duration;

use tokio::time::{sleep, timeout};

use super::cluster::{self, address, host};
use crate::client::{Outcome, ask};
use crate::protocol::Request;

#[test]
fn two_nodes_serve_promptly_while_the_third_is_silent() -> turmoil::Result {
    let mut sim = cluster::new(1);
    sim.client(host(11), async {
        sleep(Duration::from_secs(20)).await;
        turmoil::hold(host(3), host(1));
        turmoil::hold(host(3), host(2));
        for count in 1..=50 {
            let addition = ask(address(1), Request::Add(1));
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
        let outcome = ask(address(3), Request::Add(5)).await;
        assert_eq!(outcome, Outcome::Done("the sum is 5".into()));
        Ok(())
    });
    sim.run()
}
