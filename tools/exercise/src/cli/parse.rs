//! Parses the arguments into a command and its options.

use std::ffi::OsString;
use std::path::PathBuf;
use std::time::Duration;

use catalogue::COURSE;
use lexopt::{Arg, ValueExt as _};

use super::{Command, Options};
use crate::course::{self, Language, Tool};
use crate::failure::Failure;
use crate::grade::GradeOptions;
use crate::{bank, lesson, sample};

/// After a chapter's number, this names the reader's program as a task to grade.
const PROGRAM: &str = ".program";

pub(super) fn parse(tool: Tool, parser: lexopt::Parser) -> Result<(Command, Options), Failure> {
    read(tool, parser).map_err(|error| Failure::Usage(error.to_string()))
}

fn read(tool: Tool, mut parser: lexopt::Parser) -> Result<(Command, Options), lexopt::Error> {
    let mut words: Vec<OsString> = Vec::new();
    let mut options = Options::default();
    while let Some(arg) = parser.next()? {
        match arg {
            Arg::Long("help") | Arg::Short('h') => return Ok((Command::Help, options)),
            Arg::Long("version") | Arg::Short('V') if tool == Tool::Standalone => {
                return Ok((Command::Version, options));
            }
            Arg::Long("root" | "file") if tool == Tool::Standalone => return Err(arg.unexpected()),
            Arg::Long("language") => {
                let language = Language::named(&parser.value()?.string()?);
                options.language = Some(language.ok_or("--language takes python or go")?);
            }
            Arg::Long("yes") | Arg::Short('y') => options.is_sure = true,
            Arg::Long("diff") => options.is_diff = true,
            Arg::Long("single") => options.grade.is_single = true,
            Arg::Long("limit") => {
                let seconds: u64 = parser.value()?.parse()?;
                if !(1..=3600).contains(&seconds) {
                    return Err("--limit takes a number of seconds from 1 to 3600".into());
                }
                options.limit = Some(Duration::from_secs(seconds));
            }
            Arg::Long("class-list") => options.grade.class_list = Some(parser.value()?.into()),
            Arg::Long("replace") => options.grade.replaces_marks = true,
            Arg::Long("add") if options.grade.added.is_some() => {
                return Err("give --add once, with one folder for all added work".into());
            }
            Arg::Long("add") => options.grade.added = Some(parser.value()?.into()),
            Arg::Long("column") => options.grade.column = Some(parser.value()?.string()?),
            Arg::Long("groups") => options.grade.groups = Some(parser.value()?.into()),
            Arg::Long("weights") => options.grade.weights.add(&parser.value()?.string()?)?,
            Arg::Long("show-seeds") => options.grade.shows_seeds = true,
            Arg::Long("out") => options.grade.out = Some(parser.value()?.into()),
            Arg::Long("root") => options.root = Some(parser.value()?.into()),
            Arg::Long("seed") => options.course.seed = Some(parser.value()?.parse()?),
            Arg::Long("scenario") => options.course.scenario = Some(parser.value()?.string()?),
            Arg::Long("seeds") => options.course.seeds = Some(parser.value()?.parse()?),
            Arg::Long("secret") => options.course.secret = Some(parser.value()?.string()?),
            Arg::Long("file") => options.course.file = Some(parser.value()?.into()),
            Arg::Long("run") => options.course.run = Some(parser.value()?.string()?),
            Arg::Long("full") => options.course.is_full = true,
            Arg::Long("trace") => options.course.is_trace = true,
            Arg::Long("sample") => options.sample.seed = Some(parser.value()?.string()?),
            Arg::Long("since") => options.sample.since = Some(parser.value()?.string()?),
            Arg::Value(word) => words.push(word),
            _ => return Err(arg.unexpected()),
        }
    }
    let words = words.into_iter().map(lexopt::ValueExt::string);
    let command =
        command(tool, words.collect::<Result<_, _>>()?).map_err(|error| {
            match &options.course.run {
                Some(run) if !run.contains(' ') => format!(
                    "{error}. If the command after --run has several words, put it in quotes"
                )
                .into(),
                _ => error,
            }
        })?;
    if options.language.is_some() && !command.takes_language() {
        return Err(
            "--language works only with hint or solution, and a stage such as raft.1".into(),
        );
    }
    check_options(&command, &options)?;
    Ok((command, options))
}

/// Fails if an option would have no effect on this command.
fn check_options(command: &Command, options: &Options) -> Result<(), lexopt::Error> {
    if options.is_sure && !matches!(command, Command::Solution(_) | Command::Reset(_)) {
        return Err("--yes works only with solution and reset".into());
    }
    if matches!(command, Command::TestBank(..)) && (options.is_diff || options.limit.is_some()) {
        return Err("--diff and --limit work with a chapter, but not with the bank".into());
    }
    let is_test = matches!(command, Command::Test(..));
    if options.is_diff && !is_test {
        return Err("--diff works only with test".into());
    }
    let is_for_grading =
        options.limit.is_some() && !is_test || options.grade != GradeOptions::default();
    if is_for_grading && !matches!(command, Command::Grade(..) | Command::GradeCrates(..)) {
        return Err(
            "--add, --class-list, --column, --groups, --out, --replace, --show-seeds, --single and \
             --weights work only with grade, and --limit also with test"
                .into(),
        );
    }
    if options.grade.column.is_some() && options.grade.class_list.is_none() {
        return Err("--column needs --class-list".into());
    }
    if options.grade.replaces_marks && options.grade.class_list.is_none() {
        return Err("--replace needs --class-list".into());
    }
    if options.grade.class_list.is_some()
        && matches!(command, Command::Grade(_, it) if it.is_empty())
    {
        return Err("with --class-list, name the tasks that are due, such as 01 or raft.1".into());
    }
    if options.sample != sample::Options::default() && !matches!(command, Command::Verify(_)) {
        return Err("--sample and --since work only with verify".into());
    }
    if options.sample.since.is_some() && options.sample.seed.is_none() {
        return Err("--since needs --sample".into());
    }
    let mut unused = options.course.clone();
    unused.validate()?;
    match &command {
        Command::Check(task) | Command::Watch(task) if task.starts_with(COURSE) => {
            unused = course::Options::default();
        }
        Command::Grade(..) => (unused.secret, unused.seeds, unused.run) = (None, None, None),
        _ => {}
    }
    if unused != course::Options::default() {
        return Err(
            "the options for the course work only with check or watch, and a stage such as raft.1"
                .into(),
        );
    }
    Ok(())
}

fn command(tool: Tool, mut words: Vec<String>) -> Result<Command, lexopt::Error> {
    if words.is_empty() {
        return Ok(if tool == Tool::Cargo {
            Command::List
        } else {
            Command::Help
        });
    }
    let example = if tool == Tool::Cargo {
        "01.1"
    } else {
        "raft.1"
    };
    let name = words.remove(0);
    let with_one = |command: fn(String) -> Command, words: Vec<String>| match &words[..] {
        [one] => Ok(command(one.clone())),
        [] => Err(format!("{name} needs a task, for example: {tool} {name} {example}").into()),
        [_, more, ..] => Err(format!("{name} takes one task; unexpected argument `{more}`").into()),
    };
    let is_for_bank = words.first().is_some_and(|it| it.starts_with(bank::NAME));
    match name.as_str() {
        "test" | "check" | "watch" | "hint" | "solution" | "reset" if is_for_bank => {
            Ok(bank_command(&name, &words)?)
        }
        "list" if words.is_empty() => Ok(Command::List),
        "list" => Err("list takes no arguments".into()),
        "check" => with_one(Command::Check, words),
        "watch" => with_one(Command::Watch, words),
        "new" => match &words[..] {
            [language, folder] => Ok(Command::New(language.clone(), folder.into())),
            _ => {
                Err(format!("new takes a language and a folder: {tool} new python my-raft").into())
            }
        },
        "hint" if words.len() == 2 && words[0].starts_with(COURSE) => {
            let count = words[1]
                .parse()
                .map_err(|_| "hint takes a stage and a number of hints")?;
            Ok(Command::FirstHints(words.remove(0), count))
        }
        "hint" => with_one(Command::Hint, words),
        "solution" => with_one(Command::Solution, words),
        "reset" => with_one(Command::Reset, words),
        "test" if matches!(words.len(), 1 | 2) => Ok(Command::Test(
            lesson::chapter(&words[0])?,
            words.get(1).map(PathBuf::from),
        )),
        "test" => Err("test takes a chapter and at most one folder: cargo exercise test 05".into()),
        "verify" => Ok(Command::Verify(words)),
        "offline" => match &words[..] {
            [folder] => Ok(Command::Offline(folder.into())),
            _ => Err("offline takes one folder, which it creates".into()),
        },
        "grade" if words.is_empty() => {
            Err("grade needs the download or the folder with the submissions".into())
        }
        "grade" if words[1..].iter().any(|it| it.ends_with(PROGRAM)) => match &words[..] {
            [folder, task] => {
                let chapter = lesson::chapter(task.trim_end_matches(PROGRAM))?;
                Ok(Command::GradeCrates(folder.into(), chapter))
            }
            _ => Err("grade a program without other tasks, and give each run its own --out".into()),
        },
        "grade" => Ok(Command::Grade(words.remove(0).into(), words)),
        _ => Err(format!("unknown command `{name}`").into()),
    }
}

/// The command `name`, whose first argument is the bank or one of its milestones.
fn bank_command(name: &str, words: &[String]) -> Result<Command, String> {
    let (task, rest) = words.split_at(1);
    let milestones = bank::choose(task)?;
    match (name, &milestones[..], rest) {
        ("test" | "check", _, [] | [_]) => Ok(Command::TestBank(
            milestones,
            rest.first().map(PathBuf::from),
        )),
        ("hint", [milestone], []) => Ok(Command::HintBank(*milestone)),
        ("hint", ..) => Err("name one milestone, as in: cargo exercise hint bank.1".into()),
        ("solution", ..) => Err(format!("the bank is a whole crate. {}", bank::SOLUTION)),
        ("reset", ..) => {
            Err("to begin again, move mine/bank away, and run `cargo start bank`".into())
        }
        _ => Err("to judge your bank, run: cargo exercise test bank[.N] [FOLDER]".into()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn parsed(line: &str) -> Result<(Command, Options), String> {
        let words = line.split_whitespace();
        parse(Tool::Cargo, lexopt::Parser::from_args(words)).map_err(|failure| failure.to_string())
    }

    #[test]
    fn each_command_is_understood() {
        for (line, expected) in [
            ("", Command::List),
            ("list", Command::List),
            ("check 01", Command::Check("01".to_owned())),
            ("watch 1.2", Command::Watch("1.2".to_owned())),
            ("hint 01", Command::Hint("01".to_owned())),
            ("solution 01.1 --yes", Command::Solution("01.1".to_owned())),
            ("reset 01.1", Command::Reset("01.1".to_owned())),
            ("verify", Command::Verify(Vec::new())),
            (
                "verify 01 02",
                Command::Verify(vec!["01".to_owned(), "02".to_owned()]),
            ),
            (
                "grade class 01 --limit 5",
                Command::Grade("class".into(), vec!["01".to_owned()]),
            ),
            ("offline class", Command::Offline("class".into())),
            ("check --help", Command::Help),
        ] {
            assert_eq!(parsed(line).unwrap().0, expected, "{line}");
        }
    }

    #[test]
    fn errors_name_the_problem() {
        for (line, reason) in [
            ("check", "cargo exercise check 01.1"),
            ("check 01 02", "unexpected argument `02`"),
            ("chek 01", "unknown command `chek`"),
            ("check 01 --yes", "--yes works only"),
            ("list 01", "no arguments"),
            ("grade", "needs the download"),
            ("offline", "takes one folder"),
            ("grade class --limit 0", "from 1 to 3600"),
            ("check 01 --limit 5", "only with grade"),
            ("check 01 --seed 5", "a stage such as raft.1"),
            ("grade class --seed 5", "only with check or watch"),
            ("check raft.1 --full", "needs --seed or --scenario"),
            ("check raft.1 --seed 5 --seeds 9", "only one of"),
            ("check raft.1 --seeds 0", "from 1 to"),
            ("check 01 --sample a", "only with verify"),
            ("verify --since HEAD", "needs --sample"),
            ("check raft.1 --run python3 raft.py", "put it in quotes"),
            (
                "check raft.1 --run a --file b",
                "only one of --run and --file",
            ),
            ("check 01 --run a", "a stage such as raft.1"),
            ("hint 01 --language go", "a stage such as raft.1"),
            ("hint raft.1 --language c", "python or go"),
            ("new python", "a language and a folder"),
            ("test", "takes a chapter"),
            ("test 11e", "cargo finale"),
            ("test bank.6", "bank.1 to bank.5"),
            ("test bank --diff", "not with the bank"),
            ("hint bank", "hint bank.1"),
            ("solution bank", "cargo start bank --finished"),
            ("test 17", "01 to 16"),
            ("check 01 --diff", "only with test"),
            ("grade class 05 05.program", "without other tasks"),
            ("check 01 --groups a", "only with grade"),
            ("grade class --weights 01.1=1,5", "but has `5`"),
            ("grade class --weights 01.1=NaN", "from 0 to 1000"),
            ("grade class --weights 01.1=1,01.1=2", "twice"),
            ("--fast", "--fast"),
        ] {
            let error = parsed(line).unwrap_err();
            assert!(error.contains(reason), "{line}: {error}");
            assert!(error.contains("--help"), "{error}");
        }
    }
}
