//! Checks that followers do not keep sending clients to the wrong node (rule K3, section 8).
//!
//! A follower may name no leader, forward the command, or stay silent. It may also name the wrong
//! node for a while, so only a redirect that outlasts the grace period counts.

use course_api::{Millis, NodeId};

use crate::rule::{Rule, Verdict};
use crate::simulation::{Simulation, Ticks};

/// The grace period is this time plus [`GRACE_TIMEOUTS`]. The page "The engine protocol" states both.
const GRACE_TIME: Millis = 10_000;
/// The part of the grace period that is counted in the engine's election timeouts.
const GRACE_TIMEOUTS: u64 = 30;

const WRONG_LEADER: &str = "The node does not keep track of its leader, which may differ from \
    voted_for. Record the sender of every AppendEntries of the current term as the leader, and \
    forget it when the term changes.";

impl Simulation<'_> {
    /// Connects `group`, and waits until none of its followers names another node than its leader.
    pub(super) fn await_redirects(&mut self, group: &[NodeId]) -> Verdict {
        self.connect(&[group]);
        self.settle()?;
        let Some(leader) = self.leader_among(group) else {
            return Ok(());
        };
        self.ticks = Ticks::All;
        for follower in group.iter().filter(|node| **node != leader) {
            self.await_redirect(*follower, leader)?;
        }
        self.ticks = Ticks::Favour(None);
        Ok(())
    }

    fn await_redirect(&mut self, follower: NodeId, leader: NodeId) -> Verdict {
        if let Some(story) = &mut self.cluster.story {
            story.begin_recovery();
            story.focus();
        }
        let (began, term) = (self.now, self.view(leader).term);
        let grace = GRACE_TIME + GRACE_TIMEOUTS * self.timeout();
        let write = self.append(None, "x");
        let redirect = |it: &Self| it.cluster.judge.clients.redirect(&write);
        loop {
            let is_overdue = self.now > began + grace;
            self.send(follower, &write)?;
            self.run_until(self.timeout(), |it| redirect(it).is_some())?;
            let is_stable = self.leader_among(&[leader, follower]) == Some(leader)
                && self.view(follower).term == term;
            match redirect(self).filter(|named| *named != leader && is_stable) {
                None => return Ok(()),
                Some(named) if is_overdue => {
                    let seen = format!(
                        "n{follower} has followed n{leader} for {} s, but still tells clients that \
                         n{named} is the leader",
                        grace / 1000
                    );
                    let verdict = Rule::Redirects.broken(seen).mistake(WRONG_LEADER).stop();
                    if let Some(story) = &mut self.cluster.story {
                        story.judged(&self.cluster.judge, &verdict);
                    }
                    return verdict;
                }
                Some(_) => self.run(3 * self.timeout())?,
            }
        }
    }
}
