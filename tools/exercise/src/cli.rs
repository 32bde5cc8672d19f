//! The command line of `cargo exercise`, and that of `raft-grader`, which is a part of it.

use std::ffi::OsString;
use std::path::PathBuf;
use std::process::ExitCode;
use std::time::Duration;

use catalogue::{COURSE, FOLDER, Task};
use lexopt::{Arg, ValueExt as _};
use start::Chapter;

use crate::aid;
use crate::bank::{self, Milestone};
use crate::check::{self, Workspace};
use crate::course::{self, Language, Program, Tool};
use crate::failure::Failure;
use crate::grade::{self, GradeOptions};
use crate::lesson;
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
       cargo exercise hint STAGE COUNT  shows the first COUNT hints of a stage of the course
       cargo exercise solution TASK     shows a solution; asks first if yours is not done
       cargo exercise reset TASK        restores the starter; asks first and keeps a copy
       cargo exercise test NN [FOLDER]  runs the tests of chapter NN on your own crate: FOLDER,
                                        or the one in mine/ that you are in, or the one that the
                                        chapter uses; NN can also be a sitting, such as 10b;
                                        05-stories to 09-stories also run your stories
       cargo exercise test bank [FOLDER]
                                        judges your bank: FOLDER, or the one in mine/ that you
                                        are in, or mine/bank; bank.1 judges one milestone
       cargo exercise new LANGUAGE DIR  writes the course's starter for python or go into DIR

for teachers:
       cargo exercise grade DIR [TASK...]
                                        grades the submissions in DIR: a folder for each
                                        student, a download from Moodle, Canvas or Blackboard,
                                        or one submission; writes scores.csv, scores.json,
                                        junit.xml, a page for each student in feedback/ and, for
                                        one student, Gradescope's results.json
       cargo exercise grade DIR NN.program
                                        grades the students' own crates with those tests
       cargo exercise grade DIR bank    grades their banks; with other tasks, for one mark
       cargo exercise offline DIR       copies this repository to DIR, with everything that is
                                        needed to work without a network

for authors:
       cargo exercise verify [TASK...]  tests the tasks themselves: starters, solutions, stubs,
                                        and typical wrong answers

TASK is a chapter, such as 01, or one of its tasks by number or name: 01.2, 01.prediction.
The stages of the course \"Write Raft yourself\" are raft.1 to raft.6, and raft is the first
that is not done. Resetting a stage puts the solution to the stage before it into your file.
The milestones of the project \"Your own bank\" are bank.1 to bank.5, and each has hints.

options:
  --yes            answers yes to all questions
  --language NAME  hint, solution: a stage in python or go; solution then prints only code, and
                   does not ask [that of raft.py or raft.go in the current folder, or else Rust]
  --diff           test: only shows how your program differs from the book's
  --limit SECONDS  grade, test: how long a claim may compute or sleep; a chapter's program gets
                   9 times as much, and a whole stage of the course 60 times [10]
  --class-list FILE
                   grade: the class as Canvas, Moodle or Blackboard exports it; the marks are
                   written to upload.csv, or to upload.xls for Blackboard's FILE.xls
  --column NAME    grade: the assignment in that file, if it has several
  --groups FILE    grade: a CSV file with the members of a group in each row; they share a mark
  --weights LIST   grade: how much each task counts, as in raft.1=2,raft.2=3 [1 for each claim]
  --show-seeds     grade: the feedback pages name the seeds that were derived from --secret
  --single         grade: DIR is one submission, even if it looks like a class
  --out DIR        grade: where to write the scores [the class's folder; for one submission,
                   the current folder]
  --root DIR       the repository [the one that contains the current folder]
  --help           shows this help

options of check and watch for the course:
  --seed N         runs only this seed
  --scenario NAME  runs only this scenario
  --full           with --seed or --scenario: shows the whole run, even if it passes
  --seeds COUNT    runs this many seeds; from 2000 on, it compiles with optimisations; also for
                   grade [300]
  --secret TEXT    derives other seeds from TEXT; also for grade
  --file FILE      checks this engine instead of yours
  --run COMMAND    checks this program, in any language, such as \"python3 raft.py\"; also for
                   grade, which needs it only for other languages than Rust, Python and Go
  --trace          prints only the run, in the format of the book's diagrams

options of verify:
  --sample SEED    runs all stubs, but only a sample of the other checks; any text can be the SEED
  --since COMMIT   with --sample: also runs all checks of the tasks and stages whose files
                   differ from COMMIT; if there are many, it takes some and lists the rest

Exit code: 0 if everything that was checked is right, 1 if not, 2 if the command line is wrong.
For grade, 1 means that some work could not be graded, or belongs to no student.";

const STANDALONE_HELP: &str = "\
The grader of the course \"Write Raft yourself\", for engines in any language.

usage: raft-grader new LANGUAGE DIR            writes a starter for python or go into DIR
       raft-grader list                        lists the stages
       raft-grader check STAGE --run COMMAND   tests your engine, and explains a failure
       raft-grader watch STAGE --run COMMAND   does so whenever you save; Ctrl-C stops
       raft-grader hint STAGE [COUNT]          shows the first hint, or the first COUNT
       raft-grader solution STAGE              prints a raft.py or raft.go that solves the stages
                                               up to STAGE; it does not change your file
       raft-grader cluster --run COMMAND       runs your engine as three real processes;
                                               see raft-grader cluster --help
for teachers:
       raft-grader grade DIR [STAGE...]        grades a class, or one submission; writes
                                               scores.csv, scores.json, junit.xml, a page for
                                               each student in feedback/ and, for one student,
                                               Gradescope's results.json

STAGE is raft.1 to raft.6, or raft for all in turn. COMMAND is a shell command that starts the
engine, such as \"python3 raft.py\" or \"go run .\".

options of hint and solution:
  --language NAME  python or go [that of raft.py or raft.go in the current folder; without
                   either, the hints are for Rust]

options of check and watch:
  --seed N         runs only this seed
  --scenario NAME  runs only this scenario
  --full           with --seed or --scenario: shows the whole run, even if it passes
  --seeds COUNT    runs this many seeds; also for grade
  --secret TEXT    derives other seeds from TEXT; also for grade
  --trace          prints only the run, in the format of the book's diagrams

options of grade:
  --run COMMAND    starts the engines that it fits; Python, Go and a run.sh need none
  --limit SECONDS  a stage may compute or sleep 60 times this long [10]
  --class-list FILE
                   the class as Canvas, Moodle or Blackboard exports it; the marks are written to
                   upload.csv, or to upload.xls for Blackboard's FILE.xls
  --column NAME    the assignment in that file, if it has several
  --groups FILE    a CSV file with the members of a group in each row; they share a mark
  --weights LIST   how much each task counts, as in raft.1=2,raft.2=3 [1 for each claim]
  --show-seeds     the feedback pages name the seeds that were derived from --secret
  --single         DIR is one submission, even if it looks like a class
  --out DIR        where to write the scores [the class's folder; for one submission, the
                   current folder]

--help shows this help, and --version the version.

Exit code: 0 if everything that was checked is right, 1 if not, 2 if the command line is wrong.
For grade, 1 means that some work could not be graded, or belongs to no student.";

#[derive(Clone, Debug, PartialEq, Eq)]
enum Command {
    Version,
    New(String, PathBuf),
    FirstHints(String, usize),
    Help,
    List,
    Check(String),
    Watch(String),
    Hint(String),
    Solution(String),
    Reset(String),
    Verify(Vec<String>),
    Grade(PathBuf, Vec<String>),
    Test(Chapter, Option<PathBuf>),
    TestBank(Vec<Milestone>, Option<PathBuf>),
    HintBank(Milestone),
    GradeCrates(PathBuf, Chapter),
    Offline(PathBuf),
}

impl Command {
    /// Whether this asks for the hints or the solution of a stage.
    fn takes_language(&self) -> bool {
        matches!(self, Self::Hint(task) | Self::FirstHints(task, _) | Self::Solution(task)
            if task.starts_with(COURSE))
    }
}

#[derive(Clone, Debug, Default)]
struct Options {
    language: Option<&'static Language>,
    is_sure: bool,
    is_diff: bool,
    limit: Option<Duration>,
    grade: GradeOptions,
    root: Option<PathBuf>,
    course: course::Options,
    sample: sample::Options,
}

impl Options {
    fn chosen_language(&self) -> Result<Option<&'static Language>, Failure> {
        self.language
            .map_or_else(Language::of_current_folder, |it| Ok(Some(it)))
    }

    fn for_grading(&self, submissions: PathBuf) -> GradeOptions {
        GradeOptions {
            run: self.course.run.clone(),
            limit: self.limit.unwrap_or(GRADING_LIMIT),
            secret: self.course.secret.clone(),
            seeds: self.course.seeds,
            submissions,
            ..self.grade.clone()
        }
    }
}

/// The default time limit for a task when grading. The slowest solution takes a fraction of a
/// second on an idle machine.
const GRADING_LIMIT: Duration = Duration::from_secs(10);

/// After a chapter's number, this names the reader's program as a task to grade.
const PROGRAM: &str = ".program";

/// Runs `cargo exercise`. The help text explains the exit codes.
pub fn main() -> ExitCode {
    main_of(Tool::Cargo)
}

/// Runs the commands of `raft-grader`, which must be the current executable.
pub fn standalone() -> ExitCode {
    main_of(Tool::Standalone)
}

fn main_of(tool: Tool) -> ExitCode {
    let parsed = parse(tool, lexopt::Parser::from_env());
    match parsed.and_then(|(command, options)| run(tool, command, &options)) {
        Ok(()) => ExitCode::SUCCESS,
        Err(failure) => {
            if let Some(words) = failure.words() {
                eprintln!("{words}");
            }
            failure.exit_code()
        }
    }
}

fn run(tool: Tool, command: Command, options: &Options) -> Result<(), Failure> {
    process::stop_on_interrupt()?;
    let is_watching = matches!(command, Command::Watch(_));
    let result = match command {
        Command::Help => {
            say!(
                "{}",
                if tool == Tool::Cargo {
                    HELP
                } else {
                    STANDALONE_HELP
                }
            );
            Ok(())
        }
        Command::New(language, folder) => course::write_starter(tool, &language, &folder),
        Command::Grade(..) if tool == Tool::Cargo => run_for_rust(command, options),
        _ if tool == Tool::Standalone || options.course.run.is_some() => {
            run_for_program(tool, command, options)
        }
        Command::FirstHints(..) => run_for_program(tool, command, options),
        _ if command.takes_language() && options.chosen_language()?.is_some() => {
            run_for_program(tool, command, options)
        }
        _ => run_for_rust(command, options),
    };
    match result {
        // Ctrl-C is the normal way to stop `watch`.
        Err(Failure::Stopped) if is_watching => Ok(()),
        other => other,
    }
}

/// The commands for an engine in any language. They keep no record of progress.
fn run_for_program(tool: Tool, command: Command, options: &Options) -> Result<(), Failure> {
    let course = course::built_in_course();
    let chosen = |selector: &str| {
        let why = format!("`{selector}` is not a stage. The course has raft.1 to raft.6");
        catalogue::choose_stages(&course, selector).unwrap_or(Err(Failure::Usage(why)))
    };
    let program = || match (&options.course.run, tool) {
        (Some(run), Tool::Cargo) => {
            Program::in_repository(&find_root(options.root.as_deref(), FOLDER)?, run)
        }
        (Some(run), Tool::Standalone) => Program::standalone(run),
        (None, _) => Err(Failure::Usage(
            "say how to start the engine, for example: --run \"python3 raft.py\"".to_owned(),
        )),
    };
    let hints = |stage: &str, count| -> Result<(), Failure> {
        aid::first_hints(
            tool,
            one(&chosen(stage)?)?,
            count,
            options.chosen_language()?,
        );
        Ok(())
    };
    match command {
        Command::Version => say!("{tool} {}", env!("CARGO_PKG_VERSION")),
        Command::List => {
            for stage in &course {
                say!("{}", stage.heading());
            }
        }
        Command::Hint(stage) => hints(&stage, 1)?,
        Command::FirstHints(stage, count) => hints(&stage, count)?,
        Command::Solution(stage) => {
            aid::solution_in(options.chosen_language()?, one(&chosen(&stage)?)?)?;
        }
        Command::Check(selector) => {
            let stages = chosen(&selector)?;
            verdict(program()?.check(&course, &stages, &options.course)?)?;
        }
        Command::Watch(selector) => {
            let (stages, program) = (chosen(&selector)?, program()?);
            let check = || program.check(&course, &stages, &options.course);
            Workspace::watch(|| program.sources(), check)?;
        }
        Command::Grade(submissions, selectors) => {
            let named = selectors.iter().map(|selector| chosen(selector));
            let named = named.collect::<Result<Vec<_>, _>>()?.concat();
            let is_due =
                |it: &&Task| named.is_empty() || named.iter().any(|stage| stage.id() == it.id());
            let stages: Vec<_> = course.iter().filter(is_due).collect();
            let options = options.for_grading(submissions);
            verdict(grade::grade_engines(&course, &stages, &options)?)?;
        }
        _ => {
            let why = "only `cargo exercise`, in the book's repository, has this command";
            return Err(Failure::Usage(why.to_owned()));
        }
    }
    Ok(())
}

fn run_for_rust(command: Command, options: &Options) -> Result<(), Failure> {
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
        // `run` and `run_for_program` handle these.
        Command::Help | Command::New(..) | Command::Version | Command::FirstHints(..) => Ok(()),
        Command::List => workspace.list(),
        Command::Check(selector) => verdict(check(&chosen(&selector)?)?),
        Command::Watch(selector) => {
            let tasks = chosen(&selector)?;
            let files = tasks.iter().map(|task| root.join(task.file()));
            let files: Vec<_> = files.chain(options.course.file.clone()).collect();
            Workspace::watch(|| check::contents(&files), || check(&tasks))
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
        Command::Grade(submissions, mut selectors) => {
            let of_bank = selectors.extract_if(.., |it| it.starts_with(bank::NAME));
            let milestones = bank::choose(&of_bank.collect::<Vec<_>>()).map_err(Failure::Usage)?;
            let options = options.for_grading(submissions);
            let mut tasks = all_chosen(&selectors)?;
            if tasks.is_empty() && !milestones.is_empty() {
                return verdict(grade::banks::grade(&root, &milestones, &options)?);
            }
            if tasks.is_empty() && options.run.is_some() {
                tasks.extend(&workspace.course);
            }
            verdict(grade::grade(&workspace, &tasks, &milestones, &options)?)
        }
        Command::GradeCrates(submissions, chapter) => {
            let options = options.for_grading(submissions);
            verdict(grade::crates::grade(&root, chapter, &options)?)
        }
        Command::Test(chapter, folder) if options.is_diff => {
            lesson::diff(&root, chapter, folder.as_deref())
        }
        Command::Test(chapter, folder) => {
            let limit = options.limit.unwrap_or(GRADING_LIMIT);
            verdict(lesson::test(&root, chapter, folder.as_deref(), limit)?)
        }
        Command::TestBank(milestones, folder) => {
            verdict(bank::test(&root, &milestones, folder.as_deref())?)
        }
        Command::HintBank(milestone) => bank::hint(&workspace.progress, milestone),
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

fn parse(tool: Tool, parser: lexopt::Parser) -> Result<(Command, Options), Failure> {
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
            "--class-list, --column, --groups, --out, --show-seeds, --single and --weights work \
             only with grade, and --limit also with test"
                .into(),
        );
    }
    if options.grade.column.is_some() && options.grade.class_list.is_none() {
        return Err("--column needs --class-list".into());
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
        "grade" if words.is_empty() => Err("grade needs the folder with the submissions".into()),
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
