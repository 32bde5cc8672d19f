//! Prints what a node is doing, without ever making it wait.

use std::collections::BTreeMap;
use std::io::{self, Write};
use std::sync::mpsc::{SyncSender, sync_channel};
use std::sync::{LazyLock, Mutex};
use std::time::{Duration, Instant};

/// The number of lines that can wait to be printed, and of problems that are remembered.
const LIMIT: usize = 256;
/// A problem is forgotten when it has not occurred for this long.
const FORGET_AFTER: Duration = Duration::from_secs(10);

/// Prints a line now. Unlike `println!`, this does not panic if the output is closed.
pub fn print(line: &str) {
    if cfg!(test) {
        return println!("{line}");
    }
    let _ = writeln!(io::stdout(), "{line}");
}

/// Has another thread print a line. If that thread is too far behind, the line is dropped.
pub fn say(line: String) {
    static QUEUE: LazyLock<SyncSender<String>> = LazyLock::new(|| {
        let (queue, lines) = sync_channel::<String>(LIMIT);
        std::thread::spawn(move || lines.iter().for_each(|line| print(&line)));
        queue
    });
    // A test may run hundreds of nodes in one process.
    if !cfg!(test) {
        let _ = QUEUE.try_send(line);
    }
}

/// Says what has gone wrong, but only once for as long as it keeps happening.
pub fn complain(problem: String) {
    static RECENT: Mutex<BTreeMap<String, Instant>> = Mutex::new(BTreeMap::new());
    if let Ok(mut recent) = RECENT.lock() {
        recent.retain(|_, last| last.elapsed() < FORGET_AFTER);
        if recent.len() < LIMIT && recent.insert(problem.clone(), Instant::now()).is_none() {
            say(problem);
        }
    }
}
