//! `cargo book update`: runs the commands that appear in the pages and in the headers of the
//! traces, and writes their output into the pages and the trace files.

use std::fs;

use anyhow::{Context, Result};

use super::block::{Fault, OutputBlock};
use super::run::Runner;
use super::{compare, hole, is_output_block, print, read_pages, trace};
use crate::cli::RunOptions;
use crate::finding::{self, Finding, Problem, counted};
use crate::page::{self, Fence};
use crate::workspace::Workspace;

/// Returns whether there were no problems. A block or trace with a problem stays unchanged.
pub(crate) fn update(workspace: &Workspace, options: &RunOptions) -> Result<bool> {
    let mut runner = Runner::new(workspace, options.time_limit());
    let mut findings: Vec<Finding> = Vec::new();
    let (mut blocks, mut rewritten) = (0, 0);
    let pages = read_pages(workspace, &options.pages)?;
    for page in &pages {
        let mut text = page.text.clone();
        // Iterate backwards, because a replacement shifts the text after it.
        for fence in page::fences(&page.text).iter().rev() {
            if !is_output_block(fence) {
                continue;
            }
            blocks += 1;
            match new_body(workspace, &mut runner, fence) {
                Ok(body) if body == trimmed(&fence.body) => {}
                Ok(body) => {
                    let place = fence.body_range(&page.text);
                    text.replace_range(place, &page::indent_lines(&body, &fence.indent));
                    rewritten += 1;
                }
                Err(fault) => findings.push(fault.problem.at(&page.shown, fault.line)),
            }
        }
        if text != page.text {
            fs::write(&page.path, text)
                .with_context(|| format!("cannot write {}", page.shown.display()))?;
            println!("updated {}", page.shown.display());
        }
    }
    let traces = trace::shown_by(&pages, workspace)?;
    for trace in &traces {
        match trace.update(workspace, &mut runner) {
            Ok(true) => {
                println!("updated {}", trace.shown.display());
                rewritten += 1;
            }
            Ok(false) => {}
            Err(problem) => findings.push(problem.at(&trace.shown, None)),
        }
    }
    let problems = finding::report(findings);
    println!(
        "{}, {}: {rewritten} rewritten, {} found.",
        counted(blocks, "output block"),
        counted(traces.len(), "trace"),
        counted(problems, "problem")
    );
    Ok(problems == 0)
}

fn new_body(workspace: &Workspace, runner: &mut Runner, fence: &Fence) -> Result<String, Fault> {
    let block = OutputBlock::parse(fence)?;
    let mut lines = Vec::new();
    for step in &block.steps {
        let at_step = |problem| Fault {
            line: step.line,
            problem,
        };
        let printed = print(workspace, runner, &block, step).map_err(at_step)?;
        if printed
            .iter()
            .any(|line| line.trim_start().starts_with("```"))
        {
            return Err(at_step(Problem::new(
                format!("`{}` prints a line that would end the block", step.command),
                "choose a command that does not print ```",
            )));
        }
        let alignment = compare::align(&step.expected, &printed);
        lines.push(format!("$ {}", step.command));
        if alignment.matches() && !step.expected.iter().any(|it| hole::is_unfilled(it)) {
            lines.extend(step.expected.iter().cloned());
        } else {
            lines.extend(alignment.updated());
        }
        lines.extend(std::iter::repeat_n(String::new(), step.blank_after));
    }
    Ok(trimmed(&lines.join("\n")))
}

/// Removes trailing white space from each line, as `indent_lines` does.
fn trimmed(body: &str) -> String {
    let lines: Vec<&str> = body.trim_end().lines().map(str::trim_end).collect();
    lines.join("\n")
}
