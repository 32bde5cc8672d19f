//! Extend: automate a rolling upgrade.
//!
//! This task stands alone: its tests use neither your crate nor our copy of it.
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
    let old = members.iter().filter(|member| !member.is_upgraded);
    todo!("next: which old member comes next, and is it safe to restart it now?")
}
