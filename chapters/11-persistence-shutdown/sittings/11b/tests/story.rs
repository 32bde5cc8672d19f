//! The main path ends with this program, so its supplied `start.rs` must be safe without 11c.

use harness::free_address;
use lesson::Result;
use lesson::processes::Program;

const PROGRAM: Program = Program(env!("CARGO_BIN_EXE_ch11b-small"));

#[test]
fn a_refused_node_runs_only_once_a_cluster_has_admitted_it() -> Result {
    let folder = tempfile::tempdir()?;
    let data = |name| folder.path().join(name).display().to_string();
    let one = PROGRAM.start(&["bootstrap", &free_address(), &data("one")]);
    let (via, two, wiped) = (&one.address, data("two"), data("wiped"));
    let _two = PROGRAM.join(&["join", &free_address(), &two, "--id", "2", "--via", via]);

    // It would vote as node 2, without that node's log.
    PROGRAM.is_refused(&["join", &free_address(), &wiped, "--id", "2", "--via", via])?;
    PROGRAM.is_refused(&["restart", &wiped])?;
    PROGRAM.is_refused(&["restart", &wiped, "--via", via])?;

    let other = PROGRAM.start(&["bootstrap", &free_address(), &data("other")]);
    let sum = PROGRAM.sum_after(&other, 5);
    let admitted = PROGRAM.join(&["restart", &wiped, "--via", &other.address]);
    assert_eq!(PROGRAM.sum(&admitted), sum);
    Ok(())
}
