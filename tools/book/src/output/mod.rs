//! Output blocks: a `console` block shows a command and its output. The check runs the
//! command and compares its output with the page.
//!
//! [`block`] parses a block, [`command`] defines which commands are allowed, [`run`]
//! runs them, and [`compare`] compares the output. [`trace`] checks the traces from which
//! the pages' diagrams are drawn.

mod block;
mod command;
pub(crate) mod compare;
pub(crate) mod hole;
pub(crate) mod recording;
mod run;
mod trace;
mod update;

use std::fs;
use std::path::PathBuf;

use anyhow::{Context, Result, ensure};

use crate::cli::RunOptions;
use crate::finding::{Finding, Problem};
use crate::page;
use crate::site::{self, Audience};
use crate::summary;
use crate::workspace::Workspace;

use block::{OutputBlock, Step};
use command::CargoCommand;
use run::{Ending, Printed, Runner};

#[cfg(unix)]
pub(crate) use run::{clean, describes_this_tool};
pub(crate) use update::update;

fn is_output_block(fence: &page::Fence) -> bool {
    fence.language() == "console" && !fence.is_terminal()
}

#[derive(Debug, Default)]
pub(crate) struct OutputCheck {
    pub(crate) findings: Vec<Finding>,
    pub(crate) blocks: usize,
    pub(crate) traces: usize,
}

/// Runs every command of every output block and of every trace.
pub(crate) fn check(workspace: &Workspace, options: &RunOptions) -> Result<OutputCheck> {
    let mut runner = Runner::new(workspace, options.time_limit());
    let mut check = OutputCheck::default();
    let pages = read_pages(workspace, &options.pages)?;
    for page in &pages {
        check
            .findings
            .extend(recording::check(&page.shown, &page.text));
        for fence in page::fences(&page.text) {
            if !is_output_block(&fence) {
                continue;
            }
            check.blocks += 1;
            let block = match OutputBlock::parse(&fence) {
                Ok(block) => block,
                Err(fault) => {
                    check
                        .findings
                        .push(fault.problem.at(&page.shown, fault.line));
                    continue;
                }
            };
            for step in &block.steps {
                if let Err(problem) = check_step(workspace, &mut runner, &block, step) {
                    check.findings.push(problem.at(&page.shown, step.line));
                }
            }
        }
    }
    for trace in trace::shown_by(&pages, workspace)? {
        check.traces += 1;
        if let Err(problem) = trace.check(workspace, &mut runner) {
            check.findings.push(problem.at(&trace.shown, None));
        }
    }
    Ok(check)
}

/// The Markdown source of a page.
struct SourcePage {
    path: PathBuf,
    /// The path relative to the root of the repository, for messages.
    shown: PathBuf,
    text: String,
}

/// Reads the pages whose path contains one of the `filters`, or all pages if there are none.
fn read_pages(workspace: &Workspace, filters: &[String]) -> Result<Vec<SourcePage>> {
    let config = site::load_config(&workspace.root, Audience::Published)?;
    let source = site::source_folder(&workspace.root, &config);
    let read = |path: PathBuf| {
        let shown = workspace.relative(&path);
        let text = fs::read_to_string(&path)
            .with_context(|| format!("cannot read {}", shown.display()))?;
        Ok(SourcePage { path, shown, text })
    };
    let matches = |path: &PathBuf, filter: &String| {
        let path = path.strip_prefix(&source).unwrap_or(path);
        path.to_string_lossy().contains(filter)
    };
    let mut paths = summary::pages(&source);
    for filter in filters {
        ensure!(
            paths.iter().any(|path| matches(path, filter)),
            "no page has `{filter}` in its file name"
        );
    }
    paths.retain(|path| filters.is_empty() || filters.iter().any(|filter| matches(path, filter)));
    paths.into_iter().map(read).collect()
}

fn check_step(
    workspace: &Workspace,
    runner: &mut Runner,
    block: &OutputBlock,
    step: &Step,
) -> Result<(), Problem> {
    if step.expected.is_empty() {
        return Err(Problem::new(
            format!("`$ {}` is shown without its output", step.command),
            "add it with `cargo book update`, or use a sh block for a command without output",
        ));
    }
    let printed = print(workspace, runner, block, step)?;
    let alignment = compare::align(&step.expected, &printed);
    if alignment.matches() {
        return Ok(());
    }
    Err(Problem::new(
        format!(
            "`{}` prints different output (- is on the page, + was printed):\n{}",
            step.command,
            alignment.diff()
        ),
        "run `cargo book update`, or fix the program",
    ))
}

/// Runs the step's command and returns its output.
///
/// Fails if the exit code is not the expected one.
fn print(
    workspace: &Workspace,
    runner: &mut Runner,
    block: &OutputBlock,
    step: &Step,
) -> Result<Vec<String>, Problem> {
    let command = CargoCommand::parse(&step.command, workspace)?;
    let Printed { lines, ending, log } = runner.run(&command)?;
    match ending {
        Ending::Exit(code) if code == block.exit => Ok(lines),
        ending => Err(Problem::new(
            format!(
                "`{}` {ending}; the block expects exit code {}{}",
                step.command,
                block.exit,
                run::last_lines(&log)
            ),
            "fix the program, or state the exit code as in ```console,exit=2",
        )),
    }
}
