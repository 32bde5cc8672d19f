//! Without a build script that names them, cargo warns that the build dependencies are unused.

use {syn as _, syn2 as _};

fn main() {
    println!("cargo::rerun-if-changed=build.rs");
}
