//! Compiles the reader's crate.

use std::path::{Path, PathBuf};

use serde_json::Value;
use toolkit::failure::Failure;
use toolkit::process::{self, Patience};

/// Compiles the crate in `folder`, and returns the executable of its `src/main.rs`.
/// Cargo's progress and the compiler's errors go to standard error.
pub fn build(folder: &Path) -> Result<PathBuf, Failure> {
    let main = folder.join("src/main.rs");
    let main = (main.canonicalize()).map_err(|error| Failure::file("find", &main, &error))?;
    let mut cargo = process::cargo();
    cargo.args(["build", "--message-format=json-render-diagnostics"]);
    let ended = process::run_in_sight(cargo.current_dir(folder), Patience::default())?;
    if !ended.status.is_some_and(|status| status.success()) {
        let why = "your program does not compile. Correct the errors above, and try again";
        return Err(Failure::Failed(why.into()));
    }
    let executable = ended.stdout.lines().find_map(|line| {
        let message: Value = serde_json::from_str(line).ok()?;
        let executable = message["executable"].as_str()?;
        let source = Path::new(message["target"]["src_path"].as_str()?);
        (source.canonicalize().ok()? == main).then(|| executable.into())
    });
    executable.ok_or_else(|| Failure::Failed(format!("cargo did not build {}", main.display())))
}
