//! The command line of `cargo exercise`.

use std::ffi::OsString;
use std::path::PathBuf;
use std::process::ExitCode;
use std::time::Duration;

use lexopt::{Arg, ValueExt as _};

use crate::aid;
use crate::catalogue::{self, COURSE, FOLDER, Task};
use crate::check::Workspace;
use crate::course;
use crate::failure::Failure;
use crate::grade::{self, GradeOptions};
use crate::offline;
use crate::process;
use crate::root::find_root;
use crate::sample::{self, Scope};
use crate::say;
use crate::verify;

const HELP: &str = "\
Checks your answers to the book's exercises, gives hints and keeps track of your progress.

usage: cargo exercise [list]            lists all tasks with your progress
       cargo exercise check TASK        tests your answers and says what to do next
       cargo exercise watch TASK        tests them again whenever you save; Ctrl-C stops
       cargo exercise hint TASK         gives the next hint each time you run it
       cargo exercise solution TASK     shows a solution; asks first if yours is not done
       cargo exercise reset TASK        restores the starter; asks first and keeps a copy

for teachers:
       cargo exercise grade DIR [TASK...]
                                        grades the submissions in DIR: a folder for each
                                        student, or a download from Moodle, Canvas or
                                        Blackboard; writes scores.json and junit.xml
       cargo exercise offline DIR       copies this repository to DIR, with everything that is
                                        needed to work without a network

for authors:
       cargo exercise verify [TASK...]  tests the tasks themselves: starters, solutions, and
                                        typical wrong answers

TASK is a chapter, such as 01, or one of its tasks by number or name: 01.2, 01.prediction.
The stages of the course \"Write Raft yourself\" are raft.1 to raft.6, and raft is the first
that is not done. Resetting a stage puts the solution to the stage before it into your file.

options:
  --yes            answers yes to all questions
  --limit SECONDS  grade: time limit for each task; a stage of the course gets 12 times as
                   much [10]
  --out DIR        grade: where to write the scores [the folder with the submissions]
  --root DIR       the repository [the one that contains the current folder]
  --help           shows this help

options of check and watch for the course:
  --seed N         runs only this seed
  --scenario NAME  runs only this scenario
  --full           with --seed or --scenario: shows the whole run, even if it passes
  --seeds COUNT    runs this many seeds; from 2000 on, it compiles with optimisations [300]
  --secret TEXT    derives other seeds from TEXT; also for grade
  --file FILE      checks this engine instead of yours
  --trace          prints only the run, in the format of the book's diagrams

options of verify:
  --sample SEED    runs only a sample of each kind of check; any text can be the SEED
  --since COMMIT   with --sample: also runs all checks of the tasks and stages whose files
                   differ from COMMIT; if there are many, it takes some and lists the rest

Exit code: 0 if everything that was checked is right, 1 if not, 2 if the command line is wrong.";

#[derive(Clone, Debug, PartialEq, Eq)]
enum Command {
    Help,
    List,
    Check(String),
    Watch(String),
    Hint(String),
    Solution(String),
    Reset(String),
    Verify(Vec<String>),
    Grade(PathBuf, Vec<String>),
    Offline(PathBuf),
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
struct Options {
    is_sure: bool,
    limit: Option<Duration>,
    out: Option<PathBuf>,
    root: Option<PathBuf>,
    course: course::Options,
    sample: sample::Options,
}

/// The default time limit for a task when grading. The slowest solution takes a fraction of a
/// second on an idle machine.
const GRADING_LIMIT: Duration = Duration::from_secs(10);

/// Runs the command line. The help text explains the exit codes.
pub fn main() -> ExitCode {
    match parse(lexopt::Parser::from_env()).and_then(|(command, options)| run(command, &options)) {
        Ok(()) => ExitCode::SUCCESS,
        Err(failure) => {
            if let Some(words) = failure.words() {
                eprintln!("{words}");
            }
            failure.exit_code()
        }
    }
}

fn run(command: Command, options: &Options) -> Result<(), Failure> {
    if command == Command::Help {
        say!("{HELP}");
        return Ok(());
    }
    process::stop_on_interrupt()?;
    let root = find_root(options.root.as_deref(), FOLDER)?;
    let workspace = Workspace::open(&root)?;
    let chosen = |selector: &str| {
        let stages = catalogue::choose_stages(&workspace.course, selector);
        stages.unwrap_or_else(|| catalogue::choose(&workspace.chapters, selector))
    };
    let check = |tasks: &[&Task]| {
        if tasks.iter().any(|task| task.is_stage()) {
            course::check(&workspace, tasks, &options.course)
        } else {
            workspace.check(tasks)
        }
    };
    let all_chosen = |selectors: &[String]| -> Result<Vec<&Task>, Failure> {
        let tasks = selectors.iter().map(|selector| chosen(selector));
        Ok(tasks.collect::<Result<Vec<_>, _>>()?.concat())
    };
    match command {
        Command::Help => Ok(()),
        Command::List => workspace.list(),
        Command::Check(selector) => verdict(check(&chosen(&selector)?)?),
        Command::Watch(selector) => {
            let tasks = chosen(&selector)?;
            let files = tasks.iter().map(|task| root.join(task.file()));
            let files: Vec<_> = files.chain(options.course.file.clone()).collect();
            match Workspace::watch(&files, || check(&tasks)) {
                // Ctrl-C is the normal way to stop `watch`.
                Err(Failure::Stopped) => Ok(()),
                other => other,
            }
        }
        Command::Hint(selector) => aid::hint(&workspace, &chosen(&selector)?),
        Command::Solution(selector) => {
            aid::solution(&workspace, one(&chosen(&selector)?)?, options.is_sure)
        }
        Command::Reset(selector) => {
            aid::reset(&workspace, one(&chosen(&selector)?)?, options.is_sure)
        }
        Command::Verify(selectors) => {
            let mut tasks = all_chosen(&selectors)?;
            if selectors.is_empty() {
                tasks.extend(workspace.chapters.iter().flat_map(|chapter| &chapter.tasks));
                tasks.extend(&workspace.course);
            }
            let scope = Scope::new(&root, &tasks, &options.sample)?;
            let holds = verify_all(&workspace, &tasks, &scope);
            if let (Scope::Sample(sample), Ok(false) | Err(Failure::Failed(_))) = (&scope, &holds) {
                say!("\nTo repeat this run: {}", sample.command(&selectors));
            }
            verdict(holds?)
        }
        Command::Grade(submissions, selectors) => {
            let grade_options = GradeOptions {
                out: options.out.clone().unwrap_or_else(|| submissions.clone()),
                limit: options.limit.unwrap_or(GRADING_LIMIT),
                secret: options.course.secret.clone(),
                submissions,
            };
            verdict(grade::grade(
                &workspace,
                &all_chosen(&selectors)?,
                &grade_options,
            )?)
        }
        Command::Offline(folder) => offline::offline(&workspace, &folder),
    }
}

/// Tests tasks and stages. Returns whether there are no problems.
fn verify_all(workspace: &Workspace, tasks: &[&Task], scope: &Scope) -> Result<bool, Failure> {
    let (stages, tasks): (Vec<_>, Vec<_>) = tasks.iter().partition(|it| it.is_stage());
    let tasks_hold = tasks.is_empty() || verify::verify(workspace, &tasks, scope)?;
    let stages_hold = stages.is_empty() || course::verify(workspace, &stages, scope)?;
    Ok(tasks_hold && stages_hold)
}

fn verdict(holds: bool) -> Result<(), Failure> {
    if holds {
        Ok(())
    } else {
        Err(Failure::Reported)
    }
}

/// The task, if the command line names exactly one.
fn one<'a>(tasks: &[&'a Task]) -> Result<&'a Task, Failure> {
    match tasks {
        [task] => Ok(task),
        many => {
            let ids: Vec<_> = many.iter().map(|task| task.id()).collect();
            Err(Failure::Usage(format!("name one task: {}", ids.join(", "))))
        }
    }
}

fn parse(parser: lexopt::Parser) -> Result<(Command, Options), Failure> {
    read(parser).map_err(|error| Failure::Usage(error.to_string()))
}

fn read(mut parser: lexopt::Parser) -> Result<(Command, Options), lexopt::Error> {
    let mut words: Vec<OsString> = Vec::new();
    let mut options = Options::default();
    while let Some(arg) = parser.next()? {
        match arg {
            Arg::Long("help") | Arg::Short('h') => return Ok((Command::Help, options)),
            Arg::Long("yes") | Arg::Short('y') => options.is_sure = true,
            Arg::Long("limit") => {
                let seconds: u64 = parser.value()?.parse()?;
                if !(1..=3600).contains(&seconds) {
                    return Err("--limit takes a number of seconds from 1 to 3600".into());
                }
                options.limit = Some(Duration::from_secs(seconds));
            }
            Arg::Long("out") => options.out = Some(parser.value()?.into()),
            Arg::Long("root") => options.root = Some(parser.value()?.into()),
            Arg::Long("seed") => options.course.seed = Some(parser.value()?.parse()?),
            Arg::Long("scenario") => options.course.scenario = Some(parser.value()?.string()?),
            Arg::Long("seeds") => options.course.seeds = Some(parser.value()?.parse()?),
            Arg::Long("secret") => options.course.secret = Some(parser.value()?.string()?),
            Arg::Long("file") => options.course.file = Some(parser.value()?.into()),
            Arg::Long("full") => options.course.is_full = true,
            Arg::Long("trace") => options.course.is_trace = true,
            Arg::Long("sample") => options.sample.seed = Some(parser.value()?.string()?),
            Arg::Long("since") => options.sample.since = Some(parser.value()?.string()?),
            Arg::Value(word) => words.push(word),
            _ => return Err(arg.unexpected()),
        }
    }
    let words = words.into_iter().map(lexopt::ValueExt::string);
    let command = command(words.collect::<Result<_, _>>()?)?;
    if options.is_sure && !matches!(command, Command::Solution(_) | Command::Reset(_)) {
        return Err("--yes works only with solution and reset".into());
    }
    let is_for_grading = options.limit.is_some() || options.out.is_some();
    if is_for_grading && !matches!(command, Command::Grade(..)) {
        return Err("--limit and --out work only with grade".into());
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
        Command::Grade(..) => unused.secret = None,
        _ => {}
    }
    if unused != course::Options::default() {
        return Err(
            "the options for the course work only with check or watch, and a stage such as raft.1"
                .into(),
        );
    }
    Ok((command, options))
}

fn command(mut words: Vec<String>) -> Result<Command, lexopt::Error> {
    if words.is_empty() {
        return Ok(Command::List);
    }
    let name = words.remove(0);
    let with_one = |command: fn(String) -> Command, words: Vec<String>| match &words[..] {
        [one] => Ok(command(one.clone())),
        [] => Err(format!("{name} needs a task, for example: cargo exercise {name} 01.1").into()),
        [_, more, ..] => Err(format!("{name} takes one task; unexpected argument `{more}`").into()),
    };
    match name.as_str() {
        "list" if words.is_empty() => Ok(Command::List),
        "list" => Err("list takes no arguments".into()),
        "check" => with_one(Command::Check, words),
        "watch" => with_one(Command::Watch, words),
        "hint" => with_one(Command::Hint, words),
        "solution" => with_one(Command::Solution, words),
        "reset" => with_one(Command::Reset, words),
        "verify" => Ok(Command::Verify(words)),
        "offline" => match &words[..] {
            [folder] => Ok(Command::Offline(folder.into())),
            _ => Err("offline takes one folder, which it creates".into()),
        },
        "grade" if words.is_empty() => Err("grade needs the folder with the submissions".into()),
        "grade" => Ok(Command::Grade(words.remove(0).into(), words)),
        _ => Err(format!("unknown command `{name}`").into()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn parsed(line: &str) -> Result<(Command, Options), String> {
        let words = line.split_whitespace();
        parse(lexopt::Parser::from_args(words)).map_err(|failure| failure.to_string())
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
            ("grade", "needs the folder"),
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
            ("--fast", "--fast"),
        ] {
            let error = parsed(line).unwrap_err();
            assert!(error.contains(reason), "{line}: {error}");
            assert!(error.contains("--help"), "{error}");
        }
    }
}
