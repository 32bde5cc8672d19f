//! The notation of the blocks that a reader acts on. The preprocessor writes it, and
//! `cargo book follow` reads it back from the rendered pages.

pub(crate) mod instruction;
pub(crate) mod transcript;

/// Whether `cargo book follow` reads the page with this file name. In chapter 17, the reader writes
/// no crate, and runs `raft-kv` instead.
pub(crate) fn is_followed(page: &str) -> bool {
    start::Chapter::of_name(page).is_some() || page.starts_with("17-")
}
