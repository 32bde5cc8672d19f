//! Exchanges lines with a program's process, within limits.
//!
//! The caller's thread reads the answer itself, because a stage makes several hundred thousand
//! calls, and a reading thread would add a context switch to each. A watchdog thread ends the host
//! if no answer comes.

use std::io::{self, BufRead, BufReader, Read, Write};
use std::process::{Child, ChildStdin, ChildStdout, Command, ExitStatus, Stdio};
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError, Weak};
use std::thread;
use std::time::Duration;

use serde::Serialize;

use super::OnFault;
use super::fault::{Fault, excerpt};
use super::protocol::Reply;
use crate::process_tree;
use crate::wire::MAX_LINE_BYTES;

/// How long an answer may take. Time in which the program waits for a processor counts only towards
/// `total`, so a busy machine cannot fail an engine.
struct Limits {
    computing: Duration,
    /// Without a break.
    idle: Duration,
    /// If the program has mostly waited for a processor by then, it is not to blame.
    total: Duration,
}

/// The command may compile the engine first.
const GREETING: Limits = Limits {
    computing: Duration::from_secs(60),
    idle: Duration::from_secs(10),
    total: Duration::from_secs(300),
};
const CALL: Limits = Limits {
    computing: Duration::from_secs(2),
    idle: Duration::from_secs(3),
    total: Duration::from_secs(60),
};
/// How many lines a program may print before one answer.
const MAX_PRINTED_LINES: usize = 100_000;
/// In bytes of resident memory. A limit on address space would break Go and Java.
const MAX_MEMORY: u64 = 2 << 30;
/// The watchdog's interval. It counts intervals, so a suspended computer uses up no limit.
const POLL: Duration = Duration::from_millis(250);
/// How long a failing program gets to exit, which tells more about its fault.
const EXIT_TIMEOUT: Duration = Duration::from_secs(5);
/// How long a program gets to exit when it is no longer needed.
const SHUTDOWN_TIMEOUT: Duration = Duration::from_secs(1);

/// A running program, which is stopped when this value is dropped.
pub(super) struct Connection {
    shared: Arc<Shared>,
    output: BufReader<ChildStdout>,
    line: Vec<u8>,
    exchanges: u64,
}

struct Shared {
    child: Mutex<Child>,
    /// `None` once the watchdog has given up waiting.
    input: Mutex<Option<ChildStdin>>,
    /// The number of the exchange that is under way, from 1, or 0.
    pending: AtomicU64,
    on_fault: OnFault,
}

impl Connection {
    pub(super) fn open(command: &str, on_fault: OnFault) -> io::Result<Self> {
        let mut child = shell(command)
            // Otherwise, the order of a set of strings differs between a failure and its replay.
            .env("PYTHONHASHSEED", "0")
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .spawn()?;
        let output = BufReader::new(child.stdout.take().expect("stdout is piped"));
        let pid = child.id();
        let shared = Arc::new(Shared {
            input: Mutex::new(child.stdin.take()),
            child: Mutex::new(child),
            pending: AtomicU64::new(0),
            on_fault,
        });
        let watched = Arc::downgrade(&shared);
        thread::spawn(move || watch(&watched, pid));
        Ok(Connection {
            shared,
            output,
            line: Vec::new(),
            exchanges: 0,
        })
    }

    /// Writes a line, and reads the answer. Other lines before it are passed on to standard error.
    pub(super) fn exchange<T: Reply>(&mut self, request: &impl Serialize) -> T {
        self.line.clear();
        serde_json::to_writer(&mut self.line, request).expect("a call is valid JSON");
        self.line.push(b'\n');
        self.exchanges += 1;
        self.shared.pending.store(self.exchanges, Ordering::Relaxed);
        // If either fails, the line is incomplete. What the program wrote says more than the error.
        if let Some(input) = &mut *lock(&self.shared.input) {
            let _ = input.write_all(&self.line);
        }
        let answer = self.read_answer();
        self.shared.pending.store(0, Ordering::Relaxed);
        answer.unwrap_or_else(|fault| self.fail(fault))
    }

    fn read_answer<T: Reply>(&mut self) -> Result<T, Fault> {
        let (mut printed, mut room) = (None, MAX_LINE_BYTES);
        for _ in 0..=MAX_PRINTED_LINES {
            self.line.clear();
            let _ = (&mut self.output)
                .take(room)
                .read_until(b'\n', &mut self.line);
            room -= self.line.len() as u64;
            if !self.line.ends_with(b"\n") {
                return Err(match room {
                    0 => Fault::EndlessOutput,
                    _ => self.missing_answer(printed),
                });
            }
            let start = T::start_in(&self.line);
            let (text, answer) = self.line.split_at(start.unwrap_or(self.line.len()));
            let _ = io::stderr().write_all(text);
            if start.is_some() {
                return self.parse(answer);
            } else if !text.trim_ascii().is_empty() {
                printed = Some(excerpt(text));
            }
        }
        Err(Fault::EndlessOutput)
    }

    /// Whether the watchdog has given up waiting.
    fn is_late(&self) -> bool {
        lock(&self.shared.input).is_none()
    }

    /// Explains why the output has ended. `printed` is the last line that was no answer.
    fn missing_answer(&self, printed: Option<String>) -> Fault {
        self.shared.pending.store(0, Ordering::Relaxed);
        match printed {
            _ if !self.is_late() => exit_during(self.exchanges, self.await_exit(EXIT_TIMEOUT)),
            _ if !self.line.is_empty() => Fault::NoLineBreak,
            Some(text) => Fault::StrayOutput(text),
            None => Fault::Silence,
        }
    }

    fn parse<T: Reply>(&self, line: &[u8]) -> Result<T, Fault> {
        if self.is_late() {
            return Err(Fault::Unflushed);
        }
        // Unlike `from_slice`, this is all generic, so it is optimised with this crate even in a
        // debug build.
        let answer = serde_json::from_reader(line).map_err(|why| Fault::malformed(line, &why))?;
        let mut rest = self.output.buffer().split(|byte| *byte == b'\n');
        match rest.find(|line| T::start_in(line).is_some()) {
            None => Ok(answer),
            Some(second) => Err(Fault::ExtraOutput(excerpt(second))),
        }
    }

    fn await_exit(&self, timeout: Duration) -> Option<ExitStatus> {
        (0..timeout.as_millis() / 2).find_map(|_| {
            thread::sleep(Duration::from_millis(2));
            lock(&self.shared.child).try_wait().ok().flatten()
        })
    }

    pub(super) fn fail(&self, fault: Fault) -> ! {
        self.shared.fail(fault)
    }
}

impl Drop for Connection {
    fn drop(&mut self) {
        // A normal exit lets `go run` delete its temporary files.
        lock(&self.shared.input).take();
        self.await_exit(SHUTDOWN_TIMEOUT);
        kill(&mut lock(&self.shared.child));
    }
}

impl Shared {
    fn fail(&self, fault: Fault) -> ! {
        // Holding the lock keeps the other thread from reporting the kill as a second fault.
        let mut child = lock(&self.child);
        if !matches!(fault, Fault::Exception(_)) {
            kill(&mut child);
        }
        match (self.on_fault)(fault) {}
    }
}

/// The fault of a program that ends during the exchange with this number.
fn exit_during(exchange: u64, status: Option<ExitStatus>) -> Fault {
    match exchange {
        1 => Fault::EarlyExit(status),
        _ => Fault::Exit(status),
    }
}

fn watch(shared: &Weak<Shared>, pid: u32) {
    while let Some(shared) = shared.upgrade() {
        let exchange = shared.pending.load(Ordering::Relaxed);
        let is_pending = || exchange != 0 && shared.pending.load(Ordering::Relaxed) == exchange;
        thread::sleep(POLL);
        let limits = if exchange == 1 { &GREETING } else { &CALL };
        match await_answer(pid, limits, is_pending) {
            None => {}
            Some(Fault::Silence) => {
                // A process that the program left behind can keep the output open.
                let status = lock(&shared.child).try_wait().ok().flatten();
                if status.is_some() {
                    shared.fail(exit_during(exchange, status));
                }
                // Most programs flush when they exit, which shows the reader what was wrong.
                drop(shared.input.try_lock().map(|mut input| input.take()));
                thread::sleep(EXIT_TIMEOUT);
                shared.fail(Fault::Silence);
            }
            Some(fault) => shared.fail(fault),
        }
    }
}

/// Returns `None` when the answer has come, or else the limit that the program has reached.
fn await_answer(pid: u32, limits: &Limits, is_pending: impl Fn() -> bool) -> Option<Fault> {
    let measure = || {
        is_pending()
            .then(|| process_tree::usage(pid))
            .filter(|_| is_pending())
    };
    let mut last = measure()?;
    let [mut computing, mut idle, mut busy, mut total] = [Duration::ZERO; 4];
    loop {
        thread::sleep(POLL);
        let usage = measure()?;
        computing += usage.processor_time.saturating_sub(last.processor_time);
        let is_idle = !usage.is_busy && usage.processor_time == last.processor_time;
        idle = if is_idle { idle + POLL } else { Duration::ZERO };
        busy += POLL * u32::from(usage.is_busy);
        total += POLL;
        last = usage;
        if usage.memory > MAX_MEMORY {
            return Some(Fault::OutOfMemory);
        } else if computing >= limits.computing {
            return Some(Fault::EndlessLoop);
        } else if total >= limits.total && busy > total / 2 {
            return Some(Fault::Starved);
        } else if idle >= limits.idle || total >= limits.total {
            return Some(Fault::Silence);
        }
    }
}

fn kill(child: &mut Child) {
    if matches!(child.try_wait(), Ok(None)) {
        process_tree::kill(child.id());
        // Both fail only if the process has already ended.
        let _ = child.kill();
        let _ = child.wait();
    }
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

#[cfg(not(windows))]
fn shell(command: &str) -> Command {
    let mut shell = Command::new("/bin/sh");
    shell.args(["-c", command]);
    shell
}

#[cfg(windows)]
fn shell(command: &str) -> Command {
    use std::os::windows::process::CommandExt as _;
    let mut shell = Command::new("cmd");
    // With /S, cmd removes the outer quotes and leaves all others alone.
    shell.raw_arg(format!("/D /S /C \"{command}\""));
    shell
}
