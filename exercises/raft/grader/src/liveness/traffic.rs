//! The messages at the end of a wait that has failed.
//!
//! Early in a wait, even a correct node refuses and repeats requests. So a diagnosis looks at the
//! last third, when only the mistake is left.

use course_api::{Millis, NodeId};

use crate::cluster::Envelope;
use crate::rule::{Verdict, Violation};
use crate::simulation::{Network, Simulation};
use crate::story::Clue;

/// A violation, and the messages that show it.
pub(super) type Diagnosis = (Violation, Clue);

impl Simulation<'_> {
    /// What `group` has sent to any node at the end of a wait of `limit`, newest first. Messages
    /// that may still be in flight are left out, because a diagram would show them as lost.
    pub(super) fn recently_from(&self, group: &[NodeId], limit: Millis) -> Vec<&Envelope> {
        let sent = self.cluster.sent.iter().rev();
        sent.skip_while(|it| it.time + Network::HEALTHY.max_delay >= self.now)
            .take_while(|it| it.time + limit / 3 >= self.now)
            .filter(|it| group.contains(&it.origin.from))
            .collect()
    }

    /// The messages of [`Self::recently_from`] that stay within `group`.
    pub(super) fn recently_within(&self, group: &[NodeId], limit: Millis) -> Vec<&Envelope> {
        let mut recent = self.recently_from(group, limit);
        recent.retain(|it| group.contains(&it.to));
        recent
    }

    /// All messages of the run from one node to another, newest first.
    pub(super) fn between(&self, from: NodeId, to: NodeId) -> impl Iterator<Item = &Envelope> {
        let sent = self.cluster.sent.iter().rev();
        sent.filter(move |it| (it.origin.from, it.to) == (from, to))
    }

    /// Ends the run, and passes the clue to the story.
    pub(crate) fn fail<T>(&mut self, (violation, clue): Diagnosis) -> Verdict<T> {
        if let Some(story) = &mut self.cluster.story {
            story.clue = clue;
        }
        violation.stop()
    }
}

/// The newest of the `recent` messages that `is_wanted`.
pub(super) fn newest<'a>(
    recent: &[&'a Envelope],
    is_wanted: impl Fn(&Envelope) -> bool,
) -> Option<&'a Envelope> {
    recent.iter().copied().find(|it| is_wanted(it))
}
