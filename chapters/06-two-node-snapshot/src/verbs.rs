//! More verbs for stories.

use std::collections::{BTreeSet, VecDeque};

use raft_kernel::NodeId;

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
                self.node(message.to)?.step(message)?;
            }
        }
        // Nothing is left to say, so this only prints the nodes.
        self.talk(&[])?;
        if !is_cut {
            return Err(format!("nobody has said `{last_words}`").into());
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
