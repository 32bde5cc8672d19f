//! An interactive `bash` on a pseudo-terminal.
//!
//! Programs behave as they do for the reader: `curl` shows no progress meter, and Ctrl-C, Ctrl-Z
//! and `fg` work. The prompt is a marker with the exit code and the current folder. Echo is off, so
//! all other text is output.

use std::ffi::OsStr;
use std::fs::File;
use std::io::{self, Read, Write};
use std::os::unix::ffi::OsStrExt;
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::{Child, Command};
use std::sync::mpsc::{self, Receiver, RecvTimeoutError};
use std::time::{Duration, Instant};
use std::{env, thread};

use rustix::fs::{Mode, OFlags};
use rustix::io::{FdFlags, fcntl_setfd};
use rustix::process::{self, Pid, Signal};
use rustix::pty::{self, OpenptFlags};
use rustix::termios::{self, LocalModes, OptionalActions};

use super::processes;

/// The part of the shell's startup file that sets the prompt.
pub(super) const PROMPT: &str = "PS1='\\036$? $PWD\\037'; PS2=\n";
const PROMPT_START: u8 = 0o36;
const PROMPT_END: u8 = 0o37;

/// Output beyond this size is dropped. No page shows that much.
const MAX_BYTES: usize = 4 << 20;
const KILL_LIMIT: Duration = Duration::from_secs(10);

pub(super) struct Shell {
    child: Child,
    keyboard: File,
    chunks: Receiver<Vec<u8>>,
    /// What has been printed since the last input.
    output: Vec<u8>,
    /// The part of the prompt that has arrived so far.
    prompt: Option<Vec<u8>>,
    /// The exit code of the last command, or `None` while it runs.
    pub(super) exit: Option<i32>,
    pub(super) folder: PathBuf,
    /// The number of output lines that earlier blocks have shown.
    pub(super) lines_shown: usize,
}

/// Replaces this process with the shell, in a new session whose terminal is standard input.
///
/// [`Shell::open`] starts this tool again to get here, because running code between `fork` and
/// `exec` would need `unsafe`.
pub(crate) fn become_shell(startup_file: &Path) -> io::Result<bool> {
    process::setsid()?;
    process::ioctl_tiocsctty(io::stdin())?;
    let mut bash = Command::new("bash");
    bash.arg("--rcfile").arg(startup_file);
    Err(bash.args(["--noediting", "-i"]).exec())
}

impl Shell {
    pub(super) fn open(folder: &Path, startup_file: &Path) -> io::Result<Self> {
        let master = pty::openpt(OpenptFlags::RDWR | OpenptFlags::NOCTTY)?;
        fcntl_setfd(&master, FdFlags::CLOEXEC)?;
        pty::grantpt(&master)?;
        pty::unlockpt(&master)?;
        let name = pty::ptsname(&master, Vec::new())?;
        let flags = OFlags::RDWR | OFlags::NOCTTY | OFlags::CLOEXEC;
        let terminal = rustix::fs::open(&name, flags, Mode::empty())?;
        let mut settings = termios::tcgetattr(&terminal)?;
        settings.local_modes -= LocalModes::ECHO;
        termios::tcsetattr(&terminal, OptionalActions::Now, &settings)?;

        let keyboard = File::from(master);
        let chunks = read_in_background(keyboard.try_clone()?);
        let child = Command::new(own_program()?)
            .arg("shell")
            .arg(startup_file)
            .current_dir(folder)
            .stdin(terminal.try_clone()?)
            .stdout(terminal.try_clone()?)
            .stderr(terminal)
            .spawn()?;
        Ok(Self {
            child,
            keyboard,
            chunks,
            output: Vec::new(),
            prompt: None,
            exit: None,
            folder: folder.to_owned(),
            lines_shown: 0,
        })
    }

    pub(super) fn session(&self) -> Pid {
        Pid::from_child(&self.child)
    }

    /// Forgets the output so far, and types `keys`.
    pub(super) fn type_keys(&mut self, keys: &[u8]) -> io::Result<()> {
        self.output.clear();
        self.lines_shown = 0;
        self.exit = None;
        self.keyboard.write_all(keys)
    }

    /// Takes in what has been printed. If there is nothing, waits for at most `timeout`.
    pub(super) fn receive(&mut self, timeout: Duration) -> io::Result<()> {
        let first = match self.chunks.recv_timeout(timeout) {
            Ok(chunk) => chunk,
            Err(RecvTimeoutError::Timeout) => return Ok(()),
            Err(RecvTimeoutError::Disconnected) => {
                return Err(io::Error::other(format!(
                    "bash has ended: {}",
                    self.output()
                )));
            }
        };
        let rest: Vec<u8> = self.chunks.try_iter().flatten().collect();
        for byte in first.into_iter().chain(rest) {
            match (byte, &mut self.prompt) {
                (PROMPT_START, _) => self.prompt = Some(Vec::new()),
                (PROMPT_END, Some(_)) => self.read_prompt(),
                (_, Some(prompt)) => prompt.push(byte),
                (_, None) if self.output.len() < MAX_BYTES => self.output.push(byte),
                (_, None) => {}
            }
        }
        Ok(())
    }

    fn read_prompt(&mut self) {
        let prompt = self.prompt.take().unwrap_or_default();
        if let Some(space) = prompt.iter().position(|byte| *byte == b' ') {
            self.exit = String::from_utf8_lossy(&prompt[..space]).parse().ok();
            self.folder = OsStr::from_bytes(&prompt[space + 1..]).into();
        }
    }

    pub(super) fn output(&self) -> String {
        String::from_utf8_lossy(&self.output).into_owned()
    }

    /// Whether the program of the last command runs: it has the terminal, and cargo has made way.
    pub(super) fn has_started_program(&self) -> bool {
        let running = processes::of_session(self.session());
        termios::tcgetpgrp(&self.keyboard).is_ok_and(|group| group != self.session())
            && running.iter().any(|it| it.name != "bash")
            && !running.iter().any(|it| it.name == "cargo")
    }

    pub(super) fn is_compiling(&self) -> bool {
        let running = processes::of_session(self.session());
        running
            .iter()
            .any(|it| it.name == "rustc" || it.name.replace('_', "-").starts_with("build-script"))
    }
}

/// Ends the shell and everything that it has started, and waits until their ports are free.
impl Drop for Shell {
    fn drop(&mut self) {
        // Errors mean that a process has already ended. The shell is reaped last, so that no other
        // session can get its id in the meantime.
        let _ = self.child.kill();
        let deadline = Instant::now() + KILL_LIMIT;
        loop {
            let left = processes::of_session(self.session());
            if left.is_empty() || Instant::now() > deadline {
                break;
            }
            for survivor in left {
                let _ = process::kill_process(survivor.id, Signal::KILL);
            }
        }
        let _ = self.child.wait();
    }
}

/// On Linux, this path stays valid if cargo replaces the tool during the run.
fn own_program() -> io::Result<PathBuf> {
    let link = PathBuf::from("/proc/self/exe");
    if link.exists() {
        Ok(link)
    } else {
        env::current_exe()
    }
}

/// Reads all the time, because a program blocks when its terminal is full.
fn read_in_background(mut screen: File) -> Receiver<Vec<u8>> {
    let (sender, receiver) = mpsc::channel();
    thread::spawn(move || {
        let mut buffer = [0; 4096];
        while let Ok(length @ 1..) = screen.read(&mut buffer)
            && sender.send(buffer[..length].to_vec()).is_ok()
        {}
    });
    receiver
}
