//! The crates of the project "Your own bank": the one that a reader begins with, and our solution.

use std::io;
use std::path::Path;

use crate::sources::read_text;
use crate::{Chapter, MANIFEST, Page, Replay, Sources};

/// The reader's bank, relative to the repository.
pub const FOLDER: &str = "mine/bank";
/// Our solution as listings, so that a repository that is handed in has no second bank in it.
pub const SOLUTION_PAGE: &str = "tools/start/bank/solution.md";

const ORIGINAL: &str = "mine/small";
const SUPPLIED: &str = "tools/start/bank/order.rs";
const PARSER: &str = "src/order.rs";

/// Returns the crate to begin with, and a text that tells the reader whose it is, and why.
pub fn starter(repository: &Path) -> io::Result<(Sources, String)> {
    let ours = |why: &str| {
        let (replay, _) = replay_part_one(repository)?;
        let origin = format!("our program from chapter 11, because {why}");
        Ok((with_parser(replay.sources(ORIGINAL)?, repository)?, origin))
    };
    let folder = repository.join(ORIGINAL);
    if !folder.join(MANIFEST).exists() {
        return ours(&format!("you have no crate in {ORIGINAL}."));
    }
    let mut sources = Sources::read(&folder)?;
    // Readers may rename their own items, but not this method of the engine, which 11d introduces.
    if !sources
        .files
        .values()
        .any(|text| text.contains("transfer_leader("))
    {
        return ours(&format!(
            "your {ORIGINAL} is not finished:\n\
             it never calls `transfer_leader`, which 11d needs for `remove`."
        ));
    }
    for name in [MANIFEST, "Cargo.lock"] {
        let path = folder.join(name);
        if path.exists() {
            sources.files.insert(name.into(), read_text(&path)?);
        }
    }
    let later = if sources.files.contains_key("src/log.rs") {
        "\nIt includes your work on later chapters, which the project does not need."
    } else {
        ""
    };
    let origin = format!(
        "a copy of your {ORIGINAL}.{later}\n\
         If you prefer our program from chapter 11, delete the copy, and run this again with\n\
         {ORIGINAL} renamed."
    );
    Ok((with_parser(sources, repository)?, origin))
}

/// Returns our solution, with a manifest for a folder in `mine/`, and without a lock file.
pub fn solution(repository: &Path) -> io::Result<Sources> {
    let (mut replay, last) = replay_part_one(repository)?;
    let file = SOLUTION_PAGE.into();
    replay.follow(&Page { file, ..last })?;
    with_parser(replay.sources(ORIGINAL)?, repository)
}

/// Also returns the last page that it has followed.
fn replay_part_one(repository: &Path) -> io::Result<(Replay<'_>, Page)> {
    let mut replay = Replay::new(repository);
    for page in Page::all(repository)? {
        replay.follow(&page)?;
        if page.ends == Chapter::new(11) {
            return Ok((replay, page));
        }
    }
    Err(io::Error::other("SUMMARY.md has no page of chapter 11"))
}

fn with_parser(mut sources: Sources, repository: &Path) -> io::Result<Sources> {
    let parser = read_text(&repository.join(SUPPLIED))?;
    if sources.files.insert(PARSER.into(), parser).is_some() {
        return Err(io::Error::other(format!(
            "the project supplies {PARSER}, so give {ORIGINAL}/{PARSER} another name first"
        )));
    }
    Ok(sources)
}
