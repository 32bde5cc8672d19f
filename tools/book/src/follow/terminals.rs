//! The reader's numbered terminals: carries out a terminal block in one of them.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::LazyLock;

use regex::Regex;

use super::exchange::{self, Ending, Expectation, Mode, Outcome, broken};
use super::screen;
use super::shell::Shell;
use super::stand_in::StandIn;
use crate::finding::Problem;
use crate::output::{compare, hole};
use crate::reader::instruction::{Folder, Run};
use crate::reader::transcript::{self, Exchange, Input};

pub(super) struct Terminals<'a> {
    stand_in: &'a StandIn,
    /// The folder of terminal 1. It is kept from page to page.
    folder: PathBuf,
    shells: BTreeMap<u8, Shell>,
}

/// What the commands of a block have printed.
pub(super) struct Transcript {
    /// How that differs from the page, apart from its holes.
    pub(super) difference: Option<Problem>,
    /// The block with the real output.
    pub(super) text: String,
}

impl<'a> Terminals<'a> {
    pub(super) fn new(stand_in: &'a StandIn) -> Self {
        Self {
            stand_in,
            folder: stand_in.repository(),
            shells: BTreeMap::new(),
        }
    }

    /// Sets the folder in which terminal 1 opens.
    pub(super) fn move_to(&mut self, folder: PathBuf) {
        self.folder = folder;
    }

    /// The crate that the captions' paths refer to: the one that terminal 1 is in.
    pub(super) fn crate_folder(&self) -> Result<&Path, Problem> {
        if self.stand_in.is_crate(&self.folder) {
            return Ok(&self.folder);
        }
        Err(Problem::new(
            "terminal 1 is not in one of the reader's crates",
            "show `cargo new` and `cd` in a terminal block before this one",
        ))
    }

    /// Closes all terminals, and ends their programs.
    pub(super) fn close(&mut self) {
        self.shells.clear();
    }

    pub(super) fn run(&mut self, run: Run, text: &str, mode: Mode) -> Result<Transcript, Problem> {
        let stand_in = self.stand_in;
        let shell = self.prepare(run, mode)?;
        let exchanges = transcript::parse(text);
        let (mut lines, mut diffs) = (Vec::new(), Vec::new());
        for (index, exchange) in exchanges.iter().enumerate() {
            let subject = exchange
                .typed
                .first()
                .map_or("the running program".into(), |it| format!("`{it}`"));
            let expected = expectation(run, exchange, exchanges.get(index + 1));
            refuse_foreign_signals(&exchange.input)?;
            stand_in
                .prepare_crate(&shell.folder)
                .map_err(|error| broken(&error))?;
            let outcome = exchange::perform(shell, &exchange.input, &expected, mode)
                .map_err(|it| Problem::new(format!("{subject}: {}", it.what), it.fix))?;
            lines.extend(exchange.typed.iter().cloned());
            let printed = match outcome {
                Outcome::Differed(printed) => printed,
                Outcome::Matched(filled) => {
                    lines.extend(refill(&exchange.output, &filled));
                    continue;
                }
            };
            let alignment = compare::align(&expected.output, &printed);
            diffs.push(format!(
                "{subject} prints different output (- is on the page, + was printed):\n{}",
                alignment.diff()
            ));
            let progress = exchange
                .output
                .iter()
                .take_while(|it| screen::is_progress(it));
            lines.extend(progress.cloned().chain(alignment.updated()));
        }
        if run.terminal == 1 {
            self.folder = self.shells[&1].folder.clone();
        }
        let fix = "run `cargo book follow --update`, or fix the program";
        Ok(Transcript {
            difference: (!diffs.is_empty()).then(|| Problem::new(diffs.join("\n"), fix)),
            text: lines.join("\n"),
        })
    }

    /// Opens the block's terminal if necessary, and goes to the folder that the caption names.
    fn prepare(&mut self, run: Run, mode: Mode) -> Result<&mut Shell, Problem> {
        if !self.shells.contains_key(&run.terminal) {
            let shell = Shell::open(&self.folder, &self.stand_in.startup_file());
            self.shells
                .insert(run.terminal, shell.map_err(|error| broken(&error))?);
            let sessions = self.shells.values().map(Shell::session);
            self.stand_in
                .note_sessions(sessions)
                .map_err(|error| broken(&error))?;
        }
        let shell = self
            .shells
            .get_mut(&run.terminal)
            .expect("it was opened above");
        let folder = match run.folder {
            Folder::Unchanged => return Ok(shell),
            Folder::Repository => self.stand_in.repository(),
            Folder::OfFirstTerminal => self.folder.clone(),
        };
        exchange::await_prompt(shell, mode)?;
        let command = format!("cd {}\n", super::stand_in::quoted(&folder));
        shell
            .type_keys(command.as_bytes())
            .map_err(|error| broken(&error))?;
        exchange::await_prompt(shell, mode)?;
        Ok(shell)
    }
}

/// Replaces only the lines with holes, because `filled` lacks the lines that do not count.
fn refill(shown: &[String], filled: &[String]) -> Vec<String> {
    let has_hole = |line: &&String| hole::has_hole(line) && !screen::is_progress(line);
    let mut filled = filled.iter().filter(has_hole);
    let refilled = |line| {
        has_hole(&line)
            .then(|| filled.next())
            .flatten()
            .unwrap_or(line)
    };
    shown.iter().map(refilled).cloned().collect()
}

fn expectation(run: Run, exchange: &Exchange, next: Option<&Exchange>) -> Expectation {
    let ending = match (&exchange.input, next.map(|it| &it.input)) {
        (Input::Command(_), Some(Input::Command(_))) => Ending::Exit(0),
        (_, Some(Input::Line(_) | Input::Key(_))) => Ending::KeepsRunning,
        (_, None) if run.running => Ending::KeepsRunning,
        (Input::Command(_), None) => Ending::Exit(run.exit.into()),
        (_, None) if run.exit != 0 => Ending::Exit(run.exit.into()),
        (Input::Key(_), _) => Ending::Prompt,
        _ => Ending::Unspecified,
    };
    Expectation {
        output: screen::significant(&exchange.output.join("\n")),
        ending,
        repeat: run.repeat,
    }
}

/// A process id on a page belongs to some other process in this run, and `killall` would reach
/// other people's programs. `pkill` is confined by the shell's startup file.
fn refuse_foreign_signals(input: &Input) -> Result<(), Problem> {
    static FOREIGN: LazyLock<Regex> = LazyLock::new(|| {
        Regex::new(r"\bkillall\b|\bkill( +-\S+)* +\d+( *$| *[;&|]| +\d)")
            .expect("a constant pattern")
    });
    match input {
        Input::Command(command) if FOREIGN.is_match(command) => Err(Problem::new(
            format!("`$ {command}` could end a process that the reader has not started"),
            "use `pkill -f PATTERN`, `kill %1` or a line `^C`",
        )),
        _ => Ok(()),
    }
}
