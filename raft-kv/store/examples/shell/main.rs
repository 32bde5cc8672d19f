//! Runs commands on a store in a file, without Raft.
//!
//! The exit code is 0 if everything worked, 1 if the store or a command failed, and 2 for an invalid
//! command line. In an interactive session, failed commands do not affect the exit code.

mod shell;
#[cfg(test)]
mod tests;

use std::io::{self, BufRead, IsTerminal, Write};
use std::path::{Path, PathBuf};
use std::process::ExitCode;

use clap::Parser;
use raft_kv_store::Store;

use crate::shell::{HELP, Shell};

/// A key-value store that remembers its history. Reads commands from standard input.
///
/// Only one program can open a file at a time. Do not open the file of a raft-kv member: a change
/// would bypass its log.
#[derive(Debug, Parser)]
#[command(name = "shell", after_help = HELP)]
struct Cli {
    /// The database file. Created if it does not exist
    file: PathBuf,
}

fn main() -> ExitCode {
    let file = Cli::parse().file;
    let is_terminal = io::stdin().is_terminal();
    let prompt = if is_terminal { "> " } else { "" };
    match serve(
        &file,
        prompt,
        io::stdin().lock(),
        io::stdout(),
        io::stderr(),
    ) {
        Ok(all_worked) if all_worked || is_terminal => ExitCode::SUCCESS,
        Ok(_) => ExitCode::FAILURE,
        // The reader has closed the pipe.
        Err(error) if error.kind() == io::ErrorKind::BrokenPipe => ExitCode::SUCCESS,
        Err(error) => {
            // If standard error is closed, only the exit code reports the error.
            let _ = writeln!(io::stderr(), "error: {error}");
            ExitCode::FAILURE
        }
    }
}

/// Runs the commands in `input` on the store in `file`. Returns whether all of them worked.
fn serve(
    file: &Path,
    prompt: &str,
    mut input: impl BufRead,
    mut out: impl Write,
    mut errors: impl Write,
) -> io::Result<bool> {
    let mut shell = Shell::new(Store::open_file(file)?);
    let mut all_worked = true;
    let mut line = Vec::new();
    loop {
        write!(out, "{prompt}")?;
        out.flush()?;
        line.clear();
        if input.read_until(b'\n', &mut line)? == 0 {
            return Ok(all_worked);
        }
        let reply = match std::str::from_utf8(&line) {
            Ok(line) if line.trim() == "quit" => return Ok(all_worked),
            Ok(line) => shell.run(line)?,
            Err(_) => Err("the line is not UTF-8 text".to_owned()),
        };
        match reply {
            Ok(answer) => write!(out, "{answer}")?,
            Err(refused) => {
                all_worked = false;
                writeln!(errors, "error: {refused}")?;
            }
        }
    }
}
