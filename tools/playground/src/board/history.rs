//! Finds the moves that give a stepwise board the logs of a plan.

use super::cluster::Cluster;
use super::{Board, MOST_MOVES};
use crate::problems::Term;

impl Board {
    /// Returns two lists of moves for each term: the leader's work, and its crash and restart.
    /// Fails if the engine does not go along with the plan.
    pub(crate) fn act_out(&self, history: &[Term]) -> Result<Vec<[Vec<String>; 2]>, String> {
        let mut cluster = Cluster::new(self, None);
        history
            .iter()
            .map(|term| act_out(&mut cluster, term))
            .collect()
    }
}

fn act_out(
    cluster: &mut Cluster,
    Term { leader, logs }: &Term,
) -> Result<[Vec<String>; 2], String> {
    let mut moves = Vec::new();
    let mut make = |text: String| {
        cluster.make(&text.parse()?)?;
        moves.push(text);
        (moves.len() < MOST_MOVES)
            .then(|| cluster.frame())
            .ok_or_else(|| "The plan takes too many moves.".to_owned())
    };
    let id = *leader as u64 + 1;
    make(format!("timeout {id}"))?;
    let mut frame = make("settle/2".into())?;
    while frame.nodes[*leader].log.len() < logs.0[*leader].len() {
        frame = make(format!("write {id}"))?;
    }
    for (node, planned) in logs.0.iter().enumerate() {
        let follower = node as u64 + 1;
        let planned = || planned.iter().map(|&term| term as u64);
        while !planned().eq(frame.nodes[node].log.iter().map(|it| it.term)) {
            let has_mail = frame.messages.iter().any(|it| it.view.to == follower);
            let (from, to) = if has_mail {
                (id, follower)
            } else {
                (follower, id)
            };
            frame = make(format!("deliver {from} {to} 1"))?;
        }
    }
    make(format!("crash {id}"))?;
    make(format!("restart {id}"))?;
    let restart = moves.split_off(moves.len() - 2);
    Ok([moves, restart])
}
