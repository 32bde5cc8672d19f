//! The cluster under load, and the moves that both the reader and the automatic rounds make.

use std::fmt::Write;
use std::thread;
use std::time::{Duration, Instant};

use testbed::{Cluster, Program, State};
use toolkit::failure::Failure;

use crate::clients::Client;
use crate::ledger::Ledger;
use crate::stage::Stage;
use crate::stop::{Result, Stop};
use crate::timeline::Timeline;

pub(crate) const NODES: usize = 3;
const POLL: Duration = Duration::from_millis(2);
/// After all nodes are killed, a client has this long to print an answer that was on its way.
const GRACE: Duration = Duration::from_millis(200);

pub(crate) struct Game<'a> {
    pub(crate) program: &'a Program,
    pub(crate) stage: Stage,
    pub(crate) cluster: Cluster<'a>,
    pub(crate) ledger: Ledger,
    pub(crate) timeline: Timeline,
    /// Each keeps adding 1.
    pub(crate) clients: [Client; 4],
    /// Their pause between two requests, or `None` if they send none.
    pub(crate) pace: Option<Duration>,
    /// Sends the reader's own proposals.
    pub(crate) you: Client,
    /// Exists from the death of all nodes until it has read the sum. Meanwhile nobody else sends
    /// anything, because a new number could fill the gap that a lost one has left.
    auditor: Option<Client>,
    /// The voters, according to the latest leader.
    pub(crate) voters: Vec<usize>,
    /// The term of that leader.
    term: u64,
    requests: usize,
    pub(crate) timeout: Duration,
}

impl<'a> Game<'a> {
    pub(crate) fn new(program: &'a Program, stage: Stage, timeout: Duration) -> Self {
        Self {
            program,
            stage,
            cluster: Cluster::new(program),
            ledger: Ledger::default(),
            timeline: Timeline::new(),
            clients: ["A", "B", "C", "D"].map(Client::new),
            pace: None,
            you: Client::new("you"),
            auditor: None,
            voters: Vec::new(),
            term: 0,
            requests: 0,
            timeout,
        }
    }

    /// Starts the nodes one by one, and waits until each knows all the others.
    pub(crate) fn found(&mut self) -> Result<()> {
        for id in 1..=NODES {
            self.cluster.add()?;
            self.wait_for(&format!("node {id} to become a voter"), |game| {
                game.cluster.is_complete()
            })?;
        }
        Ok(())
    }

    pub(crate) fn leader(&self) -> Option<usize> {
        self.cluster.leader().map(|(node, _)| node.id)
    }

    /// Whether all nodes have been down, and the sum has not been read since.
    pub(crate) fn is_recovering(&self) -> bool {
        self.auditor.is_some()
    }

    /// Lets a moment pass, collects the answers, and sends new requests.
    pub(crate) fn step(&mut self) -> Result<()> {
        thread::sleep(POLL);
        if toolkit::process::was_interrupted() {
            return Err(Failure::Stopped.into());
        }
        self.cluster.poll()?;
        if let Some((node, status)) = self.cluster.leader().filter(|it| it.1.term >= self.term) {
            if status.term > self.term {
                let event = format!("node {} leads in term {}", node.id, status.term);
                self.timeline.note(&event);
            }
            for id in status.voters.iter().filter(|id| !self.voters.contains(id)) {
                if *id != node.id {
                    self.timeline.note(&format!("node {id} is admitted"));
                }
            }
            self.term = status.term;
            self.voters.clone_from(&status.voters);
        }
        if self.you.poll(&mut self.ledger)? {
            self.timeline.note(&format!("you hear: {}", self.you.heard));
        }
        for index in 0..self.clients.len() {
            let client = &mut self.clients[index];
            client.poll(&mut self.ledger)?;
            let is_due = self
                .pace
                .is_some_and(|it| client.idle_since.elapsed() >= it);
            if is_due
                && client.is_idle()
                && let Some(address) = self.next_address()
            {
                self.clients[index].propose(self.program, &address, self.ledger.begin(1))?;
            }
        }
        self.audit()
    }

    /// Spreads the requests over the running voters. Returns `None` if none may be sent now.
    pub(crate) fn next_address(&mut self) -> Option<String> {
        self.requests = (self.requests + 1) % NODES;
        let nodes = self.cluster.nodes().iter().cycle().skip(self.requests);
        let node = nodes
            .take(NODES)
            .find(|it| it.is_running() && self.voters.contains(&it.id))?;
        (!self.is_recovering()).then(|| node.address.clone())
    }

    /// Reads the sum by adding 0, which goes through the log. A status may be out of date.
    fn audit(&mut self) -> Result<()> {
        let Some(auditor) = &mut self.auditor else {
            return Ok(());
        };
        let promised = self.ledger.promised;
        auditor.poll(&mut self.ledger)?;
        if let Some(found) = auditor.sum {
            self.timeline
                .note(&format!("promised {promised}, found {found}"));
            self.auditor = None;
        } else if auditor.is_idle()
            && let Some((leader, _)) = self.cluster.leader()
        {
            auditor.propose(self.program, &leader.address, self.ledger.begin(0))?;
        }
        Ok(())
    }

    /// Plays on until `is_done`. `what` completes the sentence "waited in vain for …".
    pub(crate) fn wait_for(&mut self, what: &str, is_done: impl Fn(&Self) -> bool) -> Result<()> {
        let check = |game: &mut Self| Ok(is_done(game).then_some(()));
        testbed::wait(self, self.timeout, Self::step, check)?
            .ok_or_else(|| Stop::error(self.describe_hang(what)))
    }

    /// Stops the clients, and waits until the voters agree on a sum that keeps all promises.
    /// From outside, a wrong sum looks like one that is behind, so only the timeout tells them apart.
    pub(crate) fn await_agreement(&mut self) -> Result<()> {
        self.pace = None;
        self.wait_for("an answer after the restart", |it| !it.is_recovering())?;
        self.wait_for("the nodes to agree on the sum", |game| {
            let nodes = game.cluster.nodes().iter();
            let mut voters = nodes.filter(|it| game.voters.contains(&it.id));
            game.cluster.leader().is_some_and(|(_, leader)| {
                leader.sum >= game.ledger.promised
                    && voters.all(|node| node.current().is_some_and(|it| it.sum == leader.sum))
            })
        })
    }

    fn describe_hang(&self, what: &str) -> String {
        let seconds = self.timeout.as_secs();
        let mut text = format!("waited {seconds} s in vain for {what}.\n");
        for node in self.cluster.nodes() {
            let _ = write!(text, "\n    node {}: {}", node.id, node.condition());
            if let Some(it) = node.current() {
                let _ = write!(
                    text,
                    ", term {}, sum {}, voters {:?}",
                    it.term, it.sum, it.voters
                );
            }
        }
        for client in self.clients.iter().filter(|it| !it.describe().is_empty()) {
            let _ = write!(text, "\n    client {}: {}", client.name, client.describe());
        }
        format!(
            "{text}\n\n{} may name the cause.\n\
             If this computer is very busy, allow more time with --timeout.",
            self.stage.checks()
        )
    }

    pub(crate) fn kill(&mut self, id: usize) {
        self.cluster.node(id).kill();
        self.timeline.note(&format!("kill -9 on node {id}"));
    }

    pub(crate) fn toggle_pause(&mut self, id: usize) {
        let node = self.cluster.node(id);
        node.toggle_pause();
        let event = match node.state {
            State::Killed => "is not running",
            State::Paused => "is paused",
            _ => "continues",
        };
        self.timeline.note(&format!("node {id} {event}"));
    }

    pub(crate) fn kill_all(&mut self) -> Result<()> {
        self.cluster.kill_all();
        self.timeline.note("kill -9 on all nodes");
        self.auditor = Some(Client::new("auditor"));
        // A flawed program may come back in a term that it has already used.
        self.term = 0;
        let killed = Instant::now();
        while killed.elapsed() < GRACE {
            self.step()?;
        }
        self.clients.iter_mut().for_each(Client::give_up);
        self.you.give_up();
        Ok(())
    }

    /// Restarts the killed nodes. Returns whether there were any.
    pub(crate) fn restart(&mut self) -> Result<bool> {
        let killed = self
            .cluster
            .nodes()
            .iter()
            .filter(|it| it.state == State::Killed);
        let killed: Vec<usize> = killed.map(|node| node.id).collect();
        for &id in &killed {
            self.cluster.restart(id, None)?;
        }
        match killed[..] {
            [] => return Ok(false),
            [id] => self.timeline.note(&format!("node {id} restarts")),
            [a, b] => self.timeline.note(&format!("nodes {a} and {b} restart")),
            _ => self.timeline.note("all nodes restart"),
        }
        Ok(true)
    }
}
