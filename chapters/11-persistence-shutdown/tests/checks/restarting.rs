//! Sitting 11b: a node that starts from its file.

use std::fs;

use harness::free_address;
use lesson::{
    Cluster, Entry, HardState, MemoryStorage, Message, MessageBody, Payload, Result, Snapshot,
    Storage, Subject, claim, ensure, violation,
};
use lesson_std::power::{self, Files};

use crate::PROGRAM;
use crate::network_node::{Tested, member};
use crate::persistence::Home;
use crate::program::disk::Disk;
use crate::program::node::Node;
use crate::program::protocol::Member;
use crate::program::{record, wire};
use crate::restarts;

impl Home {
    pub(crate) fn with_file(bytes: &[u8]) -> Result<Home> {
        Home::with_files(&[("node".into(), bytes.to_vec())].into())
    }

    /// Restarts a node from files that are not durable yet, as after a kill.
    pub(crate) fn restart(self) -> Result<Tested> {
        if cfg!(unix) {
            fs::File::open(&self.folder.0)?.sync_all()?;
        }
        let node = Node::new(Disk::open(self.data().as_ref())?)?;
        Ok(Tested { node, home: self })
    }
}

pub(crate) fn read_back(home: &Home) -> Result<MemoryStorage> {
    let file = fs::read(home.file())?;
    let storage = Disk::open(home.data().as_ref())?.storage.clone();
    if let Some((payload, [])) = record::unseal(&file) {
        check_decoding(payload, &storage)?;
    }
    Ok(storage)
}

/// Fails if `payload` holds something that `decoded` lacks: the fault is then not in the writing.
pub(crate) fn check_decoding(payload: &[u8], decoded: &MemoryStorage) -> Result {
    type Contents = (Member, Snapshot, Vec<Entry>, HardState);
    // A correct program may have a format of its own.
    let contents = wire::decode::<Contents>(payload).ok();
    let is_exact = |it: &Contents| wire::encode(it).is_ok_and(|bytes| bytes == payload);
    let Some((_, _, entries, hard_state)) = contents.filter(is_exact) else {
        return Ok(());
    };
    let last = decoded.last_index()?;
    let (what, call) = if decoded.hard_state().term < hard_state.term {
        (format!("term {}", hard_state.term), "set_hard_state")
    } else if let Some(entry) = entries.iter().find(|it| it.index > last) {
        (format!("entry {}", entry.index), "append")
    } else {
        return Ok(());
    };
    let why = format!("The file holds {what}, but a node that restarts from it does not.");
    violation(
        "11b Reading the file",
        format!("{why} Does `contents::decode` call `{call}`?"),
    )
}

fn power_failure(node: &mut Tested) -> Result {
    let home = Home::with_files(&power::durable(node.home.data().as_ref())?)?;
    // An interrupted replacement leaves its temporary file behind.
    fs::write(home.file().with_extension("new"), [1; 5000])?;
    *node = home.restart()?;
    Ok(())
}

/// Makes this test's claim the one that fails if a node does not save, sync or read back its data.
pub(crate) fn covers_durability() {
    lesson::covers(&[
        "11a A file that is replaced",
        "11a The disk",
        "11b Reading the file",
    ]);
}

/// Terms, votes, entries, snapshots and the voters survive a power failure.
pub(crate) fn power_failures() {
    covers_durability();
    restarts::all(power_failure);
    claim("11b Replay", || {
        let mut cluster = Cluster::<Tested>::new(3)?;
        let result = (1..=3).try_for_each(|id| restarts::crash(&mut cluster, id, power_failure));
        result.map_err(|why| format!("{why} Does `save` write when a change is committed?"))?;
        cluster.elect(1)?;
        let (ticked, call) = power::with_failure(0, || {
            cluster
                .node(1)
                .tick()
                .and_then(|()| cluster.node(1).settle())
        });
        ensure!(
            call.is_none(),
            "A node writes to its disk although it only sends heartbeats."
        );
        ticked?;
        cluster.run(1)
    });
    contents();
}

/// Checks that a node refuses to start from this file, and leaves it alone.
pub(crate) fn is_refused(bytes: &[u8], what: &str) -> Result {
    let home = Home::with_file(bytes)?;
    ensure!(
        Disk::open(home.data().as_ref()).is_err(),
        "A node starts from {what}."
    );
    ensure!(fs::read(home.file())? == bytes, "A node overwrites {what}.");
    Ok(())
}

/// The checksum notices any changed or missing byte.
pub(crate) fn files() {
    claim("11b Reading the file", || {
        let good = fs::read(Tested::new(1)?.home.file())?;
        for place in 0..good.len() {
            let mut changed = good.clone();
            changed[place] ^= 1;
            is_refused(
                &changed,
                &format!("a file in which byte {place} is damaged"),
            )?;
            is_refused(
                &good[..place],
                &format!("a file that is cut off after {place} bytes"),
            )?;
        }
        ensure!(
            record::unseal(&[0; 8]).is_none(),
            "Eight zeros pass as a record. The checksum must cover the length."
        );
        Ok(())
    });
}

/// A file may be larger than a frame, and keeps the node's identity.
fn contents() {
    claim("11b Reading the file", || {
        let mut cluster = Cluster::<Tested>::new(2)?;
        let (term, payload) = (
            cluster.status(1).hard_state.term,
            Payload::Command(vec![1; 1 << 19].into()),
        );
        let entries = (4..=6)
            .map(|index| Entry {
                term,
                index,
                payload: payload.clone(),
            })
            .collect();
        let body = MessageBody::AppendEntries {
            prev_index: 3,
            prev_term: term,
            commit: 3,
            entries,
        };
        let stored = cluster.act(2, |node| {
            node.step(Message {
                from: 1,
                to: 2,
                term,
                body,
            })
        });
        stored
            .and_then(|()| cluster.act(2, power_failure))
            .map_err(|why| format!("A log of 1.5 MiB cannot be stored. {why}"))?;
        let good = fs::read(Tested::new(1)?.home.file())?;
        let owner = Disk::open(Home::with_file(&good)?.data().as_ref())?.member;
        ensure!(
            owner == member(1),
            "The file does not keep the node's identity."
        );
        Ok(())
    });
}

/// A directory is neither shared nor overwritten.
pub(crate) fn directories() {
    claim("11b One directory, one process", || {
        let running = Tested::new(1)?;
        let second = Disk::open(running.home.data().as_ref());
        ensure!(
            second.is_err(),
            "A second node can open the directory of a running one."
        );
        let stopped = Home::with_file(&fs::read(running.home.file())?)?;
        let second = Disk::create(stopped.data().as_ref(), member(2));
        ensure!(
            second.is_err(),
            "A new node overwrites the directory of a stopped one."
        );
        let empty = Home::with_files(&Files::new())?;
        ensure!(
            empty.restart().is_err(),
            "A node restarts although its file is missing."
        );
        Ok(())
    });
}

/// Real processes keep an acknowledged number when they are all killed.
pub(crate) fn kills() {
    // This stops at once for a mistake that the processes would show only after a timeout.
    lesson::given(|| {
        claim("11b Reading the file", || {
            Cluster::<Tested>::new(2).map(drop)
        });
    });
    claim("11b Reading the file", || {
        let homes = [Home::new()?, Home::new()?];
        let [first, second] = homes.each_ref().map(Home::data);
        let one = PROGRAM.start(&["bootstrap", &free_address(), &first]);
        let two = PROGRAM.join(&[
            "join",
            &free_address(),
            &second,
            "--id",
            "2",
            "--via",
            &one.address,
        ]);
        // This is enough for a snapshot, so the restart needs both that and the log.
        (1..=10).for_each(|number| PROGRAM.add(&one, number));
        let sum = PROGRAM.sum_after(&two, 5);
        drop([two, one]);

        let _one = PROGRAM.start(&["restart", &first]);
        let two = PROGRAM.start(&["restart", &second]);
        let now = PROGRAM.sum(&two);
        ensure!(
            now == sum,
            "The sum was {sum}. After both nodes were killed, it is {now}."
        );
        Ok(())
    });
}
