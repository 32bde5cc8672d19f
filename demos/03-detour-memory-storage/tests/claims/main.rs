//! The demo's options, and the cases that the book and the exercises use.
//!
//! `handles` and `naive_model` also test `MemoryStorage`, which has no tests in `raft-kernel`.

mod command_line;
mod handles;
mod naive_model;
mod pictures;

use ch03_detour_memory_storage::{Case, case, cases};
use raft_kernel::StorageError;

harness::the_demo_names_the_pages_program!();

fn the_case(name: &str) -> Case {
    case(name).unwrap_or_else(|| panic!("there is no case {name}"))
}

#[test]
fn every_case_keeps_the_invariants() {
    for case in cases() {
        assert_eq!(case.before.broken_invariant(), None, "before {}", case.name);
        assert_eq!(case.after.broken_invariant(), None, "after {}", case.name);
    }
}

#[test]
fn compacting_beyond_the_snapshot_is_rejected() {
    let case = the_case("compact-without-snapshot");
    assert_eq!(case.outcome, Err(StorageError::NotInSnapshot));
    assert_eq!(case.after, case.before);
}
