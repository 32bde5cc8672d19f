//! The loop in which the owner of a cluster waits for something to happen.

use std::time::{Duration, Instant};

/// A longer step counts only this much towards a timeout: we were suspended, not the cluster.
const LONGEST_STEP: Duration = Duration::from_millis(100);

/// Repeats `step` until `check` finds something, or either fails. Returns `None` after `timeout`.
pub fn wait<Owner, T, E>(
    owner: &mut Owner,
    timeout: Duration,
    step: impl Fn(&mut Owner) -> Result<(), E>,
    mut check: impl FnMut(&mut Owner) -> Result<Option<T>, E>,
) -> Result<Option<T>, E> {
    let mut waited = Duration::ZERO;
    loop {
        let found = check(owner)?;
        if found.is_some() || waited >= timeout {
            return Ok(found);
        }
        let began = Instant::now();
        step(owner)?;
        waited += began.elapsed().min(LONGEST_STEP);
    }
}
