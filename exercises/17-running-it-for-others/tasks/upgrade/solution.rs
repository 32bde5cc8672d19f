//! Extend: automate a rolling upgrade.
//!
//! A script calls `next` every second, and restarts the returned member with the new version.
//! Choose among the members that still have the old version, by these rules:
//!
//! 1. Restart a ready voter only if the other ready voters are a majority of all voters.
//! 2. While an upgraded member is not ready, wait. The new version may be broken.
//! 3. Restart the leader last, so that the leadership changes only once.
//! 4. First restart the members that are not ready. The new version may be what fixes them.

/// The role of a member. Leaders and followers are voters.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Role {
    /// The current leader.
    Leader,
    /// Any other voter.
    Follower,
    /// A member without a vote.
    Learner,
}

/// What the script knows about a member.
#[derive(Clone, Copy, Debug)]
pub struct Member {
    /// The id of the member.
    pub id: u64,
    /// Its role.
    pub role: Role,
    /// Whether `/readyz` succeeds.
    pub is_ready: bool,
    /// Whether it has the new version.
    pub is_upgraded: bool,
}

/// Returns the id of the member to restart now, or `None` if the script must wait or has finished.
pub fn next(members: &[Member]) -> Option<u64> {
    if members.iter().any(|it| it.is_upgraded && !it.is_ready) {
        return None;
    }
    let old = members.iter().filter(|it| !it.is_upgraded);
    // Learners come before followers, because a learner can be restarted even if no voter can.
    let order = |it: &&Member| {
        (
            it.is_ready,
            it.role == Role::Leader,
            it.role != Role::Learner,
        )
    };
    let chosen = old.min_by_key(order)?;
    let voters = members.iter().filter(|it| it.role != Role::Learner);
    let others = voters
        .clone()
        .filter(|it| it.is_ready && it.id != chosen.id);
    let keeps_majority = 2 * others.count() > voters.count();
    (keeps_majority || !chosen.is_ready || chosen.role == Role::Learner).then_some(chosen.id)
}
