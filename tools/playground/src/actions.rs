//! Translates the reader's actions into changes to the plan.

use sim::{
    Action, CLIENTS, FOREVER, MOST_NODES, Mishap, Moment, NodeView, Step, TICK, Target, Way,
    WriteFate, standard_node,
};

use crate::Session;
use crate::network::{self, Groups};
use crate::request::Act;
use crate::session::LONGEST;

/// The number of deliveries of one message that a link can hold.
const MOST_COPIES: usize = 8;

impl Session {
    /// Executes an action. If the action is not possible in the current state, changes nothing and
    /// returns a sentence that says why.
    pub(crate) fn act(&mut self, act: &Act) -> Result<(), String> {
        if self.live.end().is_some() || self.now() >= LONGEST {
            return Err("The run has ended. Go back first.".to_owned());
        }
        if self.live.recovers() {
            return Err("The faults of this plan are over. Go back to change them.".to_owned());
        }
        let nodes = self.live.nodes();
        let action = match *act {
            Act::Stop(id) => stop(&nodes, id)?,
            Act::Restart(id) => restart(&nodes, id)?,
            Act::Timeout(id) => time_out(&nodes, id)?,
            Act::Join { node, with } => {
                self.partition(&network::moved(&self.live, node, Some(with))?);
                return Ok(());
            }
            Act::Heal => {
                self.partition(&Groups::new());
                return Ok(());
            }
            Act::Isolate(id) => isolate(&nodes, id)?,
            Act::Reconnect(id) => {
                let is_isolated = existing(&nodes, id)?.isolated;
                // Ignore the connections to isolated nodes: these connections are restored when
                // those nodes are reconnected.
                let mut others = (nodes.iter()).filter(|other| other.id != id && !other.isolated);
                if !is_isolated && !others.any(|other| self.live.is_cut(id, other.id)) {
                    return Err(format!("n{id} is already connected."));
                }
                Action::Reconnect {
                    on: Target::Node(id),
                }
            }
            Act::Slow { node, by } => {
                existing(&nodes, node)?;
                Action::Slow {
                    on: Target::Node(node),
                    by: delay(by)?,
                }
            }
            Act::Write { to, key } => Action::Write {
                client: self.client()?,
                to: asked(&nodes, to)?,
                key,
                filling: 0,
            },
            Act::Read { to, key } => Action::Read {
                client: self.client()?,
                to: asked(&nodes, to)?,
                key,
            },
            Act::Add(id) => return self.add_node(&nodes, id),
            Act::Remove(id) => {
                if !existing(&nodes, id)?.member {
                    return Err(format!("n{id} is not a member of the cluster."));
                }
                if nodes.iter().filter(|node| node.voter).count() == 1 {
                    return Err(format!("n{id} is the only member, so it has to stay."));
                }
                changes(&nodes, Step::Remove(id))?
            }
            Act::Transfer(id) => {
                let node = running(&nodes, id)?;
                let to = asked(&nodes, Target::Leader)?;
                if to == Target::Node(id) {
                    return Err(format!("n{id} is already the leader."));
                }
                if !node.voter {
                    return Err(format!("n{id} is not a voter, so it cannot lead."));
                }
                Action::Transfer { to, transferee: id }
            }
            Act::Drop(message) => return self.reschedule(message, |_, _| Vec::new()),
            Act::Deliver(message) => return self.reschedule(message, |age, _| vec![age.max(1)]),
            Act::Repeat(message) => {
                return self.reschedule(message, |age, due| vec![age.max(1), due + TICK]);
            }
            Act::Delay { message, by } => {
                let by = delay(by)?;
                return self.reschedule(message, |_, due| vec![due + by]);
            }
        };
        self.add(action);
        Ok(())
    }

    fn partition(&mut self, groups: &Groups) {
        let at = self.now();
        let actions = network::partition(&self.live, groups).into_iter();
        let events = actions.map(|action| sim::Event { at, action });
        self.change(|plan| plan.events.extend(events));
    }

    /// Adds a member, which may be a new node.
    fn add_node(&mut self, nodes: &[NodeView], id: u64) -> Result<(), String> {
        let count = nodes.len() as u64;
        if nodes.iter().any(|node| node.id == id && node.member) {
            return Err(format!("n{id} is already a member of the cluster."));
        }
        if id == 0 || id > MOST_NODES {
            return Err(format!("The playground has nodes from 1 to {MOST_NODES}."));
        }
        if id > count + 1 {
            return Err(format!("The next new node is n{}.", count + 1));
        }
        let action = changes(nodes, Step::AddVoter(id))?;
        if id <= count {
            self.add(action);
        } else {
            let now = self.now();
            self.change(|plan| {
                let node = standard_node(plan.seed, id);
                plan.settings.nodes.push(node);
                plan.events.push(sim::Event { at: now, action });
            });
        }
        Ok(())
    }

    /// Returns a client that can send a request.
    fn client(&self) -> Result<u8, String> {
        let free = (0..CLIENTS - 1).find(|client| self.live.is_free(*client));
        free.ok_or_else(|| {
            "All clients are waiting for answers. Let some time pass first.".to_owned()
        })
    }

    /// Changes when a message arrives. `delays` gets the message's age and its current delay, and
    /// returns one delay for each delivery. Other copies of the message are not affected.
    fn reschedule(
        &mut self,
        id: u64,
        delays: impl Fn(Moment, Moment) -> Vec<Moment>,
    ) -> Result<(), String> {
        let (mishap, mut after) = self.message(id)?;
        let copy = self.live.messages().into_iter().find(|it| it.id == id);
        let due = copy.map_or(0, |it| it.arrives - it.sent);
        if let Some(at) = after.iter().position(|it| *it == due) {
            after.splice(at..=at, delays(self.now() - mishap.at(), due));
        }
        if after.len() > MOST_COPIES {
            return Err(format!("A message arrives at most {MOST_COPIES} times."));
        }
        self.replace(&mishap, after);
        Ok(())
    }

    /// Returns a message that is still in flight, and the delay of each of its copies.
    fn message(&self, id: u64) -> Result<(Mishap, Vec<Moment>), String> {
        let found = self.live.mishap(id);
        match &found {
            Some(Mishap::Message { after, .. }) if after.is_empty() => {
                Err("This message is already lost.".to_owned())
            }
            Some(Mishap::Message { after, .. }) => {
                let after = after.clone();
                found.ok_or_else(String::new).map(|found| (found, after))
            }
            _ => Err("This message is no longer on its way.".to_owned()),
        }
    }

    /// Replaces a message's delays. An empty list drops the message.
    fn replace(&mut self, mishap: &Mishap, delays: Vec<Moment>) {
        let mut faults = self.live.mishaps();
        let message = with_delays(mishap, Vec::new());
        faults.retain(|known| with_delays(known, Vec::new()) != message);
        faults.push(with_delays(mishap, delays));
        self.change(|plan| {
            // Each random fault depends on all earlier messages, so changing one message could
            // change other faults. To prevent this, list the faults explicitly in the plan.
            plan.fixed = true;
            plan.mishaps = faults;
        });
    }
}

pub(crate) fn stop(nodes: &[NodeView], id: u64) -> Result<Action, String> {
    running(nodes, id)?;
    Ok(Action::Crash {
        on: Target::Node(id),
        write: WriteFate::Lost,
        keeps_machine: false,
        down: FOREVER,
    })
}

pub(crate) fn restart(nodes: &[NodeView], id: u64) -> Result<Action, String> {
    if existing(nodes, id)?.up {
        return Err(format!("n{id} is already running."));
    }
    Ok(Action::Restart {
        on: Target::Node(id),
    })
}

pub(crate) fn time_out(nodes: &[NodeView], id: u64) -> Result<Action, String> {
    let node = running(nodes, id)?;
    if node.role == "leader" {
        return Err(format!("n{id} is a leader, so it has no election timer."));
    }
    if !node.voter {
        return Err(format!("n{id} is not a voter, so it cannot lead."));
    }
    Ok(Action::Campaign {
        on: Target::Node(id),
    })
}

fn with_delays(mishap: &Mishap, delays: Vec<Moment>) -> Mishap {
    let mut changed = mishap.clone();
    if let Mishap::Message { after, .. } = &mut changed {
        *after = delays;
    }
    changed
}

fn existing(nodes: &[NodeView], id: u64) -> Result<&NodeView, String> {
    let found = nodes.iter().find(|node| node.id == id);
    found.ok_or_else(|| format!("There is no n{id}."))
}

pub(crate) fn running(nodes: &[NodeView], id: u64) -> Result<&NodeView, String> {
    let node = existing(nodes, id)?;
    if node.up {
        Ok(node)
    } else {
        Err(format!("n{id} is not running. Restart it first."))
    }
}

/// Returns the running node that receives a request. If the request is for the leader and several
/// nodes believe that they lead, the one with the highest term receives it.
fn asked(nodes: &[NodeView], to: Target) -> Result<Target, String> {
    let id = match to {
        Target::Node(id) => running(nodes, id)?.id,
        Target::Leader => {
            let leaders = nodes.iter().filter(|node| node.role == "leader");
            let leader = leaders.max_by_key(|node| node.term);
            leader
                .ok_or("There is no leader now. It takes a majority of the voters to elect one.")?
                .id
        }
    };
    Ok(Target::Node(id))
}

fn changes(nodes: &[NodeView], step: Step) -> Result<Action, String> {
    Ok(Action::Change {
        to: asked(nodes, Target::Leader)?,
        way: Way::Auto,
        steps: vec![step],
    })
}

fn isolate(nodes: &[NodeView], id: u64) -> Result<Action, String> {
    if existing(nodes, id)?.isolated {
        return Err(format!("n{id} is already isolated."));
    }
    if nodes.len() == 1 {
        return Err(format!("n{id} has nobody to talk to."));
    }
    Ok(Action::Isolate {
        on: Target::Node(id),
    })
}

fn delay(by: Moment) -> Result<Moment, String> {
    if by <= LONGEST {
        Ok(by)
    } else {
        Err(format!(
            "A delay can be at most {LONGEST} hundredths of a tick."
        ))
    }
}
