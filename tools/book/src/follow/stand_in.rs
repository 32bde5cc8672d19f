//! A scratch stand-in for the repository, in which the reader works.
//!
//! It links to everything except the book, the real `mine`, and the answers in `chapters/*/src`.
//! It lies in the temporary folder, because below the repository cargo would find the real
//! workspace. Its path is the same in every run, so cargo can reuse what it has compiled.

use std::cell::RefCell;
use std::fs::{self, File, TryLockError};
use std::os::unix::fs::{DirBuilderExt, symlink};
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::SystemTime;
use std::{env, io};

use anyhow::{Context, Result, ensure};
use rustix::process::{Pid, getuid};
use start::{Chapter, Sources};
use walkdir::WalkDir;

use super::shell;
use crate::output::describes_this_tool;
use crate::workspace::Workspace;

/// Makes the output the same on every machine, and keeps `pkill` to the reader's own terminals.
const STARTUP: &str = r#"
unset HISTFILE PROMPT_COMMAND CDPATH RUST_LOG CARGO_TERM_QUIET CARGO_TERM_VERBOSE
unset "${!CARGO_PKG_@}" "${!CARGO_MANIFEST_@}" "${!CARGO_BIN_@}" "${!CARGO_CRATE_@}" "${!ETCDCTL_@}"
export TERM=dumb NO_COLOR=1 LC_ALL=C RUST_BACKTRACE=0 RUST_TEST_THREADS=1
export CARGO_TERM_COLOR=never CARGO_TERM_PROGRESS_WHEN=never CARGO_PROFILE_DEV_DEBUG=false
# Each step changes a few lines, so this pays off even in CI, and with --release.
export CARGO_INCREMENTAL=1
# Without the chapters' sources, cargo cannot load the stand-in's workspace.
export CARGO_ALIAS_FINALE='run --manifest-path ../../../real/tools/finale/Cargo.toml --'
export no_proxy="127.0.0.1,localhost,$no_proxy"
pgrep() { command pgrep -s "$(< "$sessions")" "$@"; }
pkill() {
    local signal=-TERM
    case $1 in -[0-9]* | -[A-Z][A-Z]*) signal=$1; shift ;; esac
    command pkill "$signal" -s "$(< "$sessions")" "$@"
}
"#;

const HIDDEN: [&str; 5] = [".git", "book", "chapters", "mine", "target"];
/// Cargo may write to these.
const COPIED: [&str; 2] = ["Cargo.lock", "Cargo.toml"];

pub(super) struct StandIn {
    real: PathBuf,
    scratch: PathBuf,
    /// Where all of the reader's crates are compiled. It outlives the run.
    target: PathBuf,
    /// The folder and the manifest of the crate in which the last command ran.
    prepared: RefCell<(PathBuf, String)>,
    _lock: File,
}

impl StandIn {
    /// Waits for any other run on this machine, because the pages use fixed ports.
    pub(super) fn new(workspace: &Workspace) -> Result<Self> {
        for (program, arguments) in [
            ("bash", ["-c", ":"]),
            ("pgrep", ["-s", "0"]),
            ("ps", ["-o", "pid="]),
        ] {
            let ran = Command::new(program).args(arguments).output();
            ran.with_context(|| format!("`cargo book follow` needs the program {program}"))?;
        }
        let temporary = env::temp_dir()
            .canonicalize()
            .context("cannot find the temporary folder")?;
        let lock =
            lock(&temporary.join("book-follow.lock")).context("cannot lock book-follow.lock")?;
        let stand_in = Self {
            real: workspace.root.clone(),
            scratch: temporary.join(format!("book-follow-{}", getuid().as_raw())),
            target: workspace.target.join("follow"),
            prepared: RefCell::default(),
            _lock: lock,
        };
        let created = stand_in.create();
        created.with_context(|| format!("cannot create {}", stand_in.scratch.display()))?;
        Ok(stand_in)
    }

    fn create(&self) -> io::Result<()> {
        remove(&self.scratch)?;
        fs::DirBuilder::new().mode(0o700).create(&self.scratch)?;
        fs::create_dir_all(&self.target)?;
        symlink(&self.real, self.scratch.join("real"))?;
        let repository = self.repository();
        link_entries(&self.real, &repository, &[&HIDDEN[..], &COPIED].concat())?;
        for name in COPIED.iter().filter(|it| self.real.join(it).is_file()) {
            fs::copy(self.real.join(name), repository.join(name))?;
        }
        for chapter in fs::read_dir(self.real.join("chapters"))? {
            let chapter = chapter?;
            if chapter.path().is_dir() {
                let copy = repository.join("chapters").join(chapter.file_name());
                let is_typed = Chapter::of_name(&chapter.file_name().to_string_lossy()).is_some();
                link_entries(
                    &chapter.path(),
                    &copy,
                    if is_typed { &["src"] } else { &[] },
                )?;
            }
        }
        let (target, sessions) = (quoted(&self.target), quoted(&self.scratch.join("sessions")));
        let startup = format!(
            "{}export CARGO_TARGET_DIR={target}\nsessions={sessions}{STARTUP}",
            shell::PROMPT
        );
        fs::write(self.startup_file(), startup)
    }

    pub(super) fn repository(&self) -> PathBuf {
        self.scratch.join("repository")
    }

    /// The folders whose paths differ from machine to machine.
    pub(super) fn local_paths(&self) -> Vec<PathBuf> {
        let ours = [&self.real, &self.scratch, &self.target].map(PathBuf::clone);
        let home = env::home_dir().filter(|it| it.parent().is_some());
        ours.into_iter().chain(home).collect()
    }

    /// The folder for the rendered pages.
    pub(super) fn site(&self) -> PathBuf {
        self.scratch.join("site")
    }

    pub(super) fn startup_file(&self) -> PathBuf {
        self.scratch.join("bashrc")
    }

    /// Tells `pkill` which sessions are the reader's.
    pub(super) fn note_sessions(&self, sessions: impl Iterator<Item = Pid>) -> io::Result<()> {
        let ids: Vec<String> = sessions.map(|it| it.as_raw_nonzero().to_string()).collect();
        fs::write(self.scratch.join("sessions"), ids.join(","))
    }

    /// Gives the reader what `cargo start` would. Returns the folder in which terminal 1 then is.
    pub(super) fn skip_to(&self, chapter: Chapter) -> Result<PathBuf> {
        let repository = self.repository();
        remove(&repository.join(chapter.crate_folder()))?;
        if let Some(previous) = chapter.continues() {
            let folder = repository.join(previous.crate_folder());
            remove(&folder)?;
            Sources::finished(&self.real, previous)?.write(&folder)?;
            return Ok(folder);
        }
        // Even a chapter that begins a new crate finds the terminal in the previous one.
        let last = chapter.previous().map_or("", Chapter::crate_folder);
        let last = repository.join(last);
        fs::create_dir_all(&last)?;
        Ok(last)
    }

    /// Gives the reader what `cargo build -p raft-kv` would. The command runs in the real
    /// repository and with `same-features`, so it reuses what the tests and the other checks compile.
    pub(super) fn build_raft_kv(&self) -> Result<()> {
        let status = toolkit::process::cargo()
            .args(["build", "-p", "raft-kv", "-p", "same-features"])
            .env_clear()
            .envs(env::vars_os().filter(|(name, _)| !describes_this_tool(&name.to_string_lossy())))
            .current_dir(&self.real)
            .status()?;
        ensure!(status.success(), "cannot build raft-kv");
        let folder = self.repository().join("target/debug");
        fs::create_dir_all(&folder)?;
        let built = self.target.with_file_name("debug").join("raft-kv");
        Ok(symlink(built, folder.join("raft-kv"))?)
    }

    pub(super) fn is_crate(&self, folder: &Path) -> bool {
        folder.starts_with(self.repository().join("mine")) && folder.join("Cargo.toml").is_file()
    }

    /// If `folder` is a crate, gives it the workspace's versions, and the shared build folder as
    /// its `target`.
    pub(super) fn prepare_crate(&self, folder: &Path) -> io::Result<()> {
        if !self.is_crate(folder) {
            return Ok(());
        }
        let current = (
            folder.to_owned(),
            fs::read_to_string(folder.join("Cargo.toml"))?,
        );
        let before = self.prepared.replace(current.clone());
        // A copy of a crate shares the original's build output, and cargo compares only times.
        if before.0 != folder {
            for file in WalkDir::new(folder.join("src")).into_iter().flatten() {
                File::open(file.path())?.set_modified(SystemTime::now())?;
            }
        }
        // Cargo drops unused entries from the lock file, so a new dependency needs a new copy.
        let (locked, lock) = (self.real.join("Cargo.lock"), folder.join("Cargo.lock"));
        if (before != current || !lock.exists()) && locked.is_file() {
            fs::copy(locked, lock)?;
        }
        if !folder.join("target").exists() {
            symlink(&self.target, folder.join("target"))?;
        }
        Ok(())
    }

    /// Copies the reader's crates to a new folder.
    pub(super) fn keep(&self, folder: &Path) -> Result<()> {
        let mine = self.repository().join("mine");
        fs::create_dir_all(&mine)?;
        let status = Command::new("cp")
            .args(["-RP", "--"])
            .arg(mine)
            .arg(folder)
            .status()?;
        ensure!(
            status.success(),
            "cannot copy the crates to {}",
            folder.display()
        );
        Ok(())
    }
}

impl Drop for StandIn {
    fn drop(&mut self) {
        // If this fails, the next run tries again.
        let _ = remove(&self.scratch);
    }
}

fn lock(path: &Path) -> io::Result<File> {
    // The file may belong to another user. Reading is enough for a lock.
    let file = File::create_new(path).or_else(|_| File::open(path))?;
    match file.try_lock() {
        Ok(()) => {}
        Err(TryLockError::WouldBlock) => {
            eprintln!("Waiting for another `cargo book follow` to finish.");
            file.lock()?;
        }
        Err(TryLockError::Error(error)) => return Err(error),
    }
    Ok(file)
}

fn link_entries(from: &Path, to: &Path, except: &[&str]) -> io::Result<()> {
    fs::create_dir_all(to)?;
    for entry in fs::read_dir(from)? {
        let name = entry?.file_name();
        if !except.iter().any(|it| name == *it) {
            symlink(from.join(&name), to.join(&name))?;
        }
    }
    Ok(())
}

fn remove(folder: &Path) -> io::Result<()> {
    match fs::remove_dir_all(folder) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(()),
        result => result,
    }
}

/// Quotes a path for the shell.
pub(super) fn quoted(path: &Path) -> String {
    let path = path.to_string_lossy();
    let quoted = shlex::try_quote(&path).expect("a path has no NUL");
    quoted.into_owned()
}
