//! `cargo start`: writes the reader's crate as it stands at the start of a chapter.

mod relocate;

use std::env;
use std::fs;
use std::io::{self, Write};
use std::path::{Component, Path, PathBuf};
use std::process::ExitCode;

use start::{Chapter, MINE, Page, Replay, Sources, bank};

/// The folders that students hand in, and one for our bank that they do not.
const HANDED_IN: [&str; 2] = [MINE, "exercises"];
const SOLUTION_FOLDER: &str = "target/bank-solution";

const USAGE: &str = "Usage: cargo start CHAPTER [FOLDER] [--finished]";

const HELP: &str = "\
Arguments:
  CHAPTER     The number of a chapter, from 01 to 19, or one of its pages, such as 18b,
              or `bank` for the project after chapter 11
  FOLDER      A new or empty folder [default: the one in mine/ that the chapter uses]
              A path that begins with mine/ always starts in the repository's folder

Options:
  --finished  Write the crate as it stands at the end of the chapter
  -h, --help  Print this help

Examples:
  cargo start 05                          begin the book at chapter 05
  cargo start 05 mine/theirs --finished   get a crate to compare with your own
  cargo start bank                        copy your finished mine/small, or ours, to mine/bank
  cargo start bank --finished             write our bank to target/bank-solution

The exit code is 1 if the crate cannot be written, and 2 if the arguments are wrong.";

enum Failure {
    Usage(String),
    Failed(String),
}

impl From<io::Error> for Failure {
    fn from(error: io::Error) -> Self {
        Self::Failed(error.to_string())
    }
}

struct Request {
    /// A chapter or a page, as in `05` or `18b`, or else `bank`.
    name: String,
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
    let mut name = number.to_string_lossy().to_lowercase();
    if name.bytes().take_while(u8::is_ascii_digit).count() == 1 {
        name.insert(0, '0');
    }
    Ok(Some(Request {
        name,
        folder,
        finished,
    }))
}

/// Returns the positions of the first and the last page that `name` stands for.
fn select(pages: &[Page], name: &str) -> Result<(usize, usize), Failure> {
    let whole = name.parse().ok().and_then(Chapter::new);
    let is_meant = |page: &Page| page.name == name || Some(page.chapter) == whole;
    let found = (pages.iter().position(is_meant)).zip(pages.iter().rposition(is_meant));
    found.ok_or_else(|| {
        let names: Vec<&str> = pages.iter().map(|page| page.name.as_str()).collect();
        Failure::Usage(match name {
            "17" => "chapter 17 has no crate for you to write: it runs raft-kv".into(),
            _ => format!(
                "`{name}` is not a chapter, `bank` or one of these pages: {}",
                names.join(" ")
            ),
        })
    })
}

/// Returns what to tell the reader.
fn run(request: &Request) -> Result<String, Failure> {
    let here = env::current_dir().and_then(fs::canonicalize);
    let here = here.map_err(failed("cannot find the current folder"))?;
    let repository = start::find_repository(&here)?;
    if request.name == "bank" {
        return start_bank(request, &here, repository);
    }
    let (pages, name) = (Page::all(repository)?, &request.name);
    let (first, last) = select(&pages, name)?;
    let chapter = pages[first].chapter;
    let before = &pages[..if request.finished { last + 1 } else { first }];
    let mut replay = Replay::new(repository);
    before.iter().try_for_each(|page| replay.follow(page))?;

    let usual = match chapter.continues() {
        // A page may work in a copy of its chapter's crate, as 13b does.
        _ if request.finished && first == last => replay.folder(),
        _ if before.last().is_some_and(|it| it.chapter == chapter) => chapter.crate_folder(),
        Some(previous) => previous.crate_folder(),
        None => {
            return Ok(format!(
                "Chapter {name} begins a new crate, so there is nothing to write yet. \
                 In the repository's folder, run:\n\n    cargo new {}\n\n\
                 To get the crate as it stands at the end of the chapter, run:\n\n    \
                 cargo start {name} --finished",
                chapter.crate_folder()
            ));
        }
    };
    let sources = replay.sources(usual)?;
    let folder = destination(request, usual, &here, repository);
    let spare = format!("{}-{name}", chapter.crate_folder());
    require_free(&folder, request, &free_folder(&spare, repository))?;
    let next = deliver(sources, repository, &folder)?;
    let moment = if request.finished { "end" } else { "start" };
    Ok(format!(
        "{} is the crate as it stands at the {moment} of chapter {name}. \
         Build it, and continue from there:\n\n{next}",
        folder.display()
    ))
}

fn start_bank(request: &Request, here: &Path, repository: &Path) -> Result<String, Failure> {
    let usual = if request.finished {
        SOLUTION_FOLDER
    } else {
        bank::FOLDER
    };
    let folder = destination(request, usual, here, repository);
    let shown = folder.display();
    let is_in =
        |name: &&str| resolve(here, &folder).starts_with(resolve(repository, name.as_ref()));
    if request.finished
        && let Some(name) = HANDED_IN.into_iter().find(is_in)
    {
        return Err(Failure::Failed(format!(
            "in {name}/, our solution could be handed in as your work. \
             To write it to {SOLUTION_FOLDER}, run:\n\n    cargo start bank --finished"
        )));
    }
    let spare = way_up(here, repository) + &free_folder(usual, repository);
    require_free(&folder, request, &spare)?;
    let (sources, about) = if request.finished {
        let about = format!("our solution, which {} explains.", bank::SOLUTION_PAGE);
        (bank::solution(repository)?, about)
    } else {
        let (sources, origin) = bank::starter(repository)?;
        let parser = "The new src/order.rs says at its top how to connect it.";
        (sources, format!("{origin}\n\n{parser}"))
    };
    let next = deliver(sources, repository, &folder)?;
    Ok(format!("{shown} is {about} Build the crate:\n\n{next}"))
}

/// Returns the folder to write, as seen from `here`. `usual` is relative to the repository.
fn destination(request: &Request, usual: &str, here: &Path, repository: &Path) -> PathBuf {
    let root = PathBuf::from(way_up(here, repository));
    match &request.folder {
        // The pages' commands must not create `mine/small/mine/fresh`.
        Some(folder) if folder.starts_with(MINE) => root.join(folder),
        Some(folder) => folder.clone(),
        None => root.join(usual),
    }
}

fn way_up(here: &Path, repository: &Path) -> String {
    "../".repeat(here.components().count() - repository.components().count())
}

/// Makes `path` canonical, although it may not exist yet.
fn resolve(base: &Path, path: &Path) -> PathBuf {
    let mut resolved = base.to_owned();
    for part in path.components() {
        if part == Component::ParentDir {
            resolved.pop();
        } else {
            resolved.push(part);
        }
        resolved = resolved.canonicalize().unwrap_or(resolved);
    }
    resolved
}

fn require_free(folder: &Path, request: &Request, spare: &str) -> Result<(), Failure> {
    if is_free(folder) {
        return Ok(());
    }
    let (shown, name) = (folder.display(), &request.name);
    let flag = if request.finished { " --finished" } else { "" };
    Err(Failure::Failed(format!(
        "{shown} already exists, and your work is never overwritten. \
         Rename it, or choose another folder:\n\n    cargo start {name} {spare}{flag}"
    )))
}

/// Writes the crate, and returns the instructions for building it.
fn deliver(sources: Sources, repository: &Path, folder: &Path) -> Result<String, Failure> {
    let shown = folder.display().to_string();
    let up =
        write(sources, repository, folder).map_err(failed(&format!("cannot write {shown}")))?;
    let quote = if shown.contains(' ') { "\"" } else { "" };
    let note = up.map_or_else(String::new, |up| {
        format!("\n\nWhere a page has `../../` in Cargo.toml, write `{up}` instead.")
    });
    Ok(format!(
        "    cd {quote}{shown}{quote}\n    cargo build{note}"
    ))
}

/// Writes the crate. Returns what [`relocate::relocate`] returns.
fn write(mut sources: Sources, repository: &Path, folder: &Path) -> io::Result<Option<String>> {
    // Cargo keeps the versions that the book was tested with, and drops the unused entries.
    let lock = fs::read_to_string(repository.join("Cargo.lock"))?;
    sources.files.entry("Cargo.lock".into()).or_insert(lock);
    sources
        .files
        .insert(".gitignore".into(), "/data\n/target\n".into());
    fs::create_dir_all(folder)?;
    let up = relocate::relocate(&mut sources, &folder.canonicalize()?, repository);
    sources.write(folder)?;
    Ok(up)
}

fn is_free(folder: &Path) -> bool {
    match fs::read_dir(folder) {
        Ok(mut entries) => entries.next().is_none(),
        Err(_) => !folder.exists(),
    }
}

fn free_folder(first: &str, repository: &Path) -> String {
    let mut name = first.to_owned();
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
