//! `cargo start`, as readers use it.

use crate::repository::{MANIFEST, Repository, run};

#[test]
fn a_chapter_starts_with_the_end_of_the_one_before_it() {
    let repository = Repository::new();
    assert!(repository.start(&["02"], 0).contains("cd mine/small"));
    assert_eq!(repository.read("mine/small/src/main.rs"), "// one\n");
    assert_eq!(repository.read("mine/small/Cargo.toml"), MANIFEST);
    repository.start(&["2", "mine/end", "--finished"], 0);
    assert_eq!(repository.read("mine/end/src/main.rs"), "// two\n");
}

#[test]
fn a_sitting_starts_with_the_end_of_the_one_before_it() {
    let repository = Repository::new();
    for (name, before) in [("10a", "eight"), ("10B", "a"), ("10d", "c"), ("11", "ten")] {
        let folder = format!("mine/{name}");
        repository.start(&[name, &folder], 0);
        let read = |file| repository.read(&format!("{folder}/{file}"));
        assert_eq!(read("src/main.rs"), format!("// {before}\n"));
        assert_eq!(read("Cargo.toml"), MANIFEST);
        assert!(!repository.path(&folder).join("sittings").exists());
    }
    repository.start(&["10d", "--finished"], 0);
    assert_eq!(repository.read("mine/small/src/main.rs"), "// ten\n");
    assert!(repository.start(&["10e"], 2).contains("10a 10b 10c 10d"));
}

#[test]
fn a_page_needs_no_committed_crate() {
    let repository = Repository::new();
    repository.start(&["18b"], 0);
    assert_eq!(repository.read("mine/small/src/main.rs"), "// calm\n");
    repository.start(&["18", "mine/end", "--finished"], 0);
    assert_eq!(repository.read("mine/end/src/main.rs"), "// storm\n");
}

#[test]
fn chapter_18_continues_chapter_12() {
    let repository = Repository::new();
    repository.start(&["18"], 0);
    assert_eq!(repository.read("mine/small/src/main.rs"), "// twelve\n");
}

#[test]
fn chapter_10_continues_without_the_variation_of_chapter_09() {
    let repository = Repository::new();
    repository.start(&["10"], 0);
    assert_eq!(repository.read("mine/small/src/main.rs"), "// eight\n");
    repository.start(&["09", "--finished"], 0);
    assert_eq!(repository.read("mine/background/src/main.rs"), "// nine\n");
}

#[test]
fn the_readers_work_is_never_overwritten() {
    let repository = Repository::new();
    repository.start(&["02"], 0);
    let refusal = repository.start(&["02", "--finished"], 1);
    assert!(
        refusal.contains("cargo start 02 mine/small-02 --finished"),
        "{refusal}"
    );
    assert_eq!(repository.read("mine/small/src/main.rs"), "// one\n");
}

#[test]
fn a_folder_in_mine_is_the_same_from_inside_a_crate() {
    let repository = Repository::new();
    repository.start(&["02"], 0);
    let small = repository.path("mine/small");
    let start = |arguments, code| run(env!("CARGO_BIN_EXE_start"), arguments, &small, code);
    assert!(start(&["02", "--finished"], 1).contains("cargo start 02 mine/small-02"));
    start(&["02", "mine/small", "--finished"], 1);
    start(&["02", ".", "--finished"], 1);
    assert_eq!(repository.read("mine/small/src/main.rs"), "// one\n");

    assert!(start(&["02", "mine/fresh"], 0).contains("cd ../../mine/fresh"));
    assert_eq!(repository.read("mine/fresh/Cargo.toml"), MANIFEST);
}

#[test]
fn cargo_accepts_the_crate_in_any_folder() {
    let repository = Repository::new();
    for folder in ["mine/other", "mine/a/b", "inside", "a/b", "../outside"] {
        repository.start(&["02", folder], 0);
        let arguments = ["metadata", "--offline", "--format-version=1"];
        run(env!("CARGO"), &arguments, &repository.path(folder), 0);
    }
}

#[test]
fn a_chapter_that_begins_a_crate_gives_the_first_command() {
    let repository = Repository::new();
    assert!(
        repository
            .start(&["14"], 0)
            .contains("cargo new mine/store")
    );
    assert!(!repository.path("mine").exists());
}

#[test]
fn wrong_arguments_exit_with_code_2() {
    let repository = Repository::new();
    for arguments in [
        &[][..],
        &["0"],
        &["17"],
        &["x"],
        &["02", "-f"],
        &["02", "a", "b"],
    ] {
        assert!(
            repository
                .start(arguments, 2)
                .contains("Usage: cargo start")
        );
    }
    assert!(repository.start(&["--help"], 0).contains("--finished"));
}
