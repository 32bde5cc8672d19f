//! Finds the repository that a command works on.

use std::env;
use std::path::{Path, PathBuf};

use crate::failure::Failure;

/// Returns the root of the repository: a folder that contains a `Cargo.toml` and the subfolder
/// named by `holds`. If `given` is `None`, searches the current folder and the folders above it.
pub fn find_root(given: Option<&Path>, holds: &str) -> Result<PathBuf, Failure> {
    let is_root =
        |folder: &&Path| folder.join(holds).is_dir() && folder.join("Cargo.toml").is_file();
    let here = env::current_dir()
        .map_err(|error| Failure::Failed(format!("cannot find the current folder: {error}")))?;
    let root = match given {
        Some(given) => Some(given).filter(is_root),
        None => here.ancestors().find(is_root),
    };
    let Some(root) = root else {
        let why = match given {
            Some(given) => format!("{} is not the root of this repository", given.display()),
            None => format!(
                "{} is not in this repository. Change to the repository, or pass it with --root",
                here.display()
            ),
        };
        return Err(Failure::Usage(why));
    };
    std::fs::canonicalize(root).map_err(|error| Failure::file("open", root, &error))
}
