//! Compiles the playground's module for WebAssembly.
//!
//! This needs a Rust target that many computers do not have. Without this target, the book has no
//! playground.

use std::path::Path;
use std::process::{Command, Stdio};
use std::sync::Once;
use std::{env, fs};

use anyhow::{Context, Result, bail};
use toolkit::wasm::{self, Compiler};

use crate::workspace::Workspace;

/// Adds the target if it is missing and rustup can do that. Otherwise [`compile`] gives advice.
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
        "The live clusters need Rust's WebAssembly target. Adding it (--no-install skips this):\n  {}",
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

/// Returns the module, or `None` if this computer does not have the target.
pub(super) fn compile(root: &Path) -> Result<Option<Vec<u8>>> {
    let Some(compiler) = Compiler::find() else {
        static TOLD: Once = Once::new();
        TOLD.call_once(|| {
            eprintln!(
                "The book is built without its playground. To add it, run:\n  {}",
                wasm::HOW_TO_ADD
            );
        });
        return Ok(None);
    };
    let folder = root.join(wasm::FOLDER);
    let sources = if root.join(lab::switches::DIFF).is_file() {
        lab::switches::write_copy(root)?
    } else {
        root.to_owned()
    };
    let mut command = compiler.command(&sources, &folder);
    let status = command
        .current_dir(root)
        .status()
        .context("cannot run cargo")?;
    if !status.success() {
        bail!("the package {} does not compile", wasm::PACKAGE);
    }
    let module = wasm::module(&folder);
    let content = fs::read(&module).with_context(|| format!("cannot read {}", module.display()))?;
    Ok(Some(content))
}
