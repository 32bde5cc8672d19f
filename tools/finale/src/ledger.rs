//! Judges each answer by what the clients knew before.
//!
//! The sum only grows, so an answer has two bounds. It includes all that was acknowledged before
//! its request began, and it cannot exceed all that was ever sent.

use std::fmt;

#[derive(Default)]
pub(crate) struct Ledger {
    /// The highest sum that a client has been told.
    pub(crate) promised: u64,
    /// The number of acknowledged requests that added something.
    pub(crate) answers: u64,
    /// The total of those requests.
    acknowledged: u64,
    /// The total of all requests, except those that certainly had no effect.
    sent: u64,
}

/// A request, and what was known when it began. Dropping it leaves the outcome unknown.
pub(crate) struct Request {
    pub(crate) number: u64,
    promised: u64,
    acknowledged: u64,
}

#[derive(Debug, PartialEq, Eq)]
pub(crate) enum Breach {
    Lost {
        promised: u64,
        added: u64,
        found: u64,
    },
    Uncounted {
        acknowledged: u64,
        found: u64,
    },
    Invented {
        sent: u64,
        found: u64,
    },
}

impl Ledger {
    pub(crate) fn begin(&mut self, number: u64) -> Request {
        self.sent += number;
        Request {
            number,
            promised: self.promised,
            acknowledged: self.acknowledged,
        }
    }

    pub(crate) fn refuse(&mut self, request: &Request) {
        self.sent -= request.number;
    }

    pub(crate) fn answer(&mut self, request: &Request, found: u64) -> Result<(), Breach> {
        let (promised, added, sent) = (request.promised, request.number, self.sent);
        let acknowledged = request.acknowledged + added;
        if found < promised + added {
            return Err(Breach::Lost {
                promised,
                added,
                found,
            });
        }
        // Two clients may have been told the same sum, which raises `promised` only once.
        if found < acknowledged {
            return Err(Breach::Uncounted {
                acknowledged,
                found,
            });
        }
        if found > sent {
            return Err(Breach::Invented { sent, found });
        }
        self.promised = self.promised.max(found);
        self.acknowledged += added;
        self.answers += u64::from(added > 0);
        Ok(())
    }
}

impl fmt::Display for Breach {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Breach::Lost {
                promised,
                added,
                found,
            } => write!(
                f,
                "The clients knew that the sum was at least {promised}.\n\
                 Later, a client added {added}, and was told that the sum is {found}."
            ),
            Breach::Uncounted {
                acknowledged,
                found,
            } => write!(
                f,
                "The acknowledged numbers add up to {acknowledged}.\n\
                 But a client was told that the sum is {found}."
            ),
            Breach::Invented { sent, found } => write!(
                f,
                "Apart from refused requests, the clients have sent a total of {sent}.\n\
                 But a client was told that the sum is {found}. Was a number added twice?"
            ),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(ledger: &mut Ledger, found: u64) -> Result<(), Breach> {
        let request = ledger.begin(0);
        ledger.answer(&request, found)
    }

    #[test]
    fn answers_to_overlapping_requests_may_arrive_in_any_order() {
        let mut ledger = Ledger::default();
        let (first, second) = (ledger.begin(1), ledger.begin(1));
        assert_eq!(ledger.answer(&second, 2), Ok(()));
        assert_eq!(ledger.answer(&first, 1), Ok(()));
        assert_eq!(ledger.promised, 2);
    }

    #[test]
    fn an_unanswered_request_may_count_late_but_then_stays() {
        let mut ledger = Ledger::default();
        ledger.begin(5);
        assert_eq!(read(&mut ledger, 0), Ok(()));
        assert_eq!(read(&mut ledger, 5), Ok(()));
        assert!(matches!(read(&mut ledger, 0), Err(Breach::Lost { .. })));
    }

    #[test]
    fn a_refused_request_must_not_count() {
        let mut ledger = Ledger::default();
        let request = ledger.begin(5);
        ledger.refuse(&request);
        assert!(matches!(read(&mut ledger, 5), Err(Breach::Invented { .. })));
    }

    #[test]
    fn two_requests_with_the_same_answer_must_both_count() {
        let mut ledger = Ledger::default();
        for request in [ledger.begin(1), ledger.begin(1)] {
            ledger.answer(&request, 1).unwrap();
        }
        assert!(matches!(
            read(&mut ledger, 1),
            Err(Breach::Uncounted { .. })
        ));
    }
}
