//! Wrong: every ready member counts towards the majority.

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
    let chosen = old.min_by_key(|it| (it.is_ready, it.role == Role::Leader))?;
    let voters = members.iter();
    let others = voters
        .clone()
        .filter(|it| it.is_ready && it.id != chosen.id);
    let keeps_majority = 2 * others.count() > voters.count();
    (keeps_majority || !chosen.is_ready || chosen.role == Role::Learner).then_some(chosen.id)
}
