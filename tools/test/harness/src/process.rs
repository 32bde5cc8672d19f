//! Child processes that do not outlive their test.

use std::fmt::Display;
use std::fs::{self, File};
use std::io;
use std::ops::{Deref, DerefMut};
use std::path::Path;
use std::process::{Child, Command, ExitStatus, Stdio};

use crate::needs;
use crate::poll::blocking::until;

/// A [`Child`] that is killed on drop, as by `kill -9`.
pub struct Process(Child);

impl Process {
    /// Starts `command`. An error names the program.
    pub fn start(command: &mut Command) -> io::Result<Process> {
        command.spawn().map(Process).map_err(|error| {
            let program = command.get_program().display();
            io::Error::new(error.kind(), format!("cannot run {program}: {error}"))
        })
    }

    /// Starts `command` without input or output, and appends its standard error to the file `log`.
    pub fn with_log(command: &mut Command, log: &Path) -> io::Result<Process> {
        command.stderr(File::options().create(true).append(true).open(log)?);
        Process::start(command.stdin(Stdio::null()).stdout(Stdio::null()))
    }

    /// The exit status, if the process has ended.
    pub fn exit_status(&mut self) -> Option<ExitStatus> {
        self.try_wait().expect("the process can be awaited")
    }

    /// Sends a signal, such as `STOP`, as [`signal`] does.
    pub fn signal(&self, name: &str) {
        signal(self.id(), name);
    }

    /// The processor time that all threads have used so far, in user and kernel mode, in seconds.
    /// Needs Linux.
    pub fn cpu_time(&self) -> Option<f64> {
        /// The unit of the times in `/proc`, which is the same on all common architectures.
        const TICKS_PER_SECOND: f64 = 100.0;
        let stat = fs::read_to_string(format!("/proc/{}/stat", self.id())).ok()?;
        // The program's name, in parentheses, may contain spaces.
        let times = stat.rsplit_once(')')?.1.split_whitespace().skip(11).take(2);
        let ticks: Option<f64> = times.map(|time| time.parse::<f64>().ok()).sum();
        Some(ticks? / TICKS_PER_SECOND)
    }
}

impl Deref for Process {
    type Target = Child;

    fn deref(&self) -> &Child {
        &self.0
    }
}

impl DerefMut for Process {
    fn deref_mut(&mut self) -> &mut Child {
        &mut self.0
    }
}

impl Drop for Process {
    fn drop(&mut self) {
        // The process may have ended already.
        _ = (self.kill(), self.wait());
    }
}

/// Sends a signal, such as `STOP`, to the process with the id `pid`. Needs Unix.
///
/// After `STOP` or `KILL`, this waits until none of its threads runs: on a busy machine, they can
/// go on long enough to answer a request. If the program handles the signal, wait for its reaction.
pub fn signal(pid: impl Display, name: &str) {
    // A minimal system has no program `kill`, but every shell has the command.
    let script = format!("kill -s {name} {pid}");
    output(Command::new("sh").args(["-c", &script])).expect(&script);
    // `t` is stopped under a tracer, and `Z` and `X` have ended.
    let awaited = match name {
        "STOP" => "TtZX",
        "KILL" => "ZX",
        _ => return,
    };
    until(&format!("the effect of `{script}`"), || {
        let has_arrived = |state: &String| state.starts_with(|it| awaited.contains(it));
        states(&pid).iter().all(has_arrived).then_some(())
    });
}

/// The state of each thread of a process. Each begins with a letter, as in the output of `ps`.
#[cfg(target_os = "linux")]
fn states(pid: &impl Display) -> Vec<String> {
    let threads = fs::read_dir(format!("/proc/{pid}/task"))
        .into_iter()
        .flatten();
    let state = |thread: fs::DirEntry| {
        let stat = fs::read_to_string(thread.path().join("stat")).ok()?;
        Some(stat.rsplit_once(") ")?.1.to_owned())
    };
    threads.flatten().filter_map(state).collect()
}

/// The state of a process, which other systems report only as a whole.
#[cfg(not(target_os = "linux"))]
fn states(pid: &impl Display) -> Vec<String> {
    // `ps` fails if the process is gone.
    let list = output(Command::new("ps").args(["-o", "state=", "-p", &pid.to_string()]));
    Vec::from_iter(list.map(|it| it.trim().to_owned()))
}

/// Runs a command to its end. Returns its standard output, or its standard error if it fails.
pub fn output(command: &mut Command) -> Result<String, String> {
    let output = command.output().map_err(|error| error.to_string())?;
    if output.status.success() {
        Ok(String::from_utf8_lossy(&output.stdout).into_owned())
    } else {
        Err(String::from_utf8_lossy(&output.stderr).into_owned())
    }
}

/// Unpacks a `.tar.gz`, whose path is relative to the package, into an existing folder. Returns
/// `false` if there is no `tar`, and reports that as [`needs::program`] does.
#[must_use]
pub fn unpack(archive: &str, folder: impl AsRef<Path>) -> bool {
    let Some(mut tar) = needs::program("tar").map(Command::new) else {
        return false;
    };
    output(tar.args(["-xzof", archive, "-C"]).arg(folder.as_ref())).expect(archive);
    true
}
