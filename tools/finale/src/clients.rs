//! A client runs the program's `propose`, one request at a time.

use std::time::{Duration, Instant};

use testbed::{Call, Outcome, Program, number_after};

use crate::ledger::{Ledger, Request};
use crate::stop::{Result, Stop};

/// Shorter waits are not shown, so that the last answer stays readable.
const NOTICEABLE: Duration = Duration::from_millis(500);
const NO_ANSWER: &str = "no answer: outcome unknown";

pub(crate) struct Client {
    pub(crate) name: &'static str,
    /// The outcome of the last request, in words.
    pub(crate) heard: String,
    /// The sum that the last request returned.
    pub(crate) sum: Option<u64>,
    pub(crate) idle_since: Instant,
    open: Option<(Call, Request)>,
}

impl Client {
    pub(crate) fn new(name: &'static str) -> Self {
        Self {
            name,
            heard: String::new(),
            sum: None,
            idle_since: Instant::now(),
            open: None,
        }
    }

    pub(crate) fn is_idle(&self) -> bool {
        self.open.is_none()
    }

    pub(crate) fn propose(
        &mut self,
        program: &Program,
        address: &str,
        request: Request,
    ) -> Result<()> {
        let call = program.call(&format!("propose {address} {}", request.number))?;
        self.open = Some((call, request));
        Ok(())
    }

    /// Returns whether the request has just ended.
    pub(crate) fn poll(&mut self, ledger: &mut Ledger) -> Result<bool> {
        let Some((call, request)) = &mut self.open else {
            return Ok(false);
        };
        match call.poll()? {
            None => return Ok(false),
            Some(Outcome::Done(text)) => {
                let sum = number_after("sum", &text.to_lowercase()).ok_or_else(|| {
                    Stop::error(format!(
                        "`propose` must print `the sum is N`, not `{text:.200}`"
                    ))
                })?;
                ledger.answer(request, sum).map_err(Stop::Broken)?;
                self.end(format!("the sum is {sum}"), Some(sum));
            }
            Some(Outcome::Failed(why)) => {
                ledger.refuse(request);
                // The screen has room only for the innermost cause.
                let cause = testbed::reason(&why)
                    .rsplit(": ")
                    .next()
                    .unwrap_or_default();
                self.end(format!("failed: {cause:.200}"), None);
            }
            Some(_) => self.give_up(),
        }
        Ok(true)
    }

    pub(crate) fn give_up(&mut self) {
        if !self.is_idle() {
            self.end(NO_ANSWER.into(), None);
        }
    }

    fn end(&mut self, heard: String, sum: Option<u64>) {
        (self.heard, self.sum) = (heard, sum);
        (self.open, self.idle_since) = (None, Instant::now());
    }

    pub(crate) fn describe(&self) -> String {
        match self.open.as_ref().map(|(call, _)| call.age()) {
            Some(age) if age >= NOTICEABLE => format!("(waiting, {:.1} s)", age.as_secs_f32()),
            _ => self.heard.clone(),
        }
    }
}
