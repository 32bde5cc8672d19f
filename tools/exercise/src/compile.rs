//! Compiles test programs with cargo and reads its JSON messages.

use std::io::{self, IsTerminal};
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Duration;

use catalogue::Task;
use serde::Deserialize;

use crate::failure::Failure;
use crate::process::{self, Patience};
use crate::timed::{self, UNBOUNDED};

/// A notice for the student, and the delay before it is printed.
pub(crate) const REMARK: (Duration, &str) = (
    Duration::from_secs(3),
    "Compiling. This takes about a minute the first time. (If cargo is already running, for\n\
     example in your editor, this waits for it.)",
);

/// Waits for cargo without a time limit, and says why.
pub(crate) const WAIT: Patience = Patience {
    limit: None,
    remark: Some(REMARK),
};

/// Where cargo compiles.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Place<'a> {
    /// The repository: cargo's settings are read from here.
    pub(crate) root: &'a Path,
    /// A separate workspace to compile instead of the repository, and its target folder.
    pub(crate) copy: Option<(&'a Path, &'a Path)>,
    /// Whether cargo selects all packages of the workspace, or only those of the tasks. The features
    /// of dependencies follow from the selection, so a changing selection compiles them again.
    pub(crate) selects_all_packages: bool,
}

/// Who reads the compiler's messages.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Reader {
    /// The messages are read at this terminal, so colours are useful.
    Here,
    /// The messages are read later, in the file with the scores.
    Later,
}

/// A test program.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Program {
    pub(crate) package: String,
    pub(crate) test: String,
    pub(crate) path: PathBuf,
}

/// An error or a warning.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Diagnostic {
    pub(crate) is_error: bool,
    /// The complete text, as the compiler prints it.
    pub(crate) rendered: String,
    /// The files that it refers to, as the compiler names them.
    pub(crate) files: Vec<PathBuf>,
}

/// The result of a cargo invocation.
#[derive(Clone, Debug, Default)]
pub(crate) struct Compiled {
    pub(crate) programs: Vec<Program>,
    /// The programs that are not tests.
    pub(crate) executables: Vec<PathBuf>,
    pub(crate) diagnostics: Vec<Diagnostic>,
    pub(crate) is_success: bool,
    /// Whether cargo computed up to the time limit. The programs that it had already built are usable.
    pub(crate) is_too_long: bool,
    /// What cargo printed besides the compiler's messages.
    pub(crate) cargo_output: String,
}

impl Compiled {
    /// Fails if the compiler has neither accepted nor rejected the code.
    pub(crate) fn judged(self) -> Result<Self, Failure> {
        if self.is_too_long {
            return Err(Failure::Failed("compiling took too long".to_owned()));
        }
        if !self.is_success && self.errors().next().is_none() {
            let why = format!("cargo could not compile:\n{}", self.cargo_output);
            return Err(Failure::Failed(why));
        }
        Ok(self)
    }

    pub(crate) fn errors(&self) -> impl Iterator<Item = &Diagnostic> {
        self.diagnostics
            .iter()
            .filter(|diagnostic| diagnostic.is_error)
    }

    pub(crate) fn program(&self, task: &Task) -> Option<&Path> {
        let is_its = |it: &&Program| it.package == task.package && it.test == task.name;
        self.programs
            .iter()
            .find(is_its)
            .map(|it| it.path.as_path())
    }
}

/// Compiles the tests of these tasks. Compiler errors are returned in `Compiled`; any other error
/// is a `Failure`.
pub(crate) fn compile(place: Place<'_>, tasks: &[&Task]) -> Result<Compiled, Failure> {
    let patience = Patience {
        limit: None,
        // Show no notice when compiling a copy. Only `verify` passes a copy to this function, and
        // `verify` prints its own progress.
        remark: place.copy.is_none().then_some(REMARK),
    };
    attempt(place, tasks, Reader::Here, patience)?.judged()
}

/// Compiles as many of the tests of these tasks as possible.
pub(crate) fn attempt(
    place: Place<'_>,
    tasks: &[&Task],
    reader: Reader,
    patience: Patience,
) -> Result<Compiled, Failure> {
    let mut command = cargo(place, reader);
    if place.selects_all_packages {
        command.arg("--workspace");
    } else {
        let mut packages: Vec<_> = tasks.iter().map(|task| task.package.as_str()).collect();
        packages.sort_unstable();
        packages.dedup();
        for package in packages {
            command.args(["--package", package]);
        }
    }
    let mut tests: Vec<_> = tasks.iter().map(|task| task.name.as_str()).collect();
    tests.sort_unstable();
    tests.dedup();
    for test in tests {
        command.args(["--test", test]);
    }
    run(&mut command, patience)
}

/// A `cargo build` that selects no targets yet.
pub(crate) fn cargo(place: Place<'_>, reader: Reader) -> Command {
    let mut command = process::cargo();
    command.current_dir(place.root);
    command.args(["build", "--quiet", "--keep-going"]);
    let format = if reader == Reader::Here && io::stdout().is_terminal() {
        "--message-format=json-diagnostic-rendered-ansi"
    } else {
        "--message-format=json"
    };
    command.arg(format);
    if let Some((workspace, target)) = place.copy {
        command
            .arg("--manifest-path")
            .arg(workspace.join("Cargo.toml"));
        toolkit::copy::build_in(&mut command, target);
    }
    command
}

/// Runs a command from [`cargo`].
pub(crate) fn run(command: &mut Command, patience: Patience) -> Result<Compiled, Failure> {
    let timed = timed::run(command, patience, UNBOUNDED)?;
    let ended = timed.ended;
    let is_success = ended.status.is_some_and(|status| status.success());
    // No answer makes cargo sleep. It waits for the network, or for another cargo.
    let is_blocked = ended.status.is_none() && timed.is_mostly_asleep;
    let excuse = timed
        .disturbance
        .or(is_blocked.then_some("it kept waiting"));
    let output = format!("{}\n{}", excuse.unwrap_or_default(), ended.stderr);
    Ok(Compiled {
        is_too_long: ended.status.is_none() && excuse.is_none(),
        cargo_output: output.trim().to_owned(),
        ..parse_messages(&ended.stdout, is_success)
    })
}

#[derive(Deserialize)]
#[serde(tag = "reason")]
enum Message {
    #[serde(rename = "compiler-message")]
    Diagnostic { message: RawDiagnostic },
    #[serde(rename = "compiler-artifact")]
    Artifact {
        package_id: String,
        target: Target,
        executable: Option<PathBuf>,
    },
    #[serde(other)]
    Other,
}

#[derive(Deserialize)]
struct RawDiagnostic {
    rendered: Option<String>,
    level: String,
    spans: Vec<Span>,
}

#[derive(Deserialize)]
struct Span {
    file_name: PathBuf,
    is_primary: bool,
}

#[derive(Deserialize)]
struct Target {
    name: String,
    kind: Vec<String>,
}

fn parse_messages(messages: &str, is_success: bool) -> Compiled {
    let mut compiled = Compiled {
        is_success,
        ..Compiled::default()
    };
    let messages = messages
        .lines()
        .filter_map(|line| serde_json::from_str(line).ok());
    for message in messages {
        match message {
            Message::Diagnostic { message } => compiled.diagnostics.extend(diagnostic(message)),
            Message::Artifact {
                package_id,
                target,
                executable: Some(path),
            } if target.kind.iter().any(|kind| kind == "test") => {
                compiled.programs.push(Program {
                    package: package_of(&package_id),
                    test: target.name,
                    path,
                });
            }
            Message::Artifact { executable, .. } => compiled.executables.extend(executable),
            Message::Other => {}
        }
    }
    compiled
}

/// Converts a compiler message that has a source location. Returns `None` for a message without
/// one, such as the compiler's final summary.
fn diagnostic(message: RawDiagnostic) -> Option<Diagnostic> {
    let primary = message.spans.into_iter().filter(|span| span.is_primary);
    let files: Vec<_> = primary.map(|span| span.file_name).collect();
    if files.is_empty() {
        return None;
    }
    Some(Diagnostic {
        is_error: message.level.starts_with("error"),
        rendered: message.rendered?,
        files,
    })
}

/// Returns the name in a package id, such as `path+file:///a/01-b#ex01-b@0.1.0`. If the package has
/// the same name as its folder, only the version follows the `#`, so the folder's name is returned.
fn package_of(id: &str) -> String {
    let (folder, rest) = id.split_once('#').unwrap_or((id, ""));
    let name = match rest.split_once('@') {
        Some((name, _)) => name,
        None => folder.rsplit('/').next().unwrap_or(folder),
    };
    name.to_owned()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn cargo_s_messages_name_the_programs_and_what_is_wrong() {
        let messages = r#"{"reason":"compiler-artifact","package_id":"path+file:///r/exercises/01-a#ex01-a@0.1.0","target":{"name":"ex01_a","kind":["lib"]},"executable":null}
{"reason":"compiler-artifact","package_id":"path+file:///r/exercises/01-a#ex01-a@0.1.0","target":{"name":"turn","kind":["test"]},"executable":"/t/turn-1"}
{"reason":"compiler-message","message":{"rendered":"error: no","level":"error","spans":[{"file_name":"src/turn.rs","is_primary":true},{"file_name":"src/lib.rs","is_primary":false}]}}
{"reason":"compiler-message","message":{"rendered":"error: aborting","level":"error","spans":[]}}
{"reason":"build-finished","success":false}
"#;
        let compiled = parse_messages(messages, false);
        let program = Program {
            package: "ex01-a".to_owned(),
            test: "turn".to_owned(),
            path: "/t/turn-1".into(),
        };
        assert_eq!(compiled.programs, [program]);
        let diagnostic = Diagnostic {
            is_error: true,
            rendered: "error: no".to_owned(),
            files: vec!["src/turn.rs".into()],
        };
        assert_eq!(compiled.diagnostics, [diagnostic]);
    }

    #[test]
    fn a_package_that_is_called_like_its_folder_is_known() {
        assert_eq!(package_of("path+file:///r/ex01-a#0.1.0"), "ex01-a");
    }
}
