//! `cargo book follow --update`: writes the real output of terminal blocks into a page's source.

use std::fs;
use std::path::{Path, PathBuf};

use anyhow::{Context, Result, ensure};

use super::rendered::{Block, Page};
use super::terminals::Transcript;
use crate::finding::{Finding, Problem};
use crate::output::recording;
use crate::page::{self, Fence};

/// Reports the blocks that would show one of these paths.
pub(super) fn find_paths(
    page: &Page,
    run: &[(&Block, Transcript)],
    paths: &[PathBuf],
) -> Vec<Finding> {
    let find = |(block, transcript): &(&Block, Transcript)| {
        let has_path = |line: &&str| paths.iter().any(|it| line.contains(&*it.to_string_lossy()));
        let line = transcript.text.lines().find(has_path)?;
        let what = format!("the page would show a path of this machine:\n{line}");
        Some(page.finding(block, Problem::new(what, "leave the line out with `[...]`")))
    };
    run.iter().filter_map(find).collect()
}

/// `run` holds all terminal blocks of `page` in their order, and `source` is the page's text.
pub(super) fn write(
    root: &Path,
    page: &Page,
    mut source: String,
    run: &[(&Block, Transcript)],
) -> Result<()> {
    let (path, shown) = (root.join(&page.markdown), page.markdown.display());
    let fences: Vec<Fence> = page::fences(&source)
        .into_iter()
        .filter(Fence::is_terminal)
        .collect();
    let changed =
        || format!("cannot update {shown}: its terminal blocks are not those that were run");
    ensure!(fences.len() == run.len(), changed());
    // Iterate backwards, because a replacement shifts the text after it.
    for (fence, (block, Transcript { text, .. })) in fences.iter().zip(run).rev() {
        ensure!(
            fence
                .body
                .split_whitespace()
                .eq(block.text.split_whitespace()),
            changed()
        );
        ensure!(
            !text.contains("```"),
            "cannot update {shown}: a command prints ```"
        );
        let body = fence.body_range(&source);
        source.replace_range(body, &page::indent_lines(text, &fence.indent));
    }
    fs::write(&path, recording::stamped(&source))
        .with_context(|| format!("cannot write {shown}"))?;
    println!("updated {shown}");
    for difference in run.iter().filter_map(|it| it.1.difference.as_ref()) {
        println!(
            "Check that the page still makes its point. {}",
            difference.what
        );
    }
    Ok(())
}
