//! The crates that a reader writes while following the book.
//!
//! `chapters/NN-name` holds the reader's crate as it stands at the end of chapter NN.
//! [`Chapter`] says which crate a chapter works on, and [`Sources`] reads and writes its files.
//! `cargo start` and `cargo book follow` both use this library.

mod chapter;
mod sources;

pub use chapter::{Chapter, MINE};
pub use sources::{MANIFESTS, Sources};
