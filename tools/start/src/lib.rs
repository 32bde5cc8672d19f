//! The crates that a reader writes while following the book.
//!
//! Their only source is the pages: a [`Replay`] carries out one [`Page`] after another, and gives
//! the [`Sources`] at that point. `cargo start` writes them for a reader, and `cargo sync-chapters`
//! into `chapters/`. [`Chapter`] says which crate a chapter works on.

pub mod bank;
mod chapter;
pub mod listing;
mod page;
mod replay;
mod shell;
mod sources;
mod story;

use std::io;
use std::path::Path;

pub use chapter::{Chapter, MINE};
pub use page::{BEFORE_OLDER_DATA, OLDER_DATA, Page};
pub use replay::Replay;
pub use sources::{MANIFEST, Sources};
pub use story::Story;

/// Finds the book's repository at or above `here`, and fails if there is none.
pub fn find_repository(here: &Path) -> io::Result<&Path> {
    here.ancestors()
        .find(|folder| folder.join("book.toml").is_file() && folder.join("chapters").is_dir())
        .ok_or_else(|| io::Error::other("run this command in the book's repository"))
}
