//! `watch` checks the answer after each save, and Ctrl-C ends it.

use std::io::Read;
use std::process::{Child, Stdio};
use std::sync::mpsc::{self, Receiver, RecvTimeoutError};
use std::thread;
use std::time::{Duration, Instant};

use rustix::process::{Pid, Signal, kill_process};

use crate::tiny::{FILE, RIGHT, Tiny, WRONG};

/// Much longer than any step of these tests takes.
const TIMEOUT: Duration = Duration::from_secs(120);

/// A running `watch`, which is killed when this value is dropped.
struct Watch {
    child: Child,
    pieces: Receiver<String>,
    said: String,
}

impl Watch {
    fn start(tiny: &Tiny) -> Self {
        let mut command = tiny.command("watch 01.1");
        let mut child = command
            .stdout(Stdio::piped())
            .spawn()
            .expect("`watch` starts");
        let mut stdout = child.stdout.take().expect("a pipe");
        let (send, pieces) = mpsc::channel();
        thread::spawn(move || {
            let mut buffer = [0; 4096];
            while let Ok(read @ 1..) = stdout.read(&mut buffer) {
                let piece = String::from_utf8_lossy(&buffer[..read]).into_owned();
                if send.send(piece).is_err() {
                    break;
                }
            }
        });
        Watch {
            child,
            pieces,
            said: String::new(),
        }
    }

    /// Waits until the output contains `words`, then discards everything up to and including that
    /// match.
    fn wait_for(&mut self, words: &str) {
        let deadline = Instant::now() + TIMEOUT;
        while !self.said.contains(words) {
            match self
                .pieces
                .recv_timeout(deadline.saturating_duration_since(Instant::now()))
            {
                Ok(piece) => self.said += &piece,
                Err(RecvTimeoutError::Timeout | RecvTimeoutError::Disconnected) => {
                    panic!("the output lacks {words:?}:\n{}", self.said)
                }
            }
        }
        let end = self.said.find(words).expect("the awaited text") + words.len();
        self.said.drain(..end);
    }
}

impl Drop for Watch {
    fn drop(&mut self) {
        // In a successful test, the process has already exited.
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}

#[test]
fn each_save_is_checked_until_ctrl_c() {
    let tiny = Tiny::new();
    let mut watch = Watch::start(&tiny);
    watch.wait_for("You have not started");
    watch.wait_for("Watching");
    tiny.write(FILE, WRONG);
    watch.wait_for("to multiply is not to add");
    watch.wait_for("Watching");
    tiny.write(FILE, RIGHT);
    watch.wait_for("Done: 01.1");
    watch.wait_for("Watching");
    let pid = i32::try_from(watch.child.id()).expect("a process id");
    let pid = Pid::from_raw(pid).expect("a process id");
    kill_process(pid, Signal::INT).expect("`watch` is running");
    let status = watch.child.wait().expect("`watch` exits");
    assert_eq!(status.code(), Some(0));
}
