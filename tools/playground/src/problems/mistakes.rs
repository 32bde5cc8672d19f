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
    FirstDifference,
    MajorityIsEnough,
    AllAreNeeded,
    BestLogIsSafe,
    ConflictIsUnsafe,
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
                Self::FirstDifference,
            ],
            Kind::Safe => &[
                Self::MajorityIsEnough,
                Self::AllAreNeeded,
                Self::BestLogIsSafe,
                Self::ConflictIsUnsafe,
            ],
            Kind::Possible => &[Self::LogsNeverConflict],
        }
    }

    pub(super) fn answer(self, logs: &Logs) -> Vec<usize> {
        let (all, majority) = (logs.0.len(), logs.majority());
        let stored_by = |count| vec![logs.last_index(|it| logs.holders(it).len() >= count)];
        match self {
            Self::OnlyTheBest => ids(&logs.elected(all, end)),
            Self::LongerLog => ids(&logs.elected(majority, |log| (log.len(), end(log)))),
            Self::OnlyTheLongest => ids(&logs.elected(all, <[_]>::len)),
            Self::OnlyTheTerm => ids(&logs.elected(majority, |log| end(log).0)),
            Self::NoOwnVote => ids(&logs.elected(majority + 1, end)),
            Self::FirstDifference => ids(&logs.elected(majority, <[_]>::to_vec)),
            Self::ConflictIsUnsafe => vec![logs.last_index(|index| {
                let best = &logs.0[logs.best()][..index];
                logs.0
                    .iter()
                    .all(|log| log.starts_with(best) || best.starts_with(log))
            })],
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
            Self::FirstDifference => (
                "Did you compare the logs where they first differ? A voter learns only the last entry.",
                "tour/candidates.html#compare",
            ),
            Self::ConflictIsUnsafe => (
                "Did you stop at the first conflict? What matters is whether a node without the entry can ever win.",
                "tour/safety.html#leader-completeness",
            ),
            Self::MajorityIsEnough => (
                "Did you count copies? A majority is not enough if a node without the entry can win.",
                "tour/commit.html#old-entry",
            ),
            Self::AllAreNeeded => (
                "Did you look for what all nodes have? An entry is also safe if no node without it can ever win.",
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
