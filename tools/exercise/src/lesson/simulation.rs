//! Puts the book's `src/sim` into the reader's program, for the chapters whose tests are there.

use std::path::Path;

use super::manifest::PACKAGE;
use super::runner::ADAPTED;
use super::sources::Crate;
use crate::claims::Outcome;
use crate::copy::Files;
use crate::process::Ended;

pub(super) const FOLDER: &str = "src/sim";
/// What the names of a simulation's tests begin with.
pub(super) const PREFIX: &str = "sim::";
/// The only test of the real `system`.
pub(super) const CLUSTER: &str = "tests/cluster.rs";
/// Cargo keeps this build of tokio next to the one that the earlier chapters use.
pub(super) const OPTIMISE: &str = "--config=profile.dev.package.tokio.opt-level=2";
/// How many lines of a failure are shown.
const MAX_LINES: usize = 40;

pub(super) fn is_in(program: &Crate) -> bool {
    program.files.keys().any(|name| name.starts_with(FOLDER))
}

/// The files of `program`, and a second version of its sources with the simulation of `book`.
pub(super) fn with_tests(program: &Crate, book: &Crate) -> Files {
    let mut files = program.files.clone();
    for name in program.files.keys().chain(book.files.keys()) {
        let is_simulation = name.with_extension("").starts_with(FOLDER);
        let source = if is_simulation { book } else { program };
        if let Ok(inside) = name.strip_prefix("src")
            && source.files.contains_key(name)
        {
            // The reader's unit tests may need something that only their own simulation has.
            let code = source.text(name).replace("\r\n", "\n");
            let code = code.replace("#[cfg(test)]\nmod tests", "#[cfg(any())]\nmod tests");
            files.insert(Path::new(ADAPTED).join(inside), code.into());
        }
    }
    let binary = format!("CARGO_BIN_EXE_{PACKAGE}");
    let cluster = book.text(CLUSTER).replace("CARGO_BIN_EXE_small", &binary);
    files.insert(CLUSTER.into(), cluster.into());
    files
}

/// Reports all panics, because tokio follows the panic of a node with one of its own.
pub(super) fn failure(ended: &Ended) -> Outcome {
    let lines = ended.stderr.lines();
    let lines: Vec<_> = lines
        .skip_while(|line| !line.contains(" panicked at "))
        .filter(|line| !line.starts_with("note: "))
        .collect();
    // A panic in a node does not name the seed.
    let seed = ended.stdout.lines().rfind(|it| it.starts_with("--- seed"));
    let end = &lines[lines.len().saturating_sub(MAX_LINES)..];
    let why = [seed.as_slice(), end].concat().join("\n");
    let replay = "to replay in your crate's folder, if it has the same src/sim:\n";
    Outcome::Fails {
        why: why
            .replace(&format!(" -p {PACKAGE}"), "")
            .replace("to replay: ", replay),
        printed: String::new(),
    }
}
