//! A replicated sum with a prompt.
//!
//! The loop, the network and the storage are those of `raft-node`. This program adds:
//!
//! | module | purpose |
//! |---|---|
//! | [`sum`] | the state machine |
//! | [`cli`] | the command line |
//! | [`starting`], [`options`] | how a node starts, and the options that it stores |
//! | [`prompt`] | the commands of a running node |
//! | [`commentary`] | what a running node says without being asked |
//! | [`conversion`] | converts a directory that has the file `node.raft` |

mod cli;
mod commentary;
mod conversion;
mod options;
mod prompt;
mod starting;
mod sum;
#[cfg(test)]
mod tests;

use std::process::ExitCode;

use cli::Flags;
use starting::StartError;

/// A result whose error is only ever printed.
type Result<T, E = Box<dyn std::error::Error + Send + Sync>> = std::result::Result<T, E>;

// The node's tasks are short and mostly wait for each other, so more threads would slow it down.
#[tokio::main(worker_threads = 1)]
async fn main() -> ExitCode {
    let flags: Flags = clap::Parser::parse();
    let result = match starting::prepare(&flags) {
        Ok(prepared) => prompt::serve(prepared, &flags).await,
        Err(StartError::Usage(why)) => cli::exit_with_usage(&why),
        Err(StartError::Failed(why)) => Err(why.into()),
    };
    match result {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            eprintln!("error: {error}");
            ExitCode::FAILURE
        }
    }
}
