//! The safe changes, with the options that the README recommends: `IS_ORDERED` and `Once`.
//!
//! The generated family cannot have `IS_ORDERED`, because it contains a `HashSet`.

use raft_node::StateMachine;
use raft_node::once::{Key, Keyed, Once};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use crate::{Data, Outcome, mixed_cluster};

macro_rules! data {
    ($($item:item)+) => {$(#[derive(Debug, Serialize, Deserialize)] $item)+};
}

data! {
    enum Hidden<J, S> {
        Plain(J),
        Tagged(Tagged<J>),
        Adjacent(Adjacent<J>),
        Untagged(Untagged<J>),
        Flat { #[serde(flatten)] job: J, #[serde(flatten)] step: S },
    }
    #[serde(tag = "type")]
    enum Tagged<J> { Job(J) }
    #[serde(tag = "type", content = "with")]
    enum Adjacent<J> { Jobs(Vec<J>) }
    #[serde(untagged)]
    enum Untagged<J> { Flag(bool), Job(J) }

    struct Job<Name> { name: Name, steps: Vec<Step> }
    enum Step { Stop, Run { path: Vec<u8>, times: u8 } }

    struct Task<Name> {
        #[serde(default)]
        labels: Vec<String>,
        steps: Vec<Action>,
        #[serde(default)]
        owner: Option<String>,
        name: Name,
    }
    enum Action { Wait, Run { times: u8, #[serde(default)] limit: (u8, u8), path: Vec<u8> }, Stop }

    struct Ordered<T>(Vec<T>);
}

impl<T> Default for Ordered<T> {
    fn default() -> Self {
        Ordered(Vec::new())
    }
}

impl<T: Data> StateMachine for Ordered<T> {
    type Command = T;
    type Output = usize;
    const VERSION: u32 = 2;
    const IS_ORDERED: bool = true;

    fn apply(&mut self, command: T) -> usize {
        self.0.push(command);
        self.0.len()
    }
}

fn commands() -> [Value; 5] {
    let run = json!({"path": [2, 1], "times": 3});
    let steps = json!(["Stop", {"Run": run}]);
    let job = json!({"name": "a", "steps": steps});
    [
        json!({"Plain": job}),
        json!({"Tagged": {"type": "Job", "name": "a", "steps": steps}}),
        json!({"Adjacent": {"type": "Jobs", "with": [job, job]}}),
        json!({"Untagged": job}),
        json!({"Flat": {"name": "a", "steps": steps, "Run": run}}),
    ]
}

/// Sends each command through both programs, with the same key if `retries`, and then rolls back.
fn upgrades<New: Data>(retries: bool) -> Outcome {
    type Old = Hidden<Job<String>, Step>;
    for json in commands() {
        let mut cluster = mixed_cluster::<Once<Ordered<Old>>, Once<Ordered<New>>>()?;
        let keys = ["a", if retries { "a" } else { "b" }].map(|it| Key::new(it).ok());
        let [old, new] = keys;
        let first = cluster.propose(1, &Keyed::new(Old::deserialize(&json)?, old))?;
        cluster.run(4)?;
        let second = cluster.propose_new(2, &Keyed::new(New::deserialize(&json)?, new))?;
        cluster.run(50)?;
        let count = if retries { 1 } else { 2 };
        assert_eq!(cluster.answer(first), Some(&Ok(Ok(1))), "{json}");
        assert_eq!(cluster.new_answer(second), Some(&Ok(Ok(count))), "{json}");
        cluster.take_snapshot(2)?;
        cluster.roll_back(2)?;
        cluster.run(50)?;
        assert_eq!(
            json!(cluster.machine(2)?.machine()),
            json!(vec![json; count])
        );
    }
    Ok(())
}

#[test]
fn new_and_reordered_fields_and_variants_neither_diverge_nor_disturb_a_retry() -> Outcome {
    upgrades::<Hidden<Task<String>, Action>>(true)
}

#[test]
fn a_field_can_become_optional() -> Outcome {
    upgrades::<Hidden<Job<Option<String>>, Step>>(false)?;
    upgrades::<Hidden<Task<Option<String>>, Action>>(false)
}
