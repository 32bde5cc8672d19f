//! `cargo finale`: kills, pauses and restarts the reader's cluster while clients use it.
//!
//! A [`game::Game`] has the nodes and the [`clients`], whose [`ledger`] judges every answer.
//! It is played from the keyboard in [`play`], on a [`screen`], or by itself in [`rounds`].

mod cli;
mod clients;
mod game;
mod ledger;
mod play;
mod rounds;
mod screen;
mod stage;
mod stop;
mod timeline;

use std::process::ExitCode;
use std::{env, fs};

use testbed::Program;
use toolkit::failure::Failure;
use toolkit::{process, say};

use cli::Options;
use game::Game;
use stage::Stage;
use stop::{Result, Stop};

fn main() -> ExitCode {
    let result = match cli::parse() {
        Ok(Some(options)) => run(&options),
        Ok(None) => {
            say!("{}", cli::HELP);
            Ok(ExitCode::SUCCESS)
        }
        Err(error) => Err(Failure::Usage(error.to_string()).into()),
    };
    result.unwrap_or_else(|stop| stop.report())
}

fn run(options: &Options) -> Result<ExitCode> {
    process::stop_on_interrupt()?;
    let path = options.find_program()?;
    let (executable, parent) = if path.is_dir() {
        (testbed::build(&path)?, path.join("target/finale"))
    } else {
        (path, env::temp_dir())
    };
    let stage = Stage::detect(&executable, options.timeout)?;
    let program = Program::new(&executable, &parent)?;
    let mut game = Game::new(&program, stage, options.timeout);
    say!("Starting three nodes of your program, and four clients.");
    let result = game.found().and_then(|()| match options.rounds {
        Some(rounds) => rounds::run(&mut game, rounds),
        None => play::run(&mut game),
    });
    let timeline = game.timeline.lines().join("\n");
    let has_leader = game.leader().is_some();
    drop(game);
    let (code, keeps_files) = match result {
        // Without a leader, the screen tells the reader to quit and read the nodes' output.
        Ok(()) => (ExitCode::SUCCESS, !has_leader),
        Err(stop @ Stop::NoVerdict(Failure::Stopped)) => (stop.report(), false),
        Err(stop) => (stop.report(), true),
    };
    if keeps_files {
        let folder = program.keep();
        // A full disk must not replace the verdict with another error.
        let _ = fs::write(folder.join("timeline.txt"), timeline + "\n");
        let here = env::current_dir().unwrap_or_default();
        let shown = folder.strip_prefix(here).unwrap_or(&folder).display();
        say!("\nThe nodes' files and output are in {shown}");
    }
    Ok(code)
}
