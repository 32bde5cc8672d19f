//! `cargo book`: builds, serves and checks the book.
//!
//! mdBook renders the pages. This tool makes sure that they are correct: every Rust listing comes
//! from a file that the workspace compiles or is typed in by `cargo book follow`, every output was
//! printed by the program, and every link within the book works.

mod api;
mod backend;
mod check;
mod cli;
mod day;
mod finding;
#[cfg(unix)]
mod follow;
mod output;
mod page;
mod playground;
mod preprocess;
mod publish;
// Only `follow` reads the notation back.
#[cfg_attr(not(unix), allow(dead_code))]
mod reader;
mod search;
mod serve;
mod site;
mod summary;
mod warnings;
mod workspace;

use std::process::ExitCode;
use std::rc::Rc;

use anyhow::Result;
use clap::Parser;
use toolkit::process;

use cli::{Cli, Command};
use site::{Audience, Site};
use workspace::Workspace;

fn main() -> ExitCode {
    // If the arguments are invalid, the program exits here with code 2.
    match run(Cli::parse()) {
        _ if process::was_interrupted() => ExitCode::from(130),
        Ok(true) => ExitCode::SUCCESS,
        Ok(false) => ExitCode::FAILURE,
        Err(error) => {
            eprintln!("error: {error:#}");
            ExitCode::FAILURE
        }
    }
}

/// Returns `false` if the book has problems. They have already been reported.
fn run(cli: Cli) -> Result<bool> {
    let given = cli.root.clone();
    let api = cli.api();
    let command = cli.into_command();
    #[cfg(unix)]
    if let Command::Shell { startup_file } = &command {
        return Ok(follow::become_shell(startup_file)?);
    }
    let root = workspace::find_root(given.as_deref())?;
    let workspace = Rc::new(Workspace::load(&root)?);
    match command {
        Command::Serve(options) => serve::run(&workspace, &options, api).map(|()| true),
        Command::Build => site::build(&workspace, Audience::Published, api).map(report),
        Command::Backend => backend::build(&workspace).map(report),
        Command::Check(options) => {
            process::exit_on_interrupt()?;
            check::run(&workspace, &options, api)
        }
        Command::Update(options) => {
            process::exit_on_interrupt()?;
            output::update(&workspace, &options)
        }
        #[cfg(unix)]
        Command::Follow(options) => follow::run(&workspace, &options),
        #[cfg(unix)]
        Command::Shell { .. } => unreachable!("it needs no workspace, and was handled above"),
        #[cfg(not(unix))]
        Command::Follow(_) => anyhow::bail!("`cargo book follow` needs Linux, macOS or WSL"),
    }
}

/// Prints a build's problems and its location. Returns `false` if it has problems.
fn report(site: Site) -> bool {
    let problems = finding::report(site.findings);
    if site.written {
        println!(
            "The book is in {}; its first page is {}.",
            site.folder.display(),
            site.folder.join("index.html").display()
        );
    }
    problems == 0
}
