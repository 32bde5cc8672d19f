//! Runs other programs.
//!
//! The rule: a child process never outlives this program. Each child runs in its own process group,
//! so its descendants, such as the compilers that cargo starts, are stopped with it. Ctrl-C reaches
//! only this program, not the child's group. Call [`stop_on_interrupt`] first, so that Ctrl-C also
//! stops the child.

use std::env;
use std::io::{self, Read, Write as _};
use std::process::{Child, Command, ExitStatus, Stdio};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError, RwLock};
use std::thread::{self, JoinHandle};
use std::time::{Duration, Instant};

use crate::failure::Failure;

/// The interval between checks for whether a program has exited.
const POLL: Duration = Duration::from_millis(5);
/// The maximum size of a program's standard output, and of its standard error, in bytes. At the
/// limit, the program is stopped.
const MAX_OUTPUT: u64 = 32 << 20;
/// How many polls to wait for the rest of a program's output after the program has ended. Only a
/// process that has left the program's group can keep the output open.
const OUTPUT_POLLS: u32 = 1000;

static STOPPED: AtomicBool = AtomicBool::new(false);
/// Locked for reading while a child runs.
static CHILDREN: RwLock<()> = RwLock::new(());

/// Makes Ctrl-C and termination signals stop the running child program. The function that runs the
/// child then returns [`Failure::Stopped`].
pub fn stop_on_interrupt() -> Result<(), Failure> {
    on_interrupt(|| {})
}

/// Like [`stop_on_interrupt`], but also exits with code 130 as soon as no child is running. Use it
/// in a program that does long work of its own and has nothing to clean up.
pub fn exit_on_interrupt() -> Result<(), Failure> {
    on_interrupt(|| {
        let _no_children = CHILDREN.write();
        std::process::exit(130);
    })
}

fn on_interrupt(action: fn()) -> Result<(), Failure> {
    let set = ctrlc::set_handler(move || {
        STOPPED.store(true, Ordering::Relaxed);
        action();
    });
    set.map_err(|error| Failure::Failed(format!("cannot handle Ctrl-C: {error}")))
}

/// Whether Ctrl-C or a termination signal has arrived since [`stop_on_interrupt`].
pub fn was_interrupted() -> bool {
    STOPPED.load(Ordering::Relaxed)
}

/// Waits for `time`, or until Ctrl-C is pressed.
pub fn pause(time: Duration) -> Result<(), Failure> {
    let until = Instant::now() + time;
    while Instant::now() < until {
        stopped()?;
        thread::sleep(POLL.min(time));
    }
    stopped()
}

fn stopped() -> Result<(), Failure> {
    if was_interrupted() {
        return Err(Failure::Stopped);
    }
    Ok(())
}

/// A command for the cargo that started this program, or else for the one on the `PATH`.
pub fn cargo() -> Command {
    Command::new(env::var_os("CARGO").unwrap_or_else(|| "cargo".into()))
}

/// The result of running a program.
#[derive(Debug)]
pub struct Ended {
    /// The exit status, or `None` if the program was stopped because it took too long or printed
    /// too much.
    pub status: Option<ExitStatus>,
    /// Whether the program was stopped because it printed too much.
    pub is_loud: bool,
    /// The program's standard output.
    pub stdout: String,
    /// The program's standard error, if it was captured.
    pub stderr: String,
}

/// How long a program may run, and what to print if it takes a while.
#[derive(Clone, Copy, Debug, Default)]
pub struct Patience {
    /// The program is stopped after this time.
    pub limit: Option<Duration>,
    /// A notice, and the delay before it is printed.
    pub remark: Option<(Duration, &'static str)>,
}

/// The input and the memory limit of an untrusted program.
#[derive(Clone, Copy, Debug)]
pub struct Bounds<'a> {
    /// The text to write to the program's standard input. It is written only after the memory limit
    /// is set. So a program that starts by reading its input does no work before the limit applies.
    pub input: &'a str,
    /// The memory limit in bytes. Works only on Linux: other systems cannot limit a process from
    /// outside.
    pub memory: u64,
}

impl Bounds<'_> {
    /// The value of `memory` that sets no limit.
    pub const ANY_MEMORY: u64 = u64::MAX;
}

/// Runs a program until it ends or reaches the time limit, and captures its output.
pub fn run(command: &mut Command, patience: Patience) -> Result<Ended, Failure> {
    follow(command.stderr(Stdio::piped()), patience, None, |_| false)
}

/// Runs a program as [`run`] does, within these bounds.
pub fn run_bounded(
    command: &mut Command,
    patience: Patience,
    bounds: Bounds<'_>,
) -> Result<Ended, Failure> {
    run_watched(command, patience, bounds, |_| false)
}

/// Runs a program as [`run_bounded`] does, and also stops it once `is_over` returns true. That
/// function is called with the program's process id every few milliseconds.
pub fn run_watched(
    command: &mut Command,
    patience: Patience,
    bounds: Bounds<'_>,
    is_over: impl FnMut(u32) -> bool,
) -> Result<Ended, Failure> {
    follow(
        command.stderr(Stdio::piped()),
        patience,
        Some(bounds),
        is_over,
    )
}

/// Runs a program as [`run`] does, but shows its standard error instead of capturing it.
pub fn run_in_sight(command: &mut Command, patience: Patience) -> Result<Ended, Failure> {
    follow(command.stderr(Stdio::inherit()), patience, None, |_| false)
}

fn follow(
    command: &mut Command,
    patience: Patience,
    bounds: Option<Bounds<'_>>,
    mut is_over: impl FnMut(u32) -> bool,
) -> Result<Ended, Failure> {
    let name = command.get_program().to_string_lossy().into_owned();
    let failed = |error: &io::Error| Failure::Failed(format!("cannot run {name}: {error}"));
    command.stdin(if bounds.is_some() {
        Stdio::piped()
    } else {
        Stdio::null()
    });
    command.stdout(Stdio::piped());
    let _until_stopped = CHILDREN.read();
    let mut running = Running::start(command).map_err(|error| failed(&error))?;
    let outputs = [
        Output::read(running.child.stdout.take()),
        Output::read(running.child.stderr.take()),
    ];
    if let Some(Bounds { input, memory }) = bounds {
        if memory != Bounds::ANY_MEMORY {
            bound_memory(&running.child, memory).map_err(|error| failed(&error))?;
        }
        if let Some(mut stdin) = running.child.stdin.take() {
            // This fails if the program has already exited.
            let _ = stdin.write_all(input.as_bytes());
        }
    }
    let began = Instant::now();
    let mut remark = patience.remark;
    let status = loop {
        if let Some(status) = running.child.try_wait().map_err(|error| failed(&error))? {
            running.has_ended = true;
            // Stop the processes that the program left running.
            kill_group(running.child.id());
            break Some(status);
        }
        stopped()?;
        let so_far = began.elapsed();
        let is_late = patience.limit.is_some_and(|limit| so_far >= limit);
        if is_late || outputs.iter().any(Output::is_full) || is_over(running.child.id()) {
            running.end();
            break None;
        }
        if let Some((_, words)) = remark.take_if(|(after, _)| so_far >= *after) {
            eprintln!("{words}");
        }
        thread::sleep(POLL);
    };
    for _ in 0..OUTPUT_POLLS {
        if outputs.iter().all(|it| it.reader.is_finished()) {
            break;
        }
        pause(POLL)?;
    }
    let is_loud = outputs.iter().any(Output::is_full);
    let [stdout, stderr] = outputs.map(|it| String::from_utf8_lossy(&lock(&it.bytes)).into_owned());
    Ok(Ended {
        // Discard the exit status if the program printed too much: it may have exited only because
        // we stopped reading its output.
        status: status.filter(|_| !is_loud),
        stdout,
        stderr,
        is_loud,
    })
}

/// What a program has printed so far.
struct Output {
    bytes: Arc<Mutex<Vec<u8>>>,
    reader: JoinHandle<()>,
}

impl Output {
    fn read(pipe: Option<impl Read + Send + 'static>) -> Self {
        let bytes = Arc::new(Mutex::new(Vec::new()));
        let shared = Arc::clone(&bytes);
        let reader = thread::spawn(move || {
            let Some(pipe) = pipe else { return };
            let (mut pipe, mut piece) = (pipe.take(MAX_OUTPUT), [0; 8192]);
            loop {
                match pipe.read(&mut piece) {
                    Ok(length @ 1..) => lock(&shared).extend_from_slice(&piece[..length]),
                    Err(error) if error.kind() == io::ErrorKind::Interrupted => {}
                    _ => return,
                }
            }
        });
        Output { bytes, reader }
    }

    fn is_full(&self) -> bool {
        lock(&self.bytes).len() as u64 == MAX_OUTPUT
    }
}

fn lock(bytes: &Mutex<Vec<u8>>) -> MutexGuard<'_, Vec<u8>> {
    bytes.lock().unwrap_or_else(PoisonError::into_inner)
}

/// A running program, which is stopped when this value is dropped.
struct Running {
    child: Child,
    has_ended: bool,
}

impl Running {
    fn start(command: &mut Command) -> io::Result<Self> {
        #[cfg(unix)]
        std::os::unix::process::CommandExt::process_group(command, 0);
        let child = command.spawn()?;
        Ok(Running {
            child,
            has_ended: false,
        })
    }

    fn end(&mut self) {
        if !self.has_ended {
            kill_group(self.child.id());
            // On systems without process groups, `kill_group` does nothing, so kill the child
            // directly. This fails if the child has already exited.
            let _ = self.child.kill();
            let _ = self.child.wait();
            self.has_ended = true;
        }
    }
}

impl Drop for Running {
    fn drop(&mut self) {
        self.end();
    }
}

#[cfg(unix)]
fn kill_group(leader: u32) {
    use rustix::process::{Pid, Signal, kill_process_group};
    if let Some(group) = i32::try_from(leader).ok().and_then(Pid::from_raw) {
        // This fails if the group has already exited.
        let _ = kill_process_group(group, Signal::KILL);
    }
}

#[cfg(not(unix))]
fn kill_group(_leader: u32) {}

#[cfg(target_os = "linux")]
fn bound_memory(child: &Child, bytes: u64) -> io::Result<()> {
    use rustix::process::{Pid, Resource, Rlimit, prlimit};
    let limit = Rlimit {
        current: Some(bytes),
        maximum: Some(bytes),
    };
    let Some(pid) = i32::try_from(child.id()).ok().and_then(Pid::from_raw) else {
        return Ok(());
    };
    match prlimit(Some(pid), Resource::As, limit) {
        // `SRCH` means that the process has already exited.
        Ok(_) | Err(rustix::io::Errno::SRCH) => Ok(()),
        Err(error) => Err(error.into()),
    }
}

#[cfg(not(target_os = "linux"))]
#[allow(clippy::unnecessary_wraps)]
fn bound_memory(_child: &Child, _bytes: u64) -> io::Result<()> {
    Ok(())
}

#[cfg(all(test, unix))]
mod tests {
    use super::*;

    fn shell(script: &str, limit: Duration) -> (Ended, Duration) {
        let began = Instant::now();
        let patience = Patience {
            limit: Some(limit),
            remark: None,
        };
        let ended = run(Command::new("sh").args(["-c", script]), patience).unwrap();
        (ended, began.elapsed())
    }

    #[test]
    fn the_output_of_a_program_is_captured() {
        let (ended, _) = shell("echo hello; echo trouble >&2", Duration::from_secs(60));
        assert!(ended.status.unwrap().success());
        assert_eq!(
            (ended.stdout, ended.stderr),
            ("hello\n".into(), "trouble\n".into())
        );
    }

    #[test]
    fn at_the_time_limit_a_program_and_its_children_are_stopped() {
        // The shell's child keeps the pipe open as long as it runs.
        let (ended, took) = shell("sleep 600 & sleep 600", Duration::from_millis(50));
        assert!(ended.status.is_none());
        assert!(took < Duration::from_secs(60));
    }

    #[test]
    fn a_child_that_outlives_its_program_causes_no_wait() {
        let (ended, took) = shell("echo hello; sleep 600 &", Duration::from_secs(60));
        assert!(ended.status.unwrap().success());
        assert_eq!(ended.stdout, "hello\n");
        assert!(took < Duration::from_secs(60));
    }

    #[test]
    fn a_program_that_prints_without_end_is_stopped_early() {
        let (ended, took) = shell("yes", Duration::from_secs(600));
        assert!(ended.status.is_none() && ended.is_loud);
        assert!(ended.stdout.len() as u64 <= MAX_OUTPUT);
        assert!(took < Duration::from_secs(60));
    }

    #[test]
    fn the_error_names_a_missing_program() {
        let error = run(&mut Command::new("no-such-program"), Patience::default()).unwrap_err();
        assert!(error.to_string().contains("no-such-program"), "{error}");
    }
}
