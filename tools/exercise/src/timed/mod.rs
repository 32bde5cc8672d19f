//! Runs a student's code with a time limit that the machine's load does not use up.
//!
//! A program is charged for the time in which it computes or sleeps, and not for the time in which
//! it waits for a processor or a disk, or is suspended. So an endless loop and a deadlock both reach
//! the limit, and a program that is only held up does not.

mod meter;

use std::process::{Command, ExitStatus};
use std::time::{Duration, Instant};

use meter::Meter;

use crate::failure::Failure;
use crate::process::{self, Bounds, Ended, Patience};

/// No input, and no limit on memory.
pub(crate) const UNBOUNDED: Bounds<'static> = Bounds {
    input: "",
    memory: Bounds::ANY_MEMORY,
};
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
    let (began, mut meter) = (Instant::now(), Meter::new(patience.limit));
    let unhurried = Patience {
        limit: None,
        ..patience
    };
    let ended = process::run_watched(command, unhurried, bounds, |pid| meter.is_over(pid))?;
    let took = began.elapsed();
    let disturbance = match ended.status {
        None if meter.is_starved() => Some("the machine was too busy to finish it"),
        Some(status) if is_killed(status) => {
            Some("it was killed from outside, perhaps because the machine ran out of memory")
        }
        _ => None,
    };
    Ok(Timed {
        ended,
        disturbance,
        is_held_up: took >= SHORTEST_DEADLINE && meter.charged() < took / 2,
        is_mostly_asleep: meter.is_mostly_asleep(),
    })
}

#[cfg(unix)]
fn is_killed(status: ExitStatus) -> bool {
    const SIGKILL: i32 = 9;
    std::os::unix::process::ExitStatusExt::signal(&status) == Some(SIGKILL)
}

#[cfg(not(unix))]
fn is_killed(_status: ExitStatus) -> bool {
    false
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
