//! The record of a scene: what each customer was told, and what happened to the nodes.

use std::time::Instant;

use crate::rules::Order;

struct Line {
    /// `None` for an event.
    order: Option<Order>,
    began: Instant,
    text: String,
}

pub(crate) struct Statement {
    began: Instant,
    lines: Vec<Line>,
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
        self.lines.push(Line {
            order: None,
            began: Instant::now(),
            text: format!("{now:12.2}  -- {event}\n"),
        });
    }

    pub(crate) fn enter(&mut self, order: Order, via: &[usize], began: Instant, told: &str) {
        let [sent, now] = [began - self.began, self.began.elapsed()].map(|it| it.as_secs_f32());
        let via = via
            .iter()
            .map(usize::to_string)
            .collect::<Vec<_>>()
            .join(",");
        let text = format!("{sent:5.2}{now:7.2}  {via:5}  {order:30}  {told:.200}\n");
        self.lines.push(Line {
            order: Some(order),
            began,
            text,
        });
    }

    pub(crate) fn whole(&self) -> String {
        table(self.lines.iter())
    }

    /// Only the orders for the accounts in focus, and the events since the first of them was sent.
    pub(crate) fn excerpt(&self) -> String {
        let matters = |order: Order| order.accounts().iter().any(|it| self.focus.contains(it));
        let orders = self.lines.iter().filter(|it| it.order.is_some_and(matters));
        let first = orders.map(|it| it.began).min().unwrap_or(self.began);
        let lines = self.lines.iter().filter(|it| it.began >= first);
        table(lines.filter(|it| it.order.is_none_or(matters)))
    }
}

fn table<'a>(lines: impl Iterator<Item = &'a Line>) -> String {
    let lines: String = lines.map(|it| it.text.as_str()).collect();
    format!(
        " sent  ended  via    {:30}  the customer was told\n{lines}",
        "order"
    )
}
