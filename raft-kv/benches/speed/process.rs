//! A member's process, and what Linux reports about it.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use super::Result;

/// The command for a member, without flags.
pub(crate) fn command(program: &Path) -> Command {
    let mut command = Command::new(program);
    // Both programs would take settings from `ETCD_*` variables.
    command.env_clear();
    command.envs(std::env::var_os("PATH").map(|path| ("PATH", path)));
    command
}

/// The processor time of all children that have exited and were awaited, in seconds.
pub(crate) fn cpu_time_of_ended() -> Result<f64> {
    let stat = fs::read_to_string("/proc/self/stat")?;
    let (_, fields) = stat.rsplit_once(')').ok_or("/proc has another format")?;
    let mut ticks = 0.0;
    for field in fields.split_whitespace().skip(13).take(2) {
        ticks += field.parse::<f64>()?;
    }
    Ok(ticks / 100.0)
}

/// A running program, which is killed on drop.
pub(crate) struct Process {
    command: Command,
    child: harness::Process,
    log: PathBuf,
}

impl Process {
    /// Starts `command`, with its standard error in the file `log`.
    pub(crate) fn start(mut command: Command, log: PathBuf) -> Result<Self> {
        Ok(Process {
            child: harness::Process::with_log(&mut command, &log)?,
            command,
            log,
        })
    }

    /// Sends `SIGKILL`, without waiting for the process to exit.
    pub(crate) fn kill(&mut self) -> Result<()> {
        Ok(self.child.kill()?)
    }

    /// Waits until the process has exited.
    pub(crate) fn wait(&mut self) -> Result<()> {
        self.child.wait()?;
        Ok(())
    }

    /// Adds a flag for the next start.
    pub(crate) fn add_flag(&mut self, flag: &str) {
        self.command.arg(flag);
    }

    /// Runs the same command again. The earlier process must have exited.
    pub(crate) fn restart(&mut self) -> Result<()> {
        self.child = harness::Process::with_log(&mut self.command, &self.log)?;
        Ok(())
    }

    /// Fails with the end of the log if the process has exited.
    pub(crate) fn check_running(&mut self) -> Result<()> {
        let Some(status) = self.child.try_wait()? else {
            return Ok(());
        };
        let log = fs::read_to_string(&self.log)?;
        let lines: Vec<&str> = log.lines().collect();
        let end = lines[lines.len().saturating_sub(5)..].join("\n");
        let program = self.command.get_program().display();
        Err(format!("{program} has stopped ({status}):\n{end}").into())
    }

    /// The processor time that all threads have used so far, in user and kernel mode, in seconds.
    pub(crate) fn cpu_time(&self) -> Result<f64> {
        Ok(self.child.cpu_time().ok_or("a member has stopped")?)
    }

    /// Makes `VmHWM` the peak from now on.
    pub(crate) fn reset_peak_memory(&self) -> Result<()> {
        let control = format!("/proc/{}/clear_refs", self.child.id());
        Ok(fs::write(control, "5")?)
    }

    /// A size from `/proc/PID/status`, such as `VmRSS`, in MiB.
    pub(crate) fn memory(&self, field: &str) -> Result<f64> {
        let status = fs::read_to_string(format!("/proc/{}/status", self.child.id()))?;
        let mut lines = status.lines();
        let size = lines.find_map(|line| line.strip_prefix(field)?.strip_prefix(':'));
        let size = size.ok_or("a member has stopped")?;
        Ok(size.trim_end_matches("kB").trim().parse::<f64>()? / 1024.0)
    }
}
