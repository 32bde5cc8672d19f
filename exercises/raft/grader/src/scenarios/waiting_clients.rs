//! Checks that clients who keep asking do not prevent an election (rules E1 and E2, section 5.2).

use course_api::{Millis, NodeId};

use super::Sim;
use crate::Stage;
use crate::judge::Request;
use crate::liveness::allowance;
use crate::nodes::names;
use crate::rule::{Rule, Verdict};
use crate::simulation::Ticks;

/// The majority that has to elect a leader.
const GROUP: [NodeId; 2] = [2, 3];
/// The pause between two attempts of the real cluster's client.
const RETRY_PAUSE: Millis = 20;
/// An engine may keep commands until it has a leader, so a long timeout must not add more of them.
const MAX_ATTEMPTS_PER_TIMEOUT: u64 = 15;

const REQUEST_DELAYS_ELECTION: &str = "Without clients, the same nodes elect a leader. Check what \
    `request` does on a follower and on a candidate: neither a write nor a read may restart the \
    election timer, or change the node's role, term or votes.";

type NewRequest = fn(&mut Sim<'_>) -> Request;

/// Ways to leave [`GROUP`] without a leader: as followers of a lost one, as new nodes, and as
/// candidates. Both are in the same state, or one could hide the other's mistake by timing out.
const SITUATIONS: [fn(&mut Sim<'_>) -> Verdict; 3] = [
    |sim| sim.lead(1, &[1, 2, 3]),
    |_| Ok(()),
    |sim| {
        sim.connect(&[]);
        GROUP.into_iter().try_for_each(|node| sim.campaign(node))
    },
];

impl Sim<'_> {
    /// Tries each kind of request in each situation. Begins and ends with a new cluster.
    pub(super) fn elect_despite_clients(&mut self) -> Verdict {
        let mut kinds: Vec<NewRequest> = vec![|it| it.append(None, "x"), |it| it.put(None, "x")];
        if self.stage() >= Stage::Clients {
            kinds.push(|it| it.get(None, "x"));
        }
        for prepare in SITUATIONS {
            prepare(self)?;
            self.begin_election();
            let elects = self.run_until(allowance(self), has_leader)?;
            self.start_over(0)?;
            if !elects {
                // The clients are not to blame, and stage 1 explains what is.
                continue;
            }
            for kind in &kinds {
                prepare(self)?;
                self.begin_election();
                self.ask_until_elected(*kind)?;
                self.start_over(0)?;
            }
        }
        Ok(())
    }

    fn begin_election(&mut self) {
        if let Some(story) = &mut self.cluster.story {
            story.begin_recovery();
            story.focus();
        }
        self.connect(&[&GROUP]);
        self.ticks = Ticks::All;
    }

    /// Asks the nodes in turn, as the real client does.
    fn ask_until_elected(&mut self, new_request: NewRequest) -> Verdict {
        let (began, limit) = (self.now, allowance(self));
        let pause = RETRY_PAUSE.max(self.timeout() / MAX_ATTEMPTS_PER_TIMEOUT);
        let mut request = new_request(self);
        // A timer may be about to expire, so both nodes are asked before their next tick.
        self.send(GROUP[1], &request)?;
        while self.now < began + limit {
            for node in GROUP {
                // Only an engine with sessions can be given a command twice.
                if self.stage() < Stage::Clients {
                    request = new_request(self);
                }
                self.send(node, &request)?;
                if self.run_until(pause, has_leader)? {
                    return Ok(());
                }
            }
        }
        let has_campaigned = |node: &NodeId| self.view(*node).campaigned > Some(began);
        let what = if GROUP.iter().any(has_campaigned) {
            "elect no leader"
        } else {
            "start no election"
        };
        let seen = format!(
            "{} are connected for {} s, but {what} while clients keep asking them",
            names(GROUP),
            limit / 1000
        );
        let violation = Rule::StableLeader.broken(seen);
        violation.mistake(REQUEST_DELAYS_ELECTION).stop()
    }
}

fn has_leader(sim: &Sim<'_>) -> bool {
    sim.leader_among(&GROUP).is_some()
}
