//! Makes a copy of the repository for a class without a network.
//!
//! The copy has all dependencies in `vendor`, and a setting that makes cargo use them. It contains
//! nothing personal: it has the starters instead of the teacher's own answers, and none of this
//! machine's cargo settings.

use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Duration;

use catalogue::{Task, read_toml};
use serde::Deserialize;

use crate::check::Workspace;
use crate::copy::{Files, gather, read_bytes};
use crate::failure::Failure;
use crate::process::{self, Patience};
use crate::say;

/// The folders that a class needs besides the crate folders.
const FOLDERS: [&str; 2] = ["book", "labs"];
/// The files in the root that a class needs.
const FILES: [&str; 11] = [
    ".gitignore",
    "ARCHITECTURE.md",
    CONFIG,
    "CONTRIBUTING.md",
    "Cargo.lock",
    "Cargo.toml",
    "LICENSE-APACHE",
    "LICENSE-MIT",
    "README.md",
    "book.toml",
    "mine/.cargo/config.toml",
];
const CONFIG: &str = ".cargo/config.toml";
/// Added to cargo's settings in the copy.
const SOURCES: &str = "
# All dependencies are in the folder `vendor`, so cargo needs no network.
[source.crates-io]
replace-with = \"vendored-sources\"

[source.vendored-sources]
directory = \"vendor\"

[net]
offline = true
";
const REMARK: (Duration, &str) = (
    Duration::from_secs(3),
    "Downloading the crates that are not on this machine yet.",
);

/// Makes the copy in a folder that is empty or does not exist.
pub(crate) fn offline(workspace: &Workspace, folder: &Path) -> Result<(), Failure> {
    let is_free = match fs::read_dir(folder) {
        Ok(mut entries) => entries.next().is_none(),
        Err(_) => !folder.exists(),
    };
    if !is_free {
        return Err(Failure::Failed(format!(
            "{} already exists. Delete it, or choose another folder",
            folder.display()
        )));
    }
    let files = files(workspace)?;
    let made = make(&workspace.root, folder, &files);
    if made.is_err() {
        // Remove the incomplete copy: missing files might not be noticed before the class begins.
        let _ = fs::remove_dir_all(folder);
    }
    made?;
    say!(
        "{} is a copy of the repository with all dependencies.\n\
         Copy it to the machines of your class. Every command works there without a network.",
        folder.display()
    );
    Ok(())
}

fn files(workspace: &Workspace) -> Result<Files, Failure> {
    let mut files = Files::new();
    for name in FILES {
        // Some of these files are optional.
        if workspace.root.join(name).is_file() {
            files.insert(name.into(), read_bytes(&workspace.root.join(name))?);
        }
    }
    let mut folders = folders_of_crates(&workspace.root)?;
    folders.extend(FOLDERS.map(PathBuf::from));
    for folder in folders {
        if workspace.root.join(&folder).is_dir() {
            gather(&workspace.root, &folder, &mut files)?;
        }
    }
    let tasks = workspace.chapters.iter().flat_map(|chapter| &chapter.tasks);
    let tasks = tasks.chain(workspace.course.first());
    let starter = |task: &Task| {
        Ok((
            task.file(),
            read_bytes(&workspace.root.join(task.starter()))?,
        ))
    };
    files.extend(tasks.map(starter).collect::<Result<Vec<_>, Failure>>()?);
    let config = files.entry(PathBuf::from(CONFIG)).or_default();
    config.extend_from_slice(SOURCES.as_bytes());
    Ok(files)
}

/// The folders in the root that contain members of the workspace: `chapters` for `chapters/*`.
fn folders_of_crates(root: &Path) -> Result<BTreeSet<PathBuf>, Failure> {
    #[derive(Deserialize)]
    struct Manifest {
        workspace: Members,
    }
    #[derive(Deserialize)]
    struct Members {
        members: Vec<PathBuf>,
    }
    let Manifest { workspace } = read_toml(&root.join("Cargo.toml"))?;
    let firsts = workspace.members.iter().filter_map(|it| it.iter().next());
    Ok(firsts.map(PathBuf::from).collect())
}

fn make(root: &Path, folder: &Path, files: &Files) -> Result<(), Failure> {
    for (name, content) in files {
        let path = folder.join(name);
        let parent = path.parent().unwrap_or(folder);
        fs::create_dir_all(parent).map_err(|error| Failure::file("make", parent, &error))?;
        fs::write(&path, content).map_err(|error| Failure::file("write", &path, &error))?;
        #[cfg(unix)]
        if content.starts_with(b"#!/") {
            use std::os::unix::fs::PermissionsExt;
            fs::set_permissions(&path, fs::Permissions::from_mode(0o755))
                .map_err(|error| Failure::file("write", &path, &error))?;
        }
    }
    let folder = fs::canonicalize(folder).map_err(|error| Failure::file("open", folder, &error))?;
    let mut vendor = cargo(root);
    vendor.args(["vendor", "--locked", "--respect-source-config"]);
    run(vendor.arg(folder.join("vendor")))?;
    prove(&folder)
}

/// Checks that the copy contains all dependencies: cargo must find them without a network and
/// without this machine's download cache.
fn prove(folder: &Path) -> Result<(), Failure> {
    let home = folder.join("empty");
    let mut metadata = cargo(folder);
    metadata.args(["metadata", "--format-version=1", "--locked", "--offline"]);
    let proven = run(metadata.env("CARGO_HOME", &home));
    // Ignore errors: cargo may not have created `home`.
    let _ = fs::remove_dir_all(home);
    proven
}

fn cargo(folder: &Path) -> Command {
    let mut command = process::cargo();
    command.current_dir(folder);
    command
}

fn run(command: &mut Command) -> Result<(), Failure> {
    let patience = Patience {
        limit: None,
        remark: Some(REMARK),
    };
    let ended = process::run(command, patience)?;
    if ended.status.is_some_and(|status| status.success()) {
        return Ok(());
    }
    let why = ended.stderr.trim_end();
    Err(Failure::Failed(format!("cargo failed:\n{why}")))
}
