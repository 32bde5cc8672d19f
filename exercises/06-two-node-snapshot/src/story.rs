//! Write: a snapshot that is replayed.
//!
//! The tests use our copy of the chapter's program, not your crate.
//!
//! A snapshot is a list of commands, and `add` applies a command. So who needs `restore`? Somebody
//! has made this change to `Node::install`, and all stories so far still pass:
//!
//! ```diff
//! -self.state = State::restore(&snapshot.data)?;
//! +for command in snapshot.data.chunks(1) {
//! +    self.state.add(command)?;
//! +}
//! ```
//!
//! Write a story that passes on the correct program, and has an assertion that fails with this bug.
//!
//! `Cluster` is the chapter's own, with all of its verbs. To read both conversations, run:
//!
//! ```text
//! cargo test -p ex06-two-node-snapshot --test story fails -- --nocapture
//! ```
//!
//! When it works, paste the function into your `stories.rs`, with `#[test]` in place of `pub`. Make
//! the change above in your crate, watch the story fail, and undo the change.

use story_bugs::ch06::Result;
use story_bugs::ch06::cluster::Cluster;
use story_bugs::ch06::script::ALL;

/// Checks that a snapshot replaces the state.
pub fn snapshot_story() -> Result<()> {
    let mut cluster = Cluster::led_by_node_1()?;
    todo!("snapshot_story: what do the newcomer and the sleeper have in common?")
}
