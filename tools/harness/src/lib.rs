//! Shared code for the tests and benchmarks of this repository.
//!
//! Packages list this crate as a development dependency without a version, which `cargo package`
//! leaves out.

pub mod needs;
