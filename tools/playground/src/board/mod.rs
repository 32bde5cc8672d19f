//! Boards: the turn-based clusters of the tour's stories and puzzles.
//!
//! The nodes' clocks stand still, so nothing happens until the reader makes a move. A request lists
//! all moves and is played from the start. So the page needs nothing else to undo a move, or to
//! replay the moves with the rule on.

mod cluster;
mod contrast;
mod effects;
mod harm;
mod history;
mod moves;

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};
use sim::{Exchange, FollowerView, NodeView, Property};

use crate::message::Message;
use crate::picture::{Part, Picture, Subject};
use crate::switches::switch_off;
use cluster::Cluster;
use contrast::Contrast;
use harm::Remark;
use moves::Move;

/// The maximum number of moves, including the setup.
const MOST_MOVES: usize = 200;

/// A cluster and its starting position.
#[derive(Clone, Debug, Deserialize, Serialize)]
#[serde(deny_unknown_fields)]
pub struct Board {
    /// The number of nodes.
    pub nodes: u64,
    /// Whether messages wait for the move `deliver`, and carry one entry each. Otherwise, every
    /// move ends by delivering all messages.
    #[serde(default)]
    pub stepwise: bool,
    /// The moves that lead to the starting position.
    #[serde(default)]
    pub setup: Vec<String>,
}

/// What turns a board into a puzzle.
#[derive(Clone, Debug, Deserialize, Serialize)]
#[serde(deny_unknown_fields)]
pub struct Flaw {
    /// The rule that is off, as `switches.diff` names it.
    pub rule: String,
    /// The property to violate. No other is checked, so that the run goes on until the harm shows.
    pub breaks: Property,
}

/// The result of a list of moves.
#[derive(Debug, Serialize)]
pub struct Game {
    /// What each move did.
    pub turns: Vec<Turn>,
    /// The cluster after the last move, and then after each round of messages that followed it.
    pub frames: Vec<Frame>,
    /// What the checker has found, if anything. It ends the game.
    pub violation: Option<(Property, String)>,
}

/// A move and its effects.
#[derive(Debug, Serialize)]
pub struct Turn {
    /// The move in words.
    pub label: String,
    /// The narration.
    pub told: Vec<String>,
    /// Why the move was impossible. This is not an error: a move that is possible with a rule off
    /// may be impossible in the replay.
    pub refused: Option<String>,
    /// In a won game, this is set for the move that the rule would have changed.
    contrast: Option<Contrast>,
}

/// The cluster at one moment.
#[derive(Clone, Debug, Default, Serialize)]
pub struct Frame {
    /// The nodes.
    pub nodes: Vec<NodeView>,
    messages: Vec<Message>,
    followers: Vec<FollowerView>,
    groups: Vec<Vec<u64>>,
    exchanges: Vec<Exchange>,
    /// The term, the voter and the candidate of every vote so far. A node knows only its last one.
    ballots: BTreeSet<(u64, u64, u64)>,
    /// The term and the id of every leader so far.
    #[serde(skip)]
    winners: Vec<(u64, u64)>,
    /// The narration since the last frame.
    told: Vec<String>,
    /// The rest of that narration, which a board without logs leaves out.
    #[serde(skip)]
    stored: Vec<String>,
    /// The narration for a board without terms.
    #[serde(skip)]
    simple: Vec<String>,
    harm: Option<Remark>,
    #[serde(skip)]
    broken: Option<Property>,
    /// What the page draws. [`Game::draw`] fills it in.
    picture: Picture,
}

impl Game {
    /// Gives each frame its picture and its narration, without the parts in `hides`.
    pub(crate) fn draw(mut self, hides: &[Part]) -> Self {
        for frame in &mut self.frames {
            frame.picture = frame.picture(hides);
            if hides.contains(&Part::Terms) {
                frame.told = std::mem::take(&mut frame.simple);
            } else if !hides.contains(&Part::Logs) {
                frame.told.append(&mut frame.stored);
            }
        }
        self
    }
}

impl Frame {
    /// Returns the picture of this moment, without the parts in `hides`.
    pub fn picture(&self, hides: &[Part]) -> Picture {
        let subject = Subject {
            nodes: &self.nodes,
            // A game that is over shows its harm, without distractions.
            messages: if self.harm.is_some() {
                &[]
            } else {
                &self.messages
            },
            followers: &self.followers,
            groups: &self.groups,
            exchanges: &self.exchanges,
            ballots: &self.ballots,
            is_answer_wrong: self.broken == Some(Property::Linearizability),
            hides,
        };
        subject.picture()
    }
}

impl Board {
    /// Plays the setup and then `moves`.
    pub fn play(&self, moves: &[String], flaw: Option<&Flaw>) -> Result<Game, String> {
        if !(1..=sim::MOST_NODES).contains(&self.nodes) {
            return Err(format!("A cluster has 1 to 7 nodes, not {}.", self.nodes));
        }
        if self.setup.len() + moves.len() > MOST_MOVES {
            return Err("That is too many moves. Undo some, or start over.".to_owned());
        }
        switch_off(flaw.map(|flaw| flaw.rule.as_str()))?;
        let game = self.run(moves, flaw.map(|flaw| flaw.breaks));
        switch_off(None)?;
        let (mut game, off) = game?;
        if flaw.is_some() && game.violation.is_some() {
            let (_, on) = self.run(moves, None)?;
            if let Some((at, contrast)) = contrast::find(&off, &on) {
                game.turns[at].contrast = Some(contrast);
            }
        }
        Ok(game)
    }

    /// Returns the game, and the state after each move.
    fn run(&self, moves: &[String], only: Option<Property>) -> Result<(Game, Vec<Frame>), String> {
        let mut cluster = Cluster::new(self, only);
        for text in &self.setup {
            cluster.make(&text.parse()?)?;
        }
        let mut frames = vec![cluster.frame()];
        let (mut turns, mut states) = (Vec::new(), Vec::new());
        for text in moves {
            let next: Move = text.parse()?;
            let made = cluster.make(&next);
            let refused = made.as_ref().err().cloned();
            frames = made.unwrap_or_else(|_| vec![cluster.frame()]);
            let told = frames
                .iter()
                .flat_map(|it| it.told.iter().chain(&it.stored));
            turns.push(Turn {
                label: next.to_string(),
                told: told.cloned().collect(),
                refused,
                contrast: None,
            });
            states.extend(frames.last().cloned());
        }
        let violation = cluster.violation().map(|it| (it.property, it.what.clone()));
        let game = Game {
            turns,
            frames,
            violation,
        };
        Ok((game, states))
    }
}
