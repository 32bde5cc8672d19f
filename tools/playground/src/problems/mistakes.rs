//! Common misconceptions, and the answers that follow from them.

use serde::Serialize;

use super::logs::{Logs, end};
use super::{Kind, ids};

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "kebab-case")]
pub(super) enum Mistake {
    OnlyTheBest,
    LongerLog,
    OnlyTheLongest,
    OnlyTheTerm,
    NoOwnVote,
    MajorityIsEnough,
    AllAreNeeded,
    BestLogIsSafe,
    LogsNeverConflict,
}

impl Mistake {
    pub(super) fn of(kind: Kind) -> &'static [Self] {
        match kind {
            Kind::Elect => &[
                Self::OnlyTheBest,
                Self::LongerLog,
                Self::OnlyTheLongest,
                Self::OnlyTheTerm,
                Self::NoOwnVote,
            ],
            Kind::Safe => &[
                Self::MajorityIsEnough,
                Self::AllAreNeeded,
                Self::BestLogIsSafe,
            ],
            Kind::Possible => &[Self::LogsNeverConflict],
        }
    }

    pub(super) fn answer(self, logs: &Logs) -> Vec<usize> {
        let (all, majority) = (logs.0.len(), logs.majority());
        let stored_by = |count| vec![logs.last_index(|it| logs.holders(it).len() >= count)];
        match self {
            Self::OnlyTheBest => ids(&logs.elected(all, end)),
            Self::LongerLog => ids(&logs.elected(majority, <[_]>::len)),
            Self::OnlyTheLongest => ids(&logs.elected(all, <[_]>::len)),
            Self::OnlyTheTerm => ids(&logs.elected(majority, |log| end(log).0)),
            Self::NoOwnVote => ids(&logs.elected(majority + 1, end)),
            Self::MajorityIsEnough => stored_by(majority),
            Self::AllAreNeeded => stored_by(all),
            Self::BestLogIsSafe => stored_by(1),
            Self::LogsNeverConflict => vec![if logs.has_conflict() { 2 } else { 0 }],
        }
    }

    /// Returns what to tell the reader, and the section of the tour that explains it.
    pub(super) fn advice(self) -> (&'static str, &'static str) {
        match self {
            Self::OnlyTheBest => (
                "Did you look for the best log? A winner needs only a majority of the votes.",
                "tour/candidates.html#who-can-win",
            ),
            Self::LongerLog | Self::OnlyTheLongest => (
                "Did you go by length? A voter compares the last terms first.",
                "tour/candidates.html#compare",
            ),
            Self::OnlyTheTerm => (
                "Did you compare only the last terms? If those are equal, length decides.",
                "tour/candidates.html#election-restriction",
            ),
            Self::NoOwnVote => (
                "Did you forget that a candidate votes for itself?",
                "tour/elections.html#one-vote",
            ),
            Self::MajorityIsEnough => (
                "Did you count copies? A majority is not enough if a node without the entry can win.",
                "tour/commit.html#old-entry",
            ),
            Self::AllAreNeeded => (
                "Did you look for what all nodes have? A node that cannot win cannot erase anything.",
                "tour/safety.html#leader-completeness",
            ),
            Self::BestLogIsSafe => (
                "Did you expect the best log to survive? Another node can win too.",
                "tour/candidates.html#who-can-win",
            ),
            Self::LogsNeverConflict => (
                "Did you see different terms at one index? That alone is allowed.",
                "tour/log.html#divergence",
            ),
        }
    }
}
