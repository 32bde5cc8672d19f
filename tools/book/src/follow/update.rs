//! `cargo book follow --update`: writes the real output of terminal blocks into a page's source.

use std::fs;
use std::path::Path;

use anyhow::{Context, Result, ensure};

use super::rendered::{Block, Page};
use crate::page::{self, Fence};
use crate::reader::instruction::Instruction;

/// `rewritten` holds blocks of `page` in their order, each with its new text.
pub(super) fn write(root: &Path, page: &Page, rewritten: &[(&Block, String)]) -> Result<()> {
    if rewritten.is_empty() {
        return Ok(());
    }
    let (path, shown) = (root.join(&page.markdown), page.markdown.display());
    let mut source = fs::read_to_string(&path).with_context(|| format!("cannot read {shown}"))?;
    let fences: Vec<Fence> = page::fences(&source)
        .into_iter()
        .filter(Fence::is_terminal)
        .collect();
    let blocks = page
        .blocks
        .iter()
        .filter(|it| matches!(it.instruction, Instruction::Terminal(_)));
    let blocks: Vec<&Block> = blocks.collect();
    let changed =
        || format!("cannot update {shown}: its terminal blocks are not those that were run");
    ensure!(fences.len() == blocks.len(), changed());
    // Iterate backwards, because a replacement shifts the text after it.
    for (fence, block) in fences.iter().zip(blocks).rev() {
        let Some((_, text)) = rewritten.iter().find(|(it, _)| std::ptr::eq(*it, block)) else {
            continue;
        };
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
    fs::write(&path, source).with_context(|| format!("cannot write {shown}"))?;
    println!("updated {shown}");
    Ok(())
}
