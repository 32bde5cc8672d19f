//! Blocks that the reader acts on: code for one of the reader's files, or commands for a terminal.
//!
//! The attributes of the block become a caption that says what to do. Unlike other listings, these
//! are written on the page, because `cargo book follow` compiles and runs them.

use std::collections::BTreeSet;
use std::path::Path;

use start::listing::Action;

use super::listing;
use crate::finding::Problem;
use crate::page::Fence;
use crate::reader::instruction::{Folder, Instruction, Run};
use crate::reader::is_followed;

/// A longer diff is hard to read.
const MAX_DIFF_LINES: usize = 60;

pub(super) fn is_step(fence: &Fence) -> bool {
    fence.is_terminal() || Action::of_fence(&fence.info).is_some()
}

/// Returns the figure that replaces the block. `terminals` are those that the page has used so far.
pub(super) fn expand(
    fence: &Fence,
    page: &Path,
    terminals: &mut BTreeSet<u8>,
) -> Result<String, Problem> {
    let name = page.file_name().unwrap_or_default().to_string_lossy();
    if !is_followed(&name) && !page.ends_with(start::OLDER_DATA) {
        return Err(Problem::new(
            "nothing would check this block: `cargo book follow` reads only chapters 01 to 19",
            "use a listing, a plain console block or a sh block",
        ));
    }
    let lines: Vec<String> = fence.body.lines().map(str::to_owned).collect();
    if lines.iter().all(|line| line.trim().is_empty()) {
        return Err(Problem::new("the block is empty", "fill it, or remove it"));
    }
    let instruction = if let Some((action, file)) = Action::of_fence(&fence.info).transpose()? {
        change_of(action, file, &fence.body)?
    } else {
        let mut run = run_of(fence)?;
        // A reader may have closed the other terminals since the last page.
        if terminals.insert(run.terminal) && run.terminal != 1 && run.folder == Folder::Unchanged {
            run.folder = Folder::OfFirstTerminal;
        }
        Instruction::Terminal(run)
    };
    Ok(listing::figure(
        &instruction.to_string(),
        fence.language(),
        &lines,
    ))
}

fn run_of(fence: &Fence) -> Result<Run, Problem> {
    let wrong = |what: String| {
        Problem::new(
            what,
            "write ```console,terminal=N and any of `repository`, `repeat`, and `running` or \
             `exit=CODE`",
        )
    };
    let mut run = Run::default();
    for attribute in fence.attributes() {
        let (name, value) = attribute.split_once('=').unwrap_or((attribute, ""));
        match (name, value.parse()) {
            ("terminal", Ok(number @ 1..)) => run.terminal = number,
            ("exit", Ok(code)) => run.exit = code,
            _ if attribute == "repository" => run.folder = Folder::Repository,
            _ if attribute == "repeat" => run.repeat = true,
            _ if attribute == "running" => run.running = true,
            _ => {
                return Err(wrong(format!(
                    "unknown attribute `{attribute}` of a terminal block"
                )));
            }
        }
    }
    if fence.language() != "console" || (run.running && run.exit != 0) {
        return Err(wrong(format!("`{}` is not a terminal block", fence.info)));
    }
    Ok(run)
}

fn change_of(action: Action, file: &str, code: &str) -> Result<Instruction, Problem> {
    action.check(code)?;
    let limit = if action.takes_diff() {
        MAX_DIFF_LINES
    } else {
        listing::MAX_LINES
    };
    let length = code.lines().count();
    if length > limit {
        return Err(Problem::new(
            format!("listing of {length} lines of {file}, more than {limit}"),
            "show it in parts, each with its own explanation",
        ));
    }
    Ok(Instruction::File(file.to_owned(), action))
}
