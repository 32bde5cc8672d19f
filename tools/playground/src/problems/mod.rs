//! Problems about logs, from a number or a teacher's phrase. The page "A quiz on paper" documents
//! their JSON.

mod generate;
mod logs;
mod mistakes;
mod replay;
#[cfg(test)]
mod tests;
mod wording;

use std::collections::HashSet;

use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

pub(crate) use generate::Term;
use generate::{Dice, Draft, ELECT, SAFE};
use logs::Logs;
use mistakes::Mistake;

/// The generator's version, which links, sheets and keys carry.
pub const VERSION: u32 = 1;
const MAX_SHEETS: usize = 500;
const MAX_PHRASE_BYTES: usize = 1000;

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "lowercase")]
enum Kind {
    Elect,
    Safe,
    Possible,
}

/// Some logs, a question about them, and its key.
#[derive(Debug, Serialize)]
pub struct Problem {
    kind: Kind,
    logs: Logs,
    /// What to assume.
    pub situation: &'static str,
    /// What to answer.
    pub question: String,
    /// The value and the label of each choice.
    choices: Vec<(usize, String)>,
    /// The values of the right choices.
    key: Vec<usize>,
    /// The key in words.
    pub answer: String,
    /// Why that is the answer.
    pub reason: String,
    /// The node and the index of each entry that the reason is about.
    marks: Vec<(usize, usize)>,
    mistakes: Vec<Misconception>,
    #[serde(skip)]
    history: Vec<Term>,
}

#[derive(Debug, Serialize)]
struct Misconception {
    name: Mistake,
    /// What it leads to, which may happen to be the key.
    answer: Vec<usize>,
    advice: &'static str,
    link: &'static str,
}

/// The sheets for one class.
#[derive(Debug, Serialize)]
#[non_exhaustive]
pub struct Quiz {
    /// The generator's version and four digits, which tell whether a sheet and a key belong together.
    pub set: String,
    /// The problems of each variant. Those of one kind are adjacent.
    pub sheets: Vec<Vec<Problem>>,
}

fn ids(nodes: &[usize]) -> Vec<usize> {
    nodes.iter().map(|node| node + 1).collect()
}

impl Problem {
    /// Returns the practice problem with this number, from 1 on. The first six are small.
    pub fn numbered(number: u32) -> Result<Self, String> {
        let mut dice = Dice::new(&format!("{VERSION} problem {number}"));
        let recipes = [generate::possible(&mut dice), ELECT, SAFE][number as usize % 3];
        let (recipe, size) = match number {
            0 => return Err("The first problem has the number 1.".into()),
            1 => (generate::EASIEST, (3, 3)),
            2..=3 => (recipes[0], (3, 3)),
            4..=6 => (recipes[1], (3, 4)),
            _ => (
                recipes[dice.below(2)],
                [(5, 5), (5, 5), (3, 6)][dice.below(3)],
            ),
        };
        let draft = generate::draw(&mut dice, recipe, size, |_| true)?;
        Ok(Self::new(recipe.kind, draft))
    }

    /// Returns the term of each entry, for each node.
    pub fn logs(&self) -> &[Vec<usize>] {
        &self.logs.0
    }

    fn new(kind: Kind, draft: Draft) -> Self {
        let reason = wording::reason(kind, &draft);
        let Draft { logs, key, history } = draft;
        let (situation, question) = wording::question(kind, &logs);
        let choices = wording::choices(kind, &logs);
        let (answer, marks): (_, Vec<_>) = match kind {
            Kind::Elect => (
                wording::names(&logs.winners()),
                logs.winners()
                    .iter()
                    .map(|&it| (it, logs.0[it].len()))
                    .collect(),
            ),
            Kind::Safe => (
                format!("Up to index {}", key[0]),
                logs.holders(key[0])
                    .iter()
                    .map(|&it| (it, key[0]))
                    .collect(),
            ),
            Kind::Possible => (
                choices[key[0]].1.clone(),
                logs.violations().into_iter().flatten().flatten().collect(),
            ),
        };
        let marks = marks.iter().map(|it| (it.0 + 1, it.1)).collect();
        let explain = |&name: &Mistake| {
            let (answer, (advice, link)) = (name.answer(&logs), name.advice());
            Misconception {
                name,
                answer,
                advice,
                link,
            }
        };
        let mistakes = Mistake::of(kind).iter().map(explain).collect();
        Self {
            kind,
            logs,
            situation,
            question,
            choices,
            key,
            answer,
            reason,
            marks,
            mistakes,
            history,
        }
    }
}

impl Quiz {
    /// Returns the first `count` sheets of a phrase, or says which limit is exceeded.
    /// The caller normalises the phrase to NFKC: a browser has the tables for that already.
    pub fn new(phrase: &str, count: usize) -> Result<Self, String> {
        let phrase = phrase.trim_matches(|it: char| it.is_whitespace() || it == '\u{feff}');
        if phrase.is_empty() {
            return Err("Enter a secret phrase first, such as five random words.".to_owned());
        }
        if phrase.len() > MAX_PHRASE_BYTES {
            return Err(format!(
                "Enter a phrase of at most {MAX_PHRASE_BYTES} bytes."
            ));
        }
        if !(1..=MAX_SHEETS).contains(&count) {
            return Err(format!(
                "The number of sheets must be from 1 to {MAX_SHEETS}."
            ));
        }
        let mut dice = Dice::new(&format!("{VERSION} quiz {phrase}"));
        let set = format!("{VERSION}-{:04}", dice.below(10_000));
        let mut pairs = [ELECT, SAFE, generate::possible(&mut dice)];
        let (mut sheets, mut seen) = (Vec::new(), HashSet::new());
        for _ in 0..count {
            // Neighbours begin with different kinds.
            pairs.rotate_left(1);
            let mut sheet = Vec::new();
            for mut pair in pairs {
                pair.rotate_left(dice.below(2));
                for recipe in pair {
                    let draft =
                        generate::draw(&mut dice, recipe, (5, 5), |it| seen.insert(it.clone()))?;
                    sheet.push(Problem::new(recipe.kind, draft));
                }
            }
            sheets.push(sheet);
        }
        Ok(Self { set, sheets })
    }
}

#[derive(Deserialize)]
#[serde(rename_all = "lowercase")]
pub(crate) enum Request {
    Problem(u32),
    Replays(u32),
    Quiz(String, usize),
}

impl Request {
    pub(crate) fn answer(&self) -> Result<Value, String> {
        Ok(match self {
            Self::Problem(number) => json!(Problem::numbered(*number)?),
            Self::Replays(number) => json!(replay::replays(&Problem::numbered(*number)?)?),
            Self::Quiz(phrase, count) => json!(Quiz::new(phrase, *count)?),
        })
    }
}
