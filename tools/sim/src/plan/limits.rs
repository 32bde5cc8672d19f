//! Limits for the numbers and lists of a plan, which may come from a file or a link. Without these
//! limits, time calculations could overflow.

use super::{Action, FOREVER, Mishap, Moment, Plan, Step};

/// The maximum number of steps of a configuration change: enough to remove and add each of 7 nodes.
const MOST_STEPS: usize = 14;

/// The maximum number of copies of a message that are delivered.
const MOST_COPIES: usize = 8;

impl Plan {
    /// Rejects changes that affect unknown nodes. Also rejects very long lists: otherwise, opening
    /// even a short playground link could take too much memory or time.
    pub(super) fn check_lists(&self) -> Result<(), String> {
        let count = self.settings.nodes.len() as u64;
        let is_unknown = |step: &Step| !(1..=count).contains(&step.node());
        for event in &self.events {
            if let Action::Change { steps, .. } = &event.action {
                if steps.len() > MOST_STEPS {
                    return Err(format!("a change has at most {MOST_STEPS} steps"));
                }
                if let Some(step) = steps.iter().find(|step| is_unknown(step)) {
                    return Err(format!(
                        "a change affects n{}, which does not exist",
                        step.node()
                    ));
                }
            }
        }
        let arrives_too_often = |mishap: &Mishap| matches!(mishap, Mishap::Message { after, .. } if after.len() > MOST_COPIES);
        if self.mishaps.iter().any(arrives_too_often) {
            return Err(format!("a message arrives more than {MOST_COPIES} times"));
        }
        Ok(())
    }

    pub(super) fn check_numbers(&self) -> Result<(), String> {
        let ticks = self.settings.election_ticks;
        if !(1..=10_000).contains(&ticks) {
            return Err(format!(
                "the election timeout must be 1 to 10000 ticks, not {ticks}"
            ));
        }
        let chances = self.events.iter().filter_map(|event| match &event.action {
            Action::Weather { weather: it, .. } => Some([it.lost, it.twice, it.late, it.slow]),
            _ => None,
        });
        if let Some(chance) = chances.flatten().find(|chance| *chance > 100) {
            return Err(format!("the probability of a fault cannot be {chance}%"));
        }
        let of_nodes = self.settings.nodes.iter().flat_map(|node| {
            let delays = [node.latency, node.write, node.apply, node.pause];
            [node.tick, node.first_tick].into_iter().chain(delays)
        });
        let of_mishaps = self.mishaps.iter().flat_map(|mishap| {
            let delays: &[Moment] = match mishap {
                Mishap::Message { after, .. } => after,
                Mishap::Write { takes, .. } => std::slice::from_ref(takes),
            };
            delays.iter().copied().chain([mishap.at()])
        });
        if of_nodes.chain(of_mishaps).any(|moment| moment > FOREVER) {
            return Err("a time or a duration is too long".to_owned());
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::plan::{Event, Target, Way};

    fn with_steps(steps: Vec<Step>) -> Plan {
        let to = Target::Leader;
        let way = Way::Auto;
        let action = Action::Change { to, way, steps };
        let mut plan = Plan::standard(3, 1);
        plan.events.push(Event { at: 0, action });
        plan
    }

    fn with_copies(count: usize) -> Plan {
        let mut plan = Plan::standard(3, 1);
        plan.mishaps.push(Mishap::Message {
            from: 1,
            to: 2,
            kind: "Heartbeat".to_owned(),
            at: 0,
            nth: 0,
            after: vec![10; count],
        });
        plan
    }

    #[test]
    fn long_lists_and_unknown_members_are_refused() {
        assert_eq!(with_steps(vec![Step::Remove(3); 14]).validate(), Ok(()));
        assert!(with_steps(vec![Step::Remove(3); 15]).validate().is_err());
        assert!(with_steps(vec![Step::AddVoter(4)]).validate().is_err());
        assert!(with_steps(vec![Step::AddVoter(0)]).validate().is_err());
        assert_eq!(with_copies(8).validate(), Ok(()));
        assert!(with_copies(9).validate().is_err());
    }
}
