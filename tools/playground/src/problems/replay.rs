//! The moves with which a board shows a problem's answer.

use serde::Serialize;

use super::wording::{names, narrate};
use super::{Kind, Problem};
use crate::Board;

#[derive(Debug, Serialize)]
pub(super) struct Replay {
    label: String,
    pub(super) board: Board,
    /// Each has a sentence and its moves.
    pub(super) scenes: Vec<(String, Vec<String>)>,
}

/// Returns each node's election, or the rival's, or the run that leads to the logs.
pub(super) fn replays(problem: &Problem) -> Result<Vec<Replay>, String> {
    let Problem { logs, history, .. } = problem;
    let mut board = Board {
        nodes: logs.0.len() as u64,
        stepwise: true,
        setup: Vec::new(),
    };
    let terms = board.act_out(history)?;
    if problem.kind == Kind::Possible {
        let mut scenes = Vec::new();
        for ((term, sentence), [work, restart]) in history.iter().zip(narrate(history)).zip(terms) {
            let crash = format!("n{} crashes and restarts.", term.leader + 1);
            scenes.extend([(sentence, work), (crash, restart)]);
        }
        // The logs are complete, so the last leader can stay.
        scenes.pop();
        let label = "Watch it happen".to_owned();
        return Ok(Vec::from_iter((!history.is_empty()).then_some(Replay {
            label,
            board,
            scenes,
        })));
    }
    board.setup = terms.concat().concat();
    let election = |node: usize| {
        let (id, voters) = (node + 1, logs.voters(node));
        let result = if voters.len() >= logs.majority() {
            "wins, and appends a no-op"
        } else {
            "loses"
        };
        let support = match voters[..] {
            [_] => "only its own vote".to_owned(),
            _ => format!("the votes of {}", names(&voters)),
        };
        let sentence = format!("n{id} calls an election. With {support}, it {result}.");
        let scenes = vec![(sentence, vec![format!("timeout {id}"), "settle/2".into()])];
        Replay {
            label: format!("Watch n{id}"),
            board: board.clone(),
            scenes,
        }
    };
    if problem.kind == Kind::Elect {
        return Ok((0..logs.0.len()).map(election).collect());
    }
    let (id, safe) = (logs.best() + 1, problem.key[0]);
    let mut replay = election(logs.rival(safe + 1).ok_or("The whole log is safe.")?);
    let sentence = format!(
        "The new leader's log wins. n{id} keeps its entries up to {safe}, and loses the rest."
    );
    replay.scenes.push((sentence, vec!["settle".into()]));
    Ok(vec![replay])
}
