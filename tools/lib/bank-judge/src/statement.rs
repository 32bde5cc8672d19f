//! The record of a scene: what each customer was told, and what happened to the nodes.

use std::time::Instant;

use crate::rules::Order;

pub(crate) struct Statement {
    began: Instant,
    lines: Vec<(Option<Order>, String)>,
    /// The accounts of the orders that are being judged.
    pub(crate) focus: Vec<u32>,
}

impl Statement {
    pub(crate) fn new() -> Self {
        Self {
            began: Instant::now(),
            lines: Vec::new(),
            focus: Vec::new(),
        }
    }

    pub(crate) fn note(&mut self, event: &str) {
        let now = self.began.elapsed().as_secs_f32();
        self.lines.push((None, format!("{now:12.2}  -- {event}\n")));
    }

    pub(crate) fn enter(&mut self, order: Order, via: &[usize], sent: Instant, told: &str) {
        let [sent, now] = [sent - self.began, self.began.elapsed()].map(|it| it.as_secs_f32());
        let via = via
            .iter()
            .map(usize::to_string)
            .collect::<Vec<_>>()
            .join(",");
        let line = format!("{sent:5.2}{now:7.2}  {via:5}  {order:30}  {told:.200}\n");
        self.lines.push((Some(order), line));
    }

    pub(crate) fn whole(&self) -> String {
        table(self.lines.iter())
    }

    /// Only the orders for the accounts in focus, and the events since the first of them.
    pub(crate) fn excerpt(&self) -> String {
        let matters = |order: Order| order.accounts().iter().any(|it| self.focus.contains(it));
        let first = self.lines.iter().position(|it| it.0.is_some_and(matters));
        let lines = self.lines[first.unwrap_or(0)..].iter();
        table(lines.filter(|it| it.0.is_none_or(matters)))
    }
}

fn table<'a>(lines: impl Iterator<Item = &'a (Option<Order>, String)>) -> String {
    let lines: String = lines.map(|(_, line)| line.as_str()).collect();
    format!(
        " sent  ended  via    {:30}  the customer was told\n{lines}",
        "order"
    )
}
