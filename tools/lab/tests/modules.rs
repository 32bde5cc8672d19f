//! Tests `cargo lab module` in a tiny repository, with a compiler that only copies the engine.
#![cfg(unix)]

mod tiny;

use tiny::{Tiny, assert_says, finish, make_executable};

/// A fake cargo that outputs the engine's source code in place of a module.
const CARGO: &str = r#"#!/bin/sh
while [ "$1" != --manifest-path ]; do shift; done
copy=$(dirname "$2")
folder="$4/wasm32-unknown-unknown/playground"
mkdir -p "$folder"
cp "$copy/raft-kernel/src/lib.rs" "$folder/playground.wasm"
"#;

/// Runs `cargo lab` with a fake compiler whose WebAssembly target is in the folder `target`.
fn run(tiny: &Tiny, words: &str, target: &str) -> (i32, String) {
    tiny.write("wasm/cargo", CARGO);
    tiny.write("wasm/rustc", &format!("#!/bin/sh\necho {target}\n"));
    for program in ["wasm/cargo", "wasm/rustc"] {
        make_executable(&tiny.path(program));
    }
    finish(
        tiny.command(words)
            .env("WASM_CARGO", tiny.path("wasm/cargo")),
    )
}

#[test]
fn a_module_contains_the_changed_engine() {
    let tiny = Tiny::new();
    assert_eq!(tiny.run("record").0, 0);
    for (words, module) in [
        ("module 1 --out here", "here/lab-01.wasm"),
        ("module", "target/playground/lab-01.wasm"),
    ] {
        let (code, said) = run(&tiny, words, "/");
        assert_eq!(code, 0, "{said}");
        assert_says(&said, &[module, "1 KiB"]);
        assert_says(&tiny.read(module), &["VOTES: u32 = 2;"]);
    }
}

#[test]
fn without_the_target_the_error_names_the_command_that_adds_it() {
    let tiny = Tiny::new();
    tiny.write("labs/01-two-votes/run.link", "p1.2\n");
    let (code, said) = run(&tiny, "module 1", "/there/is/no/target");
    assert_eq!(code, 1, "{said}");
    assert_says(&said, &["rustup target add wasm32-unknown-unknown"]);
}

#[test]
fn a_lab_without_a_recorded_run_has_no_module() {
    let tiny = Tiny::new();
    let (code, said) = run(&tiny, "module 1", "/");
    assert_eq!(code, 1, "{said}");
    assert_says(&said, &["cannot show lab 01"]);
    let (code, said) = run(&tiny, "module", "/");
    assert_eq!(code, 0, "{said}");
}
