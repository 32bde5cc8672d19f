//! Extend: replace a voter.
//!
//! This task stands alone: its tests use neither your crate nor our copy of it.
//!
//! The leader replaces the first lost voter with a learner. Choose that learner, by these rules:
//!
//! 1. Propose only a change that the ready members can commit.
//! 2. The new voter must be able to acknowledge new entries immediately.
//! 3. Spread the voters over the zones as evenly as possible, ignoring lost ones. Among equally
//!    good learners, choose the lowest id. A learner in a crowded zone is better than none.

/// A member's health, as seen by the leader.
#[derive(Clone, Copy, Debug)]
pub enum Health {
    /// It answers, and has caught up.
    Ready,
    /// It answers, but its log is far behind.
    Behind,
    /// It has been away for a short time.
    Away,
    /// It has been away for longer than the limit.
    Lost,
}

/// A voter or a learner.
#[derive(Clone, Copy, Debug)]
pub struct Member {
    /// Its id.
    pub id: u64,
    /// Its zone.
    pub zone: char,
    /// Its health.
    pub health: Health,
}

/// Returns the ids of the voter to replace and of the learner to promote, or `None` if
/// nothing should change.
pub fn replacement(voters: &[Member], learners: &[Member]) -> Option<(u64, u64)> {
    let is_lost = |member: &&Member| matches!(member.health, Health::Lost);
    let lost = voters.iter().find(is_lost)?;
    todo!("replacement: can the change be committed, and which learner is the best?")
}
