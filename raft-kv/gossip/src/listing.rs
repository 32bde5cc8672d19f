//! Tells whether `--discover` lists an address now. The sources are read only if somebody asks.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use tokio::sync::Notify;
use tokio::time::sleep;

/// How long an answer holds. It must outlast the pause between the requests of a new node.
const FRESH: Duration = Duration::from_secs(3);

/// The maximum number of open questions. Further nodes have to ask again.
const MAX_QUESTIONS: usize = 64;

/// The minimum time between two lookups. It also limits the number of answers.
const PAUSE: Duration = Duration::from_millis(200);

/// The open questions and the recent answers. Clones share them.
#[derive(Clone, Debug, Default)]
pub(crate) struct Listing(Arc<(Mutex<State>, Notify)>);

#[derive(Debug, Default)]
struct State {
    questions: BTreeSet<String>,
    answers: BTreeMap<String, (bool, Instant)>,
}

impl Listing {
    fn state(&self) -> MutexGuard<'_, State> {
        let mut state = self.0.0.lock().unwrap_or_else(PoisonError::into_inner);
        state.answers.retain(|_, (_, at)| at.elapsed() < FRESH);
        state
    }

    /// Returns `None` until a lookup has answered the question.
    pub(crate) fn contains(&self, address: &str) -> Option<bool> {
        let mut state = self.state();
        let answer = state.answers.get(address).map(|(is_listed, _)| *is_listed);
        if answer.is_none() && state.questions.len() < MAX_QUESTIONS {
            state.questions.insert(address.to_owned());
            self.0.1.notify_one();
        }
        answer
    }

    /// Answers each question with a lookup that begins after it was asked. Never returns.
    pub(crate) async fn answer<F: Future<Output = Vec<String>>>(&self, look_up: impl Fn() -> F) {
        loop {
            self.0.1.notified().await;
            let questions = std::mem::take(&mut self.state().questions);
            let listed = look_up().await;
            for address in questions {
                let answer = (listed.contains(&address), Instant::now());
                self.state().answers.insert(address, answer);
            }
            sleep(PAUSE).await;
        }
    }
}
