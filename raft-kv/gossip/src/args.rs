//! The options for gossip, discovery and repair.

use std::path::PathBuf;
use std::time::Duration;

use clap::Parser;
use humantime::parse_duration;

use crate::Zone;
use crate::listing::Listing;
use crate::repair::{Policy, Step};
use crate::source::Source;

/// The options for gossip, discovery and repair. Flatten them into your own command line, and call
/// [`discover`](Args::discover) before you start the node.
#[derive(Clone, Debug, Parser)]
#[group(id = "gossip")]
#[command(next_help_heading = "Gossip and repair", about = None, long_about = None)]
pub struct Args {
    /// Find the cluster through these nodes: peer addresses (HOST:PORT), DNS names with several
    /// addresses (NAME:PORT), or files with one address on each line (`file:PATH`). A new node
    /// waits until it finds a cluster, or until you run `init`
    #[arg(long, value_name = "SOURCES", value_delimiter = ',')]
    pub(crate) discover: Vec<Source>,

    /// The rack or data centre of this node. The voters are spread over the zones
    #[arg(long, value_name = "NAME")]
    pub(crate) zone: Option<Zone>,

    /// Encrypt and authenticate gossip with this file of at least 32 random bytes. All nodes need
    /// the same file
    #[arg(long, value_name = "FILE")]
    pub gossip_key_file: Option<PathBuf>,

    /// How often this node pings another one
    #[arg(long, value_name = "TIME", default_value = "1s", value_parser = period)]
    pub(crate) gossip_period: Duration,

    /// Promote learners until there are this many voters: 3, 5 or 7
    #[arg(long, value_name = "N", default_value = "3", value_parser = voters)]
    voters: usize,

    /// Replace a voter that has been away for this long. The replaced voter becomes a learner
    #[arg(long, value_name = "TIME", default_value = "30s", value_parser = parse_duration)]
    replace_after: Duration,

    /// Remove a learner that has been away for this long. After that, it can rejoin only with an
    /// empty directory
    #[arg(long, value_name = "TIME", default_value = "1h", value_parser = parse_duration)]
    remove_after: Duration,

    /// Disable these repair steps. The leader's options apply, so give all nodes the same ones
    #[arg(long, value_name = "STEPS", value_delimiter = ',')]
    no_repair: Vec<Step>,

    #[arg(skip)]
    pub(crate) election_timeout: Duration,

    #[arg(skip)]
    pub(crate) listing: Listing,
}

impl Args {
    /// Whether `--discover` was given.
    pub fn discovers(&self) -> bool {
        !self.discover.is_empty()
    }

    /// Whether `--discover` lists a node with this peer address. Returns `None` until the gossip that
    /// runs with these options, or with a clone of them, has looked again.
    pub fn lists(&self, address: &str) -> Option<bool> {
        self.listing.contains(address)
    }

    /// Makes discovery wait longer for distant nodes: for half of this time, and at least 500 ms.
    #[must_use]
    pub fn election_timeout(mut self, timeout: Duration) -> Self {
        self.election_timeout = timeout;
        self
    }

    pub(crate) fn policy(&self) -> Policy {
        Policy {
            voters: self.voters,
            replace_after: self.replace_after,
            remove_after: self.remove_after,
            disabled: self.no_repair.clone(),
        }
    }
}

fn period(text: &str) -> Result<Duration, &'static str> {
    let allowed = Duration::from_millis(10)..=Duration::from_secs(60);
    let period = parse_duration(text)
        .ok()
        .filter(|period| allowed.contains(period));
    period.ok_or("expected a time between 10ms and 60s")
}

fn voters(text: &str) -> Result<usize, &'static str> {
    let count = text.parse().ok().filter(|count| [3, 5, 7].contains(count));
    count.ok_or("expected 3, 5 or 7")
}
