//! `cargo start bank`. The tests of `bank-judge` build the real solution.

use crate::repository::{MANIFEST, Repository, run};

fn repository() -> Repository {
    let repository = Repository::new();
    repository.write("tools/start/bank/order.rs", "// order\n");
    let solution = "```rust,append=src/main.rs\n// bank\n```\n";
    repository.write("tools/start/bank/solution.md", solution);
    repository
}

#[test]
fn a_missing_or_unfinished_crate_gives_way_to_ours() {
    let repository = repository();
    assert!(repository.start(&["bank"], 0).contains("you have no crate"));
    repository.start(&["11"], 0);
    assert!(repository.start(&["bank"], 1).contains("bank mine/bank-2"));
    let said = repository.start(&["bank", "mine/bank-2"], 0);
    assert!(said.contains("not finished"), "{said}");
    assert_eq!(repository.read("mine/bank-2/src/main.rs"), "// eleven\n");
    assert_eq!(repository.read("mine/bank-2/src/order.rs"), "// order\n");
}

#[test]
fn a_finished_crate_is_copied_without_what_it_has_produced() {
    let repository = repository();
    let copied = ["src/main.rs", "tests/own.rs", "Cargo.lock"];
    let left = ["target/a", "data/a", ".git/a"];
    for file in copied.iter().chain(&left) {
        repository.write(&format!("mine/small/{file}"), "transfer_leader(2)");
    }
    repository.write("mine/small/Cargo.toml", &format!("[workspace]\n{MANIFEST}"));
    assert!(repository.start(&["bank", "b"], 0).contains("copy of your"));
    for file in copied {
        assert_eq!(repository.read(&format!("b/{file}")), "transfer_leader(2)");
    }
    assert!(!left.iter().any(|it| repository.path("b").join(it).exists()));
    let manifest = repository.read("b/Cargo.toml");
    assert_eq!(manifest.matches("[workspace]").count(), 1);
}

#[test]
fn our_solution_stays_out_of_what_is_handed_in() {
    let repository = repository();
    repository.start(&["bank"], 0);
    let bank = repository.path("mine/bank");
    let start = |arguments: &[&str], code| run(env!("CARGO_BIN_EXE_start"), arguments, &bank, code);
    for folder in ["mine/a", "a", "../../b/../mine/a", "../../exercises/a"] {
        assert!(start(&["bank", folder, "--finished"], 1).contains("handed in"));
    }
    start(&["bank", "--finished"], 0);
    let main = repository.read("target/bank-solution/src/main.rs");
    assert_eq!(main, "// eleven\n\n// bank\n");
}
