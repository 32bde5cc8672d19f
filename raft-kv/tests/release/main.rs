//! What users of the releases rely on: their files, the bytes in their logs, and the parts of the
//! Rust interface that `.ci/interface` cannot see.
//!
//! If a test fails, change the code, and not the test.

mod encodings;
#[cfg(unix)]
mod files;
mod interface;
#[cfg(unix)]
#[allow(dead_code)] // Other test programs use the rest.
#[path = "../claims/support.rs"]
mod support;
