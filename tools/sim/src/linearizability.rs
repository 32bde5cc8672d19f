//! Checks whether the history of client requests is linearizable.
//!
//! A history is *linearizable* (Herlihy and Wing, 1990) if each request can be assigned a moment
//! between its start and its response, such that processing the requests one at a time, in the
//! order of these moments, gives the recorded responses. Each register is checked separately: a
//! history is linearizable if, and only if, the requests to each object form a linearizable history
//! (theorem 1 of Herlihy and Wing).
//!
//! The search follows Wing and Gong (1993). It finds the earliest response among the unprocessed
//! requests, processes one of the requests that started before that response, and repeats. If none
//! of these requests has a response that matches the register's value, the search backtracks. As in
//! Lowe's version (2017), the search never revisits a state. A state consists of the set of
//! processed requests and the register's value.
//!
//! This module knows nothing about Raft. It only uses the requests and responses.

use std::collections::BTreeSet;

use crate::plan::register;

/// A request to a register, whose initial value is 0.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Request {
    /// Writes a value and returns the previous one. All writes in a history have different values.
    Write(u64),
    /// Returns the value.
    Read,
}

/// A request and its result.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Operation {
    /// The client.
    pub client: u8,
    /// The register.
    pub key: u8,
    /// The request.
    pub request: Request,
    /// The time of the request, in a total order of all requests and responses.
    pub asked: u64,
    /// The time of the response, and the value that it returned. A write without a response may
    /// have taken effect at any time after the request, or not at all.
    pub told: Option<(u64, u64)>,
    /// Whether the client was told that the request did not take effect and never will.
    pub refused: bool,
}

/// Checks a history.
///
/// # Errors
/// If no order of the requests explains all responses, returns a description of a response that
/// does not fit.
pub fn check(history: &[Operation]) -> Result<(), String> {
    let mut keys: Vec<u8> = history.iter().map(|operation| operation.key).collect();
    keys.sort_unstable();
    keys.dedup();
    keys.into_iter()
        .try_for_each(|key| check_register(key, history))
}

fn check_register(key: u8, history: &[Operation]) -> Result<(), String> {
    let all = || {
        let of_key = history.iter().filter(|operation| operation.key == key);
        of_key.filter(|operation| !operation.refused)
    };
    let seen: BTreeSet<u64> = all().filter_map(|o| Some(o.told?.1)).collect();
    let counts = |operation: &&Operation| match (operation.told, operation.request) {
        (Some(_), _) => true,
        (None, Request::Read) => false,
        // An unanswered write can be ignored if no client has seen its value.
        (None, Request::Write(value)) => seen.contains(&value),
    };
    let operations: Vec<&Operation> = all().filter(counts).collect();
    Search::new(&operations).run().map_err(|stuck| {
        let Operation {
            client,
            request,
            told,
            ..
        } = operations[stuck];
        let value = told.map_or(0, |(_, value)| value);
        let register = register(key);
        match request {
            Request::Read => format!(
                "client {client} read {value} from {register}, which no order of the \
                 requests explains"
            ),
            Request::Write(written) => format!(
                "client {client} wrote {written} to {register} and was told that it \
                 replaced {value}, which no order of the requests explains"
            ),
        }
    })
}

/// The start or the response of a request.
#[derive(Clone, Copy, Debug)]
struct Moment {
    operation: usize,
    is_answer: bool,
}

/// The state of the search. The remaining moments form a linked list. An operation's two moments
/// are unlinked when it is processed, and relinked when the search backtracks.
struct Search<'a> {
    operations: &'a [&'a Operation],
    moments: Vec<Moment>,
    /// The neighbours of each moment. The first element is the head of the list.
    next: Vec<usize>,
    previous: Vec<usize>,
    /// The position of each operation's response.
    answers: Vec<usize>,
    done: Vec<u64>,
    tried: BTreeSet<(Vec<u64>, u64)>,
}

const HEAD: usize = 0;

impl<'a> Search<'a> {
    fn new(operations: &'a [&'a Operation]) -> Self {
        let mut timed: Vec<(u64, Moment)> = Vec::new();
        for (operation, known) in operations.iter().enumerate() {
            let asked = Moment {
                operation,
                is_answer: false,
            };
            let answered = Moment {
                is_answer: true,
                ..asked
            };
            timed.push((known.asked, asked));
            timed.push((known.told.map_or(u64::MAX, |(when, _)| when), answered));
        }
        timed.sort_by_key(|(when, _)| *when);
        let mut moments = vec![Moment {
            operation: 0,
            is_answer: true,
        }];
        moments.extend(timed.into_iter().map(|(_, moment)| moment));
        let count = moments.len();
        let mut answers = vec![HEAD; operations.len()];
        for (place, moment) in moments.iter().enumerate().skip(1) {
            if moment.is_answer {
                answers[moment.operation] = place;
            }
        }
        Search {
            operations,
            moments,
            next: (1..=count).map(|place| place % count).collect(),
            previous: (0..count)
                .map(|place| (place + count - 1) % count)
                .collect(),
            answers,
            done: vec![0; operations.len().div_ceil(64)],
            tried: BTreeSet::new(),
        }
    }

    /// Runs the search. If no order explains all responses, returns the operation at which the
    /// longest attempt got stuck.
    fn run(mut self) -> Result<(), usize> {
        let mut value = 0;
        let mut path: Vec<(usize, u64)> = Vec::new();
        let mut furthest = (0, 0);
        let mut place = self.next[HEAD];
        while self.next[HEAD] != HEAD {
            let moment = self.moments[place];
            if moment.is_answer {
                if path.len() >= furthest.0 {
                    furthest = (path.len(), moment.operation);
                }
                let Some((back, before)) = path.pop() else {
                    return Err(furthest.1);
                };
                value = before;
                self.put_back(back);
                place = self.next[back];
            } else if let Some(after) = self.outcome(moment.operation, value)
                && self.is_new(moment.operation, after)
            {
                path.push((place, value));
                value = after;
                self.take(place);
                place = self.next[HEAD];
            } else {
                place = self.next[place];
            }
        }
        Ok(())
    }

    /// Returns the value of the register after an operation, or `None` if the operation's response
    /// does not match `value`.
    fn outcome(&self, operation: usize, value: u64) -> Option<u64> {
        let Operation { request, told, .. } = self.operations[operation];
        let fits = told.is_none_or(|(_, answer)| answer == value);
        fits.then_some(match request {
            Request::Write(written) => *written,
            Request::Read => value,
        })
    }

    /// Returns `true` if processing the operation now leads to a state that the search has not
    /// visited.
    fn is_new(&mut self, operation: usize, value: u64) -> bool {
        let mut done = self.done.clone();
        done[operation / 64] |= 1 << (operation % 64);
        self.tried.insert((done, value))
    }

    fn take(&mut self, place: usize) {
        let operation = self.moments[place].operation;
        self.done[operation / 64] |= 1 << (operation % 64);
        for gone in [place, self.answers[operation]] {
            let (before, after) = (self.previous[gone], self.next[gone]);
            self.next[before] = after;
            self.previous[after] = before;
        }
    }

    fn put_back(&mut self, place: usize) {
        let operation = self.moments[place].operation;
        self.done[operation / 64] &= !(1 << (operation % 64));
        for back in [self.answers[operation], place] {
            let (before, after) = (self.previous[back], self.next[back]);
            self.next[before] = back;
            self.previous[after] = back;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn operation(request: Request, asked: u64, told: impl Into<Option<(u64, u64)>>) -> Operation {
        Operation {
            client: 1,
            key: 0,
            request,
            asked,
            told: told.into(),
            refused: false,
        }
    }

    fn write(value: u64, asked: u64, told: impl Into<Option<(u64, u64)>>) -> Operation {
        operation(Request::Write(value), asked, told)
    }

    fn read(asked: u64, told: u64, value: u64) -> Operation {
        operation(Request::Read, asked, (told, value))
    }

    #[test]
    fn requests_one_after_the_other_are_linearizable() {
        check(&[]).unwrap();
        check(&[write(1, 1, (2, 0)), write(2, 3, (4, 1)), read(5, 6, 2)]).unwrap();
    }

    /// The example of Herlihy and Wing: overlapping requests may have happened in either order.
    #[test]
    fn requests_that_overlap_may_have_happened_in_either_order() {
        check(&[write(1, 1, (4, 0)), read(2, 3, 0)]).unwrap();
        check(&[write(1, 1, (4, 0)), read(2, 3, 1)]).unwrap();
        check(&[write(1, 1, (6, 2)), write(2, 2, (5, 0)), read(3, 4, 2)]).unwrap();
    }

    #[test]
    fn a_stale_read_is_not_linearizable() {
        let stale = [write(1, 1, (2, 0)), write(2, 3, (4, 1)), read(5, 6, 1)];
        let found = check(&stale).unwrap_err();
        assert!(found.contains("read 1 from x"), "{found}");
    }

    #[test]
    fn a_write_that_disappears_again_is_not_linearizable() {
        let history = [write(1, 1, (9, 0)), read(2, 3, 1), read(4, 5, 0)];
        assert!(check(&history).is_err());
    }

    #[test]
    fn a_lost_update_is_not_linearizable() {
        assert!(check(&[write(1, 1, (2, 0)), write(2, 3, (4, 0))]).is_err());
    }

    #[test]
    fn a_write_without_a_response_may_have_happened_or_not() {
        check(&[write(1, 1, None), read(2, 3, 0), read(4, 5, 1)]).unwrap();
        check(&[write(1, 1, None), read(2, 3, 0), read(4, 5, 0)]).unwrap();
        assert!(check(&[write(1, 1, None), read(2, 3, 1), read(4, 5, 0)]).is_err());
    }

    #[test]
    fn a_read_of_an_unwritten_or_refused_value_is_not_linearizable() {
        assert!(check(&[read(1, 2, 7)]).is_err());
        let refused = Operation {
            refused: true,
            ..write(7, 1, None)
        };
        assert!(check(&[refused, read(2, 3, 7)]).is_err());
    }

    #[test]
    fn each_register_is_checked_separately() {
        let other = Operation {
            key: 1,
            ..write(1, 1, (2, 0))
        };
        check(&[other.clone(), write(2, 3, (4, 0))]).unwrap();
        let wrong = Operation {
            key: 1,
            ..read(5, 6, 2)
        };
        assert!(check(&[other, write(2, 3, (4, 0)), wrong]).is_err());
    }

    /// Trying all orders of these requests would take forever.
    #[test]
    fn many_overlapping_requests_are_checked_quickly() {
        let count = 200;
        let mut history: Vec<Operation> = (1..=count)
            .map(|value| write(value, value, (1000 - value, value - 1)))
            .collect();
        check(&history).unwrap();
        history.push(read(2000, 2001, count - 1));
        assert!(check(&history).is_err());
    }
}
