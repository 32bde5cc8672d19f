//! Draws logs until they expose a misconception. Random moves on a board would rarely reach figure 8,
//! so this plans whole terms on bare logs.
//!
//! Links and printed sheets depend on every draw. A change needs a new version beside this one.

use rand::rngs::ChaCha8Rng;
use rand::{Rng, SeedableRng};
use sha2::{Digest, Sha256};

use super::logs::Logs;
use super::mistakes::Mistake::{
    self, AllAreNeeded, BestLogIsSafe, ConflictIsUnsafe, FirstDifference, LongerLog,
    MajorityIsEnough, OnlyTheBest, OnlyTheTerm,
};
use super::{Kind, ids};

const MAX_DRAWS: usize = 200_000;

pub(super) struct Dice(ChaCha8Rng);

impl Dice {
    pub(super) fn new(seed: &str) -> Self {
        Self(ChaCha8Rng::from_seed(Sha256::digest(seed).into()))
    }

    /// Unlike its generator, rand's ranges and shuffles may change between versions.
    pub(super) fn below(&mut self, limit: usize) -> usize {
        self.0.next_u32() as usize % limit
    }
}

/// What a problem is to test.
#[derive(Clone, Copy)]
pub(super) struct Recipe {
    pub(super) kind: Kind,
    /// These give a wrong answer.
    wrong: &'static [Mistake],
    /// These give the right one. Otherwise, some variants would be harder than others.
    right: &'static [Mistake],
    /// For `Possible`: the answer, which is 0 or the number of the rule to break.
    broken: usize,
}

impl Recipe {
    /// Whether the first leader must be elected again, as in figure 8. That rarely happens by chance.
    fn needs_comeback(self) -> bool {
        self.wrong.contains(&FirstDifference) || self.wrong.contains(&MajorityIsEnough)
    }
}

const fn recipe(kind: Kind, wrong: &'static [Mistake], right: &'static [Mistake]) -> Recipe {
    Recipe {
        kind,
        wrong,
        right,
        broken: 0,
    }
}

pub(super) const ELECT: [Recipe; 2] = [
    recipe(
        Kind::Elect,
        &[LongerLog, OnlyTheBest, FirstDifference],
        &[OnlyTheTerm],
    ),
    recipe(
        Kind::Elect,
        &[OnlyTheTerm, OnlyTheBest],
        &[LongerLog, FirstDifference],
    ),
];

/// Two terms are too few to expose `FirstDifference`.
pub(super) const EASIEST: Recipe = recipe(Kind::Elect, &[LongerLog, OnlyTheBest], &[OnlyTheTerm]);

pub(super) const SAFE: [Recipe; 2] = [
    recipe(
        Kind::Safe,
        &[AllAreNeeded, BestLogIsSafe, ConflictIsUnsafe],
        &[MajorityIsEnough],
    ),
    recipe(
        Kind::Safe,
        &[MajorityIsEnough, BestLogIsSafe],
        &[AllAreNeeded],
    ),
];

/// Returns a yes, and a no for one of the three reasons.
pub(super) fn possible(dice: &mut Dice) -> [Recipe; 2] {
    let yes = recipe(Kind::Possible, &[], &[]);
    [0, 1 + dice.below(3)].map(|broken| Recipe { broken, ..yes })
}

/// A leader, and the logs when it crashes.
#[derive(Clone, Debug)]
pub(crate) struct Term {
    pub(crate) leader: usize,
    pub(crate) logs: Logs,
}

pub(super) struct Draft {
    pub(super) logs: Logs,
    pub(super) key: Vec<usize>,
    /// The terms from 1 on that lead to the logs. Impossible logs have none.
    pub(super) history: Vec<Term>,
}

/// Draws logs of which the longest has `length` entries, and which `accept` accepts.
pub(super) fn draw(
    dice: &mut Dice,
    recipe: Recipe,
    (nodes, length): (usize, usize),
    mut accept: impl FnMut(&Logs) -> bool,
) -> Result<Draft, String> {
    let mut drafts = (0..MAX_DRAWS).filter_map(|_| attempt(dice, recipe, nodes, length));
    drafts
        .find(|it| accept(&it.logs))
        .ok_or_else(|| "No problem was found. This is a bug.".into())
}

fn attempt(dice: &mut Dice, recipe: Recipe, nodes: usize, length: usize) -> Option<Draft> {
    let mut history = plan(dice, nodes, length, recipe.needs_comeback())?;
    let mut logs = history.last()?.logs.clone();
    if recipe.broken > 0 {
        let log = &mut logs.0[dice.below(nodes)];
        // Every planned log begins with term 1, so another term there would stand out.
        *log.get_mut(1 + dice.below(length - 1))? = 1 + dice.below(history.len());
        history.clear();
    }
    let key = match recipe.kind {
        Kind::Elect => ids(&logs.winners()),
        Kind::Safe => vec![logs.safe()?],
        Kind::Possible => {
            let expected = [1, 2, 3].map(|rule| rule == recipe.broken);
            (logs.violations().map(|it| it.is_some()) == expected).then(|| vec![recipe.broken])?
        }
    };
    // Some loser must have a longer log than some winner, or a lucky tie-break could hide the mistake.
    if recipe.wrong.contains(&LongerLog) {
        let shortest = key.iter().map(|id| logs.0[id - 1].len()).min()?;
        let longer = ids(&logs.nodes(|log| log.len() > shortest));
        longer.iter().find(|id| !key.contains(id))?;
    }
    let is_right = |mistake: &Mistake| mistake.answer(&logs) == key;
    let fits = !recipe.wrong.iter().any(is_right) && recipe.right.iter().all(is_right);
    (fits && logs.has_conflict()).then_some(Draft { logs, key, history })
}

fn plan(dice: &mut Dice, nodes: usize, length: usize, has_comeback: bool) -> Option<Vec<Term>> {
    let mut logs = Logs(vec![Vec::new(); nodes]);
    let mut history: Vec<Term> = Vec::new();
    let shared = 1 + dice.below(length - 2);
    let terms = if length > 4 {
        3 + dice.below(2)
    } else {
        length - 1
    };
    for term in 1..=terms {
        let mut winners = logs.winners();
        if has_comeback && term > 1 {
            winners.retain(|&it| it != history[term - 2].leader);
        }
        let leader = match term {
            3 if has_comeback => Some(history[0].leader).filter(|it| winners.contains(it))?,
            _ => winners[dice.below(winners.len())],
        };
        let added = if term == 1 {
            shared + dice.below(3)
        } else {
            1 + dice.below(if has_comeback && term == 2 { 4 } else { 2 })
        };
        let room = Some(length - logs.0[leader].len()).filter(|&it| it > 0)?;
        logs.0[leader].extend(vec![term; added.min(room)]);
        let own = logs.0[leader].clone();
        for log in &mut logs.0 {
            // Early leaders reach few followers, so that the logs drift apart.
            let is_reached = dice.below(20) < if term <= 2 { 5 } else { 12 };
            let count = shared + usize::from(is_reached) * dice.below(own.len() - shared + 1);
            if !log.starts_with(&own[..count]) {
                *log = own[..count].to_vec();
            }
        }
        history.push(Term {
            leader,
            logs: logs.clone(),
        });
    }
    logs.0
        .iter()
        .any(|log| log.len() == length)
        .then_some(history)
}
