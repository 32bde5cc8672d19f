//! What the clients in a picture have asked for, and what they were told.

use serde::{Deserialize, Serialize};
use sim::Exchange;

use super::Subject;

/// A client.
#[derive(Clone, Debug, Deserialize, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct Client {
    /// `Ada` or `Ben`.
    pub name: String,
    /// The latest request, after the one before it if that still matters.
    pub bubbles: Vec<Bubble>,
    /// The node whose answer the client is waiting for.
    pub asks: Option<u64>,
}

/// A request.
#[derive(Clone, Debug, Deserialize, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct Bubble {
    /// `yes`, `no`, `waiting`, or `idle` in place of a first request.
    pub tone: String,
    /// What the client wants, such as `x = 1`.
    pub wish: String,
    /// What has become of it.
    pub status: String,
}

impl Subject<'_> {
    pub(super) fn clients(&self) -> Vec<Client> {
        let answered = self.exchanges.iter().filter_map(|it| it.response);
        let wrong = answered.max().filter(|_| self.is_answer_wrong);
        let is_wrong = |it: &Exchange| wrong.is_some() && it.response == wrong || self.is_stale(it);
        let client = |(name, writes): (&str, bool)| {
            let own = (self.exchanges.iter()).filter(|it| it.writes.is_some() == writes);
            let mut own = own.rev();
            let (latest, before) = (own.next(), own.next());
            let before = before.filter(|it| it.response.is_none() || latest.is_some_and(is_wrong));
            let shown = before.into_iter().chain(latest);
            let idle = latest.is_none().then(|| Bubble {
                tone: "idle".to_owned(),
                wish: String::new(),
                status: "a client".to_owned(),
            });
            let bubbles = shown.map(|it| bubble(it, is_wrong(it))).chain(idle);
            (writes || latest.is_some()).then(|| Client {
                name: name.to_owned(),
                bubbles: bubbles.collect(),
                asks: latest.filter(|it| it.pending).map(|it| it.node),
            })
        };
        let both = [("Ada", true), ("Ben", false)];
        both.into_iter().filter_map(client).collect()
    }

    /// Whether a read returned a value that an acknowledged write had replaced before the read
    /// began. The simulator does not report that once a disk has lost entries.
    fn is_stale(&self, read: &Exchange) -> bool {
        let (None, Some((_, seen))) = (read.writes, read.response) else {
            return false;
        };
        let writes = || {
            let all = self.exchanges.iter();
            all.filter(|it| it.writes.is_some() && it.register == read.register)
        };
        let precedes = |a: &Exchange, b: &Exchange| a.response.is_some_and(|it| it.0 < b.asked);
        let source = writes().find(|it| it.writes == Some(seen));
        writes().any(|it| precedes(it, read) && source.is_none_or(|source| precedes(source, it)))
    }
}

fn bubble(exchange: &Exchange, is_wrong: bool) -> Bubble {
    let Exchange { node, register, .. } = exchange;
    let wish = match (exchange.writes, exchange.response) {
        (Some(value), _) => format!("{register} = {value}"),
        (None, Some((_, seen))) => format!("{register} is {seen}"),
        (None, None) => format!("{register} = ?"),
    };
    let answered = if is_wrong { "no" } else { "yes" };
    let (tone, status) = match (exchange.response, exchange.writes) {
        (Some(_), Some(_)) => (answered, format!("n{node}: done ✓")),
        (Some(_), None) if is_wrong => (answered, format!("says n{node} ✗")),
        (Some(_), None) => (answered, format!("says n{node}")),
        _ if exchange.pending => ("waiting", format!("waits for n{node}")),
        _ if exchange.refused => ("no", format!("n{node}: failed")),
        _ => ("no", "no answer".to_owned()),
    };
    let tone = tone.to_owned();
    Bubble { tone, wish, status }
}
