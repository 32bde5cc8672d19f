//! Write: a restart that forgets the voters.
//!
//! The tests use our copy of the chapter's program, not your crate.
//!
//! Somebody has overlooked one line while turning `Node::new` into `Node::start`. A restarted node
//! still votes and wins elections, and all of the chapter's stories pass, even figure 8:
//!
//! ```diff
//! -conf_state: snapshot.conf_state,
//! +conf_state: ConfState::default(),
//! ```
//!
//! Write a story that passes on the correct program, and has an assertion that fails with this bug.
//!
//! `Cluster` is the chapter's own, with all of its verbs. To read both conversations, run:
//!
//! ```text
//! cargo test -p ex08-running-cluster --test story fails -- --nocapture
//! ```
//!
//! When it works, paste the function into your `stories.rs`, with `#[test]` in place of `pub`. Make
//! the change above in your crate, watch the story fail, and undo the change. Does `search` find
//! this bug too?

use story_bugs::ch08::Result;
use story_bugs::ch08::cluster::Cluster;
use story_bugs::ch08::script::ALL;

/// Checks that the voters survive a restart.
pub fn restart_story() -> Result<()> {
    let mut cluster = Cluster::led_by_node_1()?;
    todo!("restart_story: who reads conf_state, and when does that matter?")
}
