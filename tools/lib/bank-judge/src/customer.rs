//! A customer runs the bank's client, for one order after another.

use std::collections::VecDeque;
use std::time::{Duration, Instant};

use testbed::{Call, Outcome, Program};

use crate::rules::{Answer, Order, Receipt};
use crate::stage::{Result, Stop};
use crate::statement::Statement;

pub(crate) struct Customer {
    /// The first is the current one.
    pub(crate) orders: VecDeque<Order>,
    /// Set if the client has ended without an answer, after this time. Clear it to send the order again.
    pub(crate) gave_up: Option<(Outcome, Duration)>,
    via: Vec<usize>,
    addresses: String,
    call: Option<Call>,
    /// When the current order was first sent.
    sent: Instant,
}

impl Customer {
    pub(crate) fn new(orders: &[Order], via: &[usize], addresses: String) -> Self {
        Self {
            orders: orders.iter().copied().collect(),
            gave_up: None,
            via: via.to_vec(),
            addresses,
            call: None,
            sent: Instant::now(),
        }
    }

    pub(crate) fn is_waiting(&self) -> bool {
        !self.orders.is_empty() && self.gave_up.is_none()
    }

    /// Whether the client has said that the current order had no effect.
    pub(crate) fn has_failed(&self) -> bool {
        matches!(self.gave_up, Some((Outcome::Failed(_), _)))
    }

    pub(crate) fn poll(
        &mut self,
        program: &Program,
        statement: &mut Statement,
    ) -> Result<Option<Receipt>> {
        let Some(&order) = self.orders.front().filter(|_| self.gave_up.is_none()) else {
            return Ok(None);
        };
        let Some(call) = &mut self.call else {
            self.call = Some(program.call(&order.arguments(&self.addresses))?);
            return Ok(None);
        };
        let Some(outcome) = call.poll()? else {
            return Ok(None);
        };
        let answer = read(&outcome);
        let told = match (answer, &outcome) {
            (Some(answer), _) => answer.to_string(),
            (_, Outcome::Done(text)) => format!("{text:?}"),
            (_, Outcome::Failed(why)) => format!("exit code 1: {}", testbed::reason(why)),
            _ => "exit code 3: unknown".into(),
        };
        statement.enter(order, &self.via, self.sent, &told);
        self.call = None;
        match (answer, outcome) {
            (Some(answer), _) => {
                let time = [self.sent, Instant::now()];
                self.sent = Instant::now();
                self.orders.pop_front();
                Ok(Some(Receipt {
                    order,
                    answer,
                    time,
                }))
            }
            (_, Outcome::Done(_)) => Err(Stop::Broken(
                "With exit code 0, the client must print `the balance is N`.\n\
                 A refusal has exit code 1."
                    .into(),
            )),
            (_, outcome) => {
                self.gave_up = Some((outcome, self.sent.elapsed()));
                Ok(None)
            }
        }
    }

    pub(crate) fn set_paused(&mut self, paused: bool) {
        if let Some(call) = &mut self.call {
            call.set_paused(paused);
        }
    }

    /// Ends the client, if it still runs.
    pub(crate) fn leave(self, statement: &mut Statement) {
        if let Some(&order) = self.orders.front().filter(|_| self.call.is_some()) {
            statement.enter(order, &self.via, self.sent, "nothing yet");
        }
    }
}

fn read(outcome: &Outcome) -> Option<Answer> {
    match outcome {
        Outcome::Done(text) => {
            let text = text.to_lowercase();
            let number = text
                .rsplit_once("the balance is")?
                .1
                .split_whitespace()
                .next()?;
            number
                .trim_end_matches(['.', ','])
                .parse()
                .ok()
                .map(Answer::Balance)
        }
        Outcome::Failed(why) => [Answer::InsufficientFunds, Answer::TooLarge]
            .into_iter()
            .find(|it| why.to_lowercase().contains(&it.to_string())),
        _ => None,
    }
}
