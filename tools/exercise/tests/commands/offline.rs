//! `offline` makes a copy for a class, without any personal data.

use crate::assert_says;
use crate::tiny::{FILE, RIGHT, Tiny};

/// The `Cargo.lock` of the test's workspace, which has no dependencies.
const LOCK: &str = "version = 4\n\n[[package]]\nname = \"engine\"\nversion = \"0.1.0\"\n\n\
                    [[package]]\nname = \"ex01-tiny\"\nversion = \"0.1.0\"\n";

#[test]
fn the_copy_has_what_a_class_needs_and_nobody_s_answers() {
    let tiny = Tiny::new();
    tiny.write("Cargo.lock", LOCK);
    // Cargo fails if a workspace member is missing.
    tiny.replace("Cargo.toml", "members = [", "members = ['engine', ");
    tiny.write(
        "engine/Cargo.toml",
        "[package]\nname = 'engine'\nversion = '0.1.0'\nedition = '2024'\n",
    );
    tiny.write("engine/src/lib.rs", "");
    tiny.write("engine/script", "#!/bin/sh\n");
    tiny.write("submissions/anna/double.rs", RIGHT);
    tiny.write("mine/.cargo/config.toml", "[alias]");
    tiny.write("mine/small/src/main.rs", "");
    tiny.write(FILE, RIGHT);
    assert_eq!(tiny.run("check 01.1").0, 0);
    let (code, said) = tiny.run("offline copy");
    assert_eq!(code, 0, "{said}");
    assert_says(&said, &["Copy it to the machines of your class"]);

    let (code, said) = tiny.run("list --root copy");
    assert_eq!(code, 0, "{said}");
    assert_says(&said, &["0 of 3 done"]);
    assert!(tiny.read(&format!("copy/{FILE}")).contains("todo!"));
    assert_says(
        &tiny.read("copy/.cargo/config.toml"),
        &["directory = \"vendor\"", "offline = true"],
    );
    assert_eq!(tiny.read("copy/mine/.cargo/config.toml"), "[alias]");
    #[cfg(unix)]
    std::process::Command::new(tiny.path("copy/engine/script"))
        .status()
        .expect("a script is executable");
    for name in [
        "submissions",
        "exercises/.progress",
        "mine/small",
        "target",
        "empty",
    ] {
        assert!(!tiny.path("copy").join(name).exists(), "{name}");
    }
    assert_eq!(tiny.read(FILE), RIGHT, "the original answer is kept");
}

#[test]
fn a_folder_that_is_not_empty_is_not_changed() {
    let tiny = Tiny::new();
    let (code, said) = tiny.run("offline exercises");
    assert_eq!(code, 1);
    assert_says(&said, &["exercises already exists"]);
    assert!(tiny.path(FILE).exists());
    // Cargo fails without a Cargo.lock.
    let (code, said) = tiny.run("offline copy");
    assert_eq!(code, 1);
    assert_says(&said, &["cargo failed"]);
    assert!(
        !tiny.path("copy").exists(),
        "an incomplete copy must be deleted"
    );
}
