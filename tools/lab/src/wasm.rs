//! Compiles the playground with the modified engines of the labs, for `cargo lab module`.
//!
//! Readers of the book can then compare a modified engine with the original one in their browser.

use std::fs;
use std::path::{Path, PathBuf};
use std::time::Instant;

use toolkit::failure::Failure;
use toolkit::process::{self, Patience};
use toolkit::say;
use toolkit::wasm::{self, Compiler};

use crate::catalogue::Lab;
use crate::engine::Workshop;

/// Compiles the modules of these labs and writes them to the folder `out`. If `out` is `None`, they
/// go to the folder from which `cargo book build` takes them.
pub(crate) fn modules(root: &Path, labs: &[&Lab], out: Option<&Path>) -> Result<(), Failure> {
    if let Some(lab) = labs.iter().find(|lab| lab.link(root).is_none()) {
        return Err(Failure::Failed(format!(
            "the playground cannot show lab {:02}: its bug does not show in a simulated engine run",
            lab.number
        )));
    }
    let compiler = Compiler::find().ok_or_else(|| {
        Failure::Failed(format!(
            "Rust cannot compile for WebAssembly on this computer yet. To add this, run:\n  {}",
            wasm::HOW_TO_ADD
        ))
    })?;
    let out = out.map_or_else(|| root.join(wasm::FOLDER), Path::to_owned);
    fs::create_dir_all(&out).map_err(|error| Failure::file("create", &out, &error))?;
    let workshop = Workshop::open(root, None)?;
    for lab in labs {
        let began = Instant::now();
        let diff = lab.file("change.diff");
        workshop.write_copy(&workshop.changed(&diff)?)?;
        let built = compile(&compiler, &workshop, &diff)?;
        let module = out.join(lab.module());
        let size =
            fs::copy(&built, &module).map_err(|error| Failure::file("write", &module, &error))?;
        say!(
            "{}: {} KiB in {} s",
            module.display(),
            size.div_ceil(1024),
            began.elapsed().as_secs()
        );
    }
    Ok(())
}

/// Compiles the playground in the copied workspace, and returns the path of the module. `what`
/// names the change in messages.
fn compile(compiler: &Compiler, workshop: &Workshop, what: &Path) -> Result<PathBuf, Failure> {
    // Use a separate target folder, because the simulators may be compiled with another version of
    // Rust. In a shared folder, each version would force the other to rebuild everything.
    let folder = workshop.folder.join("wasm");
    let mut command = compiler.command(&workshop.copy(), &folder);
    command
        .current_dir(workshop.root())
        // A lab changes a few lines of the engine, so most of the previous lab's build can be
        // reused, but only without `lto`. That makes a module a few percent larger.
        .env("CARGO_INCREMENTAL", "1")
        .env("CARGO_PROFILE_PLAYGROUND_LTO", "off")
        .env("CARGO_PROFILE_PLAYGROUND_CODEGEN_UNITS", "256");
    let ended = process::run(&mut command, Patience::default())?;
    if !ended.status.is_some_and(|status| status.success()) {
        return Err(Failure::Failed(format!(
            "with {} applied, the playground does not compile:\n{}",
            what.display(),
            ended.stderr.trim_end()
        )));
    }
    Ok(wasm::module(&folder))
}
