//! `cargo problems` prints problems and their keys as JSON lines.

use std::error::Error;
use std::io::{self, BufRead, IsTerminal, Read, Write};
use std::process::ExitCode;

use playground::problems::{Problem, Quiz, VERSION};
use serde_json::{Value, json};
use unicode_normalization::UnicodeNormalization;

const USAGE: &str = "\
Prints problems and their keys, one JSON object on each line.

Usage: cargo problems COUNT           the first COUNT practice problems
       cargo problems --sheets COUNT  a quiz, whose phrase is the first line of standard input";

fn main() -> ExitCode {
    let arguments: Vec<_> = std::env::args_os().skip(1).collect();
    let arguments: Vec<_> = arguments
        .iter()
        .map(|it| it.to_str().unwrap_or(""))
        .collect();
    let result = match (&arguments[..], arguments.last().map(|it| it.parse())) {
        (["-h" | "--help"], _) => writeln!(io::stdout(), "{USAGE}").map_err(Into::into),
        ([_], Some(Ok(count))) => {
            (1..=count).try_for_each(|it| print(&Problem::numbered(it)?, it, &[]))
        }
        (["--sheets", _], Some(Ok(count))) => print_quiz(count),
        _ => {
            eprintln!("error: expected a whole number as COUNT\n\n{USAGE}");
            return ExitCode::from(2);
        }
    };
    let is_closed = |it: &io::Error| it.kind() == io::ErrorKind::BrokenPipe;
    match result {
        Err(error) if !error.downcast_ref().is_some_and(is_closed) => {
            eprintln!("error: {error}");
            ExitCode::FAILURE
        }
        _ => ExitCode::SUCCESS,
    }
}

/// As an argument, the phrase would end up in the shell's history.
fn print_quiz(count: u32) -> Result<(), Box<dyn Error>> {
    if io::stdin().is_terminal() {
        eprint!("Phrase: ");
    }
    let mut phrase = String::new();
    io::stdin().lock().take(1 << 16).read_line(&mut phrase)?;
    let quiz = Quiz::new(&phrase.nfkc().collect::<String>(), count as usize)?;
    for (sheet, variant) in quiz.sheets.iter().zip(1..) {
        let place = [("set", json!(quiz.set)), ("variant", json!(variant))];
        for (problem, number) in sheet.iter().zip(1..) {
            print(problem, number, &place)?;
        }
    }
    Ok(())
}

fn print(problem: &Problem, number: u32, place: &[(&str, Value)]) -> Result<(), Box<dyn Error>> {
    let mut line = json!(problem);
    (line["version"], line["number"]) = (json!(VERSION), json!(number));
    for (name, value) in place {
        line[name] = value.clone();
    }
    Ok(writeln!(io::stdout(), "{line}")?)
}
