//! The program without its stories, which run in `tests/story.rs`.
//! `cargo exercise test` puts the reader's `main.rs` in place of this file.

#[path = "../../src"]
mod src {
    pub mod by_hand;
    pub mod chart;
    pub mod checker;
    pub mod cluster;
    pub mod draw;
    pub mod live;
    pub mod node;
    pub mod peers;
    pub mod script;
    pub mod show;
    pub mod simulation;
    pub mod state;
    pub mod threads;
    pub mod verbs;
    pub mod words;

    pub use lesson::Result;
}

pub use src::*;

/// What `main` does for the only argument with which a test calls it.
pub fn main() {
    threads::demo().unwrap();
}
