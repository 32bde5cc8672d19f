//! Sessions: commands that need other processes, such as a client that queries a running cluster.
//!
//! A block marked `console,session=PACKAGE` is run by a driver: that package's example program
//! named `session`. The block may contain any command that the driver understands. On each page,
//! all blocks that name the same package share one run. The driver gets their commands as
//! arguments, in page order. For each command, it prints `$ ` and the command on one line, and then
//! that command's output.
//!
//! The commands are never run in a shell: the driver decides what each of them does.

use super::block::{OutputBlock, Step};
use super::command::CargoCommand;
use super::run::{self, Ending, Runner};
use crate::finding::Problem;
use crate::page;
use crate::workspace::Workspace;

const EXAMPLE: &str = "session";

/// The commands of all sessions of a page, in order.
pub(super) struct Sessions {
    commands: Vec<SessionCommand>,
}

struct SessionCommand {
    package: String,
    line: usize,
    text: String,
}

impl Sessions {
    pub(super) fn of(page: &str) -> Self {
        let mut commands = Vec::new();
        for fence in page::fences(page) {
            if !super::is_output_block(&fence) {
                continue;
            }
            // Skip an invalid block: its error is reported when the block itself is checked.
            let Ok(block) = OutputBlock::parse(&fence) else {
                continue;
            };
            if let Some(package) = block.session {
                commands.extend(block.steps.into_iter().map(|step| SessionCommand {
                    package: package.clone(),
                    line: step.line,
                    text: step.command,
                }));
            }
        }
        Sessions { commands }
    }

    /// Runs the whole session and returns the output of one command.
    pub(super) fn print(
        &self,
        package: &str,
        step: &Step,
        workspace: &Workspace,
        runner: &mut Runner,
    ) -> Result<Vec<String>, Problem> {
        let session = || self.commands.iter().filter(|it| it.package == package);
        let commands: Vec<String> = session().map(|it| it.text.clone()).collect();
        let place = session().take_while(|it| it.line < step.line).count();
        let command = CargoCommand::example(package, EXAMPLE, commands.clone(), workspace)?;
        let printed = runner.run(&command, false)?;
        let outputs = split(&printed.lines, &commands);
        match outputs.into_iter().nth(place) {
            Some(output) if printed.ending == Ending::Exit(0) => Ok(output),
            None if printed.ending == Ending::Exit(0) => Err(Problem::new(
                format!("the session of this page did not echo `$ {}`", step.command),
                format!("make the example `{EXAMPLE}` of `{package}` echo each command in order"),
            )),
            _ => Err(Problem::new(
                format!(
                    "the session of this page {}{}",
                    printed.ending,
                    run::last_lines(&printed.log)
                ),
                format!("correct the command, or the example `{EXAMPLE}` of `{package}`"),
            )),
        }
    }
}

/// Splits the output of a session by command. If the session failed partway, there are fewer
/// outputs than commands.
fn split(printed: &[String], commands: &[String]) -> Vec<Vec<String>> {
    let mut outputs: Vec<Vec<String>> = Vec::new();
    for line in printed {
        let next = commands.get(outputs.len());
        if next.is_some_and(|next| line.strip_prefix("$ ") == Some(next)) {
            outputs.push(Vec::new());
        } else if let Some(output) = outputs.last_mut() {
            output.push(line.clone());
        }
    }
    for output in &mut outputs {
        while output.last().is_some_and(String::is_empty) {
            output.pop();
        }
    }
    outputs
}

#[cfg(test)]
mod tests {
    use super::*;

    fn lines(text: &str) -> Vec<String> {
        text.lines().map(str::to_string).collect()
    }

    #[test]
    fn each_command_gets_the_lines_that_follow_it() {
        let printed = lines("$ a\none\n\n$ a\n$ b\n$ x\n");
        let outputs = split(&printed, &lines("a\na\nb"));
        assert_eq!(outputs, [lines("one"), lines(""), lines("$ x")]);
    }
}
