//! Operations on a storage and their pictures, for the book's reference and for exercise 03.
//!
//! [`cases()`] runs every kind of append, snapshot, compaction and read on a real
//! [`raft_kernel::MemoryStorage`], and records the state before and after. The book draws each
//! case's [`Picture`] as a diagram.

mod case;
mod cases;
mod operation;
mod picture;
mod state;
mod words;

pub use case::Case;
pub use cases::{case, cases, names};
pub use operation::{Answer, Operation};
pub use picture::{Cell, CellKind, Mark, Picture, Row, RowKind};
pub use state::{Place, State};
pub use words::in_words;
