//! Write: a story of your own.
//!
//! The tests use our copy of the chapter's program, not your crate.
//!
//! Somebody has simplified the engine. A voter no longer looks at the term of a candidate's last
//! entry, and supports any candidate whose log is at least as long as its own. All six stories of
//! the page still pass.
//!
//! Write a seventh, with `time_out`, `tick`, `propose`, `talk`, and assertions about `describe`.
//! It must pass on our engine, and fail on that one.
//!
//! The cluster is given: leave out the line `let mut cluster = …` with which the page's stories
//! begin, and use the parameter `cluster`. The tests call your story with a cluster for each
//! engine. To read the conversations, run:
//!
//! ```text
//! cargo test -p ex05-two-node-cluster --test story -- --nocapture --test-threads 1
//! ```
//!
//! When it works, make it a test in your `stories.rs`. To try it on the bug itself, run
//! `git apply labs/33-longer-log-wins/change.diff` in the repository's folder. The same command
//! with `--reverse` repairs the engine.

use test_nodes::page::ch05::Result;
use test_nodes::page::ch05::script::ALL;

use crate::stage::Cluster;

/// Tells the story. At its beginning, node 1 is the leader of term 2.
pub fn story(cluster: &mut Cluster) -> Result<()> {
    todo!("story: how does a node get a log that is long, but out of date?")
}
