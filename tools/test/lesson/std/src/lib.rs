//! The standard library, except that [`fs`] tells [`power`] what has been synced.

pub mod fs;
pub mod power;

pub use std::*;
