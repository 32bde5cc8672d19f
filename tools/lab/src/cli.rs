//! The command line of `cargo lab`.

use std::path::{Path, PathBuf};
use std::process::ExitCode;
use std::time::Duration;

use lexopt::Arg;
use toolkit::failure::Failure;
use toolkit::root::find_root;
use toolkit::{process, say};

use crate::catalogue::{self, FOLDER};
use crate::check::{self, Mode};
use crate::search::{Hunt, Seeds};
use crate::{show, wasm};

const HELP: &str = "\
Puts bugs into a copy of the engine and shows the failures that the simulator finds.

usage: cargo lab                   lists the labs
       cargo lab NN                shows a lab: a rule, a change that breaks it, and the
                                   shortest failure
       cargo lab try FOLDER        tries a change of your own: FOLDER is a copy of raft-kernel/
                                   in which you have changed something
       cargo lab try FILE          tries the change in a diff, as written by `git diff` or
                                   `diff -u`, which may also change raft-node/; `-` reads it
                                   from standard input
       cargo lab undo FILE         reverts the change in a diff in your files
       cargo lab check [NN...]     for authors: checks that the simulator finds each bug, and
                                   finds nothing on the same seeds without it
       cargo lab record [NN...]    for authors: writes the failures that the labs' pages show
       cargo lab module [NN...]    for authors: compiles the labs' changed engines for the book's
                                   playground, before `cargo book build`

options of `try` (`cargo sim --help` says more about the first three):
  --seeds A..B     searches these seeds [1..20000]
  --lean WORDS     uses the same settings for all clusters, as in 'nodes=3 changes=0';
                   has no effect on changes to raft-node/
  --property NAME  looks for violations of this property only

  --out DIR        the folder for the files of `module` [target/playground]
  --minutes N      limits the time for compiling, and again for searching [10]
  --root DIR       the repository [the one that contains the current folder]
  --help           shows this help

All results are in target/labs. Only `undo` and `record` change your files.
Exit code: 0 if the command did its work, whether or not it found a failure; 1 if it could
not; 2 if the command line is wrong.";

/// The default seeds for a reader's change.
const DEFAULT_SEEDS: Seeds = Seeds {
    first: 1,
    last: 20_000,
};
/// The default time limit, which applies separately to compiling and to searching.
const DEFAULT_MINUTES: f64 = 10.0;
/// The highest value of `--minutes`: a week.
const MAX_MINUTES: f64 = 7.0 * 24.0 * 60.0;

#[derive(Clone, Debug, PartialEq, Eq)]
enum Command {
    Help,
    List,
    Lab(String, Duration),
    Try(PathBuf, Hunt, Duration),
    Undo(PathBuf),
    Check(Vec<String>),
    Record(Vec<String>),
    Module(Vec<String>, Option<PathBuf>),
}

/// Runs the command line. Exit code 0: done; 1: failed; 2: the command line is wrong; 130: stopped
/// by Ctrl-C.
pub fn main() -> ExitCode {
    let asked = parse(lexopt::Parser::from_env());
    match asked.and_then(|(command, root)| run(command, root.as_deref())) {
        Ok(()) => ExitCode::SUCCESS,
        Err(failure) => {
            if let Some(words) = failure.words() {
                eprintln!("{words}");
            }
            failure.exit_code()
        }
    }
}

fn run(command: Command, root: Option<&Path>) -> Result<(), Failure> {
    if command == Command::Help {
        say!("{HELP}");
        return Ok(());
    }
    process::stop_on_interrupt()?;
    let root = find_root(root, FOLDER)?;
    let labs = catalogue::all(&root)?;
    let choose = |names: &[String]| {
        let chosen = names.iter().map(|name| catalogue::choose(&labs, name));
        let mut chosen = chosen.collect::<Result<Vec<_>, _>>()?;
        if names.is_empty() {
            chosen.extend(&labs);
        }
        Ok::<_, Failure>(chosen)
    };
    let check_or_record = |names: &[String], mode| {
        if check::labs(&root, &choose(names)?, mode)? {
            Ok(())
        } else {
            Err(Failure::Reported)
        }
    };
    match command {
        Command::Help => Ok(()),
        Command::List => {
            show::list(&labs);
            Ok(())
        }
        Command::Lab(name, limit) => show::lab(&root, catalogue::choose(&labs, &name)?, limit),
        Command::Try(given, hunt, limit) => show::change(&root, &given, &hunt, limit),
        Command::Undo(file) => show::undo(&root, &file),
        Command::Check(names) => check_or_record(&names, Mode::Check),
        Command::Record(names) => check_or_record(&names, Mode::Record),
        Command::Module(names, out) => {
            let mut chosen = choose(&names)?;
            if names.is_empty() {
                chosen.retain(|lab| lab.link(&root).is_some());
            }
            wasm::modules(&root, &chosen, out.as_deref())
        }
    }
}

fn parse(parser: lexopt::Parser) -> Result<(Command, Option<PathBuf>), Failure> {
    read(parser).map_err(|error| Failure::Usage(error.to_string()))
}

fn read(mut parser: lexopt::Parser) -> Result<(Command, Option<PathBuf>), lexopt::Error> {
    use lexopt::ValueExt as _;
    let mut words = Vec::new();
    let (mut root, mut out) = (None, None);
    let (mut seeds, mut lean, mut property, mut minutes) = (None, None, None, None);
    while let Some(arg) = parser.next()? {
        match arg {
            Arg::Long("help") | Arg::Short('h') => return Ok((Command::Help, root)),
            Arg::Long("root") => root = Some(parser.value()?.into()),
            Arg::Long("out") => out = Some(parser.value()?.into()),
            Arg::Long("seeds") => seeds = Some(parser.value()?.parse()?),
            Arg::Long("lean") => lean = Some(parser.value()?.string()?),
            Arg::Long("property") => property = Some(parser.value()?.string()?),
            Arg::Long("minutes") => minutes = Some(parser.value()?.parse_with(parse_minutes)?),
            Arg::Value(word) => words.push(word.string()?),
            _ => return Err(arg.unexpected()),
        }
    }
    let searches = seeds.is_some() || lean.is_some() || property.is_some();
    let hunt = Hunt {
        seeds: seeds.unwrap_or(DEFAULT_SEEDS),
        lean: lean.unwrap_or_default(),
        property,
    };
    let limit = Duration::from_secs_f64(60.0 * minutes.unwrap_or(DEFAULT_MINUTES));
    let command = match command(words, hunt, limit)? {
        Command::Module(names, _) => Command::Module(names, out),
        _ if out.is_some() => return Err("--out is an option of `cargo lab module`".into()),
        other => other,
    };
    if searches && !matches!(command, Command::Try(..)) {
        return Err("--seeds, --lean and --property are options of `cargo lab try`".into());
    }
    if minutes.is_some() && !matches!(command, Command::Try(..) | Command::Lab(..)) {
        return Err("--minutes is an option of `cargo lab NN` and `cargo lab try`".into());
    }
    Ok((command, root))
}

fn parse_minutes(text: &str) -> Result<f64, String> {
    let is_time = |it: &f64| *it > 0.0 && *it <= MAX_MINUTES;
    let minutes = text.parse().ok().filter(is_time);
    minutes.ok_or_else(|| {
        format!("--minutes takes a number above 0 and at most {MAX_MINUTES}, not {text}")
    })
}

fn command(mut words: Vec<String>, hunt: Hunt, limit: Duration) -> Result<Command, lexopt::Error> {
    if words.is_empty() {
        return Ok(Command::List);
    }
    let name = words.remove(0);
    match name.as_str() {
        "list" if words.is_empty() => Ok(Command::List),
        "check" => Ok(Command::Check(words)),
        "record" => Ok(Command::Record(words)),
        "module" => Ok(Command::Module(words, None)),
        "try" => match &words[..] {
            [given] => Ok(Command::Try(given.into(), hunt, limit)),
            _ => Err("`try` takes one folder or diff file, as in `cargo lab try my.diff`".into()),
        },
        "undo" => match &words[..] {
            [file] => Ok(Command::Undo(file.into())),
            _ => Err("`undo` takes one file with a diff, as in `cargo lab undo my.diff`".into()),
        },
        _ if name.starts_with(|it: char| it.is_ascii_digit()) => match words.first() {
            None => Ok(Command::Lab(name, limit)),
            Some(more) => Err(format!("name only one lab; unexpected argument `{more}`").into()),
        },
        _ => Err(format!("there is no command `{name}`").into()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn parsed(words: &[&str]) -> Result<Command, String> {
        let parsed = parse(lexopt::Parser::from_args(words));
        parsed.map(|it| it.0).map_err(|failure| failure.to_string())
    }

    #[test]
    fn each_command_is_understood() {
        let usual = Hunt {
            seeds: DEFAULT_SEEDS,
            lean: String::new(),
            property: None,
        };
        let leaning = Hunt {
            seeds: Seeds { first: 1, last: 9 },
            lean: "nodes=3 changes=0".to_owned(),
            property: Some("log-matching".to_owned()),
        };
        let ten = Duration::from_mins(10);
        let two = vec!["1".to_owned(), "02".to_owned()];
        let options = "--seeds=1..9 --property log-matching --lean".split(' ');
        let words: Vec<_> = ["try", "my.diff"]
            .into_iter()
            .chain(options)
            .chain(["nodes=3 changes=0"])
            .collect();
        for (words, expected) in [
            (&[][..], Command::List),
            (&["list"], Command::List),
            (&["01"], Command::Lab("01".to_owned(), ten)),
            (
                &["try", "my.diff"],
                Command::Try("my.diff".into(), usual.clone(), ten),
            ),
            (&words, Command::Try("my.diff".into(), leaning, ten)),
            (
                &["try", "-", "--minutes", "20"],
                Command::Try("-".into(), usual, 2 * ten),
            ),
            (&["undo", "my.diff"], Command::Undo("my.diff".into())),
            (&["check"], Command::Check(Vec::new())),
            (&["record", "1", "02"], Command::Record(two)),
            (
                &["module", "1", "--out", "here"],
                Command::Module(vec!["1".to_owned()], Some("here".into())),
            ),
            (&["check", "--help"], Command::Help),
        ] {
            assert_eq!(parsed(words).unwrap(), expected, "{words:?}");
        }
    }

    #[test]
    fn errors_name_the_wrong_argument() {
        for (words, reason) in [
            (&["try"][..], "cargo lab try my.diff"),
            (&["undo"], "cargo lab undo my.diff"),
            (&["01", "02"], "unexpected argument `02`"),
            (&["chek"], "no command `chek`"),
            (&["01", "--seeds", "1..2"], "options of `cargo lab try`"),
            (&["try", "my.diff", "--seeds", "7"], "as in 1..1000"),
            (&["try", "my.diff", "--seeds", "7..1"], "as in 1..1000"),
            (&["check", "--minutes", "2"], "option of `cargo lab NN`"),
            (&["try", "my.diff", "--minutes", "0"], "above 0"),
            (&["check", "--out", "here"], "option of `cargo lab module`"),
            (&["--fast"], "--fast"),
        ] {
            let error = parsed(words).unwrap_err();
            assert!(error.contains(reason), "{words:?}: {error}");
            assert!(error.contains("--help"), "{error}");
        }
    }
}
