//! Makes `cargo test --workspace` ignore the exercises' tests, which fail until they are solved.
//!
//! This crate only turns on each exercise crate's feature `skip`. Cargo takes features from the
//! packages that a command selects, and only `--workspace` selects this one. A command that names
//! an exercise with `-p`, or is typed in its folder, still runs its tests.
