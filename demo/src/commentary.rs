//! What a running node says without being asked: its part in elections, and a wrong id in `--join`.

use std::collections::BTreeMap;
use std::time::Duration;

use raft_node::{Node, NodeId, Role, Status};
use tokio::sync::mpsc::{UnboundedReceiver, UnboundedSender, unbounded_channel};
use tokio::time::timeout;

use crate::cli::Flags;
use crate::sum::Sum;

/// Watches the node in the background until it stops. Returns the lines to print.
pub(crate) fn start(node: &Node<Sum>, flags: &Flags) -> UnboundedReceiver<String> {
    let (sender, lines) = unbounded_channel();
    tokio::spawn(report_changes(node.clone(), flags.tick(), sender.clone()));
    tokio::spawn(report_wrong_ids(node.clone(), flags.members(), sender));
    lines
}

async fn report_changes(node: Node<Sum>, tick: Duration, lines: UnboundedSender<String>) {
    let mut leadership = node.leadership();
    let mut last = String::new();
    while let Some(status) = node.status().await {
        let line = describe(&status);
        if line != last {
            last.clone_from(&line);
            let _ = lines.send(line);
        }
        // The channel signals a new term or leader. A change of the role alone needs polling.
        let _ = timeout(tick, leadership.changed()).await;
    }
}

fn describe(status: &Status) -> String {
    let state = match (status.role, status.leader) {
        (Role::Follower, Some(leader)) => &format!("follower of node {leader}"),
        (Role::Follower, None) => "follower, no leader",
        (Role::PreCandidate, _) => "pre-candidate, looking for a majority",
        (Role::Candidate, _) => "candidate, asking for votes",
        (Role::Leader, _) => "leader",
    };
    format!("term {}: {state}", status.term)
}

/// A wrong id is not an error, because a start script should keep working after the member at its
/// address was replaced.
async fn report_wrong_ids(
    node: Node<Sum>,
    given: BTreeMap<NodeId, String>,
    lines: UnboundedSender<String>,
) {
    // Until the node has caught up, its list of members may be old.
    if given.is_empty() || node.wait_for(|_| Some(())).await.is_err() {
        return;
    }
    let Some(Status { members, .. }) = node.status().await else {
        return;
    };
    for (id, address) in given {
        let why = match members.iter().find(|(_, at)| **at == address) {
            _ if members.get(&id) == Some(&address) => continue,
            Some((actual, _)) => format!("that is node {actual}"),
            // The address may be another name for that member's host.
            None if members.contains_key(&id) => continue,
            None => format!("node {id} is not a member"),
        };
        let _ = lines.send(format!("ignored the id in --join {id}={address}: {why}"));
    }
}
