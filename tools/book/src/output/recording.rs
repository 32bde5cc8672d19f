//! Makes sure that a page shows one real run.
//!
//! A later run cannot confirm the text in the holes, or that the terminals agree on it. So
//! `cargo book follow --update` fills all holes of a page together, and ends the page with a
//! checksum of its terminal blocks. The checksum leaves out `«` and `»`, which an author may move.

use std::path::Path;

use super::hole;
use crate::finding::{Finding, Problem};
use crate::page;

const STAMP: &str = "<!-- recorded run ";

/// Returns why the page, which is the text of `file`, must be recorded again.
pub(crate) fn check(file: &Path, text: &str) -> Option<Finding> {
    let name = file.file_stem().unwrap_or_default().display();
    let follow = format!("run `cargo book follow --update --page {name}`");
    for fence in page::fences(text)
        .iter()
        .filter(|it| it.language() == "console")
    {
        let is_unfilled = |line: &str| !line.starts_with("$ ") && hole::is_unfilled(line);
        if let Some(index) = fence.body.lines().position(is_unfilled) {
            let fix = if fence.is_terminal() {
                &follow
            } else {
                "run `cargo book update`"
            };
            let problem = Problem::new("readers would see `[..]` instead of real output", fix);
            return Some(problem.at(file, fence.line + 1 + index));
        }
    }
    let what = "the terminal blocks are no longer those of the recorded run";
    let is_stale = stamp(text).is_some_and(|stamp| !text.contains(&stamp));
    is_stale.then(|| Problem::new(what, follow).at(file, None))
}

/// Returns the page with the checksum of its present blocks.
#[cfg(unix)]
pub(crate) fn stamped(text: &str) -> String {
    let lines = text.split_inclusive('\n');
    let rest: String = lines.filter(|line| !line.starts_with(STAMP)).collect();
    let stamp = stamp(text).map(|stamp| format!("\n{stamp}\n"));
    format!("{}\n{}", rest.trim_end(), stamp.unwrap_or_default())
}

/// Returns `None` if there are no holes. Then every run confirms all of the output.
fn stamp(text: &str) -> Option<String> {
    let terminals = page::fences(text)
        .into_iter()
        .filter(page::Fence::is_terminal);
    let shown: String = terminals.map(|fence| fence.body).collect();
    let checksum = crc32fast::hash(shown.replace(['«', '»', '\r'], "").as_bytes());
    hole::has_hole(&shown).then(|| format!("{STAMP}{checksum:08x} -->"))
}
