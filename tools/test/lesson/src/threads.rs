//! Watches the promises of nodes that run in threads of their own.
//!
//! The program chooses its threads and reads its arguments, so it gets a process of its own: the
//! test program runs itself with the argument `threads`, which also selects the calling test.

use std::collections::BTreeMap;
use std::io::{self, Write};
use std::process::{self, Command};
use std::sync::{Mutex, OnceLock};

use raft_kernel::{Message, NodeId};

use crate::failure::Setup;
use crate::{MemoryStorage, Result, promises, watch};

/// The environment variable that is set in the watched process.
const WATCHED: &str = "LESSON_WATCHES_THREADS";
const BROKEN: &str = "broken promise: ";
const STARTED: &str = "watching a node";

/// The storage of each node. Only the watched process has this.
static STORAGES: OnceLock<Mutex<BTreeMap<NodeId, MemoryStorage>>> = OnceLock::new();

/// `eprintln!` would be captured.
fn report(line: &str) {
    _ = io::stderr().write_all(format!("\n{line}\n").as_bytes());
}

/// Registers the engine that this thread has just created.
pub(crate) fn attach(id: NodeId) {
    if let Some(storages) = STORAGES.get() {
        let storage = watch::STORAGE.with_borrow(MemoryStorage::clone);
        storages.lock().unwrap().insert(id, storage);
        report(STARTED);
    }
}

/// Compares a message that arrives with what its sender has stored by then.
pub(crate) fn check(message: &Message) {
    let from = message.from;
    let stored = STORAGES.get();
    // In a later term, the sender may rightly have replaced what it had promised.
    if let Some(stored) = stored.and_then(|it| it.lock().unwrap().get(&from).cloned())
        && let Some(what) = promises::unkept(message, &stored)
        && stored.hard_state().term <= message.term
    {
        report(&format!(
            "{BROKEN}Node {from} sends a message that promises {what}, before its disk has written \
             that. Hand a write back only after `persist`, and let only `written` send its messages."
        ));
        process::exit(1);
    }
}

/// In the watched process, runs the program's `main` and exits.
pub fn run_if_watched<T>(main: impl FnOnce() -> T) {
    if std::env::var_os(WATCHED).is_some() {
        STORAGES.get_or_init(Mutex::default);
        main();
        process::exit(0);
    }
}

/// Runs `threads`, and fails if a node promises something that it has not stored. The calling test
/// must have that word in its name, and begin with [`run_if_watched`].
pub fn keep_their_promises() -> Result {
    let mut command = Command::new(std::env::current_exe()?);
    command.arg("threads").env(WATCHED, "1");
    let (code, _, said) = harness::run(command, "");
    if let Some(why) = said.lines().find_map(|it| it.strip_prefix(BROKEN)) {
        return Err(why.into());
    }
    if code != Some(0) || !said.contains(STARTED) {
        return Err(Setup("`threads` fails, or starts no node.".to_owned()).into());
    }
    Ok(())
}
