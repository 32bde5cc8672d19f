//! Write: a vote that does not wait.
//!
//! The tests use our copy of the chapter's program, not your crate.
//!
//! Somebody has learned from `a_lost_write` that acknowledgements must wait for the disk. But
//! elections should be quick, so `Node::turn` now sends all other answers at once. All stories so
//! far still pass:
//!
//! ```diff
//!  // Persist, but not now.
//! +for message in ready.append.messages() {
//! +    if !matches!(message.body, MessageBody::AppendEntriesResponse(_)) {
//! +        self.send(message.clone());
//! +    }
//! +}
//! ```
//!
//! Write a story that passes on the correct program, and has an assertion that fails with this bug.
//! A quicker election would not convince the author, so show the harm: with the bug, one term must
//! have two leaders before your assertion fails.
//!
//! `Cluster` is the chapter's own, with all of its verbs. To read both conversations, run:
//!
//! ```text
//! cargo test -p ex09-asynchronous-storage-writes --test story fails -- --nocapture
//! ```
//!
//! When it works, paste the function into your `stories.rs`, with `#[test]` in place of `pub`. Make
//! the change above in your crate, watch the story fail, and undo the change.

use story_bugs::ch09::Result;
use story_bugs::ch09::cluster::Cluster;
use story_bugs::ch09::script::ALL;

/// Checks that a vote waits for its write.
pub fn disk_story() -> Result<()> {
    let mut cluster = Cluster::of_three()?;
    todo!("disk_story: what does a vote promise, and how can a node forget it?")
}
