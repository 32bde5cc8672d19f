//! Tests the tasks themselves, as CI does.
//!
//! Every task must meet these conditions:
//!
//! - The starter's first line begins with the task's kind.
//! - The starter compiles, and the test of each claim reaches a `todo!`.
//! - The solution passes, also with the import from `super` that the starter may ask for.
//! - It has stubs. Each passes exactly the claims that it lists, and fails at least one.
//! - The edit of each wrong answer applies to the solution.
//! - Each wrong answer compiles, fails the claim that it is meant to fail, and passes all earlier
//!   claims. The failure message explains the misconception.
//! - The first wrong answer still fails in the same way when the types that it defines are changed
//!   so that `==` always returns true. This shows that a student cannot pass by redefining
//!   equality.
//! - The grader recognizes the starter and the solution without knowing their chapter.
//! - The chapter's pages name the task and contain the section that students should read first.
//! - There is one test for each claim, and the grader can call it.
//!
//! One cargo invocation compiles all starters, the next compiles all solutions, the third compiles
//! the first wrong answer to each task, and so on. The answers are compiled in batches because
//! starting cargo costs more than running a test.
//!
//! A sample compiles only some of the answers. The stubs, and the checks that compile nothing, always
//! cover all tasks.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;
use std::time::Instant;

use catalogue::{Kind, Level, Task, Wrong};

use crate::bench::Bench;
use crate::check::Workspace;
use crate::claims::{self, Outcome};
use crate::compile::Compiled;
use crate::edit;
use crate::failure::Failure;
use crate::grade::{self, witness};
use crate::sample::{self, Scope};
use crate::say;
use crate::stubs::{self, Stub};
use crate::text;

/// The minimum number of hints for a task.
pub(crate) const MIN_HINTS: usize = 3;
/// Every chapter has a task of each level.
const LEVELS: [Level; 3] = [Level::Easy, Level::Moderate, Level::Hard];

/// Descriptions of the problems that were found.
type Findings = Vec<String>;

/// What replaces the student's file.
#[derive(Clone, Copy, Debug)]
enum Answer<'a> {
    Starter,
    Solution,
    /// The solution, adapted to the reader's own crate.
    Moved,
    Stub(&'a Stub),
    Wrong(&'a Wrong),
    /// A wrong answer whose types compare equal to everything.
    Cheat(&'a Wrong),
}

impl Answer<'_> {
    /// Distinguishes the answer from the task's other answers of the same kind.
    fn name(&self) -> &str {
        match self {
            Answer::Starter | Answer::Solution | Answer::Moved | Answer::Stub(_) => "",
            Answer::Wrong(wrong) | Answer::Cheat(wrong) => &wrong.name,
        }
    }

    /// Where an author finds the answer.
    fn source(self, task: &Task) -> String {
        let file = match self {
            Answer::Starter => task.starter(),
            Answer::Solution => task.solution(),
            Answer::Moved => return format!("{} with `super`", task.solution().display()),
            Answer::Stub(stub) => {
                return format!("{:?} in {}", stub.bodies, stubs::file(task).display());
            }
            Answer::Wrong(wrong) | Answer::Cheat(wrong) if wrong.replace.is_some() => {
                let file = task.task_folder().join("task.toml");
                return format!("\"{}\" in {}", wrong.name, file.display());
            }
            Answer::Wrong(wrong) | Answer::Cheat(wrong) => task.wrong(wrong),
        };
        file.display().to_string()
    }

    fn text(self, root: &Path, task: &Task) -> Result<String, Failure> {
        let read = |file| Ok(text::read(&root.join(file))?);
        match self {
            Answer::Starter => read(task.starter()),
            Answer::Solution => read(task.solution()),
            Answer::Moved => Ok(read(task.solution())?.replace(&program_module(task), "super")),
            Answer::Stub(stub) => stub.fill_in(&read(task.starter())?).ok_or_else(|| {
                Failure::Failed(format!(
                    "{} needs one body for each todo!",
                    self.source(task)
                ))
            }),
            Answer::Wrong(wrong) => match &wrong.replace {
                Some(edit) => edit::apply(&read(task.solution())?, edit)
                    .map_err(|why| Failure::Failed(format!("{} {why}", self.source(task)))),
                None => read(task.wrong(wrong)),
            },
            Answer::Cheat(wrong) => {
                Ok(equal_to_everything(&Answer::Wrong(wrong).text(root, task)?))
            }
        }
    }
}

/// The code of a wrong answer.
pub(crate) fn wrong_answer(root: &Path, task: &Task, wrong: &Wrong) -> Result<String, Failure> {
    Answer::Wrong(wrong).text(root, task)
}

/// The path by which a task imports its chapter's program.
fn program_module(task: &Task) -> String {
    task.package.replacen("ex", "ch", 1).replace('-', "_") + "::small"
}

/// Answers, each with its task.
type Answers<'a> = Vec<(&'a Task, Answer<'a>)>;

/// Replaces the derived `==` of an answer's types with one that always returns true. Generic types
/// and types that derive an ordering stay as they are.
fn equal_to_everything(answer: &str) -> String {
    let (mut text, mut says_yes) = (Vec::new(), Vec::new());
    let mut lines = answer.lines().peekable();
    while let Some(line) = lines.next() {
        let honest = line.strip_suffix(", PartialEq, Eq)]");
        match (honest, lines.peek().and_then(|next| type_name(next))) {
            (Some(rest), Some(name)) => {
                text.push(format!("{rest})]"));
                says_yes.push(format!(
                    "impl PartialEq for {name} {{ fn eq(&self, _: &Self) -> bool {{ true }} }}\n\
                     impl Eq for {name} {{}}"
                ));
            }
            _ => text.push(line.to_owned()),
        }
    }
    text.append(&mut says_yes);
    text.join("\n") + "\n"
}

/// The name of the type whose definition starts in this line, if it is public and not generic.
fn type_name(line: &str) -> Option<&str> {
    let rest = line.strip_prefix("pub struct ");
    let rest = rest.or_else(|| line.strip_prefix("pub enum "))?;
    let end = rest.find(|letter: char| !letter.is_alphanumeric())?;
    (!rest[end..].starts_with('<')).then_some(&rest[..end])
}

/// Tests these tasks. Returns whether there are no problems.
pub(crate) fn verify(
    workspace: &Workspace,
    tasks: &[&Task],
    scope: &Scope,
) -> Result<bool, Failure> {
    let began = Instant::now();
    let mut findings = Findings::new();
    for task in tasks {
        read_through(&workspace.root, task, &mut findings)?;
    }
    findings.extend(grade::unrecognized(workspace, tasks)?);
    for chapter in &workspace.chapters {
        for level in LEVELS {
            if !chapter.tasks.iter().any(|task| task.about.level == level) {
                findings.push(format!(
                    "chapter {:02}: no task has the level {level}",
                    chapter.number
                ));
            }
        }
    }
    let (wrong, cheats) = wrong_answers(&workspace.root, tasks, &mut findings)?;
    let choose = |count, answers| scope.choose(count, answers, Answer::name);
    let starters = choose(sample::TASKS, all(tasks, Answer::Starter));
    let solutions = choose(sample::TASKS, all(tasks, Answer::Solution));
    let wrong = choose(sample::WRONG_ANSWERS, wrong);
    let cheats = choose(sample::CHEATS, cheats);

    let mut moved = Answers::new();
    for &(task, _) in &solutions.checks {
        if Answer::Starter
            .text(&workspace.root, task)?
            .contains("`super`")
        {
            moved.push((task, Answer::Moved));
        }
    }
    let stubs = tasks.iter().map(|task| stubs::read(&workspace.root, task));
    let stubs = stubs.collect::<Result<Vec<_>, _>>()?;
    let stubs = stub_answers(tasks, &stubs, &mut findings);

    let mut bench = Bench::open_shared(&workspace.root, tasks)?;
    for task in tasks {
        // A claim without a test gets a clearer message than the compiler's.
        let tests = text::read(&workspace.root.join(task.tests()))?;
        if task.about.claims.iter().all(|it| tests.contains(&it.test)) {
            bench.add_to_tests(task, &witness::witness_code(task));
        }
    }
    let mut prove = |title: &str, answers: &[(&Task, Answer<'_>)]| {
        prove(title, workspace, &bench, answers, &mut findings)
    };
    prove("starters", &starters.checks)?;
    prove("solutions", &solutions.checks)?;
    if !moved.is_empty() {
        prove("solutions with `super`", &moved)?;
    }
    for (round, answers) in (1..).zip(rounds(&stubs)) {
        prove(&format!("stubs, round {round}"), &answers)?;
    }
    for (round, answers) in (1..).zip(rounds(&wrong.checks)) {
        prove(&format!("wrong answers, round {round}"), &answers)?;
    }
    if !cheats.checks.is_empty() {
        prove("wrong answers that are equal to everything", &cheats.checks)?;
    }
    say!("");
    // A problem in a test file is found again with every batch of answers. Report each problem only
    // once.
    let mut said = BTreeSet::new();
    findings.retain(|finding| said.insert(finding.clone()));
    for finding in &findings {
        say!("{finding}\n");
    }
    let seconds = began.elapsed().as_secs();
    let checked = match scope {
        Scope::Everything => format!("Tasks checked: {}", tasks.len()),
        Scope::Sample(_) => format!(
            "Sample of the tasks: {} starters, {} solutions, {} wrong answers, {} that are equal \
             to everything",
            starters.share(),
            solutions.share(),
            wrong.share(),
            cheats.share()
        ),
    };
    match findings.len() {
        0 => say!("{checked}. No problems ({seconds} s)."),
        many => say!("{checked}. Problems: {many} ({seconds} s)."),
    }
    Ok(findings.is_empty())
}

fn all<'a>(tasks: &[&'a Task], answer: Answer<'a>) -> Answers<'a> {
    tasks.iter().map(|task| (*task, answer)).collect()
}

/// Pairs the stubs with their tasks, and reports a task that has none.
fn stub_answers<'a>(
    tasks: &[&'a Task],
    stubs: &'a [Vec<Stub>],
    findings: &mut Findings,
) -> Answers<'a> {
    let mut answers = Answers::new();
    for (&task, stubs) in tasks.iter().zip(stubs) {
        if stubs.is_empty() {
            findings.push(format!(
                "{}: {} needs a stub",
                task.id(),
                stubs::file(task).display()
            ));
        }
        answers.extend(stubs.iter().map(|stub| (task, Answer::Stub(stub))));
    }
    answers
}

/// Returns the wrong answers and the cheats. Reports and omits an answer whose edit does not apply
/// or whose file is missing.
fn wrong_answers<'a>(
    root: &Path,
    tasks: &[&'a Task],
    findings: &mut Findings,
) -> Result<(Answers<'a>, Answers<'a>), Failure> {
    let (mut answers, mut cheats) = (Answers::new(), Answers::new());
    for &task in tasks {
        for (index, wrong) in task.about.wrong.iter().enumerate() {
            match Answer::Wrong(wrong).text(root, task) {
                Ok(text) => {
                    answers.push((task, Answer::Wrong(wrong)));
                    if index == 0 && equal_to_everything(&text).trim_end() != text.trim_end() {
                        cheats.push((task, Answer::Cheat(wrong)));
                    }
                }
                Err(Failure::Failed(why)) => findings.push(format!("{}: {why}", task.id())),
                Err(other) => return Err(other),
            }
        }
    }
    Ok((answers, cheats))
}

/// Splits answers into batches that have at most one answer to each task.
fn rounds<'a>(answers: &[(&'a Task, Answer<'a>)]) -> Vec<Answers<'a>> {
    let (mut rounds, mut next_round) = (Vec::new(), BTreeMap::new());
    for &(task, answer) in answers {
        let round = next_round.entry(task.key()).or_insert(0);
        if *round == rounds.len() {
            rounds.push(Answers::new());
        }
        rounds[*round].push((task, answer));
        *round += 1;
    }
    rounds
}

/// The checks that run no code.
fn read_through(root: &Path, task: &Task, findings: &mut Findings) -> Result<(), Failure> {
    let mut find = |what: String| findings.push(format!("{}: {what}", task.id()));
    let about = &task.about;
    let starter = text::read(&root.join(task.starter()))?;
    if starter != text::read(&root.join(task.file()))? {
        find(format!(
            "{} differs from {}. In the repository they must be the same",
            task.file().display(),
            task.starter().display()
        ));
    }
    if !starter.starts_with("//!") || !starter.contains("todo!(\"") {
        find("the starter needs a doc comment with the task, and a todo! with a message".into());
    }
    if !starter
        .to_lowercase()
        .starts_with(&format!("//! {}:", about.kind))
    {
        find(format!(
            "its kind is \"{}\", but the starter's first line says otherwise",
            about.kind
        ));
    }
    if text::read(&root.join(task.solution()))?.contains("todo!") {
        find("the solution contains a todo!".into());
    }
    if about.hints.len() < MIN_HINTS {
        find(format!("it has fewer than {MIN_HINTS} hints"));
    }
    if about.kind != Kind::Predict && about.wrong.is_empty() {
        find("a coding task needs a wrong answer".into());
    }
    for wrong in &about.wrong {
        if !about.claims.iter().any(|claim| claim.test == wrong.fails) {
            find(format!(
                "{} names an unknown claim: {}",
                wrong.name, wrong.fails
            ));
        }
        if wrong.replace.is_some() && root.join(task.wrong(wrong)).exists() {
            find(format!(
                "{} has both `replace` and the file {}. Keep one of them",
                wrong.name,
                task.wrong(wrong).display()
            ));
        }
        if wrong.misconception.trim().is_empty() || wrong.answer.trim().is_empty() {
            find(format!(
                "{} needs a misconception and an answer",
                wrong.name
            ));
        }
    }
    let command = format!("cargo exercise check {}", task.id());
    let mut pages = catalogue::pages(root)?.into_iter();
    let is_offered = pages.any(|page| page.chapter == task.chapter && page.text.contains(&command));
    let page = task.page.display();
    if task.section(&text::read(&root.join(&task.page))?).is_none() {
        find(format!("{page} has no section #{}", about.section));
    }
    if !is_offered {
        find(format!("{page} lacks the command: {command}"));
    }
    Ok(())
}

/// Compiles one answer to each of these tasks and tests its claims.
fn prove(
    title: &str,
    workspace: &Workspace,
    bench: &Bench,
    answers: &[(&Task, Answer<'_>)],
    findings: &mut Findings,
) -> Result<(), Failure> {
    let began = Instant::now();
    let mut texts = Vec::new();
    for (task, answer) in answers {
        texts.push((*task, answer.text(&workspace.root, task)?));
    }
    let compiled = bench.compile(&texts)?;
    let compiling = began.elapsed();
    let began = Instant::now();
    report_diagnostics(answers, &compiled, findings);
    for (task, answer) in answers {
        let Some(program) = compiled.program(task) else {
            findings.push(format!(
                "{}: {} does not compile",
                task.id(),
                answer.source(task)
            ));
            continue;
        };
        prove_one(task, *answer, program, findings)?;
    }
    say!(
        "{title} ({}): compiled in {:.1} s, tested in {:.1} s",
        answers.len(),
        compiling.as_secs_f32(),
        began.elapsed().as_secs_f32()
    );
    Ok(())
}

/// Reports compiler warnings and errors as problems, because students would see them too.
fn report_diagnostics(
    answers: &[(&Task, Answer<'_>)],
    compiled: &Compiled,
    findings: &mut Findings,
) {
    for diagnostic in &compiled.diagnostics {
        let is_hit = |task: &Task| {
            diagnostic
                .files
                .iter()
                .any(|file| file.ends_with(task.file()))
        };
        let hit = answers.iter().find(|(task, _)| is_hit(task));
        let of = match hit {
            // A stub leaves the starter's helpers unused.
            Some((_, Answer::Stub(_))) if !diagnostic.is_error => continue,
            Some((task, answer)) => answer.source(task),
            None => "the exercises".to_owned(),
        };
        findings.push(format!(
            "the compiler reports for {of}:\n{}",
            diagnostic.rendered.trim_end()
        ));
    }
}

/// Tests every claim, as grading does, and returns what is wrong with the stub.
fn check_stub(task: &Task, stub: &Stub, program: &Path) -> Result<Option<String>, Failure> {
    let mut passes = Vec::new();
    for claim in &task.about.claims {
        if claims::try_one(claim, program)? == Outcome::Holds {
            passes.push(&claim.test);
        }
    }
    if passes.len() == task.about.claims.len() {
        return Ok(Some("it passes every claim".to_owned()));
    }
    let is_listed =
        passes.len() == stub.passes.len() && passes.iter().all(|it| stub.passes.contains(it));
    Ok((!is_listed).then(|| format!("it should say: passes = {passes:?}")))
}

fn prove_one(
    task: &Task,
    answer: Answer<'_>,
    program: &Path,
    findings: &mut Findings,
) -> Result<(), Failure> {
    let mut of = answer.source(task);
    if matches!(answer, Answer::Cheat(_)) {
        of += ", with types that are equal to everything";
    }
    let mut find = |what: String| findings.push(format!("{}: {of}: {what}", task.id()));
    if matches!(answer, Answer::Starter) {
        let mut tests = claims::tests(program)?;
        let mut said: Vec<_> = task
            .about
            .claims
            .iter()
            .map(|claim| claim.test.clone())
            .collect();
        tests.retain(|test| test != witness::WITNESS);
        tests.sort();
        said.sort();
        if tests != said {
            find(format!(
                "the tests are {tests:?}, but the claims are {said:?}"
            ));
        }
    }
    if let Answer::Stub(stub) = answer {
        check_stub(task, stub, program)?.into_iter().for_each(find);
        return Ok(());
    }
    let mut relevant = &task.about.claims[..];
    if let Answer::Wrong(wrong) | Answer::Cheat(wrong) = answer
        && let Some(last) = relevant.iter().position(|claim| claim.test == wrong.fails)
    {
        // A wrong answer may pass or fail the later claims.
        relevant = &relevant[..=last];
    }
    let tried = claims::try_each(relevant, program)?;
    if let Answer::Wrong(wrong) | Answer::Cheat(wrong) = answer
        && let Some((first, _)) = tried.iter().find(|(_, it)| *it != Outcome::Holds)
        && first.test != wrong.fails
    {
        find(format!(
            "{} fails before {}, but students see only the first message",
            first.test, wrong.fails
        ));
    }
    for (claim, outcome) in tried {
        let test = &claim.test;
        match answer {
            Answer::Starter => {
                if !matches!(&outcome, Outcome::Open(words) if !words.is_empty()) {
                    find(format!(
                        "{test} should reach a todo! with a message, but the outcome is {outcome:?}"
                    ));
                }
            }
            Answer::Solution | Answer::Moved => {
                if outcome != Outcome::Holds {
                    find(format!(
                        "{test} should hold, but the outcome is {outcome:?}"
                    ));
                }
            }
            Answer::Wrong(wrong) | Answer::Cheat(wrong) if *test == wrong.fails => {
                if !matches!(&outcome, Outcome::Fails { why, .. } if why.contains(&wrong.answer)) {
                    find(format!(
                        "{test} should fail with {:?}, but the outcome is {outcome:?}",
                        wrong.answer
                    ));
                }
            }
            Answer::Wrong(_) | Answer::Cheat(_) | Answer::Stub(_) => {}
        }
    }
    Ok(())
}
