//! Random sessions that imitate a reader's clicks.

use playground::{Session, answer};
use serde_json::{Value, json};

/// The `SplitMix64` random number generator (Steele, Lea and Flood, 2014).
pub(crate) struct Random(pub(crate) u64);

impl Random {
    pub(crate) fn below(&mut self, bound: u64) -> u64 {
        sim::split_mix(&mut self.0) % bound
    }
}

/// A session with the requests and answers so far.
#[derive(Default)]
pub(crate) struct Player {
    pub(crate) session: Option<Session>,
    pub(crate) requests: Vec<String>,
    pub(crate) answers: Vec<String>,
}

impl Player {
    /// Sends a request, and returns the answer.
    pub(crate) fn ask(&mut self, request: &Value) -> Value {
        let request = request.to_string();
        let answer = answer(&mut self.session, request.as_bytes());
        let json = serde_json::from_str(&answer).expect("an answer is JSON");
        self.requests.push(request);
        self.answers.push(answer);
        json
    }

    /// Starts a new session and makes `moves` random moves, all determined by the seed.
    pub(crate) fn play(&mut self, seed: u64, moves: u32) {
        let mut random = Random(seed);
        let nodes = 1 + random.below(7);
        let mut state = self.ask(&json!({"new": {"nodes": nodes, "seed": seed}}));
        // Usually, a leader is elected first.
        self.ask(&json!({"advance": 1500 + random.below(1000)}));
        for _ in 0..moves {
            let answer = self.ask(&next(&mut random, &state));
            if answer.get("error").is_none() {
                state = answer;
            }
        }
    }
}

fn next(random: &mut Random, state: &Value) -> Value {
    let node = 1 + random.below(7);
    let messages = state["messages"].as_array().expect("a list of messages");
    let message = match messages.len() as u64 {
        0 => json!(1),
        count => messages[usize::try_from(random.below(count)).expect("a position")]["id"].clone(),
    };
    let now = state["now"].as_u64().expect("`now` is a number");
    let to = if random.below(2) == 0 {
        json!("leader")
    } else {
        json!(node)
    };
    let act = match random.below(24) {
        0..=4 => return json!({"advance": random.below(300)}),
        5 | 6 => return json!({"advance": 1000}),
        7 | 8 => return json!({"step": true}),
        9 => return json!({"seek": random.below(now + 200)}),
        10 => return json!({"undo": true}),
        11 => return json!({"open": state["link"]}),
        12 => json!({"stop": node}),
        13 => json!({"restart": node}),
        14 => json!({"isolate": node}),
        15 => json!({"reconnect": node}),
        16 => json!({"slow": node, "by": random.below(300)}),
        17 | 18 => json!({"write": {"to": to, "register": "y"}}),
        19 => json!({"read": {"to": to}}),
        20 => json!({"add": node}),
        21 => json!({"remove": node}),
        22 => json!({"transfer": node}),
        _ if random.below(2) == 0 => json!({"drop": message}),
        _ => json!({"delay": message, "by": random.below(200)}),
    };
    json!({"act": act})
}
