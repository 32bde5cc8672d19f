//! Carries out a story's statements.

use serde::Serialize;

use crate::Result;
use crate::parser::{Action, Expression, Statement};
use crate::programs::Program;
use crate::timeline::{Timeline, note};
use crate::transcript::TRANSCRIPT;

/// What became of a statement.
#[derive(Serialize)]
pub(crate) struct Step {
    lines: (usize, usize),
    printed: Vec<String>,
    ignored: Vec<usize>,
    /// The values of a failed assertion. Unlike `cargo test`, the story goes on.
    failure: Option<String>,
    /// The error that has ended the story.
    error: Option<String>,
}

/// Runs to the end, or until the statement `pause.0` has printed `pause.1` lines.
pub(crate) fn run(
    program: &mut dyn Program,
    statements: &[Statement],
    pause: Option<(usize, usize)>,
) -> Vec<Step> {
    TRANSCRIPT.take();
    let mut steps = Vec::new();
    for (at, statement) in statements.iter().enumerate() {
        let pause_after = pause.and_then(|(last, count)| (last == at).then_some(count));
        TRANSCRIPT.with_borrow_mut(|it| it.pause_after = pause_after);
        note(|it| it.begin_statement(at));
        let result = carry_out(program, &statement.action);
        note(Timeline::end_statement);
        let is_last = result.is_err() || pause_after.is_some();
        steps.push(Step {
            lines: statement.lines,
            printed: TRANSCRIPT.with_borrow_mut(|it| std::mem::take(&mut it.lines)),
            ignored: TRANSCRIPT.with_borrow_mut(|it| std::mem::take(&mut it.ignored)),
            error: result.as_ref().err().map(ToString::to_string),
            failure: result.ok().flatten(),
        });
        if is_last {
            break;
        }
    }
    steps
}

/// Returns the values of an assertion if it fails.
fn carry_out(program: &mut dyn Program, action: &Action) -> Result<Option<String>> {
    let mut evaluate = |expression: &Expression| match expression {
        Expression::Call(verb, arguments) => program.call(verb, arguments),
        Expression::Text(text) => Ok(format!("{text:?}")),
    };
    match action {
        Action::Evaluate(expression) => evaluate(expression).map(|_| None),
        Action::Compare { sides, equal } => {
            let (left, right) = (evaluate(&sides[0])?, evaluate(&sides[1])?);
            Ok(((left == right) != *equal).then(|| format!("  left: {left}\n right: {right}")))
        }
        Action::AssertAgreement { call, expected } => {
            let found = evaluate(call)?;
            let values = format!("states_agree is {found}, not {expected}");
            Ok((found != expected.to_string()).then_some(values))
        }
    }
}
