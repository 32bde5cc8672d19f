//! The command line of `cargo book`.

use std::path::PathBuf;
use std::time::Duration;

use clap::error::ErrorKind;
use clap::{Args, CommandFactory, Parser, Subcommand};

use crate::api::Api;

/// Builds, serves and checks the book.
///
/// Without a command it serves the book and opens it in the browser.
#[derive(Debug, Parser)]
#[command(name = "book", bin_name = "cargo book", after_help = EXAMPLES)]
pub(crate) struct Cli {
    /// The folder that holds book.toml [default: the nearest one at or above the
    /// current folder]
    #[arg(long, global = true, value_name = "DIR")]
    pub(crate) root: Option<PathBuf>,

    /// Also build the documentation of the engine and of raft-node, and link the chapters to the
    /// engine's (for `serve`, `build` and `check`)
    #[arg(long, global = true)]
    api: bool,

    #[command(flatten)]
    serve: ServeOptions,

    #[command(subcommand)]
    command: Option<Command>,
}

const EXAMPLES: &str = "\
Examples:
  cargo book                     read the book, and see it change while you write
  cargo book --api               the same, with links to the engine's documentation
  cargo book serve --port 4000   serve it on a port of your choice
  cargo book check --api         what continuous integration runs
  cargo book update              update the program output shown in the pages
  cargo book follow --page 05-   type and run chapter 05 as a reader would";

#[derive(Debug, Subcommand)]
pub(crate) enum Command {
    /// Builds the book and serves it on this computer, until Ctrl-C
    ///
    /// The page in the browser reloads itself whenever a page, a chapter's code or
    /// book.toml changes. From then on, each page is built when you open it. Restart this command
    /// to search in new text.
    Serve(ServeOptions),

    /// Builds the book and prints its location
    ///
    /// Fails if a listing is broken, if SUMMARY.md and the pages disagree, or if
    /// mdBook warns of anything.
    Build,

    /// Builds the book and checks its listings, links and program output
    ///
    /// Every listing must be compiled code, every link must lead somewhere, and every console block
    /// must show what its command prints. For this, `$ cargo run -p …` and `$ cargo test -p …` are
    /// run. On the page, `[...]` stands for any lines, and `«text»` for any text in a line. Tests
    /// run one at a time, in the order of their names. Every diagram's trace must match the output
    /// of its command. Lists all problems, and exits with 1 if there are any.
    Check(RunOptions),

    /// Runs the commands of the console blocks and of the diagrams' traces, and writes
    /// what they print into the pages and the traces
    ///
    /// Each `[..]` becomes the `«text»` that was printed there. These holes and the elisions `[...]`
    /// stay where they still match. Review the diff before you commit it.
    Update(RunOptions),

    /// Plays the reader: builds the reader's crates from the rendered pages, and runs every step
    ///
    /// Works in a scratch copy of the repository, and carries out each block whose caption says
    /// what to do. Commands run in bash, and must print what the page shows. At the end of a
    /// chapter, the crate must equal the chapter's folder. Exits with 1 if there are
    /// problems. Does not work on Windows.
    Follow(FollowOptions),

    /// Builds the book for mdBook's own program, which sends its request on standard input
    #[command(hide = true)]
    Backend,

    /// Becomes the shell of one of the terminals of `follow`
    #[cfg(unix)]
    #[command(hide = true)]
    Shell { startup_file: PathBuf },
}

#[derive(Debug, Clone, Args)]
#[cfg_attr(not(unix), allow(dead_code))]
pub(crate) struct FollowOptions {
    /// Follow only pages whose file name contains this text, such as `05-` (can be repeated). Each
    /// chapter then begins with what `cargo start` gives [default: chapters 01 to 19]
    #[arg(long = "page", value_name = "TEXT")]
    pub(crate) pages: Vec<String>,

    /// Write this run into each page that no longer matches, or has a `[..]` to fill. Holes
    /// `«text»` and elisions `[...]` stay where they still match
    #[arg(long)]
    pub(crate) update: bool,

    /// Copy the reader's crates to this new folder at the end, also after a failure
    #[arg(long, value_name = "DIR")]
    pub(crate) keep: Option<PathBuf>,

    /// How long to wait for each command's output, not counting its compilation
    #[arg(long, value_name = "SECONDS", default_value_t = 180)]
    pub(crate) time_limit: u32,
}

#[derive(Debug, Default, Clone, Args)]
pub(crate) struct ServeOptions {
    /// Serve on exactly this port; 0 lets the system choose [default: the first free one starting
    /// at 3000]
    #[arg(long, value_name = "N")]
    pub(crate) port: Option<u16>,

    /// Do not open the browser
    #[arg(long)]
    pub(crate) no_open: bool,

    /// Do not add the WebAssembly target with rustup if it is missing. Live clusters need it
    #[arg(long)]
    pub(crate) no_install: bool,
}

#[derive(Debug, Clone, Args)]
pub(crate) struct RunOptions {
    /// How long each command may run, not counting its compilation
    #[arg(long, value_name = "SECONDS", default_value_t = 120)]
    time_limit: u64,

    /// Run only the commands of pages whose file name contains this text, such as `15-` (can be
    /// repeated) [default: those of all pages]
    #[arg(long = "page", value_name = "TEXT")]
    pub(crate) pages: Vec<String>,
}

impl RunOptions {
    pub(crate) fn time_limit(&self) -> Duration {
        Duration::from_secs(self.time_limit)
    }
}

impl Cli {
    /// Returns whether the site gets the engine's documentation.
    pub(crate) fn api(&self) -> Api {
        match self.command {
            _ if !self.api => Api::Omitted,
            None | Some(Command::Serve(_) | Command::Build | Command::Check(_)) => Api::Included,
            Some(_) => Self::command()
                .error(
                    ErrorKind::ArgumentConflict,
                    "--api belongs to `serve`, `build` and `check`",
                )
                .exit(),
        }
    }

    /// Returns the command. The options of `serve` may also come before it.
    pub(crate) fn into_command(self) -> Command {
        let early = self.serve;
        match self.command {
            None => Command::Serve(early),
            Some(Command::Serve(options)) => Command::Serve(ServeOptions {
                port: options.port.or(early.port),
                no_open: options.no_open || early.no_open,
                no_install: options.no_install || early.no_install,
            }),
            Some(_) if early.port.is_some() || early.no_open || early.no_install => Self::command()
                .error(
                    ErrorKind::ArgumentConflict,
                    "--no-install, --port and --no-open belong to `serve`",
                )
                .exit(),
            Some(command) => command,
        }
    }
}
