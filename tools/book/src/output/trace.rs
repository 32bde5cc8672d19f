//! Checks the traces of the diagrams on the pages. The header of a trace names the command that
//! writes it. The check runs this command and compares the result with the file.
//!
//! The rule: anybody can reproduce the run that a diagram shows. So no trace is written or changed
//! by hand.
//!
//! The traces of the labs are checked by `cargo lab check`, not by this module.

use std::collections::BTreeSet;
use std::fs;
use std::path::PathBuf;

use anyhow::{Context, Result};
use diagram::Trace;

use super::command::CargoCommand;
use super::run::{self, Ending, Runner};
use super::{SourcePage, compare};
use crate::finding::Problem;
use crate::page;
use crate::workspace::Workspace;

const DIRECTIVE: &str = "diagram";

/// A trace that is shown on a page.
pub(super) struct ShownTrace {
    path: PathBuf,
    /// The path relative to the root of the repository, for messages.
    pub(super) shown: PathBuf,
    lines: Vec<String>,
}

/// Returns the traces that the pages show, without duplicates and without the labs' traces. Missing
/// files are skipped, because building the page reports them.
pub(super) fn shown_by(pages: &[SourcePage], workspace: &Workspace) -> Result<Vec<ShownTrace>> {
    let mut paths = BTreeSet::new();
    for page in pages {
        let folder = page.path.parent().unwrap_or(&page.path);
        for directive in page::directives(&page.text) {
            if directive.name == DIRECTIVE {
                paths.extend(folder.join(&directive.argument).canonicalize());
            }
        }
    }
    let inside = paths
        .into_iter()
        .filter(|path| path.starts_with(&workspace.root))
        .filter(|path| !path.starts_with(workspace.root.join(lab::catalogue::FOLDER)));
    let read = |path: PathBuf| {
        let shown = workspace.relative(&path);
        let text = fs::read_to_string(&path)
            .with_context(|| format!("cannot read {}", shown.display()))?;
        let lines = text.lines().map(str::to_string).collect();
        Ok(ShownTrace { path, shown, lines })
    };
    inside.map(read).collect()
}

impl ShownTrace {
    /// Runs the trace's command, and compares the result with the file.
    pub(super) fn check(&self, workspace: &Workspace, runner: &mut Runner) -> Result<(), Problem> {
        if Trace::parse(&self.lines.join("\n")).is_err() {
            // Skip an invalid trace: building the page reports it, with the line number.
            return Ok(());
        }
        let command = self.command()?;
        let printed = written_by(command, workspace, runner)?;
        if printed == self.lines {
            return Ok(());
        }
        Err(Problem::new(
            format!(
                "`{command}` writes a different trace (- is in the file, + was written):\n{}",
                compare::align(&self.lines, &printed).diff()
            ),
            "run `cargo book update`, or fix the program",
        ))
    }

    /// Runs the trace's command, and writes the result to the file. Returns whether the file has
    /// changed.
    pub(super) fn update(
        &self,
        workspace: &Workspace,
        runner: &mut Runner,
    ) -> Result<bool, Problem> {
        let command = self.command()?;
        let printed = written_by(command, workspace, runner)?;
        if printed == self.lines {
            return Ok(false);
        }
        let text = printed.join("\n") + "\n";
        if let Err(error) = Trace::parse(&text) {
            return Err(Problem::new(
                format!("the output of `{command}` is not a valid trace: {error}"),
                "fix the program",
            ));
        }
        fs::write(&self.path, text).map_err(|error| {
            Problem::new(
                format!("the trace cannot be written: {error}"),
                "make sure that the file is writable",
            )
        })?;
        Ok(true)
    }

    /// The command in the header. The rest of the file need not be a valid trace.
    fn command(&self) -> Result<&str, Problem> {
        let heading = self.lines.iter().map_while(|line| line.strip_prefix('#'));
        let mut named = heading.filter_map(|line| line.trim_start().strip_prefix("command:"));
        named.next().map(str::trim).ok_or_else(|| {
            Problem::new(
                "the trace does not name the command that writes it",
                "generate it with a program, with `# command: cargo run -p …` in its header",
            )
        })
    }
}

fn written_by(
    command: &str,
    workspace: &Workspace,
    runner: &mut Runner,
) -> Result<Vec<String>, Problem> {
    let printed = runner.run(&CargoCommand::parse(command, workspace)?)?;
    match printed.ending {
        Ending::Exit(0) => Ok(printed.lines),
        ending => Err(Problem::new(
            format!("`{command}` {ending}{}", run::last_lines(&printed.log)),
            "fix the program",
        )),
    }
}
