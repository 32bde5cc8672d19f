//! Decides which of a chapter's two programs `cargo run` starts. Each demo includes this file.
//!
//! Cargo always starts the demo, because its released commands have no `--bin`. If the arguments
//! are those of the page's program, the demo hands over to that.

use std::env;
use std::ffi::OsString;
use std::io::{self, Write};
use std::path::Path;
use std::process::{self, Command};

/// Runs the page's program in place of this process if `is_for_page` accepts the first argument,
/// which is empty if there is none. Otherwise, says on standard error that this is the demo.
///
/// `program` is what follows `--bin` in a command that runs the page's program. An option always
/// selects the demo. So does `NO_DEMO_NOTICE`, which also turns the notice off.
pub(crate) fn choose(program: &str, is_for_page: fn(&str) -> bool) {
    if env::var_os("NO_DEMO_NOTICE").is_some() {
        return;
    }
    let package = env!("CARGO_PKG_NAME");
    let first = env::args_os().nth(1).unwrap_or_default();
    let first = first.to_string_lossy();
    // Without these variables, this is an installed copy, which has no sources to compile.
    if !first.starts_with('-')
        && is_for_page(&first)
        && env::var_os("CARGO_PKG_NAME").is_some_and(|started| started == package)
        && let Some(cargo) = env::var_os("CARGO")
        && let Some(folder) = env::var_os("CARGO_MANIFEST_DIR")
    {
        let name = program.split(' ').next().unwrap_or(program);
        let error = exec(&mut cargo_run(cargo, folder.as_ref(), name));
        eprintln!("error: cannot start `cargo run -p {package} --bin {name}`: {error}");
        process::exit(1);
    }
    // A closed standard error is no reason to stop.
    let _ = writeln!(
        io::stderr(),
        "This is the chapter's demo. To run the program from the page, type:\n  \
         cargo run -p {package} --bin {program}\n"
    );
}

/// Cargo has compiled only the demo so far, so it has to run again.
fn cargo_run(cargo: OsString, folder: &Path, name: &str) -> Command {
    let mut command = Command::new(cargo);
    command
        .args(["run", "--quiet", "--bin", name, "--manifest-path"])
        .arg(folder.join("Cargo.toml"))
        .args((!cfg!(debug_assertions)).then_some("--release"))
        .arg("--")
        .args(env::args_os().skip(1));
    // Some build scripts run again when these variables change.
    command.env_remove("OUT_DIR");
    for (variable, _) in env::vars_os() {
        let text = variable.to_string_lossy();
        if text.starts_with("CARGO_PKG_") || text.starts_with("CARGO_MANIFEST_") {
            command.env_remove(&variable);
        }
    }
    command
}

/// Replaces this process, so that signals reach the page's program. Returns only on an error.
#[cfg(unix)]
fn exec(command: &mut Command) -> io::Error {
    std::os::unix::process::CommandExt::exec(command)
}

/// Runs the command, and exits with its code. Returns only on an error.
#[cfg(not(unix))]
fn exec(command: &mut Command) -> io::Error {
    match command.status() {
        Ok(status) => process::exit(status.code().unwrap_or(1)),
        Err(error) => error,
    }
}
