//! Steps the background work by hand, among writes, compactions, images, imports and crashes, and
//! compares every view of the history with a plain list of changes.

use std::collections::BTreeMap;

use bytes::Bytes;
use proptest::prelude::*;
use proptest::test_runner::RngSeed;
use raft_node::Machine;
use redb::{ReadableTableMetadata, WriteTransaction};

use super::*;
use crate::Store;
use crate::api::{Command, Delete, Error, KeyValue, Keys, Put, Range};
use crate::background::Step as Progress;
use crate::background::{clean, flush, index};
use crate::memory::Memory;
use crate::storage::file::Status;
use crate::storage::tables::{CHANGES, META, PAST, PIECES, put_number};
use crate::stream::{Change, Head, write_end};

const KEYS: [&str; 3] = ["a", "b", "c"];
const PUT: bool = false;
const DELETE: bool = true;

/// A key, and whether to delete it.
type Edit = (&'static str, bool);

/// Every change that was ever made.
#[derive(Clone, Default)]
struct Model {
    changes: Vec<Change>,
    compacted: Revision,
}

impl Model {
    fn revision(&self) -> Revision {
        self.changes.last().map_or(1, |it| it.kv.mod_revision)
    }

    fn at(&self, revision: Revision) -> BTreeMap<Bytes, &Change> {
        let changes = self.changes.iter();
        let changes = changes.filter(|it| it.kv.mod_revision <= revision);
        let mut keys = BTreeMap::new();
        keys.extend(changes.map(|it| (it.kv.key.clone(), it)));
        keys.retain(|_, change| !change.is_delete);
        keys
    }

    /// Makes one revision. As in etcd, it may change a key several times.
    fn write(&mut self, edits: &[Edit]) {
        let (revision, first) = (self.revision() + 1, self.changes.len());
        for &(key, is_delete) in edits {
            let mut kv = KeyValue {
                key: key.into(),
                mod_revision: revision,
                ..KeyValue::default()
            };
            let old = self.at(revision).get(&kv.key).map(|it| it.kv.clone());
            if !is_delete {
                kv.value = self.next_value();
                (kv.create_revision, kv.version) =
                    old.map_or((revision, 1), |old| (old.create_revision, old.version + 1));
            } else if old.is_none() {
                continue;
            }
            let position = (self.changes.len() - first).try_into().unwrap();
            self.changes.push(Change {
                position,
                kv,
                is_delete,
            });
        }
    }

    /// Some values are large enough to be stored in pieces.
    fn next_value(&self) -> Bytes {
        let number = self.changes.len();
        let count = [1, 1, 600, 1, 1, 1, 1800][number % 7];
        format!("{number:07}").repeat(count).into()
    }

    /// The changes that a client can still see.
    fn visible(&self) -> Vec<Change> {
        let oldest = self.at(self.compacted);
        let mut changes = self.changes.clone();
        changes.retain(|it| {
            it.kv.mod_revision >= self.compacted || oldest.get(&it.kv.key) == Some(&it)
        });
        changes
    }

    fn snapshot(&self, changes: &[Change]) -> Vec<u8> {
        let head = Head {
            revision: self.revision(),
            compacted: Some(self.compacted).filter(|it| *it > 0),
            ..Head::default()
        };
        let mut bytes = Vec::new();
        head.write(&mut bytes).unwrap();
        bytes.extend(encode(changes));
        write_end(&mut bytes).unwrap();
        bytes
    }
}

fn encode(changes: &[Change]) -> Vec<u8> {
    let mut bytes = Vec::new();
    for change in changes {
        change.write(&mut bytes).unwrap();
    }
    bytes
}

#[derive(Clone, Debug)]
enum Step {
    Write(Edit),
    /// Compacts all but this many revisions.
    Compact(Revision),
    Save,
    Flush,
    Retire,
    /// Saves, and retires all layers.
    RetireAll,
    Index,
    Clean,
    /// Saves, and does all the background work.
    Settle,
    BeginImage,
    /// Writes, compacts, retires and begins an image. Single steps rarely do all that twice in a row.
    BusyBackup(Vec<Edit>),
    /// Writes the oldest open image, with one of these steps after each change.
    EndImage(Vec<Step>),
    /// Computes both hashes, with one of these steps in each pause.
    SlowHash(Vec<Step>),
    /// Moves the data to etcd, which makes these revisions, and back.
    Import(Vec<Vec<Edit>>),
    /// Replaces the store with its own snapshot, as a follower does.
    Install,
    Crash,
}

fn step() -> impl Strategy<Value = Step> {
    use prop::collection::vec;
    let edit = || (prop::sample::select(&KEYS[..]), prop::bool::weighted(0.35));
    let ordinary = || {
        prop_oneof![
            6 => edit().prop_map(Step::Write),
            4 => (0_i64..3).prop_map(Step::Compact),
            2 => Just(Step::Save),
            1 => Just(Step::Flush),
            1 => Just(Step::Retire),
            4 => Just(Step::RetireAll),
            3 => Just(Step::Index),
            3 => Just(Step::Clean),
            1 => Just(Step::Settle),
        ]
    };
    prop_oneof![
        40 => ordinary(),
        2 => Just(Step::BeginImage),
        4 => vec(edit(), 1..4).prop_map(Step::BusyBackup),
        3 => vec(ordinary(), 0..8).prop_map(Step::EndImage),
        1 => vec(vec(edit(), 1..6), 1..4).prop_map(Step::Import),
        1 => vec(ordinary(), 0..12).prop_map(Step::SlowHash),
        1 => Just(Step::Install),
        1 => Just(Step::Crash),
    ]
}

struct World {
    store: Store,
    model: Model,
    saved: Model,
    indexing: Option<index::Indexing>,
    cleaning: Option<clean::Cleaning>,
    images: Vec<(History, Model)>,
}

/// Receives an image, and lets the world go on in between.
struct Receiver<'w>(&'w mut World, Vec<Step>, Vec<u8>);

impl Write for Receiver<'_> {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        if let Some(step) = self.1.pop() {
            self.0.take(step)?;
        }
        self.2.write(bytes)
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

fn empty_store(memory: Memory) -> io::Result<Store> {
    Store::from_file(&Arc::new(File::in_memory(memory, Status::default())?))
}

impl World {
    fn new(run_revisions: usize) -> io::Result<Self> {
        let mut memory = Memory::new(1 << 20).with_run_revisions(run_revisions);
        memory.is_stepped = true;
        Ok(World {
            store: empty_store(memory)?,
            model: Model::default(),
            saved: Model::default(),
            indexing: None,
            cleaning: None,
            images: Vec::new(),
        })
    }

    /// Returns whether the step has done background work.
    fn take(&mut self, step: Step) -> io::Result<bool> {
        let shared = self.store.shared.clone();
        match step {
            Step::Write((key, is_delete)) => {
                let (keys, value, prev_kv) = (Keys::one(key), self.model.next_value(), false);
                self.store.apply(if is_delete {
                    Command::Delete(Delete { keys, prev_kv })
                } else {
                    Command::Put(Put {
                        key: keys.key,
                        value,
                        ..Put::default()
                    })
                });
                self.model.write(&[(key, is_delete)]);
            }
            Step::Compact(kept) => {
                let revision = (self.model.revision() - kept).max(1);
                self.store.apply(Command::Compact(revision));
                self.model.compacted = self.model.compacted.max(revision);
            }
            Step::Save => {
                self.store.write_durably(b"")?;
                self.saved = self.model.clone();
            }
            Step::Flush => return flush::flush_early(&mut shared.written(), &shared),
            Step::Retire => {
                let written = *shared.written();
                return Ok(index::retire_layer(self.indexing.as_ref(), written, &shared).is_some());
            }
            Step::Index => return index::step(&mut self.indexing, &shared),
            Step::Clean => return Ok(clean::step(&mut self.cleaning, &shared)? == Progress::Worked),
            Step::RetireAll => {
                self.take(Step::Save)?;
                while self.take(Step::Retire)? {}
            }
            Step::Settle => {
                self.take(Step::RetireAll)?;
                for step in [Step::Index, Step::Clean] {
                    while self.take(step.clone())? {}
                }
            }
            Step::BeginImage => {
                let history = History::new(&self.store.view());
                self.images.insert(0, (history, self.model.clone()));
            }
            Step::BusyBackup(edits) => {
                let rest = [Step::Compact(0), Step::RetireAll, Step::BeginImage];
                for step in edits.into_iter().map(Step::Write).chain(rest) {
                    self.take(step)?;
                }
            }
            Step::EndImage(meanwhile) => {
                if let Some((history, model)) = self.images.pop() {
                    let mut receiver = Receiver(self, meanwhile, Vec::new());
                    history.write(&mut receiver)?;
                    assert!(receiver.2 == encode(&model.visible()), "a slow image");
                }
            }
            Step::SlowHash(mut meanwhile) => {
                let history = self.store.reader().history(self.model.revision())?.unwrap();
                let keys = self.store.view().hash(0)?.unwrap();
                let changes = crc32fast::hash(&encode(&self.model.visible()));
                let pause = &mut || meanwhile.pop().map_or(Ok(()), |it| self.take(it).map(drop));
                assert_eq!(history.hash(pause)?.hash, changes, "a slow hash");
                assert_eq!(history.hash_keys(pause)?, keys, "a slow hash of the keys");
            }
            Step::Import(revisions) => {
                for edits in revisions {
                    self.model.write(&edits);
                }
                // etcd may not have begun to delete what is compacted.
                self.install(&self.model.snapshot(&self.model.changes))?;
            }
            Step::Install => self.install(&self.image()?)?,
            Step::Crash => {
                self.images.clear();
                self.store = Store::from_file(&self.store.file)?;
                (self.indexing, self.cleaning) = (None, None);
                self.model = self.saved.clone();
            }
        }
        self.store.commit().map(|()| false)
    }

    fn install(&mut self, mut snapshot: &[u8]) -> io::Result<()> {
        self.store = empty_store(self.store.file.memory)?.restore_over(&mut snapshot)?;
        (self.indexing, self.cleaning) = (None, None);
        self.take(Step::Save).map(drop)
    }

    fn image(&self) -> io::Result<Vec<u8>> {
        let mut bytes = Vec::new();
        self.store.image()?(&mut bytes).map(|()| bytes)
    }

    fn compare(&self) -> io::Result<()> {
        let (model, reader) = (&self.model, self.store.reader());
        for revision in model.compacted.max(1)..=model.revision() {
            let all = model.at(revision);
            for keys in KEYS.map(Keys::one).into_iter().chain([Keys::all()]) {
                let expected = all.values().map(|it| it.kv.clone());
                let expected: Vec<_> = expected.filter(|kv| keys.contains(&kv.key)).collect();
                let range = Range {
                    keys,
                    revision,
                    ..Range::default()
                };
                let found = reader.view()?.range(&range)?.unwrap();
                assert_eq!(found.kvs, expected, "a read at {revision}");
            }
        }
        let watched = reader.events(model.compacted, usize::MAX)?.unwrap();
        let watched = watched.iter().flat_map(|it| &it.events).map(|it| &it.kv);
        let all = model.changes.iter().map(|it| &it.kv);
        let expected = all.filter(|kv| kv.mod_revision >= model.compacted);
        assert!(watched.eq(expected), "a watch");
        let visible = model.visible();
        assert!(self.image()? == model.snapshot(&visible), "an image");
        let hash = reader.hash_history(model.revision())?.unwrap().hash;
        assert_eq!(hash, crc32fast::hash(&encode(&visible)), "the hash");
        Ok(())
    }

    /// Ends all work. Then the file must hold no garbage.
    fn finish(mut self) -> io::Result<()> {
        self.take(Step::Settle)?;
        while !self.images.is_empty() {
            self.take(Step::EndImage(Vec::new()))?;
        }
        self.take(Step::Settle)?;
        let state = self.store.shared.state();
        let stored = state.saved.tables()?.changes.len().unwrap();
        assert_eq!(stored, self.model.visible().len() as u64, "the file");
        let rows = state.saved.tables()?.changes.iter().unwrap();
        let needed = rows.map(|row| u64::from(record::pieces(row.unwrap().1.value())));
        let pieces = self.store.file.begin_read()?.open_table(PIECES).unwrap();
        assert_eq!(pieces.len().unwrap(), needed.sum(), "the pieces");
        self.compare()
    }

    /// Changes the file behind the store's back, and restarts.
    fn tamper(&mut self, change: impl FnOnce(&WriteTransaction)) -> io::Result<()> {
        self.take(Step::Save)?;
        let txn = self.store.file.begin_write()?;
        change(&txn);
        txn.commit().unwrap();
        self.take(Step::Crash).map(drop)
    }
}

/// The seed is fixed, so running the test again repeats a failure. `PROPTEST_RNG_SEED` and
/// `PROPTEST_CASES` search further.
fn config() -> ProptestConfig {
    let mut config = ProptestConfig::with_cases(100);
    (config.rng_seed, config.failure_persistence) = (RngSeed::Fixed(1), None);
    config
}

proptest! {
    #![proptest_config(config())]

    #[test]
    fn all_views_see_one_history_in_any_order_of_background_work(
        run_revisions in prop::sample::select(vec![1, 4, 100, 1000]),
        steps in prop::collection::vec(step(), 1..80),
        // The worst orders need an index that is far behind.
        is_behind: bool,
    ) {
        let mut world = World::new(run_revisions)?;
        for step in steps.into_iter().filter(|it| !(is_behind && matches!(it, Step::Index))) {
            world.take(step)?;
            world.compare()?;
        }
        world.finish()?;
    }
}

#[test]
fn opening_repairs_what_an_older_program_made_of_two_changes_in_one_revision() -> io::Result<()> {
    let mut world = World::new(100)?;
    world.take(Step::Import(vec![
        vec![("a", PUT)],
        vec![("a", DELETE), ("a", PUT)],
        vec![("b", PUT), ("b", DELETE)],
        vec![("c", PUT)],
        vec![("a", DELETE), ("a", PUT), ("b", PUT)],
    ]))?;
    world.take(Step::Compact(1))?;
    world.tamper(|txn| {
        for (key, place) in [(b"a", (2, 0)), (b"a", (3, 0)), (b"b", (4, 1))] {
            txn.open_table(CHANGES).unwrap().remove(place).unwrap();
            let mut past = txn.open_table(PAST).unwrap();
            past.remove((&key[..], place.0)).unwrap();
        }
        put_number(&mut txn.open_table(META).unwrap(), "cleaned", 5).unwrap();
    })?;
    world.compare()?;
    world.finish()
}

#[test]
fn an_image_that_lacks_a_live_key_fails() -> io::Result<()> {
    let mut world = World::new(100)?;
    world.take(Step::Import(vec![vec![("a", PUT), ("b", PUT)]]))?;
    world.tamper(|txn| _ = txn.open_table(CHANGES).unwrap().remove((2, 1)).unwrap())?;
    let error = world.image().unwrap_err().to_string();
    assert!(error.contains("lists 2 keys at revision 2"), "{error}");
    Ok(())
}

#[test]
fn no_command_succeeds_after_an_io_error() -> io::Result<()> {
    let mut world = World::new(100)?;
    world.take(Step::Import(vec![vec![("a", PUT)]]))?;
    world.tamper(|txn| _ = txn.open_table(CHANGES).unwrap().remove((2, 0)).unwrap())?;
    let (keys, prev_kv) = (Keys::one("a"), true);
    for command in [
        Command::Delete(Delete { keys, prev_kv }),
        Command::Grant(1, 60),
    ] {
        assert_eq!(world.store.apply(command).result, Err(Error::ReadOnly));
    }
    let cause = world.store.commit().unwrap_err();
    assert_eq!(cause.kind(), io::ErrorKind::InvalidData);
    Ok(())
}
