//! `cargo start`: writes the reader's crate as it stands at the start of a chapter.

mod relocate;

use std::env;
use std::fs;
use std::io::{self, Write};
use std::path::{Path, PathBuf};
use std::process::ExitCode;

use start::{Chapter, MINE, Sources};

const USAGE: &str = "Usage: cargo start CHAPTER [FOLDER] [--finished]";

const HELP: &str = "\
Arguments:
  CHAPTER     The number of a chapter, from 01 to 19, or a sitting such as 10b
  FOLDER      A new or empty folder [default: the one in mine/ that the chapter uses]
              A path that begins with mine/ always starts in the repository's folder

Options:
  --finished  Write the crate as it stands at the end of the chapter
  -h, --help  Print this help

Examples:
  cargo start 05                          begin the book at chapter 05
  cargo start 05 mine/theirs --finished   get a crate to compare with your own

The exit code is 1 if the crate cannot be written, and 2 if the arguments are wrong.";

enum Failure {
    Usage(String),
    Failed(String),
}

struct Request {
    chapter: Chapter,
    folder: Option<PathBuf>,
    finished: bool,
}

fn main() -> ExitCode {
    let result = parse().and_then(|request| match request {
        Some(request) => run(&request),
        None => Ok(format!(
            "Writes your crate as it stands at the start of a chapter. It never overwrites your \
             work.\n\n{USAGE}\n\n{HELP}"
        )),
    });
    match result {
        Ok(message) => {
            // A closed pipe is not an error.
            let _ = writeln!(io::stdout(), "{message}");
            ExitCode::SUCCESS
        }
        Err(Failure::Usage(why)) => {
            eprintln!("error: {why}\n\n{USAGE}");
            ExitCode::from(2)
        }
        Err(Failure::Failed(why)) => {
            eprintln!("error: {why}");
            ExitCode::FAILURE
        }
    }
}

/// Returns `None` if the user asks for help.
fn parse() -> Result<Option<Request>, Failure> {
    let usage = |why| Err(Failure::Usage(why));
    let mut finished = false;
    let mut values = Vec::new();
    for argument in env::args_os().skip(1) {
        match argument.to_string_lossy().as_ref() {
            "-h" | "--help" => return Ok(None),
            "--finished" => finished = true,
            option if option.starts_with('-') => {
                return usage(format!("unknown option `{option}`"));
            }
            _ => values.push(PathBuf::from(argument)),
        }
    }
    let (number, folder) = match &values[..] {
        [] => return usage("name a chapter, as in `cargo start 05`".into()),
        [number] => (number, None),
        [number, folder] => (number, Some(folder.clone())),
        [_, _, extra, ..] => return usage(format!("unexpected argument `{}`", extra.display())),
    };
    let number = number.to_string_lossy();
    match Chapter::parse(&number) {
        Some(chapter) => Ok(Some(Request {
            chapter,
            folder,
            finished,
        })),
        None if number == "17" => {
            usage("chapter 17 has no crate for you to write: it runs raft-kv".into())
        }
        None => usage(format!(
            "`{number}` is not a chapter from 01 to 19, or a sitting ({})",
            Chapter::all_sittings()
        )),
    }
}

/// Returns what to tell the reader.
fn run(request: &Request) -> Result<String, Failure> {
    let chapter = request.chapter;

    let (source, moment) = match chapter.continues() {
        _ if request.finished => (chapter, "end"),
        Some(previous) => (previous, "start"),
        None => {
            return Ok(format!(
                "Chapter {chapter} begins a new crate, so there is nothing to write yet. \
                 In the repository's folder, run:\n\n    cargo new {}\n\n\
                 To get the crate as it stands at the end of the chapter, run:\n\n    \
                 cargo start {chapter} --finished",
                chapter.crate_folder()
            ));
        }
    };
    let here = env::current_dir().and_then(fs::canonicalize);
    let here = here.map_err(failed("cannot find the current folder"))?;
    let repository = find_repository(&here)?;
    let usual = Path::new(source.crate_folder());
    let mut folder = request.folder.as_deref().unwrap_or(usual).to_owned();
    // The pages' commands must not create `mine/small/mine/fresh`.
    if folder.starts_with(MINE) {
        let depth = here.components().count() - repository.components().count();
        folder = Path::new(&"../".repeat(depth)).join(folder);
    }
    let shown = folder.display().to_string();
    if !is_free(&folder) {
        let flag = if request.finished { " --finished" } else { "" };
        return Err(Failure::Failed(format!(
            "{shown} already exists, and your work is never overwritten. \
             Rename it, or choose another folder:\n\n    cargo start {chapter} {}{flag}",
            free_folder(chapter, repository)
        )));
    }
    let up =
        write(source, repository, &folder).map_err(failed(&format!("cannot write {shown}")))?;

    let quote = if shown.contains(' ') { "\"" } else { "" };
    let note = up.map_or_else(String::new, |up| {
        format!("\n\nWhere a page has `../../` in Cargo.toml, write `{up}` instead.")
    });
    Ok(format!(
        "{shown} is the crate as it stands at the {moment} of chapter {chapter}. \
         Build it, and continue from there:\n\n    cd {quote}{shown}{quote}\n    cargo build{note}"
    ))
}

/// Writes the crate of the end of `source`. Returns what [`relocate::relocate`] returns.
fn write(source: Chapter, repository: &Path, folder: &Path) -> io::Result<Option<String>> {
    let mut sources = Sources::read(&source.finished(repository)?)?;
    // Cargo keeps the versions that the book was tested with, and drops the unused entries.
    let lock = fs::read_to_string(repository.join("Cargo.lock"))?;
    sources.files.insert("Cargo.lock".into(), lock);
    sources
        .files
        .insert(".gitignore".into(), "/data\n/target\n".into());
    fs::create_dir_all(folder)?;
    let up = relocate::relocate(&mut sources, &folder.canonicalize()?, repository);
    sources.write(folder)?;
    Ok(up)
}

fn find_repository(here: &Path) -> Result<&Path, Failure> {
    here.ancestors()
        .find(|folder| folder.join("book.toml").is_file() && folder.join("chapters").is_dir())
        .ok_or_else(|| Failure::Failed("run this command in the book's repository".into()))
}

fn is_free(folder: &Path) -> bool {
    match fs::read_dir(folder) {
        Ok(mut entries) => entries.next().is_none(),
        Err(_) => !folder.exists(),
    }
}

fn free_folder(chapter: Chapter, repository: &Path) -> String {
    let first = format!("{}-{chapter}", chapter.crate_folder());
    let mut name = first.clone();
    let mut attempt = 1;
    while !is_free(&repository.join(&name)) {
        attempt += 1;
        name = format!("{first}-{attempt}");
    }
    name
}

fn failed(what: &str) -> impl Fn(io::Error) -> Failure {
    move |error| Failure::Failed(format!("{what}: {error}"))
}
