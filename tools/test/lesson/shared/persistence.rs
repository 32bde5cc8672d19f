//! Chapter 11: what a node promises once it has a disk.

mod data;

use std::cell::RefCell;
use std::fs;
use std::net::TcpListener;
use std::path::{Path, PathBuf};
use std::rc::Rc;

use harness::free_address;
use lesson::claims::restarts;
use lesson::{
    Cluster, Entry, MemoryStorage, Message, MessageBody, NodeId, Payload, Probe, Result, Role,
    Subject, claim, ensure,
};
use lesson_std::power::{self, Files};

use crate::PROGRAM;
use crate::clients::ask;
use crate::network_node::{Tested, member};
use crate::program::disk::Disk;
use crate::program::node::Node;
use crate::program::protocol::{Member, Request, Response};
use crate::program::{client, record};

/// A node's files, in a temporary folder.
pub(crate) struct Home {
    folder: data::Data,
    /// The durable files when they were last opened, and what they held. Most steps change neither.
    opened: Rc<RefCell<(Option<Files>, MemoryStorage)>>,
}

impl Home {
    pub(crate) fn new() -> Result<Home> {
        Ok(Home {
            folder: data::Data::new()?,
            opened: Rc::default(),
        })
    }

    pub(crate) fn with_file(bytes: &[u8]) -> Result<Home> {
        Home::with_files(&[("node".into(), bytes.to_vec())].into())
    }

    fn with_files(files: &Files) -> Result<Home> {
        let home = Home::new()?;
        fs::create_dir(home.data())?;
        for (name, bytes) in files {
            fs::write(Path::new(&home.data()).join(name), bytes)?;
        }
        Ok(home)
    }

    pub(crate) fn data(&self) -> String {
        self.folder.0.join("data").display().to_string()
    }

    pub(crate) fn file(&self) -> PathBuf {
        Path::new(&self.data()).join("node")
    }

    pub(crate) fn start(member: Member) -> Result<Tested> {
        let home = Home::new()?;
        let node = Node::new(Disk::create(home.data().as_ref(), member)?)?;
        Ok(Tested { node, home })
    }

    /// Restarts a node from files that are not durable yet, as after a kill.
    pub(crate) fn restart(self) -> Result<Tested> {
        if cfg!(unix) {
            fs::File::open(&self.folder.0)?.sync_all()?;
        }
        let node = Node::new(Disk::open(self.data().as_ref())?)?;
        Ok(Tested { node, home: self })
    }

    #[allow(clippy::unnecessary_wraps, reason = "chapter 10 has no disk")]
    pub(crate) fn probe(&self) -> Option<Probe<Result<MemoryStorage>>> {
        let (data, opened) = (self.data(), Rc::clone(&self.opened));
        Some(Rc::new(move || {
            let files = power::durable(data.as_ref())?;
            ensure!(
                files.contains_key(Path::new("node")),
                "its file `node` is gone."
            );
            if opened.borrow().0.as_ref() != Some(&files) {
                let home = Home::with_files(&files)?;
                let disk = power::unrecorded(|| Disk::open(home.data().as_ref()))?;
                opened.replace((Some(files), disk.storage.clone()));
            }
            Ok(opened.borrow().1.clone())
        }))
    }
}

fn power_failure(node: &mut Tested) -> Result {
    let home = Home::with_files(&power::durable(node.home.data().as_ref())?)?;
    // An interrupted replacement leaves its temporary file behind.
    fs::write(home.file().with_extension("new"), [1; 5000])?;
    *node = home.restart()?;
    Ok(())
}

/// Terms, votes, entries, snapshots and the voters survive a power failure.
pub(crate) fn power_failures() {
    restarts::all(power_failure);
    claim("11 The disk", || {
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
}

/// A node stops if any write, sync or rename fails.
pub(crate) fn failing_disks() {
    claim("11 When fsync fails", || {
        // The write after a snapshot can differ from the others.
        for commands in [1, 7] {
            for calls in 0.. {
                let mut cluster = Cluster::<Tested>::new(2)?;
                cluster.propose(1, 1..=commands)?;
                cluster.act(1, |node| node.propose(1))?;
                let message = cluster
                    .deliver_until(|_| true)?
                    .ok_or("The leader sends nothing.")?;
                let node = cluster.node(2);
                node.step(message)?;
                let (result, call) = power::with_failure(calls, || node.settle());
                let sent = node.outbox()();
                let Some(call) = call else { break };
                ensure!(
                    result.is_err(),
                    "A {call} has failed, but the node carries on."
                );
                ensure!(
                    sent.is_empty(),
                    "A {call} has failed, but the node acknowledges the entry."
                );
            }
        }
        for calls in 0.. {
            let (result, Some(call)) = power::with_failure(calls, || Tested::new(1)) else {
                break;
            };
            ensure!(
                result.is_err(),
                "A {call} has failed, but the new node starts."
            );
        }
        Ok(())
    });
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

/// The checksum notices any changed or missing byte, and a file may be larger than a frame.
pub(crate) fn files() {
    claim("11 What is in the file", || {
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
    claim("11 One directory, one process", || {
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

/// A member can leave and come back. The leader first hands over, and the last member stays.
pub(crate) fn leaving() {
    claim("11 Removing a member", || {
        let mut cluster = Cluster::<Tested>::new(1)?;
        for (id, who) in [(1, "the last member"), (9, "an unknown node")] {
            let response = ask(&mut cluster, 1, Request::Remove(id))?;
            ensure!(
                matches!(response, Response::Refused(_)),
                "Removing {who} must be refused, but gets {response:?}."
            );
        }
        cluster.join(2)?;
        cluster.join(3)?;
        cluster.isolated = vec![3];
        cluster.propose(1, [1])?;
        let response = ask(&mut cluster, 1, Request::Remove(1))?;
        ensure!(
            matches!(response, Response::Retry(_))
                && cluster.status(2).soft_state.role == Role::Leader,
            "A leader that is to leave should hand over to the voter with the longest log, and answer `Retry`."
        );
        cluster.isolated.clear();
        cluster.run(2)?;
        for (request, is_voter) in [
            (Request::Remove(1), false),
            (Request::Join(member(1)), true),
        ] {
            let response = ask(&mut cluster, 2, request)?;
            ensure!(
                matches!(response, Response::Done(_))
                    && cluster.status(2).config.voters.contains(1) == is_voter,
                "{request:?} should change the voters, and be answered with `Done`. It gets {response:?}."
            );
            let wiped = Request::Join(Member {
                incarnation: 8,
                ..member(1)
            });
            let response = ask(&mut cluster, 2, wiped)?;
            ensure!(
                matches!(response, Response::Refused(_)),
                "A node that has lost its data must not use its id again, but gets {response:?}."
            );
        }
        Ok(())
    });
}

/// Real processes keep an acknowledged number when they are all killed.
pub(crate) fn kills() {
    claim("11 Restarting a node", || {
        // This fails at once for a mistake that the processes would show only after a timeout.
        Cluster::<Tested>::new(2)?;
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
    claim("11 Coming back", || {
        let home = Home::new()?;
        PROGRAM.sum(&PROGRAM.start(&["bootstrap", &free_address(), &home.data()]));
        let silent = TcpListener::bind("127.0.0.1:0")?;
        let via = silent.local_addr()?.to_string();
        let node = PROGRAM.start(&["restart", &home.data(), "--via", &via]);
        ensure!(
            PROGRAM.run(&["status", &node.address]).0 == 0,
            "A node with entries in its log must serve while it asks to be admitted."
        );
        Ok(())
    });
}

/// `restart` refuses whatever a crash leaves of a node that has not stored an entry yet.
pub(crate) fn interrupted_starts() {
    claim("11 When the first start fails", || {
        for calls in 0.. {
            let home = Home::new()?;
            let create = || Disk::create(home.data().as_ref(), new_member(1)?).map(drop);
            let (_, failed_call) = power::with_failure(calls, create);
            PROGRAM.is_refused(&["restart", &home.data()])?;
            if failed_call.is_none() {
                break;
            }
        }
        Ok(())
    });
}

/// `restart --via` completes a `join` that the cluster has accepted, but not one that it refuses.
pub(crate) fn interrupted_joins() {
    claim("11 When the first start fails", || {
        // As in `kills`, find a mistake in the node without waiting for a timeout.
        Cluster::<Tested>::new(2)?;
        let homes = [Home::new()?, Home::new()?, Home::new()?];
        let [first, second, wiped] = homes.each_ref().map(Home::data);
        let one = PROGRAM.start(&["bootstrap", &free_address(), &first]);
        let sum = PROGRAM.sum_after(&one, 5);

        // Node 2 crashes just after its request. Without it, node 1 cannot be elected again.
        let two = new_member(2)?;
        Disk::create(second.as_ref(), two)?;
        let request = client::ask(one.address.parse()?, Request::Join(two));
        tokio::runtime::Runtime::new()?.block_on(request);
        drop(one);
        let one = PROGRAM.start(&["restart", &first]);

        let via = &one.address;
        PROGRAM.is_refused(&["join", &free_address(), &wiped, "--id", "2", "--via", via])?;
        ensure!(
            homes[2].file().exists(),
            "A node must store its incarnation before it asks to join."
        );
        PROGRAM.is_refused(&["restart", &wiped, "--via", via])?;

        let now = PROGRAM.sum(&PROGRAM.join(&["restart", &second, "--via", via]));
        ensure!(
            now == sum,
            "The sum was {sum}. After an interrupted `join`, it is {now}."
        );
        Ok(())
    });
}

fn new_member(id: NodeId) -> Result<Member> {
    Ok(Member {
        address: free_address().parse()?,
        ..member(id)
    })
}
