//! Write: a leftover from the list.
//!
//! The tests use our copy of the chapter's program, not your crate.
//!
//! In the list, a number was one byte. Somebody still had that in mind while writing
//! `State::restore` for the sum, and all stories so far still pass:
//!
//! ```diff
//! -let bytes = bytes.try_into().or(Err("a snapshot must be 8 bytes"))?;
//! -let sum = u64::from_le_bytes(bytes);
//! +let sum = u64::from(*bytes.first().ok_or("the snapshot is empty")?);
//! ```
//!
//! Write a story that passes on the correct program, and has an assertion that fails with this bug.
//!
//! `Cluster` is the chapter's own, with all of its verbs. To read both conversations, run:
//!
//! ```text
//! cargo test -p ex07-detour-change-state-machine --test story fails -- --nocapture
//! ```
//!
//! When it works, paste the function into your `stories.rs`, with `#[test]` in place of `pub`. Make
//! the change above in your crate, watch the story fail, and undo the change.

use story_bugs::ch07::Result;
use story_bugs::ch07::cluster::Cluster;
use story_bugs::ch07::script::ALL;

/// Checks that the whole sum survives a snapshot.
pub fn sum_story() -> Result<()> {
    let mut cluster = Cluster::led_by_node_1()?;
    todo!("sum_story: which sums survive, and which node calls restore?")
}
