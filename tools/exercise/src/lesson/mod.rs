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

use std::env;
use std::fs;
use std::path::{Path, PathBuf};
use std::time::Duration;

use similar::TextDiff;
use start::{Chapter, MINE};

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
        if number.eq_ignore_ascii_case("11e") {
            return "11e adds no code. `cargo exercise test 11` tests its program, `cargo finale` \
                    tries to break it, and `cargo exercise test bank` judges the project"
                .to_owned();
        }
        format!(
            "`{number}` is not a chapter with a program. Those are 01 to 16, 18, 19, 05-stories to 09-stories, and the sittings {}",
            Chapter::all_sittings()
        )
    })
}

/// Tests the crate that [`read`] finds. Returns whether all claims hold.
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
        Built::Broken { summary, errors } => {
            // A second build would slow down the usual case, an error in the reader's own file.
            if !errors.contains("--> src")
                && let Built::Broken { errors, .. } = runner.build(&runner.book)?
            {
                return Err(Failure::Failed(format!(
                    "could not compile the book's own code. This is not a mistake in your crate:\n{errors}"
                )));
            }
            say!("{errors}\n\nYour crate {summary}.");
        }
        Built::Ready(tests) => {
            let (claims, limit) = (runner.claims(&tests)?, limit * LIMIT_FACTOR);
            let trials = runner.try_all(&tests, &claims, limit)?;
            let tried: Vec<_> = trials
                .into_iter()
                .map(|it| (it.claim, it.outcome))
                .collect();
            check::say_claims(&tried, limit);
            for skip in runner.take_skips() {
                say!("{skip}");
            }
            if tried.iter().all(|it| it.1 == Outcome::Holds) {
                say!("Your program passes the tests of chapter {chapter}.");
                if let Some(stories) = chapter.with_stories().filter(|it| *it != chapter) {
                    say!("To run your stories too: cargo exercise test {stories}");
                }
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

/// Reads the crate in `named`, or else the current crate, or else the chapter's usual one.
fn read(root: &Path, chapter: Chapter, named: Option<&Path>) -> Result<Crate, Failure> {
    let folder = match named {
        Some(named) => named_crate(root, named),
        None => current_crate(root).unwrap_or_else(|| root.join(chapter.crate_folder())),
    };
    if !folder.join(MAIN).is_file() {
        return Err(Failure::Failed(format!(
            "{} has no {MAIN}. Name the folder of your crate: cargo exercise test {chapter} FOLDER",
            folder.display()
        )));
    }
    if named.is_none() {
        let shown = folder.strip_prefix(root).unwrap_or(&folder);
        say!("Your crate: {}\n", shown.display());
    }
    Crate::read(&folder)
}

/// Resolves a folder on the command line. The pages write `mine/small`, wherever the terminal is.
pub(crate) fn named_crate(root: &Path, named: &Path) -> PathBuf {
    if named.starts_with(MINE) && !named.exists() {
        root.join(named)
    } else {
        named.to_owned()
    }
}

/// Whether a chapter gives its crate the name of this folder.
pub(crate) fn is_of_a_chapter(folder: &Path) -> bool {
    let mut chapters = (0..=u8::MAX).filter_map(Chapter::new);
    chapters.any(|it| Path::new(it.crate_folder()).file_name() == folder.file_name())
}

/// The crate in `mine` that contains the current folder, if there is one.
pub(crate) fn current_crate(root: &Path) -> Option<PathBuf> {
    let here = env::current_dir().and_then(fs::canonicalize).ok()?;
    let mine = root.join(MINE);
    let mut folders = here.ancestors().take_while(|it| it.starts_with(&mine));
    let found = folders.find(|it| it.join("Cargo.toml").is_file())?;
    Some(found.to_owned())
}
