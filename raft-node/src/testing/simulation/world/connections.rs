//! Connections that are reset or refused, and the checks of how the nodes react.

use raft_kernel::{NodeId, Term};

use super::{Event, TICK, Time, Verdict, World};

/// The longest delay between two connection attempts, as on a real node.
const LONGEST_PAUSE: Time = 200;

/// How soon a command must succeed after a connection fault. The shortest election timeout is ten
/// ticks, and so is the time after which a lost command is resent.
const PROMPTLY: Time = 3 * TICK;

impl World {
    /// Closes the connection that carries the messages of `from` to `to`.
    fn close(&mut self, from: NodeId, to: NodeId) {
        if from != to && !self.closed.contains_key(&(from, to)) {
            self.closed.insert((from, to), Vec::new());
            let noticed = 1 + self.random.below(10);
            self.after(noticed, Event::Connect { from, to, pause: 0 });
        }
    }

    /// Resets all connections from and to a node.
    pub(super) fn reset_connections(&mut self, id: NodeId) {
        self.log(|| format!("the connections of node {id} are reset"));
        for other in self.ids() {
            self.close(id, other);
            self.close(other, id);
        }
    }

    /// Makes `to` refuse the connections of `from`, as a firewall might.
    pub(super) fn refuse(&mut self, from: NodeId, to: NodeId) {
        self.log(|| format!("node {to} refuses the connections of node {from}"));
        self.refusing.insert((from, to));
        self.close(from, to);
    }

    /// Crashes a node whose machine keeps running, and so refuses connections until the restart.
    pub(super) fn kill(&mut self, id: NodeId) {
        self.log(|| format!("the process of node {id} dies"));
        self.crash(id);
        self.killed.insert(id);
        for other in self.ids() {
            self.close(other, id);
        }
    }

    /// Makes an attempt to reopen a connection. If `pause` is 0, `from` only notices the loss.
    pub(super) fn connect(&mut self, from: NodeId, to: NodeId, pause: Time) -> Verdict {
        let (life, peer_life) = (self.servers[&from].life, self.servers[&to].life);
        let is_answered = pause > 0 && self.cut_off.contains(&from) == self.cut_off.contains(&to);
        let is_refused = self.killed.contains(&to) || self.refusing.contains(&(from, to));
        let queued = self.closed.remove(&(from, to)).unwrap_or_default();
        if is_answered && !is_refused && self.lives(to, peer_life) {
            self.log(|| format!("node {from} reconnects to node {to}"));
            self.compare_logs(from, to)?;
            self.send(queued);
            self.with(from, life, |running| {
                Ok(running.core.report_connected(to)?)
            })?;
            return self.with(to, peer_life, |running| {
                Ok(running.core.report_accepted(from)?)
            });
        }
        self.tally.lost += queued.len() as u64;
        self.closed.insert((from, to), Vec::new());
        let pause = (2 * pause).clamp(1, LONGEST_PAUSE);
        let round_trip = 2 + self.random.below(10);
        self.after(pause + round_trip, Event::Connect { from, to, pause });
        self.with(from, life, |running| {
            running.core.report_unreachable(to);
            if is_answered && is_refused {
                running.core.report_refused(to)?;
            }
            Ok(())
        })
    }

    /// Checks a healthy cluster under load: only the leader's death may end its term, and the
    /// clients of three members never wait for a timeout.
    pub(super) fn check_failover(&mut self) -> Verdict {
        let Some((leader, conf_state)) = self.leader() else {
            return Ok(());
        };
        let voters = conf_state.voters;
        let followers: Vec<NodeId> = voters.iter().copied().filter(|id| *id != leader).collect();
        let (Some(&follower), 2..) = (self.random.pick(&followers), followers.len()) else {
            return Ok(());
        };
        let reign = self.reign();

        self.serve(&voters, TICK)?;
        self.reset_connections(leader);
        self.expect_progress(follower, &voters, "the leader's connections were reset")?;
        self.expect_reign(reign, "its connections were reset")?;

        self.refuse(follower, leader);
        let lasts = self.random.below(8 * TICK);
        self.serve(&voters, lasts)?;
        self.refusing.clear();
        self.pass(self.now + LONGEST_PAUSE)?;
        self.expect_progress(follower, &voters, "the leader stopped refusing it")?;
        self.expect_reign(reign, "it refused one follower")?;

        self.kill(leader);
        if followers.len() > 2 {
            // A node can win its pre-vote before it hears from one that ranks higher, which then wins
            // too. If each gets two of the four votes, only a regular election finds a leader.
            self.pass(self.now + 60 * TICK)?;
        }
        self.expect_progress(follower, &voters, "the leader died")?;
        let reign = self.reign();
        self.pass(self.now + 50 * TICK)?;
        self.expect_reign(reign, "its predecessor restarted")
    }

    /// The leader and its term.
    fn reign(&self) -> Option<(NodeId, Term)> {
        let (leader, _) = self.leader()?;
        let running = self.servers[&leader].running.as_ref()?;
        Some((leader, running.core.leadership().term))
    }

    fn expect_reign(&self, before: Option<(NodeId, Term)>, cause: &str) -> Verdict {
        if self.reign() == before {
            return Ok(());
        }
        Err(format!("a healthy leader was deposed after {cause}"))
    }

    fn expect_progress(&mut self, id: NodeId, voters: &[NodeId], cause: &str) -> Verdict {
        let command = self.invoke(id, false)?;
        self.serve(voters, PROMPTLY)?;
        if self.history.is_acknowledged(command) {
            return Ok(());
        }
        Err(format!(
            "node {id} has not answered command {command} {PROMPTLY} ms after {cause}"
        ))
    }

    /// Lets `time` pass, while clients send requests to `nodes`.
    fn serve(&mut self, nodes: &[NodeId], time: Time) -> Verdict {
        let end = self.now + time;
        while self.now < end {
            let next = self.now + 1 + self.random.below(40);
            self.pass(next.min(end))?;
            if let Some(&id) = self.random.pick(nodes) {
                let is_read = self.random.chance(300);
                self.invoke(id, is_read)?;
            }
        }
        Ok(())
    }
}
