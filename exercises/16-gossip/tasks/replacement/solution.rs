//! Extend: replace a voter.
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
    let is_ready = |member: &&Member| matches!(member.health, Health::Ready);
    // The old voters must commit the change. After it, one more voter is ready.
    let ready = voters.iter().filter(is_ready).count();
    if 2 * ready <= voters.len() {
        return None;
    }
    let votes_in = |zone| {
        let remaining = voters.iter().filter(|voter| !is_lost(voter));
        remaining.filter(|voter| voter.zone == zone).count()
    };
    let candidates = learners.iter().filter(is_ready);
    let learner = candidates.min_by_key(|learner| (votes_in(learner.zone), learner.id))?;
    Some((lost.id, learner.id))
}
