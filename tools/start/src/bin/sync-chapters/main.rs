//! `cargo sync-chapters`: writes the programs in `chapters/` from the pages.

mod edits;
mod origins;

use std::collections::BTreeSet;
use std::io::{self, Write};
use std::path::{Path, PathBuf};
use std::process::ExitCode;
use std::{env, fs};

use start::{MANIFEST, Page, Replay, Sources};

use origins::Origins;

const HELP: &str = "\
Writes the reader's program into the folder of every chapter and sitting, as the pages give it.
It neither compiles nor runs these programs.

Usage: cargo sync-chapters [--check | --force]

Options:
  --check     Write nothing, and list the files that differ from the pages
  --force     Also overwrite or delete files with uncommitted edits
  -h, --help  Print this help

If a listing does not apply, or an uncommitted edit would be lost, it writes nothing.
The exit code is then 1, as it is if --check finds a difference. It is 2 if the arguments are wrong.";

#[derive(Clone, Copy, PartialEq, Eq)]
enum Mode {
    Write,
    Check,
    Force,
}

/// A file that differs from the pages. `None` stands for no file.
struct Difference {
    /// Relative to the repository.
    path: PathBuf,
    found: Option<String>,
    wanted: Option<String>,
    /// The number of the first line that differs.
    line: usize,
    /// The file of the page that gives this line.
    page: String,
}

fn main() -> ExitCode {
    let arguments: Vec<_> = env::args_os().skip(1).collect();
    let result = match &*arguments.join(" ".as_ref()).to_string_lossy() {
        "" => run(Mode::Write),
        "--check" => run(Mode::Check),
        "--force" => run(Mode::Force),
        "-h" | "--help" => Ok(HELP.to_owned()),
        other => {
            eprintln!("error: unexpected `{other}`\n\n{HELP}");
            return ExitCode::from(2);
        }
    };
    match result {
        Ok(message) => {
            // A closed pipe is not an error.
            let _ = writeln!(io::stdout(), "{message}");
            ExitCode::SUCCESS
        }
        Err(error) => {
            eprintln!("error: {error}");
            ExitCode::FAILURE
        }
    }
}

/// Returns what to tell the author.
fn run(mode: Mode) -> io::Result<String> {
    let here = env::current_dir()?;
    let repository = start::find_repository(&here)?;
    let differences = compare(repository)
        .map_err(|error| io::Error::other(format!("{error}\nNothing was written.")))?;
    if differences.is_empty() {
        return Ok("All programs in chapters/ are as the pages give them.".into());
    }
    if mode == Mode::Check {
        return Err(io::Error::other(format!(
            "these files differ from the pages:\n{}\n\
             The pages are their source. Make the change there, or in the file of supplied/ \
             that the page copies, and run `cargo sync-chapters`.",
            describe(differences.iter())
        )));
    }
    let edited = edits::unsaved(repository, &differences);
    if mode != Mode::Force && !edited.is_empty() {
        return Err(io::Error::other(format!(
            "these files differ from the pages, and their text is not committed:\n{}\n\
             Nothing was written. Move your edits to the pages, or discard them with \
             `cargo sync-chapters --force`.",
            describe(edited.into_iter())
        )));
    }
    edits::remember(repository, &differences)?;
    let lines: io::Result<Vec<String>> =
        differences.iter().map(|it| it.settle(repository)).collect();
    Ok(lines?.join("\n"))
}

fn compare(repository: &Path) -> io::Result<Vec<Difference>> {
    let mut differences = Vec::new();
    let mut replay = Replay::new(repository);
    let mut origins = Origins::default();
    for page in Page::all(repository)? {
        replay.follow(&page)?;
        origins.note(&page, &replay);
        let Some(chapter) = page.ends else { continue };
        let folder = chapter.finished(repository)?;
        let mut found = Sources::read(&folder)?.files;
        let mut wanted = replay.sources(chapter.crate_folder())?.files;
        wanted.remove(MANIFEST);
        let folder = folder.strip_prefix(repository).unwrap_or(&folder);
        let names: BTreeSet<String> = found.keys().chain(wanted.keys()).cloned().collect();
        for name in names {
            let (found, wanted) = (found.remove(&name), wanted.remove(&name));
            if found == wanted {
                continue;
            }
            let [old, new] = [&found, &wanted].map(|it| it.as_deref().unwrap_or("").lines());
            let equal = old.zip(new.clone()).take_while(|(a, b)| a == b).count();
            // Every page has braces and empty lines, so those do not tell the pages apart.
            let telling = new
                .skip(equal)
                .find(|it| it.contains(char::is_alphanumeric));
            let origin = telling.and_then(|line| origins.page_of(page.chapter, &name, line));
            differences.push(Difference {
                path: folder.join(name),
                found,
                wanted,
                line: equal + 1,
                page: origin.unwrap_or(&page.file).to_owned(),
            });
        }
    }
    Ok(differences)
}

fn describe<'a>(differences: impl Iterator<Item = &'a Difference>) -> String {
    let lines = differences.map(|it| {
        let (path, line, page) = (it.path.display(), it.line, &it.page);
        match (&it.found, &it.wanted) {
            (None, _) => format!("    {path} is missing; see {page}"),
            (_, None) => format!("    {path} is on no page"),
            _ => format!("    {path}:{line}; see {page}"),
        }
    });
    lines.collect::<Vec<_>>().join("\n")
}

impl Difference {
    /// Writes or deletes the file, and says which.
    fn settle(&self, repository: &Path) -> io::Result<String> {
        let (path, shown) = (repository.join(&self.path), self.path.display());
        let (result, done) = match &self.wanted {
            Some(text) => (replace(&path, text), "wrote"),
            None => (fs::remove_file(path), "deleted"),
        };
        result.map_err(|error| io::Error::other(format!("cannot change {shown}: {error}")))?;
        Ok(match edits::commit_without_page(repository, self) {
            Some(commit) => format!(
                "{done} {shown}\n    warning: commit {commit} changed this file, but no page. If \
                 that edit is gone now and should stay, make it in {}",
                self.page
            ),
            None => format!("{done} {shown}"),
        })
    }
}

/// Writes all of the file or nothing, because the next run would take half of it for an edit.
fn replace(path: &Path, text: &str) -> io::Result<()> {
    fs::create_dir_all(path.parent().unwrap_or(path))?;
    let draft = path.with_file_name(".sync-chapters");
    let result = fs::write(&draft, text).and_then(|()| fs::rename(&draft, path));
    result.inspect_err(|_| _ = fs::remove_file(&draft))
}
