//! Compares the diagrams of two traces with golden files, byte for byte. One trace was written by
//! hand and contains every symbol, and the other comes from a run of the simulator.
//!
//! After an intended change, `UPDATE_GOLDEN=1 cargo test -p diagram` regenerates the files. Review
//! the diff before you commit them.

use std::fs;
use std::path::PathBuf;

use diagram::{KeepAlive, Look, Place, Trace, svg, text};

fn golden(name: &str) -> PathBuf {
    PathBuf::from(env!("CARGO_MANIFEST_DIR"))
        .join("tests/golden")
        .join(name)
}

fn read(name: &str) -> String {
    let path = golden(name);
    fs::read_to_string(&path).unwrap_or_else(|error| panic!("{}: {error}", path.display()))
}

#[track_caller]
fn assert_golden(name: &str, drawn: &str) {
    if std::env::var_os("UPDATE_GOLDEN").is_some() {
        fs::write(golden(name), drawn).expect("writing the file");
    }
    let expected = read(name);
    let differs = expected
        .lines()
        .zip(drawn.lines())
        .position(|(a, b)| a != b);
    assert!(
        expected == drawn,
        "{name} differs from line {} on; the comment at the top of this file says how to update it",
        differs.map_or(0, |line| line + 1)
    );
}

fn assert_unchanged(name: &str, columns: usize) {
    let trace = Trace::parse(&read(&format!("{name}.trace"))).expect("a valid trace");
    let terminal = text(&trace, columns, KeepAlive::Folded);
    assert_golden(&format!("{name}.txt"), &terminal);
    let look = Look {
        keep_alive: KeepAlive::Folded,
        place: Place::Page,
    };
    assert_golden(&format!("{name}.svg"), &svg(&trace, &look));
}

#[test]
fn the_picture_of_a_trace_with_every_symbol_is_unchanged() {
    assert_unchanged("replication", 100);
}

#[test]
fn the_picture_of_a_simulator_run_is_unchanged() {
    assert_unchanged("lease", 80);
}
