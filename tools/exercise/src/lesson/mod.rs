//! Runs a chapter's tests on the reader's own crate: `cargo exercise test`.
//!
//! | module | purpose |
//! |---|---|
//! | `sources` | reads a crate, and adapts it so that the tests can include it |
//! | `simulation` | adapts it for chapters 18 and 19, whose tests are in `src/sim` |
//! | `manifest` | writes the `Cargo.toml` of the scratch copy |
//! | `runner` | compiles the scratch copy, and tests each claim |
//!
//! The rule: the reader's folder is only read.

mod manifest;
mod runner;
mod simulation;
mod sources;

use std::path::Path;
use std::time::Duration;

use similar::TextDiff;
use start::Chapter;

pub(crate) use runner::{Built, Runner, Tests};
pub(crate) use sources::{Crate, MAIN};

use crate::claims::Outcome;
use crate::failure::Failure;
use crate::{check, code, compile, say};

/// A claim about a program may take this many times as long as a task, because it starts nodes.
pub(crate) const LIMIT_FACTOR: u32 = 9;

/// Parses the number of a chapter in which the reader writes a program.
pub(crate) fn chapter(number: &str) -> Result<Chapter, String> {
    let chapter = Chapter::parse(number);
    chapter.ok_or_else(|| {
        format!(
            "`{number}` is not a chapter with a program. Those are 01 to 16, 18, 19, and the sittings {}",
            Chapter::all_sittings()
        )
    })
}

/// Tests the crate in `folder`, or in the chapter's usual one. Returns whether all claims hold.
pub(crate) fn test(
    root: &Path,
    chapter: Chapter,
    folder: Option<&Path>,
    limit: Duration,
) -> Result<bool, Failure> {
    let yours = read(root, chapter, folder)?;
    let runner = Runner::open(root, chapter, compile::WAIT)?;
    let command = match folder {
        Some(folder) => format!("cargo exercise test {chapter} \"{}\"", folder.display()),
        None => format!("cargo exercise test {chapter}"),
    };
    match runner.build(&yours)? {
        Built::Broken { summary, errors } => say!("{errors}\n\nYour crate {summary}."),
        Built::Ready(tests) => {
            let (claims, limit) = (runner.claims(&tests)?, limit * LIMIT_FACTOR);
            let trials = runner.try_all(&tests, &claims, limit)?;
            let tried: Vec<_> = trials
                .into_iter()
                .map(|it| (it.claim, it.outcome))
                .collect();
            check::say_claims(&tried, limit);
            if tried.iter().all(|it| it.1 == Outcome::Holds) {
                say!("Your program passes the tests of chapter {chapter}.");
                return Ok(true);
            }
            if tried.iter().any(|it| it.1 == Outcome::TooLong) {
                say!("If this machine is slow, allow more time with --limit.");
            }
        }
    }
    say!("To compare your program with the book's: {command} --diff");
    Ok(false)
}

/// Prints the changes that turn the reader's program into the book's.
pub(crate) fn diff(root: &Path, chapter: Chapter, folder: Option<&Path>) -> Result<(), Failure> {
    let (yours, ours) = (read(root, chapter, folder)?, Crate::of_book(root, chapter)?);
    let mut is_same = true;
    for name in ours.files.keys() {
        let (old, new) = (yours.text(name), ours.text(name));
        if !code::is_same(&old, &new) {
            is_same = false;
            let [from, to] = ["yours", "book"].map(|side| format!("{side}/{}", name.display()));
            let diff = TextDiff::from_lines(&*old, &*new);
            say!("{}", diff.unified_diff().header(&from, &to));
        }
    }
    if is_same {
        say!("Apart from comments, layout and imports, your files are the same as the book's.");
    } else {
        say!(
            "Lines with - are yours, and lines with + are the book's. Not every difference is a mistake."
        );
    }
    Ok(())
}

fn read(root: &Path, chapter: Chapter, folder: Option<&Path>) -> Result<Crate, Failure> {
    let usual = root.join(chapter.crate_folder());
    let folder = folder.unwrap_or(&usual);
    if !folder.join(MAIN).is_file() {
        return Err(Failure::Failed(format!(
            "{} has no {MAIN}. Name the folder of your crate: cargo exercise test {chapter} FOLDER",
            folder.display()
        )));
    }
    Crate::read(folder)
}
