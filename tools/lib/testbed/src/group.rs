//! A process group that ends when this program does.

use std::io;
use std::process::{Command, Stdio};
use std::sync::Mutex;

use harness::Process;

/// Waits for the end of its input, which comes even if this program gets `kill -9`. A group with a
/// paused member also receives SIGHUP at that moment.
const WATCHDOG: &str = "trap '' HUP; read -r line; kill -s KILL 0";

/// Keeps other threads from starting a process while `action` runs. For a moment, that process
/// would inherit our open files: a probed port would be in use, and a copied executable busy.
pub(crate) fn exclusively<T>(action: impl FnOnce() -> T) -> T {
    static STARTING: Mutex<()> = Mutex::new(());
    let _guard = STARTING.lock();
    action()
}

/// Ctrl-C does not reach the members, so it cannot be mistaken for a crash of theirs.
pub(crate) struct Group {
    watchdog: Process,
}

impl Group {
    pub(crate) fn new() -> io::Result<Self> {
        let mut shell = Command::new("sh");
        shell.args(["-c", WATCHDOG]).stdin(Stdio::piped());
        let watchdog = start_in(0, shell.stdout(Stdio::null()).stderr(Stdio::null()))?;
        Ok(Self { watchdog })
    }

    pub(crate) fn start(&self, command: &mut Command) -> io::Result<Process> {
        start_in(self.watchdog.id(), command.stdin(Stdio::null()))
    }
}

impl Drop for Group {
    fn drop(&mut self) {
        // `wait` first closes the input.
        let _ = self.watchdog.wait();
    }
}

/// Group 0 means a new one.
#[cfg(unix)]
fn start_in(group: u32, command: &mut Command) -> io::Result<Process> {
    use std::os::unix::process::CommandExt;
    exclusively(|| Process::start(command.process_group(group.cast_signed())))
}

#[cfg(not(unix))]
fn start_in(_group: u32, _command: &mut Command) -> io::Result<Process> {
    Err(io::Error::other("this needs signals; on Windows, use WSL"))
}

#[cfg(unix)]
pub(crate) fn set_paused(process: &Process, paused: bool) {
    use rustix::process::{Pid, Signal, WaitId, WaitIdOptions, kill_process, waitid};
    let signal = if paused { Signal::STOP } else { Signal::CONT };
    // If the process has exited, the next poll reports that.
    let pid = Pid::from_child(process);
    if kill_process(pid, signal).is_ok() && paused {
        // On a busy machine, some threads run on for a while after the signal is sent.
        let options = WaitIdOptions::STOPPED | WaitIdOptions::EXITED | WaitIdOptions::NOWAIT;
        let _ = waitid(WaitId::Pid(pid), options);
    }
}

#[cfg(not(unix))]
pub(crate) fn set_paused(_process: &Process, _paused: bool) {}
