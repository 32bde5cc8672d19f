//! Decides whether a single counter could have given the answers that the clients got.

use std::collections::VecDeque;

use super::timeline::draw;

/// What a client can do.
#[derive(Clone, Copy, Debug, PartialEq)]
pub enum Kind {
    /// Adds 1, and returns the new sum.
    Add,
    /// Returns the sum.
    Read,
}

/// One request, as its client saw it. The times are in milliseconds.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Operation {
    /// What was requested.
    pub kind: Kind,
    /// When it was first sent.
    pub start: u128,
    /// When the client got its answer, or gave up.
    pub end: u128,
    /// The answer, or `None` if the outcome is unknown.
    pub sum: Option<u64>,
}

/// Returns the answered operations, in the order in which they must have taken effect.
fn in_order(history: &[Operation]) -> Vec<Operation> {
    let mut answered = history.to_vec();
    answered.retain(|op| op.sum.is_some());
    // `false` sorts before `true`. Reads of one sum can keep the order in which they were sent.
    answered.sort_by_key(|op| (op.sum, op.kind == Kind::Read, op.start));
    answered
}

/// Returns the times at which the additions without an answer were sent, oldest first.
fn unanswered(history: &[Operation]) -> VecDeque<u128> {
    let is_unanswered = |op: &&Operation| op.kind == Kind::Add && op.sum.is_none();
    let additions = history.iter().filter(is_unanswered);
    let mut starts: Vec<u128> = additions.map(|op| op.start).collect();
    starts.sort_unstable();
    starts.into()
}

/// Checks that `history` is linearizable. The error shows the operations that prove otherwise.
pub fn check(history: &[Operation]) -> Result<(), String> {
    let (ordered, mut reserve) = (in_order(history), unanswered(history));
    let mut counter = 0;
    for (position, op) in ordered.iter().enumerate() {
        let (done, rest) = ordered.split_at(position);

        // Was it sent in time? `rest` begins with `op`, so it is never empty.
        let first_to_end = rest.iter().min_by_key(|it| it.end).unwrap_or(op);
        let deadline = first_to_end.end;
        if op.start > deadline {
            let why = "the later request missed an addition";
            return Err(draw(why, [first_to_end, op]));
        }

        // Does its answer match the counter?
        let answer = op.sum.unwrap_or_default();
        if op.kind == Kind::Add {
            counter += 1;
        }
        while counter < answer && reserve.front().is_some_and(|start| *start <= deadline) {
            reserve.pop_front();
            counter += 1;
        }
        if counter > answer {
            let why = format!("two additions made the sum {answer}");
            return Err(draw(&why, suspects(done, rest, deadline)));
        }
        if counter < answer {
            let why = format!("nothing explains the sum {answer}");
            return Err(draw(&why, suspects(done, rest, deadline)));
        }
    }
    Ok(())
}

/// Returns the last addition that made sense, and all operations that could have come next.
fn suspects<'a>(done: &'a [Operation], rest: &'a [Operation], by: u128) -> Vec<&'a Operation> {
    let last = done.iter().rfind(|op| op.kind == Kind::Add);
    let next = rest.iter().filter(|op| op.start <= by);
    last.into_iter().chain(next).collect()
}
