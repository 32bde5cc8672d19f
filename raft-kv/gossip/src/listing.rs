//! Tells whether `--discover` lists an address now. The sources are read only if somebody asks.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

/// How long the result of a search counts as current. It must outlast the pause between the
/// requests of a node that wants to join.
const FRESH: Duration = Duration::from_secs(3);

/// The maximum number of open questions. Further nodes have to ask again.
const MAX_QUESTIONS: usize = 64;

/// The open questions and the latest answers. Clones share them.
#[derive(Clone, Debug, Default)]
pub(crate) struct Listing(Arc<Mutex<State>>);

#[derive(Debug, Default)]
struct State {
    questions: BTreeSet<String>,
    answers: Option<(Instant, BTreeMap<String, bool>)>,
}

impl Listing {
    fn state(&self) -> MutexGuard<'_, State> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Returns `None` until a search has answered the question.
    pub(crate) fn contains(&self, address: &str) -> Option<bool> {
        let mut state = self.state();
        let current = state
            .answers
            .as_ref()
            .filter(|(at, _)| at.elapsed() < FRESH);
        let answer = current.and_then(|(_, answers)| answers.get(address).copied());
        if answer.is_none() && state.questions.len() < MAX_QUESTIONS {
            state.questions.insert(address.to_owned());
        }
        answer
    }

    /// The addresses about which the next search has to tell.
    pub(crate) fn questions(&self) -> BTreeSet<String> {
        self.state().questions.clone()
    }

    /// Answers `questions` with the `peers` from a search that began after they were asked.
    pub(crate) fn answer(&self, questions: &BTreeSet<String>, peers: &[String]) {
        let answers = questions.iter().map(|it| (it.clone(), peers.contains(it)));
        let mut state = self.state();
        state.answers = Some((Instant::now(), answers.collect()));
        state.questions.retain(|it| !questions.contains(it));
    }
}
