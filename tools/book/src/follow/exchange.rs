//! Types one input into a shell, and waits for the output that the page shows.
//!
//! A command that ends must print exactly that output. For a program that keeps running, the output
//! only has to appear.

use std::io;
use std::thread;
use std::time::{Duration, Instant};

use super::screen;
use super::shell::Shell;
use crate::finding::Problem;
use crate::output::{compare, hole};
use crate::reader::transcript::Input;

/// How often a condition is checked while nothing is printed.
const POLL: Duration = Duration::from_millis(50);
/// How often to check for a compiler, whose time does not count.
const COMPILER_POLL: Duration = Duration::from_secs(1);
const MAX_QUOTED_LINES: usize = 30;

#[derive(Debug, Clone, Copy)]
pub(super) struct Mode {
    /// The time for each input, not counting compilation.
    pub(super) limit: Duration,
    pub(super) updates: bool,
}

/// What the page promises after an input.
pub(super) struct Expectation {
    pub(super) output: Vec<String>,
    pub(super) ending: Ending,
    pub(super) repeat: bool,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Ending {
    Exit(i32),
    /// The prompt returns, with any exit code.
    Prompt,
    KeepsRunning,
    Unspecified,
}

/// What an input has caused.
pub(super) enum Outcome {
    /// The expected lines, with this run's text in their holes.
    Matched(Vec<String>),
    /// The printed lines.
    Differed(Vec<String>),
}

/// After an error, the page cannot be continued.
pub(super) fn perform(
    shell: &mut Shell,
    input: &Input,
    expected: &Expectation,
    mode: Mode,
) -> Result<Outcome, Problem> {
    let mut deadline = None;
    loop {
        enter(shell, input, mode)?;
        let is_complete = match expected.ending {
            Ending::Exit(_) | Ending::Prompt => wait(shell, mode.limit, |it| it.exit.is_some())?,
            _ => await_output(shell, input, expected, mode)?,
        };
        let result = judge(shell, input, expected, mode, is_complete);
        let deadline = *deadline.get_or_insert_with(|| Instant::now() + mode.limit);
        let can_repeat =
            expected.repeat && matches!(input, Input::Command(_)) && shell.exit.is_some();
        if matches!(result, Ok(Outcome::Matched(_))) || !can_repeat || Instant::now() > deadline {
            return result;
        }
        thread::sleep(POLL);
    }
}

fn enter(shell: &mut Shell, input: &Input, mode: Mode) -> Result<(), Problem> {
    shell
        .receive(Duration::ZERO)
        .map_err(|error| broken(&error))?;
    let keys = match input {
        Input::Look => return Ok(()),
        Input::Command(command) => {
            await_prompt(shell, mode)?;
            format!("{command}\n").into_bytes()
        }
        _ if shell.exit.is_some() => {
            return Err(Problem::new(
                format!("no program runs in this terminal{}", quote(&shell.output())),
                "start one with `running`; for output that begins with `> `, write `[..]` instead",
            ));
        }
        Input::Line(text) => format!("{text}\n").into_bytes(),
        Input::Key(key) => vec![*key],
    };
    shell.type_keys(&keys).map_err(|error| broken(&error))
}

pub(super) fn await_prompt(shell: &mut Shell, mode: Mode) -> Result<(), Problem> {
    if wait(shell, mode.limit, |it| it.exit.is_some())? {
        return Ok(());
    }
    Err(Problem::new(
        "a program still runs in this terminal",
        "end it with a line `^C`, or use another terminal",
    ))
}

/// Waits until the output has appeared, or can no longer appear. Returns `false` after the limit.
fn await_output(
    shell: &mut Shell,
    input: &Input,
    expected: &Expectation,
    mode: Mode,
) -> Result<bool, Problem> {
    let shows_nothing = screen::find(&expected.output, &[]).is_some();
    if shows_nothing && matches!(input, Input::Command(_)) {
        wait(shell, mode.limit, |it| {
            it.exit.is_some() || it.has_started_program()
        })?;
    }
    // A hole at the end of a line matches before all of its text has arrived.
    let records = mode.updates && expected.output.iter().any(|it| hole::has_hole(it));
    let is_within_line = |output: &str| !output.trim_end_matches("> ").ends_with('\n');
    wait(shell, mode.limit, |it| {
        let found = screen::find(&expected.output, &printed(it, input, expected));
        it.exit.is_some() || (found.is_some() && !(records && is_within_line(&it.output())))
    })
}

fn judge(
    shell: &mut Shell,
    input: &Input,
    expected: &Expectation,
    mode: Mode,
    is_complete: bool,
) -> Result<Outcome, Problem> {
    let printed = printed(shell, input, expected);
    let fail = |what: &str, fix| {
        Err(Problem::new(
            format!("{what}{}", quote(&printed.join("\n"))),
            fix,
        ))
    };
    let shows_warning = expected.output.iter().any(|it| it.starts_with("warning"));
    match (expected.ending, shell.exit) {
        (Ending::Exit(_) | Ending::Prompt, _) if !is_complete => {
            let what = format!("did not end within {} seconds", mode.limit.as_secs());
            return fail(&what, "mark the block as `running`, or fix the program");
        }
        (Ending::Exit(wanted), Some(code)) if code != wanted => {
            let what = format!("ended with exit code {code}, not {wanted}");
            return fail(&what, "fix the program, or state the code as in `exit=101`");
        }
        (Ending::KeepsRunning, Some(code)) => {
            let what = format!("ended with exit code {code}, but should keep running");
            return fail(&what, "fix the program, or remove `running`");
        }
        _ if screen::has_compiler_warning(&printed) && !shows_warning => {
            return fail(
                "the compiler warns",
                "make every step compile without a warning",
            );
        }
        _ => {}
    }
    let is_exact = matches!(
        (input, expected.ending),
        (Input::Command(_), Ending::Exit(_))
    );
    let matched = if is_exact {
        let alignment = compare::align(&expected.output, &printed);
        alignment
            .matches()
            .then(|| (printed.len(), alignment.updated()))
    } else {
        screen::find(&expected.output, &printed)
            .map(|end| (end, screen::fill(&expected.output, &printed[..end])))
    };
    let (shown, outcome) = match matched {
        Some((end, filled)) => (end, Outcome::Matched(filled)),
        None => (printed.len(), Outcome::Differed(printed)),
    };
    shell.lines_shown += shown;
    Ok(outcome)
}

/// The output that earlier blocks have not shown.
fn printed(shell: &Shell, input: &Input, expected: &Expectation) -> Vec<String> {
    let mut text = shell.output();
    match (input, expected.ending) {
        // `fg` first prints the command that it resumes. The page may leave that out.
        (Input::Command(command), _) if command == "fg" => {
            let (resumed, rest) = text.split_once('\n').unwrap_or_default();
            if screen::find(
                &expected.output[..expected.output.len().min(1)],
                &[resumed.trim().into()],
            ) != Some(1)
            {
                text = rest.to_owned();
            }
        }
        (Input::Command(_), Ending::Exit(_)) => {}
        // On the page, a program's prompt is part of the line that the reader types.
        _ => {
            let lines = text.lines().map(|line| line.trim_start_matches("> "));
            text = lines.collect::<Vec<_>>().join("\n");
        }
    }
    let lines = screen::significant(&text).into_iter();
    lines.skip(shell.lines_shown).collect()
}

/// Returns whether the condition came true within the limit.
fn wait(
    shell: &mut Shell,
    limit: Duration,
    condition: impl Fn(&Shell) -> bool,
) -> Result<bool, Problem> {
    let mut started = Instant::now();
    let mut polled = started;
    loop {
        if toolkit::process::was_interrupted() {
            return Err(Problem::new("interrupted", "run the command again"));
        }
        if condition(shell) {
            return Ok(true);
        }
        if polled.elapsed() >= COMPILER_POLL {
            polled = Instant::now();
            if shell.is_compiling() {
                started = polled;
            } else if started.elapsed() > limit {
                return Ok(false);
            }
        }
        shell.receive(POLL).map_err(|error| broken(&error))?;
    }
}

/// The first lines of the output, for the end of a message.
fn quote(output: &str) -> String {
    let lines = screen::significant(output)
        .into_iter()
        .take(MAX_QUOTED_LINES);
    lines.flat_map(|line| ["\n".to_owned(), line]).collect()
}

pub(super) fn broken(error: &io::Error) -> Problem {
    Problem::new(
        format!("the terminal failed: {error}"),
        "make sure that bash is installed, and that the page does not close it",
    )
}
