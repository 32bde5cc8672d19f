//! The delivery of messages, and the duration of writes.

use raft_kernel::{Message, NodeId};

use crate::check::place;
use crate::plan::{LATENCY, Mishap, Moment, Plan, Weather};
use crate::random::{Random, Stream};

/// Determines faults, either randomly or from the list in the plan.
pub(super) struct Fates {
    random: Random,
    pub(super) weather: Weather,
    /// The connections from each sender to each recipient.
    links: Vec<Vec<Link>>,
    /// Whether each node is isolated. A node stays isolated until it is reconnected.
    isolated: Vec<bool>,
    /// The writes of each node.
    writes: Vec<Line<Moment>>,
    /// The random faults that have occurred. They are recorded so that the run can be replayed
    /// without random choices.
    pub(super) happened: Vec<Mishap>,
    /// Whether faults come only from the list in the plan, and are never drawn at random.
    fixed: bool,
}

#[derive(Default)]
struct Link {
    /// The number of current cuts that affect this connection.
    cuts: u32,
    /// The number of cuts that `reconnect` ended early. The events that were scheduled to end these
    /// cuts must be ignored.
    restored: u32,
    line: Line<Vec<Moment>>,
}

/// A sequence of similar events, such as the writes of one node, and the faults that are planned
/// for them.
struct Line<T> {
    /// The time of the latest event.
    now: Moment,
    seen: Vec<&'static str>,
    awaited: Vec<Awaited<T>>,
}

/// A planned fault. It affects a single event of the given `kind`, at or after the time `at`.
struct Awaited<T> {
    at: Moment,
    kind: String,
    /// The number of events of this kind to skip before the fault takes effect.
    spared: u64,
    fate: T,
}

impl<T> Default for Line<T> {
    fn default() -> Self {
        Line {
            now: 0,
            seen: Vec::new(),
            awaited: Vec::new(),
        }
    }
}

impl<T> Line<T> {
    /// Counts an event. Returns how many events of this kind have already occurred at exactly the
    /// instant `now`. Events at earlier instants are not included.
    fn count(&mut self, now: Moment, kind: &'static str) -> u64 {
        if now != self.now {
            self.now = now;
            self.seen.clear();
        }
        let before = self.seen.iter().filter(|seen| **seen == kind).count();
        self.seen.push(kind);
        before as u64
    }

    /// Counts an event, and returns the planned fault for it, if there is one.
    fn meets(&mut self, now: Moment, kind: &'static str) -> Option<T> {
        let mut met = None;
        for (place, awaited) in self.awaited.iter_mut().enumerate() {
            if awaited.at > now {
                break;
            }
            if awaited.kind != kind {
                continue;
            }
            if awaited.spared > 0 {
                awaited.spared -= 1;
            } else if met.is_none() {
                met = Some(place);
            }
        }
        met.map(|place| self.awaited.remove(place).fate)
    }

    fn sort(&mut self) {
        self.awaited.sort_by_key(|awaited| awaited.at);
    }
}

/// The event kind that is used for all writes.
const WRITE: &str = "write";

/// The delays until a message arrives: none if it is lost, or one for each delivery.
pub(super) enum Arrival {
    Never,
    Once(Moment),
    Often(Vec<Moment>),
}

impl Fates {
    pub(super) fn new(plan: &Plan) -> Self {
        let count = plan.settings.nodes.len();
        let mut fates = Fates {
            random: Random::new(plan.seed, Stream::Weather),
            weather: Weather::default(),
            links: (0..count)
                .map(|_| (0..count).map(|_| Link::default()).collect())
                .collect(),
            isolated: vec![false; count],
            writes: (0..count).map(|_| Line::default()).collect(),
            happened: Vec::new(),
            fixed: plan.fixed,
        };
        for mishap in &plan.mishaps {
            fates.await_mishap(mishap);
        }
        let lines = fates.links.iter_mut().flatten();
        lines.for_each(|link| link.line.sort());
        fates.writes.iter_mut().for_each(Line::sort);
        fates
    }

    fn await_mishap(&mut self, mishap: &Mishap) {
        match mishap {
            Mishap::Message {
                from,
                to,
                kind,
                at,
                nth,
                after,
            } => {
                if let Some(link) = self.link(*from, *to) {
                    link.line.awaited.push(Awaited {
                        at: *at,
                        kind: kind.clone(),
                        spared: *nth,
                        fate: after.clone(),
                    });
                }
            }
            Mishap::Write { on, at, nth, takes } => {
                if let Some(line) = self.writes.get_mut(place(*on)) {
                    line.awaited.push(Awaited {
                        at: *at,
                        kind: WRITE.to_owned(),
                        spared: *nth,
                        fate: *takes,
                    });
                }
            }
        }
    }

    fn link(&mut self, from: NodeId, to: NodeId) -> Option<&mut Link> {
        self.links.get_mut(place(from))?.get_mut(place(to))
    }

    /// Cuts or restores connections.
    pub(super) fn cut(&mut self, ways: &[(NodeId, NodeId)], closed: bool) {
        for (from, to) in ways {
            if let Some(link) = self.link(*from, *to) {
                link.cuts = if closed {
                    link.cuts + 1
                } else if link.restored > 0 {
                    link.restored -= 1;
                    link.cuts
                } else {
                    link.cuts.saturating_sub(1)
                };
            }
        }
    }

    /// Isolates a node until it is reconnected.
    pub(super) fn isolate(&mut self, id: NodeId) {
        if let Some(isolated) = self.isolated.get_mut(place(id)) {
            *isolated = true;
        }
    }

    /// Restores all connections of a node, except those to isolated nodes. If this ends a cut
    /// early, the scheduled end of that cut is ignored later.
    pub(super) fn reconnect(&mut self, id: NodeId) {
        let own = place(id);
        if let Some(isolated) = self.isolated.get_mut(own) {
            *isolated = false;
        }
        for (from, links) in self.links.iter_mut().enumerate() {
            for (to, link) in links.iter_mut().enumerate() {
                if from == own || to == own {
                    link.restored += std::mem::take(&mut link.cuts);
                }
            }
        }
    }

    /// Returns `true` if messages from one node to another are lost.
    pub(super) fn is_cut(&self, from: NodeId, to: NodeId) -> bool {
        let (from, to) = (place(from), place(to));
        let link = self.links.get(from).and_then(|links| links.get(to));
        link.is_some_and(|link| link.cuts > 0 || self.isolated[from] || self.isolated[to])
    }

    /// Returns `true` if a node is isolated, or if cuts separate it from all nodes that are not
    /// isolated themselves.
    pub(super) fn is_isolated(&self, id: NodeId) -> bool {
        let own = place(id);
        let mut others = (0..self.links.len())
            .filter(|other| *other != own && !self.isolated[*other])
            .peekable();
        let is_cut = |from: usize, to: usize| self.links[from][to].cuts > 0;
        self.isolated[own]
            || others.peek().is_some() && others.all(|it| is_cut(own, it) && is_cut(it, own))
    }

    /// Ends all faults.
    pub(super) fn heal(&mut self) {
        self.weather = Weather::default();
        self.isolated.fill(false);
        for link in self.links.iter_mut().flatten() {
            link.cuts = 0;
            link.line.awaited.clear();
        }
        for line in &mut self.writes {
            line.awaited.clear();
        }
    }

    /// Decides whether and when a message arrives. Without faults, its delay is `LATENCY + usual`.
    pub(super) fn message(&mut self, now: Moment, message: &Message, usual: Moment) -> Arrival {
        let (from, to, kind) = (message.from, message.to, message.body.name());
        let (fixed, usual) = (self.fixed, LATENCY + usual);
        let cut = self.is_cut(from, to);
        // Messages to a node that does not exist are lost.
        let Some(link) = self.link(from, to) else {
            return Arrival::Never;
        };
        if fixed {
            return match link.line.meets(now, kind) {
                _ if cut => Arrival::Never,
                None => Arrival::Once(usual),
                Some(after) if after.is_empty() => Arrival::Never,
                Some(after) => Arrival::Often(after),
            };
        }
        let nth = link.line.count(now, kind);
        if cut {
            return Arrival::Never;
        }
        let Some(after) = self.drawn(usual) else {
            return Arrival::Once(usual);
        };
        self.happened.push(Mishap::Message {
            from,
            to,
            kind: kind.to_owned(),
            at: now,
            nth,
            after: after.clone(),
        });
        if after.is_empty() {
            Arrival::Never
        } else {
            Arrival::Often(after)
        }
    }

    /// Draws a random fault for a message. Returns the delay of each delivery, or `None` if there
    /// is no fault.
    fn drawn(&mut self, usual: Moment) -> Option<Vec<Moment>> {
        let weather = self.weather;
        if weather.lost + weather.twice + weather.late == 0 {
            return None;
        }
        if self.random.percent(weather.lost) {
            return Some(Vec::new());
        }
        let twice = self.random.percent(weather.twice);
        let is_late = self.random.percent(weather.late);
        if !twice && !is_late {
            return None;
        }
        let mut late = |is_late: bool| {
            let by = if is_late {
                self.random.below(weather.latest + 1)
            } else {
                0
            };
            usual + by
        };
        let mut after = vec![late(is_late)];
        if twice {
            after.push(late(true));
        }
        Some(after)
    }

    /// Returns the duration of a write, which is normally `usual` and never less than `least`.
    pub(super) fn write(
        &mut self,
        now: Moment,
        on: NodeId,
        usual: Moment,
        least: Moment,
    ) -> Moment {
        let fixed = self.fixed;
        let Some(line) = self.writes.get_mut(place(on)) else {
            return usual;
        };
        if fixed {
            return line.meets(now, WRITE).unwrap_or(usual).max(least);
        }
        let nth = line.count(now, WRITE);
        let is_slow = self.weather.slow > 0 && self.random.percent(self.weather.slow);
        let takes = if is_slow {
            usual + 1 + self.random.below(self.weather.slowest + 1)
        } else {
            usual
        };
        let takes = takes.max(least);
        if takes == usual {
            return usual;
        }
        self.happened.push(Mishap::Write {
            on,
            at: now,
            nth,
            takes,
        });
        takes
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_isolated_node_is_reconnected_separately() {
        let mut fates = Fates::new(&Plan::standard(5, 1));
        fates.isolate(4);
        fates.isolate(5);
        fates.reconnect(4);
        assert!(!fates.is_isolated(4) && fates.is_isolated(5));
        assert!(fates.is_cut(4, 5) && fates.is_cut(5, 1) && !fates.is_cut(4, 1));
        fates.reconnect(5);
        assert!(!fates.is_isolated(5) && !fates.is_cut(4, 5));
        // The `reconnect` calls above ended only isolations, not cuts. So they must not cause the
        // end of the next cut to be ignored.
        fates.cut(&[(4, 5)], true);
        assert!(fates.is_cut(4, 5));
        fates.cut(&[(4, 5)], false);
        assert!(!fates.is_cut(4, 5));
    }

    #[test]
    fn the_only_node_that_is_not_isolated_is_connected() {
        let mut fates = Fates::new(&Plan::standard(2, 1));
        fates.isolate(1);
        assert!(fates.is_isolated(1) && !fates.is_isolated(2));
        fates.reconnect(1);
        fates.cut(&[(1, 2), (2, 1)], true);
        assert!(fates.is_isolated(1) && fates.is_isolated(2));
    }

    #[test]
    fn a_mishap_affects_the_message_for_which_it_was_recorded() {
        let mut line: Line<u8> = Line::default();
        for (at, kind, spared, fate) in [(5, "a", 0, 1), (5, "a", 2, 2), (9, "b", 0, 3)] {
            let kind = String::from(kind);
            line.awaited.push(Awaited {
                at,
                kind,
                spared,
                fate,
            });
        }
        let met: Vec<Option<u8>> = [(4, "a"), (5, "b"), (5, "a"), (5, "a"), (5, "a"), (9, "b")]
            .map(|(now, kind)| line.meets(now, kind))
            .into();
        assert_eq!(met, [None, None, Some(1), None, Some(2), Some(3)]);
    }
}
