//! Compares streams of watches with a model that has the whole history.

use std::collections::BTreeMap;
use std::mem;
use std::sync::Arc;

use bytes::Bytes;
use raft_kv_store::api::{Event, KeyValue, Keys, Revision};
use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};
use tokio::sync::Notify;

use super::Changes;
use super::stream::{History, News, Step, Stream};
use super::table::{Full, Limits, Table, WatchId};

/// A client with its stream. Also tracks each watch's keys and next expected revision.
struct Client {
    stream: Stream,
    watches: BTreeMap<WatchId, (Keys, Revision)>,
}

/// A member with some clients. Revision `n` is at position `n - 2` of the history.
struct World {
    random: StdRng,
    history: Vec<Arc<Changes>>,
    compacted: Revision,
    table: Table,
    clients: Vec<Client>,
    next_watch: WatchId,
    events: usize,
    compactions: usize,
}

impl World {
    fn new(seed: u64) -> Self {
        let limits = Limits {
            mailbox: 1000,
            ..Limits::default()
        };
        let mut table = Table::new(1, limits);
        let open = |_| Client {
            stream: Stream::open(&mut table, Arc::new(Notify::new())),
            watches: BTreeMap::new(),
        };
        World {
            clients: (0..3).map(open).collect(),
            random: StdRng::seed_from_u64(seed),
            history: Vec::new(),
            compacted: 0,
            table,
            next_watch: 0,
            events: 0,
            compactions: 0,
        }
    }

    fn now(&self) -> Revision {
        Revision::try_from(self.history.len()).unwrap() + 1
    }

    fn from(&self, revision: Revision) -> &[Arc<Changes>] {
        &self.history[usize::try_from(revision - 2)
            .unwrap_or(0)
            .min(self.history.len())..]
    }

    fn write(&mut self) {
        let revision = self.now() + 1;
        let event = |key: u8| Event {
            kv: KeyValue {
                key: vec![key].into(),
                mod_revision: revision,
                ..KeyValue::default()
            },
            prev_kv: None,
            is_delete: false,
        };
        let count = self.random.random_range(1..4);
        let events = (0..count).map(|_| event(self.random.random_range(1..10)));
        let events = events.collect();
        self.history.push(Arc::new(Changes { revision, events }));
    }

    fn add_watch(&mut self, client: usize) {
        let key = self.random.random_range(1..10);
        let end = match self.random.random_range(0..3) {
            0 => vec![],
            1 => vec![0],
            _ => vec![self.random.random_range(key + 1..=10)],
        };
        let keys = Keys {
            key: vec![key].into(),
            end: end.into(),
        };
        let start = match self.random.random_range(0..3) {
            0 => self.now() + 1,
            _ => self.random.random_range(1..self.now() + 5),
        };
        let client = &mut self.clients[client];
        let id = self.next_watch;
        self.next_watch += 1;
        let stream = &mut client.stream;
        let result = stream.watch(&mut self.table, id, keys.clone(), start);
        assert_eq!(result, Ok(()));
        client.watches.insert(id, (keys, start));
    }

    fn cancel(&mut self) {
        let client = self.random.random_range(0..self.clients.len());
        let client = &mut self.clients[client];
        if let Some((id, _)) = client.watches.pop_first() {
            assert!(client.stream.cancel(&mut self.table, id));
            assert!(!client.stream.cancel(&mut self.table, id));
        }
    }

    /// Returns whether there was something to do.
    fn step(&mut self, client: usize) -> bool {
        let stream = &mut self.clients[client].stream;
        if let Some(news) = stream.take() {
            self.check(client, news);
            return true;
        }
        match stream.step(&mut self.table) {
            Step::Wait => return false,
            Step::Take => {
                let news = stream.take().expect("a notification is pending");
                self.check(client, news);
            }
            Step::Read(from) if from < self.compacted => {
                let compacted = History::Compacted(self.compacted);
                stream.history(&mut self.table, from, compacted);
            }
            Step::Read(from) => {
                let keys = stream.keys_to_read(from);
                let history = self.read(&keys, from);
                // Requests arrive while the history is being read.
                match self.random.random_range(0..20) {
                    0 => self.add_watch(client),
                    1 => self.cancel(),
                    _ => {}
                }
                let stream = &mut self.clients[client].stream;
                stream.history(&mut self.table, from, history);
            }
        }
        true
    }

    fn read(&mut self, keys: &[Keys], from: Revision) -> History {
        // A read may cover nothing yet, even if the table has already distributed revision `from`.
        let count = self.random.random_range(0..10);
        let (mut changes, mut until) = (Vec::new(), from - 1);
        for all in self.from(from).iter().take(count) {
            until = all.revision;
            let mut found = Changes::clone(all);
            found
                .events
                .retain(|event| keys.iter().any(|keys| keys.contains(&event.kv.key)));
            if !found.events.is_empty() {
                changes.push(Arc::new(found));
            }
        }
        History::Changes { changes, until }
    }

    fn check(&mut self, client: usize, news: News) {
        let mut watches = mem::take(&mut self.clients[client].watches);
        match news {
            // The events must be the next ones, and the last revision must be complete.
            News::Events(watch, events) => {
                let (keys, next) = watches.get_mut(&watch).unwrap();
                let until = events.last().unwrap().kv.mod_revision;
                assert_eq!(
                    events,
                    self.expected(keys, *next, until),
                    "watch {watch} at {next}"
                );
                *next = until + 1;
                self.events += events.len();
            }
            News::Compacted(watch, revision) => {
                let (_, next) = watches.remove(&watch).unwrap();
                assert!(next <= revision && revision <= self.compacted);
                self.compactions += 1;
            }
            News::Progress(revision) => {
                for (keys, next) in watches.values() {
                    assert_eq!(self.expected(keys, *next, revision), []);
                }
            }
        }
        self.clients[client].watches = watches;
    }

    /// All events for `keys` from revision `next` to `until`.
    fn expected(&self, keys: &Keys, next: Revision, until: Revision) -> Vec<Event> {
        let changes = self.from(next).iter();
        let changes = changes.take_while(|changes| changes.revision <= until);
        let events = changes.flat_map(|changes| &changes.events);
        let events = events.filter(|event| match keys.end[..] {
            [] => event.kv.key == keys.key,
            [0] => event.kv.key >= keys.key,
            _ => event.kv.key >= keys.key && event.kv.key < keys.end,
        });
        events.cloned().collect()
    }

    fn distribute(&mut self) {
        let next = self.table.revision() + 1;
        if let Some(changes) = self.from(next).first() {
            let changes = Arc::clone(changes);
            // The test drives all clients itself, so there is no need to wake them.
            let _ = self.table.distribute(&changes);
        }
    }
}

#[test]
fn watches_get_all_events_in_order_and_none_twice() {
    let (mut events, mut compactions) = (0, 0);
    for seed in 0..300 {
        println!("seed {seed}");
        let mut world = World::new(seed);
        for _ in 0..500 {
            match world.random.random_range(0..100) {
                0..25 => world.write(),
                25..50 => world.distribute(),
                number @ 50..55 => world.add_watch(number % 3),
                55..57 => world.cancel(),
                57 => {
                    let newest = world.now();
                    world.compacted = world.random.random_range(world.compacted..=newest);
                }
                // A snapshot replaces the state, and the changes before it are not distributed.
                58 => world.table.skip(world.now()),
                59..62 => {
                    let now = world.now();
                    let client = &mut world.clients[0];
                    client.stream.request_progress(&mut world.table, now);
                }
                number => {
                    world.step(number % 3);
                }
            }
        }
        while world.table.revision() < world.now() {
            world.distribute();
        }
        for client in 0..world.clients.len() {
            while world.step(client) {}
            for (keys, next) in world.clients[client].watches.values() {
                assert_eq!(world.expected(keys, *next, world.now()), []);
            }
        }
        events += world.events;
        compactions += world.compactions;
    }
    assert!(events > 10_000 && compactions > 100);
}

#[test]
fn a_read_with_too_many_events_continues_where_it_was_cut() {
    let mut world = World::new(0);
    (0..200).for_each(|_| world.write());
    let (changes, until) = (world.history.clone(), world.now());
    let (table, client) = (&mut world.table, &mut world.clients[0]);
    table.advance(until);
    for watch in 0..100 {
        client.stream.watch(table, watch, Keys::all(), 2).unwrap();
        client.watches.insert(watch, (Keys::all(), 2));
    }
    assert!(matches!(client.stream.step(table), Step::Read(2)));
    client
        .stream
        .history(table, 2, History::Changes { changes, until });
    while let Some(news) = world.clients[0].stream.take() {
        world.check(0, news);
    }
    let (_, next) = world.clients[0].watches[&0];
    let step = world.clients[0].stream.step(&mut world.table);
    assert!(matches!(step, Step::Read(from) if from == next));
}

#[test]
fn a_watch_beyond_a_limit_is_refused_until_another_one_ends() {
    let limits = Limits {
        stream: 2,
        member: 3,
        ..Limits::default()
    };
    let mut table = Table::new(1, limits);
    let mut open = || Stream::open(&mut table, Arc::new(Notify::new()));
    let (mut first, mut second) = (open(), open());
    let keys = |key: &[u8]| Keys {
        key: Bytes::copy_from_slice(key),
        end: Bytes::new(),
    };
    assert_eq!(first.watch(&mut table, 0, keys(b"a"), 1), Ok(()));
    // A watch with long keys counts more than once.
    let long = first.watch(&mut table, 1, keys(&[1; 1024]), 2);
    assert_eq!(long, Err(Full::Stream(2)));
    assert_eq!(first.watch(&mut table, 1, keys(b"a"), 2), Ok(()));
    assert_eq!(second.watch(&mut table, 0, keys(b"a"), 2), Ok(()));
    let refused = second.watch(&mut table, 1, keys(b"a"), 2);
    assert_eq!(refused, Err(Full::Member(3)));
    assert!(first.cancel(&mut table, 0));
    assert_eq!(second.watch(&mut table, 1, keys(b"a"), 2), Ok(()));
    second.close(&mut table);
    assert_eq!(first.watch(&mut table, 0, keys(b"a"), 2), Ok(()));
}
