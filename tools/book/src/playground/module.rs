//! Compiles the modules of the playground and the stories for WebAssembly.
//!
//! This needs a Rust target that many computers do not have. Without this target, the book has no
//! playground.

use std::hash::{DefaultHasher, Hash, Hasher};
use std::path::Path;
use std::process::{Command, Stdio};
use std::sync::Once;
use std::{env, fs};

use anyhow::{Context, Result, bail};
use toolkit::wasm::{self, Compiler};

use crate::workspace::Workspace;

/// The package in `tools/stories`.
pub(super) const STORIES: &str = "stories";

/// Adds the target if it is missing and rustup can do that. Otherwise [`compiler`] gives advice.
pub(crate) fn add_target(workspace: &Workspace) {
    // rustup sets this variable. A Rust from elsewhere would not see the new target.
    let is_rustups =
        env::var_os("RUSTUP_TOOLCHAIN").is_some() && env::var_os(wasm::CARGO).is_none();
    let is_offline = env::var_os("CARGO_NET_OFFLINE").is_some_and(|it| it == "true");
    if !is_rustups
        || is_offline
        || !workspace.has_package(wasm::PACKAGE)
        || Compiler::find().is_some()
    {
        return;
    }
    eprintln!(
        "The live clusters need Rust's WebAssembly target. Adding it \
         (`cargo book --no-install` skips this):\n  {}",
        wasm::HOW_TO_ADD
    );
    let status = Command::new("rustup")
        .args(["target", "add", wasm::TARGET])
        // By default, rustup waits for minutes on a network that does not answer.
        .envs([
            ("RUSTUP_DOWNLOAD_TIMEOUT", "10"),
            ("RUSTUP_MAX_RETRIES", "0"),
        ])
        .stdin(Stdio::null())
        .status();
    if !status.is_ok_and(|it| it.success()) {
        eprintln!("The target could not be added. Continuing without it.");
    }
}

/// Returns the compiler, or gives advice if this computer does not have the target.
pub(super) fn compiler() -> Option<Compiler> {
    static TOLD: Once = Once::new();
    let compiler = Compiler::find();
    if compiler.is_none() {
        TOLD.call_once(|| {
            eprintln!(
                "The book is built without its playground. To add it, run:\n  {}",
                wasm::HOW_TO_ADD
            );
        });
    }
    compiler
}

/// Returns the module of the live clusters.
pub(super) fn playground(compiler: &Compiler, root: &Path) -> Result<Vec<u8>> {
    let sources = if root.join(lab::switches::DIFF).is_file() {
        lab::switches::write_copy(root)?
    } else {
        root.to_owned()
    };
    let command = compiler.command(&sources, &root.join(wasm::FOLDER));
    compile(command, wasm::PACKAGE, root)
}

/// Returns the module that runs the chapters' stories.
pub(super) fn stories(compiler: &Compiler, root: &Path) -> Result<Vec<u8>> {
    let mut hasher = DefaultHasher::new();
    start::Story::all(root)?.hash(&mut hasher);
    let mut command = compiler.command_for(STORIES, root, &root.join(wasm::FOLDER));
    command.env("STORIES_HASH", hasher.finish().to_string());
    compile(command, STORIES, root)
}

fn compile(mut command: Command, package: &str, root: &Path) -> Result<Vec<u8>> {
    let status = command.current_dir(root).status();
    if !status.context("cannot run cargo")?.success() {
        bail!("the package {package} does not compile");
    }
    let module = wasm::module(&root.join(wasm::FOLDER)).with_file_name(format!("{package}.wasm"));
    fs::read(&module).with_context(|| format!("cannot read {}", module.display()))
}
