//! Compiles the playground's module for WebAssembly.
//!
//! This needs a Rust target that many computers do not have.

use std::env;
use std::path::{Path, PathBuf};
use std::process::Command;

/// The target's name in rustup.
pub const TARGET: &str = "wasm32-unknown-unknown";

/// The name of the module's package, and of the build profile that makes the module small.
pub const PACKAGE: &str = "playground";

/// The folder of the compiled modules, relative to the repository's root. Native programs are
/// compiled in another folder, perhaps with another version of Rust. If both builds shared a
/// folder, each switch between the Rust versions would rebuild everything.
pub const FOLDER: &str = "target/playground";

/// The command that adds the missing target.
pub const HOW_TO_ADD: &str = "rustup target add wasm32-unknown-unknown";

/// The environment variable that names another cargo executable, for when the default toolchain
/// lacks the WebAssembly target.
pub const CARGO: &str = "WASM_CARGO";

/// A cargo executable that can compile for WebAssembly, and the `rustc` that it uses.
#[derive(Clone, Debug)]
pub struct Compiler {
    cargo: PathBuf,
    rustc: PathBuf,
}

impl Compiler {
    /// Finds a compiler for WebAssembly. Returns `None` if this computer does not have the target.
    pub fn find() -> Option<Self> {
        let cargo = env::var_os(CARGO).or_else(|| env::var_os("CARGO"));
        let cargo = cargo.map_or_else(|| PathBuf::from("cargo"), PathBuf::from);
        // Prefer the compiler beside cargo, because another one on the PATH may not have the
        // target.
        let beside = cargo.with_file_name(format!("rustc{}", env::consts::EXE_SUFFIX));
        let rustc = if beside.is_file() {
            beside
        } else {
            PathBuf::from("rustc")
        };
        let output = Command::new(&rustc)
            .args(["--print", "target-libdir", "--target", TARGET])
            .output()
            .ok()?;
        let libraries = String::from_utf8_lossy(&output.stdout);
        let has_target = output.status.success() && Path::new(libraries.trim()).is_dir();
        has_target.then_some(Compiler { cargo, rustc })
    }

    /// Returns the command that compiles the module of the workspace at `root`. Its output goes to
    /// the folder `target`, where [`module`] finds the module.
    pub fn command(&self, root: &Path, target: &Path) -> Command {
        self.command_for(PACKAGE, root, target)
    }

    /// Returns the command that compiles any package of the workspace at `root` into `target`.
    /// Its module will be beside the playground's.
    pub fn command_for(&self, package: &str, root: &Path, target: &Path) -> Command {
        let mut command = Command::new(&self.cargo);
        command
            .args(["build", "--quiet", "--lib", "--package", package])
            .args(["--profile", PACKAGE, "--target", TARGET])
            .arg("--manifest-path")
            .arg(root.join("Cargo.toml"))
            .env("RUSTC", &self.rustc);
        crate::copy::build_in(&mut command, target);
        command
    }
}

/// Returns the path of the compiled module.
pub fn module(target: &Path) -> PathBuf {
    let name = format!("{PACKAGE}.wasm");
    target.join(TARGET).join(PACKAGE).join(name)
}
