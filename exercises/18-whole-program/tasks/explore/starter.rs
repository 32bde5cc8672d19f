//! Write: try every run instead of a random one.
//!
//! This task stands alone: its tests use neither your crate nor our copy of it.
//!
//! A seed picks one run, and a thousand seeds can all miss a rare coincidence. But if all chance
//! comes from `below`, you can choose its answers yourself, and try every possibility. That is the
//! idea of a *model checker*.
//!
//! In these simulations, the answer 0 means that all goes well, and any other answer is one fault.
//! There are far too many runs, so try only those with few faults.
//!
//! The same answers always give the same run. But how often a run calls `below`, and with which
//! limits, can depend on the answers so far.

/// Returns a number that is less than its argument, which is at least 1.
pub type Below<'a> = &'a mut dyn FnMut(usize) -> usize;

/// Calls `simulate` exactly once for each run with at most `max_faults` faults, in any order.
///
/// For example, `simulate(&mut |limit| 0)` is the run without faults.
pub fn explore(max_faults: usize, simulate: &mut dyn FnMut(Below)) {
    todo!("explore: how do you get from one run to the next?")
}
