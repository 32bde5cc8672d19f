//! Chapter 4: one type that owns the engine, the storage and the state machine.
//!
//! This is a refactoring: the loop and the story stay the same. The three values that chapter 2
//! passed from function to function are now fields of a [`Node`].

mod node;
// The exercises use the page's program as a library, so nothing calls its `main`.
#[allow(dead_code)]
#[path = "../../../chapters/04-detour-node-refactor/src/main.rs"]
pub mod small;
pub mod story;

pub use node::Node;
