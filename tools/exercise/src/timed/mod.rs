//! Runs a student's code with a time limit that the machine's load does not use up.
//!
//! A program is charged for the time in which it computes or sleeps, and not for the time in which
//! it waits for a processor or a disk, or is suspended. So an endless loop and a deadlock both reach
//! the limit, and a program that is only held up does not.

mod meter;

use std::io::{self, Read, Write as _};
use std::process::{Child, Command, Stdio};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::thread::{self, JoinHandle};
use std::time::{Duration, Instant};

use meter::Meter;

use crate::failure::Failure;
use crate::process::{self, Bounds, Ended, Patience};

/// No input, and no limit on memory.
pub(crate) const UNBOUNDED: Bounds<'static> = Bounds {
    input: "",
    memory: Bounds::ANY_MEMORY,
};
const POLL: Duration = Duration::from_millis(5);
/// A program is stopped when one of its outputs has this many bytes.
const MAX_OUTPUT: usize = 32 << 20;
/// How many polls to wait for the end of an output. Only a process that has left the program's
/// group can keep it open.
const OUTPUT_POLLS: u32 = 1000;
/// The shortest deadline in real time that a test of the book has.
const SHORTEST_DEADLINE: Duration = Duration::from_secs(5);

/// The result of a run, and how the machine affected it.
#[derive(Debug)]
pub(crate) struct Timed {
    pub(crate) ended: Ended,
    /// Why the run says nothing about the program, if so.
    pub(crate) disturbance: Option<&'static str>,
    /// Whether the program was held up long enough to miss a deadline of its own.
    pub(crate) is_held_up: bool,
    /// Whether the program slept more than it computed.
    pub(crate) is_mostly_asleep: bool,
}

impl Timed {
    /// Fails if the run says nothing about the program.
    pub(crate) fn judged(self) -> Result<Ended, Failure> {
        match self.disturbance {
            Some(why) => Err(Failure::Failed(why.to_owned())),
            None => Ok(self.ended),
        }
    }
}

/// Runs a program until it ends or reaches the limit, and stops whatever it has started.
pub(crate) fn run(
    command: &mut Command,
    patience: Patience,
    bounds: Bounds<'_>,
) -> Result<Timed, Failure> {
    let name = command.get_program().to_string_lossy().into_owned();
    let failed = |error: io::Error| Failure::Failed(format!("cannot run {name}: {error}"));
    let mut group = Group::start(command, bounds.memory).map_err(failed)?;
    let child = &mut group.0;
    let outputs = [
        Output::read(child.stdout.take()),
        Output::read(child.stderr.take()),
    ];
    if let Some(mut stdin) = child.stdin.take() {
        // This fails if the program has already exited.
        let _ = stdin.write_all(bounds.input.as_bytes());
    }
    let (began, mut remark) = (Instant::now(), patience.remark);
    let mut meter = Meter::new(child.id(), patience.limit);
    let status = loop {
        let status = child.try_wait().map_err(failed)?;
        if status.is_some() || outputs.iter().any(Output::is_full) || meter.is_over() {
            break status;
        }
        if let Some((_, words)) = remark.take_if(|(after, _)| began.elapsed() >= *after) {
            eprintln!("{words}");
        }
        process::pause(POLL)?;
    };
    let took = began.elapsed();
    drop(group);
    for _ in 0..OUTPUT_POLLS {
        if outputs.iter().all(|it| it.reader.is_finished()) {
            break;
        }
        process::pause(POLL)?;
    }
    let is_loud = outputs.iter().any(Output::is_full);
    let disturbance = match status {
        None if meter.is_starved() => Some("the machine was too busy to finish it"),
        Some(status) if system::is_killed(status) => {
            Some("it was killed from outside, perhaps because the machine ran out of memory")
        }
        _ => None,
    };
    let [stdout, stderr] = outputs.map(|it| String::from_utf8_lossy(&lock(&it.bytes)).into_owned());
    Ok(Timed {
        ended: Ended {
            // The program may have exited only because its output was no longer read.
            status: status.filter(|_| !is_loud),
            is_loud,
            stdout,
            stderr,
        },
        disturbance,
        is_held_up: took >= SHORTEST_DEADLINE && meter.charged() < took / 2,
        is_mostly_asleep: meter.is_mostly_asleep(),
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
            let (mut pipe, mut piece) = (pipe.take(MAX_OUTPUT as u64), [0; 8192]);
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
        lock(&self.bytes).len() == MAX_OUTPUT
    }
}

fn lock(bytes: &Mutex<Vec<u8>>) -> MutexGuard<'_, Vec<u8>> {
    bytes.lock().unwrap_or_else(PoisonError::into_inner)
}

/// A process with its process group, which is killed when this value is dropped.
struct Group(Child);

impl Group {
    fn start(command: &mut Command, memory: u64) -> io::Result<Self> {
        #[cfg(unix)]
        std::os::unix::process::CommandExt::process_group(command, 0);
        command.stdin(Stdio::piped());
        let child = command.stdout(Stdio::piped()).stderr(Stdio::piped());
        let group = Group(child.spawn()?);
        // Other systems cannot limit a process from outside.
        match memory {
            Bounds::ANY_MEMORY => {}
            #[cfg(target_os = "linux")]
            bytes => system::bound_memory(&group.0, bytes)?,
            #[cfg(not(target_os = "linux"))]
            _ => {}
        }
        Ok(group)
    }
}

impl Drop for Group {
    fn drop(&mut self) {
        system::kill_group(&self.0);
        // These fail only if the process has already ended.
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}

#[cfg(unix)]
mod system {
    use std::os::unix::process::ExitStatusExt as _;
    use std::process::{Child, ExitStatus};

    use rustix::process::{Pid, Signal, kill_process_group};

    pub(super) fn kill_group(leader: &Child) {
        // This fails if the group has already exited.
        let _ = kill_process_group(Pid::from_child(leader), Signal::KILL);
    }

    pub(super) fn is_killed(status: ExitStatus) -> bool {
        status.signal() == Some(Signal::KILL.as_raw())
    }

    #[cfg(target_os = "linux")]
    pub(super) fn bound_memory(child: &Child, bytes: u64) -> std::io::Result<()> {
        use rustix::process::{Resource, Rlimit, prlimit};
        let limit = Rlimit {
            current: Some(bytes),
            maximum: Some(bytes),
        };
        match prlimit(Some(Pid::from_child(child)), Resource::As, limit) {
            // `SRCH` means that the process has already exited.
            Ok(_) | Err(rustix::io::Errno::SRCH) => Ok(()),
            Err(error) => Err(error.into()),
        }
    }
}

#[cfg(not(unix))]
mod system {
    pub(super) fn kill_group(_leader: &std::process::Child) {}

    pub(super) fn is_killed(_status: std::process::ExitStatus) -> bool {
        false
    }
}

#[cfg(all(test, target_os = "linux"))]
mod tests {
    use super::*;

    fn shell(script: &str, milliseconds: u64) -> Timed {
        let patience = Patience {
            limit: Some(Duration::from_millis(milliseconds)),
            remark: None,
        };
        run(Command::new("sh").args(["-c", script]), patience, UNBOUNDED).unwrap()
    }

    #[test]
    fn a_loop_and_a_deadlock_reach_the_limit_even_in_a_child_and_keep_their_output() {
        for (child, is_asleep) in [("while :; do :; done", false), ("sleep 600", true)] {
            let timed = shell(&format!("echo begun; ({child}) & wait"), 300);
            assert_eq!(timed.is_mostly_asleep, is_asleep, "{child}");
            let ended = timed.judged().unwrap();
            assert_eq!((ended.status, ended.stdout.as_str()), (None, "begun\n"));
        }
    }

    #[test]
    fn a_program_that_gets_no_processor_for_longer_than_its_limit_still_finishes() {
        let timed = shell("(sleep 2; kill -s CONT $$) & kill -s STOP $$", 500);
        assert!(timed.judged().unwrap().status.unwrap().success());
    }

    #[test]
    fn a_program_that_never_gets_a_processor_or_is_killed_is_not_judged() {
        let why = |timed: Timed| timed.judged().unwrap_err().to_string();
        assert!(why(shell("kill -s STOP $$", 50)).contains("too busy"));
        assert!(why(shell("kill -s KILL $$", 60_000)).contains("killed from outside"));
    }
}
