//! Passes each command to the module that carries it out.

use catalogue::{FOLDER, Task};

use super::help::{HELP, STANDALONE_HELP};
use super::{Command, GRADING_LIMIT, Options};
use crate::check::{self, Workspace};
use crate::course::{self, Program, Tool};
use crate::failure::Failure;
use crate::root::find_root;
use crate::sample::Scope;
use crate::{aid, bank, grade, lesson, offline, process, say, verify};

pub(super) fn run(tool: Tool, command: Command, options: &Options) -> Result<(), Failure> {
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
