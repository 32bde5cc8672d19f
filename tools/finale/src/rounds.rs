//! The game plays itself. Every round ends with the death of all nodes, and a look at what is left.

use std::io::{self, Write};
use std::time::{Duration, Instant};

use crate::game::Game;
use crate::stop::Result;

pub(crate) fn run(game: &mut Game<'_>, rounds: u32) -> Result<()> {
    let mut out = io::stdout();
    let mut higher = 0;
    for round in 1..=rounds {
        game.timeline.note(&format!("round {round}"));
        let (name, opening): (_, fn(&mut Game<'_>) -> Result<()>) = match round % 4 {
            2 => ("kill the leader, then all", kill_leader),
            0 => ("pause the leader, kill all", pause_leader),
            _ => ("kill all", |_| Ok(())),
        };
        write!(out, "round {round}: {name}.")?;
        out.flush()?;
        game.pace = Some(Duration::ZERO);
        let sums = opening(game).and_then(|()| kill_all(game, round));
        let (promised, found) = sums.inspect_err(|_| toolkit::say!())?;
        let mut surplus = String::new();
        if found > promised {
            higher += 1;
            surplus = format!(" (+{})", found - promised);
        }
        writeln!(out, " Promised {promised}, found {found}{surplus}")?;
    }
    writeln!(
        out,
        "\nNo promise was broken in {} answers.\n\
         Rounds that found more than was promised: {higher} of {rounds}.",
        game.ledger.answers
    )?;
    Ok(())
}

/// Plays on until `count` more requests are acknowledged.
fn serve(game: &mut Game<'_>, count: u32) -> Result<()> {
    let goal = game.ledger.answers + u64::from(count);
    while game.ledger.answers < goal {
        let before = game.ledger.answers;
        game.wait_for("an answer to a client", |it| it.ledger.answers > before)?;
    }
    Ok(())
}

fn await_leader(game: &mut Game<'_>) -> Result<usize> {
    loop {
        match game.leader() {
            Some(id) => return Ok(id),
            None => game.wait_for("a leader", |it| it.leader().is_some())?,
        }
    }
}

fn kill_leader(game: &mut Game<'_>) -> Result<()> {
    serve(game, 10)?;
    let leader = await_leader(game)?;
    game.kill(leader);
    Ok(())
}

fn pause_leader(game: &mut Game<'_>) -> Result<()> {
    serve(game, 10)?;
    let leader = await_leader(game)?;
    game.toggle_pause(leader);
    await_leader(game)?;
    game.toggle_pause(leader);
    Ok(())
}

/// Returns the sum that was promised before the kill, and the one that was found after it.
fn kill_all(game: &mut Game<'_>, round: u32) -> Result<(u64, u64)> {
    // Page 11e relies on the first round ending well before entry 100.
    serve(game, 20 + round * 7 % 23)?;
    // Without a delay, every kill would come at the same point of a request: just after an answer.
    let moment = Instant::now() + Duration::from_millis((round * 5 % 17).into());
    while Instant::now() < moment {
        game.step()?;
    }
    game.pace = None;
    game.kill_all()?;
    let promised = game.ledger.promised;
    game.restart()?;
    game.await_agreement()?;
    Ok((promised, game.ledger.promised))
}
