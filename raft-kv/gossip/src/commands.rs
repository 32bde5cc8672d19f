//! The commands for operators: `init` and `members`. They use the gossip port, so they work even if
//! the cluster has no majority.

use std::net::SocketAddr;
use std::path::PathBuf;
use std::time::Duration;

use raft_node::address::host_and_port;

use crate::Error;
use crate::socket::{REPLY_TIMEOUT, ask, choose, survey};
use crate::source::{Attempt, Source, addresses, resolve};
use crate::wire::{Answer, PART, Question, Wire};

/// How long a node may take to create a cluster.
const CREATE_TIMEOUT: Duration = Duration::from_secs(30);

/// The maximum number of requests to send while fetching the parts of one report.
const MAX_PARTS: usize = 2000;

/// The subcommands. Flatten them into your own.
#[derive(Clone, Debug, clap::Subcommand)]
#[non_exhaustive]
pub enum Command {
    /// Create a cluster from new nodes that were started with --discover. Run this once
    Init(Init),
    /// Show the members, who is alive, and what each repair step is doing
    Members(Members),
}

impl Command {
    /// Runs the command, and returns the text to print.
    pub async fn execute(&self) -> Result<String, Error> {
        match self {
            Command::Init(init) => init.run().await,
            Command::Members(members) => members.run().await,
        }
    }

    /// Calls [`execute`](Command::execute), and returns only the text of an error.
    pub async fn run(&self) -> Result<String, String> {
        self.execute().await.map_err(|error| error.to_string())
    }
}

/// The arguments of `init`.
#[derive(Clone, Debug, clap::Args)]
pub struct Init {
    /// The same sources as for the nodes. All of these nodes must be running
    #[arg(long, value_name = "SOURCES", value_delimiter = ',', required = true)]
    discover: Vec<Source>,

    /// The gossip key of the nodes
    #[arg(long, value_name = "FILE")]
    pub gossip_key_file: Option<PathBuf>,
}

impl Init {
    async fn run(&self) -> Result<String, Error> {
        let wire = Wire::load(self.gossip_key_file.as_deref())?;
        let (nodes, problems) = addresses(&self.discover, &wire).await;
        if let Some(problem) = problems.into_iter().next() {
            return Err(problem);
        }
        let mut waiting = Vec::new();
        for (node, answer) in survey(&wire, nodes, REPLY_TIMEOUT).await {
            match answer {
                Some(Answer::Waiting { ticket }) => waiting.push((node, ticket)),
                Some(_) => return Err(Error::HasCluster(node)),
                None => return Err(Error::Silent(node)),
            }
        }
        // Take the lowest address, so that two simultaneous `init` commands choose the same node.
        let (first, ticket) = waiting.into_iter().min().ok_or(Error::NoNodes)?;
        match ask(&wire, first, Question::Create { ticket }, CREATE_TIMEOUT).await {
            Some(Answer::Member { .. }) => Ok(format!(
                "The node at {first} has created the cluster. The others join it."
            )),
            _ => Err(Error::Unconfirmed(first)),
        }
    }
}

/// The arguments of `members`.
#[derive(Clone, Debug, clap::Args)]
pub struct Members {
    /// The peer address of any member
    #[arg(value_name = "HOST:PORT", default_value = "127.0.0.1:2380", value_parser = host_and_port)]
    member: String,

    /// Show the view of this member, even if its leader answers
    #[arg(long)]
    local: bool,

    /// The gossip key of the members
    #[arg(long, value_name = "FILE")]
    pub gossip_key_file: Option<PathBuf>,
}

impl Members {
    async fn run(&self) -> Result<String, Error> {
        let wire = Wire::load(self.gossip_key_file.as_deref())?;
        let node = locate(&wire, &self.member, None).await?;
        let leader = match ask(&wire, node, Question::Cluster, REPLY_TIMEOUT).await {
            Some(Answer::Member { leader, .. }) => leader.filter(|_| !self.local),
            Some(_) => {
                return Err(Error::NoCluster(node));
            }
            None => return Err(Error::Silent(node)),
        };
        if let Some(leader) = leader
            && let Ok(leader) = locate(&wire, &leader, Some(node)).await
            && let Some(report) = fetch_report(&wire, leader).await
        {
            return Ok(report);
        }
        fetch_report(&wire, node).await.ok_or(Error::Silent(node))
    }
}

/// Chooses an address of `host`, and prefers the address family of `like`.
async fn locate(wire: &Wire, host: &str, like: Option<SocketAddr>) -> Result<SocketAddr, Error> {
    let found = resolve(host, like, Attempt::Only).await?;
    let chosen = choose(wire, host, &found, REPLY_TIMEOUT).await;
    chosen.ok_or(Error::Silent(found[0]))
}

async fn fetch_report(wire: &Wire, node: SocketAddr) -> Option<String> {
    let mut text = Vec::new();
    for _ in 0..MAX_PARTS {
        let question = Question::Report { offset: text.len() };
        let Answer::Report { checksum, part } = ask(wire, node, question, REPLY_TIMEOUT).await?
        else {
            return None;
        };
        text.extend(&part);
        if crc32fast::hash(&text) == checksum {
            // Keep only printable ASCII and newlines, so that text from the network cannot send
            // escape sequences to the terminal.
            text.retain(|byte| matches!(byte, b'\n' | b' '..=b'~'));
            return String::from_utf8(text).ok();
        }
        if part.len() < PART {
            // This was the last part, but the checksum does not match. The report must have changed
            // while it was being fetched, so start again.
            text.clear();
        }
    }
    None
}
