//! Blocks that the reader acts on: code for one of the reader's files, or commands for a terminal.
//!
//! The attributes of the block become a caption that says what to do. Unlike other listings, these
//! may be written on the page, because `cargo book follow` compiles and runs them.

use std::collections::BTreeSet;
use std::path::Path;

use super::listing;
use crate::finding::Problem;
use crate::page::Fence;
use crate::reader::instruction::{self, Action, Folder, Instruction, Run};
use crate::reader::is_followed;
use crate::reader::patch::Patch;
use crate::workspace::Workspace;

/// Names the item after which `append=` adds its code. A hyphen stands for a space.
const AFTER: &str = "after=";
/// A longer diff is hard to read.
const MAX_DIFF_LINES: usize = 60;

pub(super) fn is_step(fence: &Fence) -> bool {
    fence.is_terminal()
        || fence
            .attributes()
            .any(|it| Action::of_attribute(it).is_some())
}

/// Returns the figure that replaces the block. `terminals` are those that the page has used so far.
pub(super) fn expand(
    fence: &Fence,
    page: &Path,
    workspace: &Workspace,
    terminals: &mut BTreeSet<u8>,
) -> Result<String, Problem> {
    let name = page.file_name().unwrap_or_default().to_string_lossy();
    if !is_followed(&name) {
        return Err(Problem::new(
            "nothing would check this block: `cargo book follow` reads only chapters 01 to 19",
            "use a listing, a plain console block or a sh block",
        ));
    }
    let lines: Vec<String> = match listing::included(fence) {
        Some(argument) => {
            let folder = page.parent().unwrap_or(page);
            listing::read(&argument, folder, workspace)?
                .verbatim()
                .to_vec()
        }
        None => fence.body.lines().map(str::to_owned).collect(),
    };
    if lines.iter().all(|line| line.trim().is_empty()) {
        return Err(Problem::new("the block is empty", "fill it, or remove it"));
    }
    let instruction = if fence.is_terminal() {
        let mut run = run_of(fence)?;
        // A reader may have closed the other terminals since the last page.
        if terminals.insert(run.terminal) && run.terminal != 1 && run.folder == Folder::Unchanged {
            run.folder = Folder::OfFirstTerminal;
        }
        Instruction::Terminal(run)
    } else {
        change_of(fence, &lines)?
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

fn change_of(fence: &Fence, lines: &[String]) -> Result<Instruction, Problem> {
    let after = fence.attributes().find_map(|it| it.strip_prefix(AFTER));
    let others = fence.attributes().filter(|it| !it.starts_with(AFTER));
    let attributes: Vec<_> = others.map(Action::of_attribute).collect();
    let (action, file) = match attributes[..] {
        [Some((action, file))]
            if instruction::is_inside_crate(file)
                && (after.is_none() || action == Action::Append)
                && action.takes_diff() == (fence.language() == "diff") =>
        {
            (action, file)
        }
        _ => {
            return Err(Problem::new(
                format!(
                    "`{}` is not a change to a file of the reader's crate",
                    fence.info
                ),
                "write the language and one of `create=PATH`, `replace=PATH` and `append=PATH`, \
                 or `diff` and one of `edit=PATH` and `try=PATH`; only `append=` takes `after=`",
            ));
        }
    };
    let mut limit = listing::MAX_LINES;
    if action.takes_diff() {
        Patch::parse(&lines.join("\n"))?.require_headings()?;
        limit = MAX_DIFF_LINES;
    }
    if lines.len() > limit {
        return Err(Problem::new(
            format!(
                "listing of {} lines of {file}, more than {limit}",
                lines.len()
            ),
            "show it in parts, each with its own explanation",
        ));
    }
    let file = file.to_owned();
    Ok(match after.map(|item| item.replace('-', " ")) {
        Some(after) => Instruction::Insert { file, after },
        None => Instruction::File(file, action),
    })
}
