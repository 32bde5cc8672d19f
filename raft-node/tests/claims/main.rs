//! Integration tests: the guarantees of running nodes with real files.

mod alerts;
#[cfg(feature = "tls")]
mod authorities;
mod backups;
mod beginning;
mod cluster;
mod counters;
mod directory;
mod divergence;
mod extremes;
mod failover;
mod forks;
mod founding;
mod hostile;
mod identity;
mod inspection;
mod kills;
mod layers;
mod leaving;
mod nodes;
mod once;
mod own_state;
mod quick;
mod readme;
// `cargo test-all` runs these too, because raft-kv enables the feature.
#[cfg(feature = "tls")]
mod tls;
mod type_pairs;
mod types;
mod upgrades;
mod versions;
mod waiting;

/// The program in the README is the compiled example, and is about 40 lines long.
#[test]
fn the_readme_shows_the_example_in_about_40_lines() {
    let example = include_str!("../../examples/total.rs");
    let program = example
        .split_once("\n\n")
        .expect("the example has a header")
        .1;
    assert!(include_str!("../../README.md").contains(program));
    assert!(program.lines().count() <= 42);
}

#[test]
fn the_readme_has_at_most_1500_words() {
    assert!(include_str!("../../README.md").split_whitespace().count() <= 1500);
}
