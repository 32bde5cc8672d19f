//! More verbs for stories.

use std::collections::{BTreeSet, VecDeque};

use raft_kernel::{Change, ConfChange, Message, MessageBody, NodeId, Payload, Role};

use super::cluster::Cluster;
use super::{Result, words};

impl Cluster {
    /// Makes these nodes the founders. The others stay empty until they are added.
    pub fn bootstrap_voters(&mut self, voters: &[NodeId]) -> Result<()> {
        for &id in voters {
            self.node(id)?.bootstrap(voters)?;
        }
        self.settle()
    }

    /// Asks node `id` to make `newcomer` a voter, as an operator would.
    pub fn add_voter(&mut self, id: NodeId, newcomer: NodeId) -> Result<()> {
        match self.node(id)?.add_voter(newcomer) {
            Ok(_) => println!("Node {id} is asked to add node {newcomer}."),
            Err(error) => println!("Node {id} refuses to add node {newcomer}: {error}"),
        }
        Ok(())
    }

    /// Asks node `id` to make all `newcomers` voters in a single change.
    pub fn add_voters(&mut self, id: NodeId, newcomers: &[NodeId]) -> Result<()> {
        let node = self.node(id)?;
        if node.raft().role() != Role::Leader {
            println!("Node {id} refuses to add the nodes {newcomers:?}: it is not the leader");
            return Ok(());
        }
        println!("Node {id} is asked to add the nodes {newcomers:?}.");
        let change = ConfChange {
            changes: newcomers.iter().copied().map(Change::AddVoter).collect(),
            ..ConfChange::default()
        };
        // `Node` has no method for this, so the change arrives as a forwarded proposal, from a
        // sender outside the cluster. A real program would call `propose_conf_change`.
        let payloads = vec![Payload::ConfChange(change.into())];
        node.step(Message {
            from: NodeId::MAX,
            to: id,
            term: 0,
            body: MessageBody::Propose { payloads },
        })
    }

    /// Lets `group` talk until a line with `last_words` is heard. All later messages are lost.
    /// Fails if nobody says those words.
    pub fn talk_until(&mut self, group: &[NodeId], last_words: &str) -> Result<()> {
        let mut queue = VecDeque::new();
        let mut is_cut = false;
        loop {
            while let Some(message) = self.next_message()? {
                if group.contains(&message.from) && group.contains(&message.to) {
                    queue.push_back(message);
                }
            }
            let Some(message) = queue.pop_front() else {
                break;
            };
            let line = words::line(&message);
            if is_cut {
                println!("{line} (lost)");
            } else {
                println!("{line}");
                is_cut = line.contains(last_words);
                self.step_and_explain(message)?;
            }
        }
        // Nothing is left to say, so this only prints the nodes.
        self.talk(&[])?;
        if !is_cut {
            let advice = "If a line says nearly that, compare src/words.rs with chapter 05b.";
            return Err(format!("nobody has said `{last_words}`. {advice}").into());
        }
        Ok(())
    }

    /// Delivers a message as `talk` does: if its receiver ignores a candidate, prints why.
    fn step_and_explain(&mut self, message: Message) -> Result<()> {
        let (to, term, name) = (message.to, message.term, message.body.name());
        self.node(to)?.step(message)?;
        let raft = self.node(to)?.raft();
        let is_ignored = name.ends_with("Vote") && term > raft.term() && !raft.has_ready();
        if is_ignored && let Some(leader) = raft.leader() {
            println!("  (Node {to} ignores that: it believes that node {leader} leads.)");
        }
        Ok(())
    }

    /// Prints the state machine of every node, and returns whether all are equal.
    /// They also differ while a node is merely behind.
    pub fn states_agree(&mut self) -> Result<bool> {
        self.settle()?;
        let mut states = BTreeSet::new();
        for id in 1..=self.size() {
            let node = self.node(id)?;
            println!("Node {id} has {}.", node.state());
            states.insert(node.state().to_string());
        }
        Ok(states.len() <= 1)
    }
}
