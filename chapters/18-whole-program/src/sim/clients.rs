//! Clients that use the cluster, and check what it tells them.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::rc::Rc;
use std::time::Duration;

use tokio::time::sleep;
use turmoil::{Result, elapsed};

use super::STORM;
use super::answers::{self, Status};
use super::cluster::{NODES, address, any_node};
use super::system::random;
use crate::client::{self, Outcome};
use crate::protocol::{Request, Response};

/// The ids of the clients' hosts.
pub const CLIENTS: [u8; 4] = [11, 12, 13, 14];

/// What the clients of one run have seen.
#[derive(Default, PartialEq)]
pub struct Seen {
    /// When each ticket was handed out.
    pub tickets: BTreeMap<u64, Duration>,
    /// The latest status of each node that has answered.
    pub statuses: BTreeMap<u8, Status>,
}

/// Adds 1 through any node. Returns whether that was acknowledged.
async fn take_ticket(seen: &RefCell<Seen>) -> Result<bool> {
    let outcome = client::ask(address(any_node()), Request::Add(1)).await;
    let Outcome::Done(text) = outcome else {
        println!("{:.2?}: a client gets {outcome:?}", elapsed());
        return Ok(false);
    };
    let (ticket, now) = (answers::sum(&text)?, elapsed());
    match seen.borrow_mut().tickets.insert(ticket, now) {
        Some(then) => Err(format!("ticket {ticket} was issued at {then:?} and at {now:?}").into()),
        None => Ok(true),
    }
}

/// Asks for each node's status. Returns whether they have the same sum, and are all voters.
async fn nodes_agree(seen: &RefCell<Seen>) -> Result<bool> {
    let mut statuses = BTreeMap::new();
    for id in NODES {
        if let Some(Response::Done(text)) = client::exchange(address(id), Request::Status).await {
            statuses.insert(id, answers::status(&text)?);
        }
    }
    let sum = statuses.get(&1).map(|first| first.sum);
    let agrees = |it: &&Status| Some(it.sum) == sum && it.voters.len() == NODES.len();
    let agreeing = statuses.values().filter(agrees).count();
    seen.borrow_mut().statuses = statuses;
    Ok(agreeing == NODES.len())
}

/// Keeps the cluster busy during the storm, and then waits for it to recover.
pub async fn run(seen: Rc<RefCell<Seen>>) -> Result {
    let mut is_served = false;
    while elapsed() < STORM || !is_served {
        sleep(Duration::from_millis(random() % 500)).await;
        is_served = take_ticket(&seen).await?;
    }
    while !nodes_agree(&seen).await? {
        sleep(Duration::from_secs(1)).await;
    }
    Ok(())
}

/// Says why the clients are still waiting, long after the storm.
pub fn why_unfinished(seen: &Seen) -> String {
    if seen.statuses.is_empty() {
        return "the cluster does not serve its clients".to_owned();
    }
    let line = |id| match seen.statuses.get(&id) {
        Some(status) => format!("\nnode {id}: {status:?}"),
        None => format!("\nnode {id} does not answer"),
    };
    format!("the nodes disagree:{}", NODES.map(line).concat())
}
