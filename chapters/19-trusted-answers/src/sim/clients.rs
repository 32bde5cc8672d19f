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
use super::history::{Kind, Operation};
use super::system::{one_in, random};
use crate::client::{self, Outcome, Session};
use crate::protocol::{Request, Response};

/// The ids of the clients' hosts.
pub const CLIENTS: [u8; 4] = [11, 12, 13, 14];

/// What the clients of one run have seen.
#[derive(Default, PartialEq)]
pub struct Seen {
    /// The operations that had an effect, or may have had one.
    pub history: Vec<Operation>,
    /// The latest status of each node that has answered.
    pub statuses: BTreeMap<u8, Status>,
}

/// Sends a request, and records it unless it had no effect. Returns whether it was answered.
async fn record(
    kind: Kind,
    request: impl Future<Output = Outcome>,
    seen: &RefCell<Seen>,
) -> Result<bool> {
    let start = elapsed().as_millis();
    let outcome = request.await;
    if !matches!(outcome, Outcome::Done(_)) {
        println!("{:.2?}: {kind:?} ends as {outcome:?}", elapsed());
    }
    let sum = match outcome {
        Outcome::Done(text) => Some(answers::sum(&text)?),
        Outcome::Unknown => None,
        Outcome::Failed(_) => return Ok(false),
    };
    let end = elapsed().as_millis();
    seen.borrow_mut().history.push(Operation {
        kind,
        start,
        end,
        sum,
    });
    Ok(sum.is_some())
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
    let mut session = Session::default();
    let mut is_served = false;
    while elapsed() < STORM || !is_served {
        sleep(Duration::from_millis(random() % 500)).await;
        if one_in(10) {
            session = Session::default();
        }
        let addition = session.add(address(any_node()), 1);
        is_served = record(Kind::Add, addition, &seen).await?;
        // To the checker, operations that touch in the same millisecond are concurrent.
        sleep(Duration::from_millis(1)).await;
        let read = client::ask(address(any_node()), Request::Read);
        is_served &= record(Kind::Read, read, &seen).await?;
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
