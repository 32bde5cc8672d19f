//! Sitting 11a: a node with a disk. The chapter's test provides `read_back`, which reads its file.

mod data;

use std::cell::RefCell;
use std::fs;
use std::path::{Path, PathBuf};
use std::rc::Rc;

use lesson::{Cluster, MemoryStorage, Probe, Result, Subject, claim, ensure};
use lesson_std::power::{self, Files};

use crate::network_node::Tested;
use crate::program::disk::Disk;
use crate::program::node::Node;
use crate::program::protocol::Member;
use crate::read_back;

/// A node's files, in a temporary folder.
pub(crate) struct Home {
    pub(crate) folder: data::Data,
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

    pub(crate) fn with_files(files: &Files) -> Result<Home> {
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
                let storage = power::unrecorded(|| read_back(&home))?;
                opened.replace((Some(files), storage));
            }
            Ok(opened.borrow().1.clone())
        }))
    }
}

/// A node stops if any write, sync or rename fails.
pub(crate) fn failing_disks() {
    claim("11a When fsync fails", || {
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
