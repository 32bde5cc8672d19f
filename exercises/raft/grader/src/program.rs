//! Grades an engine that is a program of its own, in any language.

use std::panic;
use std::process::{self, ExitCode};

use course_host::program::{Fault, Program};

use crate::engine::{Death, DeathKind, Exception, Start};
use crate::worker::{self, Channel};

/// The `main` of `raft-grader`. Its commands are those of `cargo exercise`, and start this same
/// program again to do the grading.
pub fn standalone() -> ExitCode {
    let arguments: Vec<_> = std::env::args_os().skip(1).collect();
    let word = |place: usize| arguments.get(place).and_then(|it| it.to_str());
    match (word(0), word(1)) {
        (Some("cluster"), _) => course_host::main_for_programs(&arguments[1..]),
        (Some("--greet"), Some(command)) => match Program::launch_or_exit(command) {
            Ok(_) => ExitCode::SUCCESS,
            Err(error) => {
                eprintln!("cannot start a shell for `{command}`: {error}");
                ExitCode::from(2)
            }
        },
        (Some("--judge"), _) => crate::cli::main(lexopt::Parser::from_args(&arguments[1..])),
        (Some(worker::ARGUMENT), Some(command)) => worker::work(|channel| launch(command, channel)),
        _ => exercise_tool::standalone(),
    }
}

fn death(fault: &Fault) -> Death {
    Death::new(&fault.to_string(), fault.advice()).of_kind(match fault {
        Fault::Starved => DeathKind::Starvation,
        Fault::Silence | Fault::Unflushed | Fault::NoLineBreak | Fault::StrayOutput(_) => {
            DeathKind::Wait
        }
        Fault::Malformed(_) | Fault::ExtraOutput(_) | Fault::Version(_) => DeathKind::Protocol,
        _ => DeathKind::Crash,
    })
}

fn launch(command: &str, channel: &Channel) -> Start {
    crate::language::set_from_command(command);
    let for_faults = channel.clone();
    let on_fault = move |fault| match fault {
        // The program is still there, so this failure can be shortened like a panic.
        Fault::Exception(error) => panic::resume_unwind(Box::new(Exception(error))),
        fault => for_faults.die(&death(&fault)),
    };
    let program = Program::launch(command, Box::new(on_fault)).unwrap_or_else(|error| {
        channel.say(
            "error",
            &format!("cannot start a shell for `{command}`: {error}"),
        );
        process::exit(2)
    });
    Box::new(move |io, id, peers, disk| program.start(io, id, peers, disk))
}
