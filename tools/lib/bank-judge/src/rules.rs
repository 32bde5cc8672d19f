//! The bank that the page specifies, and whether a history fits it.

use std::collections::BTreeMap;
use std::fmt;
use std::time::Instant;

use todc_utils::linearizability::WGLChecker;
use todc_utils::{Action, History, Specification};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Order {
    /// Without `from`, it is a deposit.
    Pay {
        id: u64,
        from: Option<u32>,
        to: u32,
        amount: u64,
    },
    Balance(u32),
}

impl Order {
    pub(crate) fn arguments(self, nodes: &str) -> String {
        match self {
            Order::Balance(account) => format!("balance {nodes} {account}"),
            Order::Pay {
                id,
                from,
                to,
                amount,
            } => match from {
                None => format!("deposit {nodes} --id {id} --to {to} {amount}"),
                Some(from) => {
                    format!("transfer {nodes} --id {id} --from {from} --to {to} {amount}")
                }
            },
        }
    }

    pub(crate) fn accounts(self) -> [u32; 2] {
        match self {
            Order::Balance(account) => [account; 2],
            Order::Pay { from, to, .. } => [from.unwrap_or(to), to],
        }
    }
}

impl fmt::Display for Order {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(&match self {
            Order::Balance(account) => format!("balance of {account}"),
            Order::Pay {
                id,
                from,
                to,
                amount,
            } => match from {
                None => format!("#{id} deposit {amount} to {to}"),
                Some(from) => format!("#{id} transfer {amount} from {from} to {to}"),
            },
        })
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(crate) enum Answer {
    /// Wider than a right one, so that the statement can show an overdraft.
    Balance(i128),
    InsufficientFunds,
    TooLarge,
}

impl fmt::Display for Answer {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Answer::Balance(balance) => write!(f, "the balance is {balance}"),
            Answer::InsufficientFunds => f.write_str("insufficient funds"),
            Answer::TooLarge => f.write_str("balance too large"),
        }
    }
}

/// An order with its answer. If it was sent several times, `time` spans all attempts.
#[derive(Clone)]
pub(crate) struct Receipt {
    pub(crate) order: Order,
    pub(crate) answer: Answer,
    pub(crate) time: [Instant; 2],
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub(crate) struct Bank {
    balances: BTreeMap<u32, i128>,
    answers: BTreeMap<u64, Answer>,
}

impl Bank {
    pub(crate) fn right_answer(&self, order: Order) -> Answer {
        let [first, second] =
            (order.accounts()).map(|it| self.balances.get(&it).copied().unwrap_or(0));
        let Order::Pay {
            id,
            from,
            to,
            amount,
        } = order
        else {
            return Answer::Balance(first);
        };
        let amount = i128::from(amount);
        match from {
            _ if self.answers.contains_key(&id) => self.answers[&id],
            Some(_) if first < amount => Answer::InsufficientFunds,
            Some(from) if from == to => Answer::Balance(first),
            _ if second + amount > u64::MAX.into() => Answer::TooLarge,
            Some(_) => Answer::Balance(first - amount),
            None => Answer::Balance(second + amount),
        }
    }

    /// The answer says whether money has moved, so receipts can be booked in any order.
    pub(crate) fn book(&mut self, order: Order, answer: Answer) {
        if let Order::Pay {
            id,
            from,
            to,
            amount,
        } = order
            && self.answers.insert(id, answer).is_none()
            && matches!(answer, Answer::Balance(_))
        {
            *self.balances.entry(to).or_default() += i128::from(amount);
            if let Some(from) = from {
                *self.balances.entry(from).or_default() -= i128::from(amount);
            }
        }
    }

    /// Says what is wrong with receipts that this state does not explain.
    pub(crate) fn object_to(&self, receipts: &[Receipt]) -> String {
        if let [only] = receipts {
            return format!(
                "The last answer should be: {}.",
                self.right_answer(only.order)
            );
        }
        let objection = format!(
            "A bank that serves one order at a time, each between `sent` and `ended`,\n\
             could not have given the last {} answers.",
            receipts.len()
        );
        let without = |index: usize| [&receipts[..index], &receipts[index + 1..]].concat();
        let odd = (0..receipts.len()).rfind(|&index| self.explains(&without(index)));
        match odd.map(|index| &receipts[index]) {
            Some(it) => format!(
                "{objection} They would fit without this one:\n{}: {}.",
                it.order, it.answer
            ),
            None => objection,
        }
    }

    /// Whether the receipts are linearizable, beginning in this state.
    pub(crate) fn explains(&self, receipts: &[Receipt]) -> bool {
        let mut events = Vec::new();
        for (process, receipt) in receipts.iter().enumerate() {
            let step = Step::Serve(receipt.order, receipt.answer);
            events.push((receipt.time[0], (process, Action::Call(step.clone()))));
            events.push((receipt.time[1], (process, Action::Response(step))));
        }
        events.sort_by_key(|(time, _)| *time);
        let open = Step::Open(self.clone());
        let mut actions = vec![(0, Action::Call(open.clone())), (0, Action::Response(open))];
        actions.extend(events.into_iter().map(|(_, action)| action));
        WGLChecker::<Rules>::is_linearizable(History::from_actions(actions))
    }
}

#[derive(Clone, Debug)]
enum Step {
    /// The checker has no other way to be given an initial state.
    Open(Bank),
    Serve(Order, Answer),
}

struct Rules;

impl Specification for Rules {
    type State = Bank;
    type Operation = Step;

    fn init() -> Bank {
        Bank::default()
    }

    fn apply(step: &Step, before: &Bank) -> (bool, Bank) {
        match *step {
            Step::Open(ref bank) => (true, bank.clone()),
            Step::Serve(order, answer) => {
                let mut after = before.clone();
                after.book(order, answer);
                (before.right_answer(order) == answer, after)
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;

    #[test]
    fn an_old_balance_is_right_only_while_the_deposit_is_open() {
        let start = Instant::now();
        let receipt = |order, balance, time: [u64; 2]| Receipt {
            order,
            answer: Answer::Balance(balance),
            time: time.map(|it| start + Duration::from_secs(it)),
        };
        let deposit = Order::Pay {
            id: 1,
            from: None,
            to: 1,
            amount: 5,
        };
        let read_at = |time| {
            [
                receipt(deposit, 5, [0, 2]),
                receipt(Order::Balance(1), 0, time),
            ]
        };
        assert!(Bank::default().explains(&read_at([1, 4])));
        assert!(!Bank::default().explains(&read_at([3, 4])));
        let objection = Bank::default().object_to(&read_at([3, 4]));
        assert!(objection.ends_with("balance of 1: the balance is 0."));
    }
}
