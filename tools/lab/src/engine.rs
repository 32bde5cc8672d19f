//! Compiles the simulator with modified copies of the engine.
//!
//! All labs share one copy, a separate workspace in `target/labs`, so only the code affected by a
//! change is recompiled.

use std::env;
use std::fs::{self, File};
use std::io::{self, IsTerminal as _};
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use toml::Table;
use toolkit::copy::{self, Files};
use toolkit::failure::Failure;
use toolkit::process::{self, Ended, Patience};
use toolkit::{text, wasm};

use crate::change;
use crate::search::{Simulator, timed_out};
use crate::waiting::Waiting;

/// The engine's folder.
pub(crate) const ENGINE: &str = "raft-kernel";

/// The folder of the library that runs the engine.
const NODE: &str = "raft-node";

/// The folders that a lab can change.
pub(crate) const CRATES: [&str; 2] = [ENGINE, NODE];

/// The members of the copy: the engine, the library, the simulators, the playground, and the crates
/// that they use.
const MEMBERS: [&str; 8] = [
    ENGINE,
    NODE,
    "tools/lib/diagram",
    "tools/test/harness",
    "tools/playground",
    "tools/sim",
    "tools/lib/toolkit",
    "tools/lib/trace",
];

/// The files and folders that are copied from each member, if they exist.
pub(crate) const PARTS: [&str; 4] = ["Cargo.toml", "benches", "src", "tests"];

/// Additional paths to copy from `raft-node`. `examples` holds the crate's simulator. The README is
/// needed because the crate's source code includes that file.
const NODE_PARTS: [&str; 2] = ["examples", "README.md"];

/// The compiler's settings for the simulator. Searches are short, so compiling fast matters more
/// than running fast: these settings minimize the total processor time for compiling and searching.
/// `lto` must be off, because it causes link errors in some incremental builds. The engine's tests
/// use the profile `dev`.
const PROFILE: &str = "
[release]
opt-level = 1
incremental = true
lto = \"off\"

[dev]
debug = false
";

/// Shown while the compiler works.
const COMPILING: &str = "Compiling the changed code. The first time takes a minute.";

/// The crate that a lab changes. This determines which simulator looks for the bug.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Subject {
    /// The engine: `cargo sim`.
    Engine,
    /// The library that runs the engine: `cargo sim-node`.
    Node,
}

impl Subject {
    /// The arguments with which cargo builds the simulator.
    fn target(self) -> &'static [&'static str] {
        match self {
            Subject::Engine => &["--package", "sim"],
            Subject::Node => &["--package", NODE, "--example", "simulate"],
        }
    }

    /// The path of the compiled simulator, relative to the folder of the build profile.
    fn program(self) -> String {
        let program = match self {
            Subject::Engine => "sim",
            Subject::Node => "examples/simulate",
        };
        format!("{program}{}", env::consts::EXE_SUFFIX)
    }

    /// Returns the subject's name for messages.
    pub(crate) fn name(self) -> &'static str {
        match self {
            Subject::Engine => "the engine",
            Subject::Node => NODE,
        }
    }
}

/// The folder in which modified engines are compiled.
#[derive(Debug)]
pub(crate) struct Workshop {
    root: PathBuf,
    /// `target/labs`.
    pub(crate) folder: PathBuf,
    /// The files of the copy, without any change.
    files: Files,
    /// The time limit for each run of cargo. `None` means no limit.
    limit: Option<Duration>,
    /// Whether cargo has already run. Only the first run can show the message about compiling.
    has_compiled: AtomicBool,
    /// Locks the folder. The system releases the lock when this program ends, even after a crash.
    _lock: File,
}

impl Workshop {
    /// Reads the engine and the simulators of the repository at `root`. `limit` is the time limit
    /// for each run of cargo.
    pub(crate) fn open(root: &Path, limit: Option<Duration>) -> Result<Self, Failure> {
        let folder = target(root).join("labs");
        fs::create_dir_all(&folder).map_err(|error| Failure::file("make", &folder, &error))?;
        let lock = copy::lock(&folder, "cargo lab")?;
        let files = sources(root)?;
        Ok(Workshop {
            root: root.to_owned(),
            folder,
            files,
            limit,
            has_compiled: AtomicBool::new(false),
            _lock: lock,
        })
    }

    /// The repository whose engine is copied.
    pub(crate) fn root(&self) -> &Path {
        &self.root
    }

    /// All files of the copy, unchanged.
    pub(crate) fn files(&self) -> &Files {
        &self.files
    }

    /// Reads a lab's diff from `file`, and returns all files of the copy with that diff applied.
    pub(crate) fn changed(&self, file: &Path) -> Result<Files, Failure> {
        let text = text::read(&self.root.join(file))?;
        let change = change::apply(&text, &self.root, &self.files);
        let change =
            change.map_err(|refusal| Failure::Failed(format!("{}: {refusal}", file.display())))?;
        Ok(change.files)
    }

    /// Returns which crate these files modify.
    pub(crate) fn subject(&self, files: &Files) -> Subject {
        let in_crate = |files: &Files, name: &str| {
            let files = files.iter().filter(|(path, _)| path.starts_with(name));
            files
                .map(|(path, text)| (path.clone(), text.clone()))
                .collect::<Files>()
        };
        let changes = |name| in_crate(files, name) != in_crate(&self.files, name);
        if !changes(ENGINE) && changes(NODE) {
            Subject::Node
        } else {
            Subject::Engine
        }
    }

    /// Compiles the simulator with these files, and copies the program to the folder
    /// `found/{name}`. `what` names the change in messages.
    pub(crate) fn simulator(
        &self,
        files: &Files,
        what: &Path,
        name: &str,
    ) -> Result<Simulator, Failure> {
        self.write_copy(files)?;
        let subject = self.subject(files);
        let build = [&["build", "--release"], subject.target()].concat();
        let ended = self.cargo(&build)?;
        if !ended.status.is_some_and(|status| status.success()) {
            return Err(Failure::Failed(format!(
                "with {} applied, {} does not compile:\n{}",
                what.display(),
                subject.name(),
                ended.stderr.trim_end()
            )));
        }
        let folder = self.folder.join("found").join(name);
        fs::create_dir_all(&folder).map_err(|error| Failure::file("make", &folder, &error))?;
        let compiled = self.folder.join("target/release").join(subject.program());
        let kept = folder.join(format!("sim{}", env::consts::EXE_SUFFIX));
        // Copy the program: the next lab is compiled while this simulator runs, and that build
        // overwrites the original.
        fs::copy(&compiled, &kept).map_err(|error| Failure::file("copy", &compiled, &error))?;
        Ok(Simulator {
            program: kept,
            folder,
            subject,
        })
    }

    /// Whether a test of the engine passes with these files. `test` is a path like
    /// `paper_7_snapshots::a_claim`.
    pub(crate) fn passes(&self, files: &Files, test: &str) -> Result<bool, Failure> {
        self.write_copy(files)?;
        let first = test.split("::").next().unwrap_or(test);
        let module = Path::new(ENGINE)
            .join("tests/claims")
            .join(format!("{first}.rs"));
        let mut words = vec!["test", "--package", ENGINE];
        if files.contains_key(&module) {
            words.extend(["--test", "claims"]);
        } else {
            words.push("--lib");
        }
        words.extend(["--", "--exact", test]);
        let ended = self.cargo(&words)?;
        let ran = |how: &str| ended.stdout.contains(how);
        if ran("1 passed; 0 failed") {
            Ok(true)
        } else if ran("0 passed; 1 failed") {
            Ok(false)
        } else {
            Err(Failure::Failed(format!(
                "cannot run the test {test}:\n{}{}",
                ended.stdout, ended.stderr
            )))
        }
    }

    /// The simulator without any change: the one that `cargo sim` or `cargo sim-node` runs.
    pub(crate) fn unbroken(&self, subject: Subject) -> Result<Simulator, Failure> {
        let mut command = process::cargo();
        command.current_dir(&self.root);
        command.args(["build", "--quiet", "--release"]);
        command.args(subject.target());
        let ended = process::run(&mut command, Patience::default())?;
        if !ended.status.is_some_and(|status| status.success()) {
            let why = format!(
                "the simulator does not compile:\n{}",
                ended.stderr.trim_end()
            );
            return Err(Failure::Failed(why));
        }
        Ok(Simulator {
            program: target(&self.root).join("release").join(subject.program()),
            folder: self.folder.join("found/unbroken"),
            subject,
        })
    }

    /// Updates the copy to match these files.
    pub(crate) fn write_copy(&self, files: &Files) -> Result<(), Failure> {
        copy::write(&self.copy(), files)
    }

    /// The folder of the copy.
    pub(crate) fn copy(&self) -> PathBuf {
        self.folder.join("copy")
    }

    /// Runs cargo in the copy.
    fn cargo(&self, words: &[&str]) -> Result<Ended, Failure> {
        let mut command = process::cargo();
        // Run in the root, so that the repository's `.cargo/config.toml` applies to the copy too.
        command.current_dir(&self.root);
        command.args([words[0], "--quiet"]);
        command
            .arg("--manifest-path")
            .arg(self.copy().join("Cargo.toml"));
        toolkit::copy::build_in(&mut command, &self.folder.join("target"));
        if io::stderr().is_terminal() {
            command.args(["--color", "always"]);
        }
        command.args(&words[1..]);
        let is_first = !self.has_compiled.swap(true, Ordering::Relaxed);
        let _waiting = is_first.then(|| Waiting::for_work(COMPILING));
        let patience = Patience {
            limit: self.limit,
            remark: None,
        };
        let ended = process::run(&mut command, patience)?;
        match self.limit {
            Some(limit) if ended.status.is_none() && !ended.is_loud => {
                Err(timed_out("compiling", limit))
            }
            _ => Ok(ended),
        }
    }
}

/// Reads the files of the copy from the repository at `root`.
pub(crate) fn sources(root: &Path) -> Result<Files, Failure> {
    let mut files = Files::new();
    let members = MEMBERS.map(|member| (member, root.join(member).is_dir()));
    let members: Vec<&str> = members
        .into_iter()
        .filter(|it| it.1)
        .map(|it| it.0)
        .collect();
    let mut manifest = copy::workspace(root, &members)?;
    let profiles = manifest
        .entry("profile")
        .or_insert_with(|| Table::new().into());
    if let (Some(profiles), Ok(profile)) = (profiles.as_table_mut(), PROFILE.parse::<Table>()) {
        // Keep only the playground's profile: the repository's `dev` profile names packages
        // that the copy does not have.
        profiles.retain(|name, _| name == wasm::PACKAGE);
        profiles.extend(profile);
    }
    files.insert("Cargo.toml".into(), manifest.to_string().into_bytes());
    let lock_file = root.join("Cargo.lock");
    if lock_file.is_file() {
        files.insert("Cargo.lock".into(), copy::read_bytes(&lock_file)?);
    }
    for member in members {
        let more = if member == NODE { &NODE_PARTS[..] } else { &[] };
        for part in PARTS.iter().chain(more) {
            let part = Path::new(member).join(part);
            let path = root.join(&part);
            if path.is_dir() {
                copy::gather(root, &part, &mut files)?;
            } else if path.is_file() {
                files.insert(part, copy::read_bytes(&path)?);
            }
        }
    }
    Ok(files)
}

/// The repository's target folder.
fn target(root: &Path) -> PathBuf {
    let given = env::var_os("CARGO_TARGET_DIR").map(|target| root.join(target));
    given.unwrap_or_else(|| root.join("target"))
}
