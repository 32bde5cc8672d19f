//! The playground of the book: readers play with a cluster that runs the real engine.
//!
//! A session consists of a simulator plan and the reader's current position in the run. Each of the
//! reader's actions changes the plan. The page and this crate exchange text: a request and the
//! resulting state, both as JSON. In a browser, the crate runs as a WebAssembly module.
//!
//! | module | contents |
//! |---|---|
//! | `session` | the simulator plan, and the reader's current position in the run |
//! | `board` | the turn-based stories and puzzles of the tour |
//! | `problems` | practice problems and quiz sheets |
//! | `switches` | switches a rule off for a puzzle |
//! | `picture` | what the picture of a cluster says |
//! | `message` | a message on its way |
//! | `summary` | a running cluster in one sentence |
//! | `network` | partitions |
//! | `request` | requests from the page |
//! | `answer` | the state as JSON |
//! | `exports` | the functions of the WebAssembly module |

mod actions;
mod answer;
mod board;
mod exports;
mod message;
mod network;
pub mod picture;
pub mod problems;
mod request;
mod session;
mod summary;
mod switches;

pub use answer::answer;
pub use board::{Board, Flaw, Frame, Game, Turn};
pub use exports::{allocate, call, release};
pub use session::Session;
