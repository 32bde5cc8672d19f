//! The command line.

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::time::Duration;

use clap::error::ErrorKind;
use clap::{CommandFactory, Parser, value_parser};
use raft_node::{NodeId, address};

/// One node of a cluster that keeps a sum.
///
/// The first node creates the cluster, and the others join it, each with its own directory:
///
///   demo --data-dir data/one --bootstrap --listen 127.0.0.1:8866
///   demo --data-dir data/two --join 127.0.0.1:8866
///
/// At the prompt, `s` shows the status, `p N` proposes to add N, `q` leaves the cluster, and `help`
/// lists all commands. Ctrl-C ends the node without leaving. To restart it, pass only --data-dir.
#[derive(Debug, Parser)]
#[command(name = "demo", verbatim_doc_comment, arg_required_else_help = true)]
pub(crate) struct Flags {
    /// The directory for the node's files; created if it does not exist
    #[arg(long, value_name = "DIR")]
    pub(crate) data_dir: PathBuf,

    /// Create a new cluster, with this node as its only member
    #[arg(long, conflicts_with = "join")]
    pub(crate) bootstrap: bool,

    /// Join a cluster through the member at this address; can be given several times. A restarted
    /// node needs it only if all other members have moved. ID=HOST:PORT also works, but only the
    /// address counts
    #[arg(long, value_name = "HOST:PORT", value_parser = member)]
    join: Vec<(Option<NodeId>, String)>,

    /// The address to listen on; by default the address used last time, or a free port on 127.0.0.1
    #[arg(long, value_name = "HOST:PORT", value_parser = address::parse)]
    pub(crate) listen: Option<String>,

    /// The address at which the other nodes reach this one, if it is not the one it listens on.
    /// Remembered until the node is started with --listen
    #[arg(long, value_name = "HOST:PORT", value_parser = destination)]
    pub(crate) advertise: Option<String>,

    /// The id of a new node, higher than that of every earlier member; by default, the cluster
    /// assigns one
    #[arg(long, value_name = "N", value_parser = value_parser!(u64).range(1..=u64::from(u32::MAX)))]
    pub(crate) id: Option<NodeId>,

    /// Replace this member, which is lost for good: it is removed when this node becomes a voter.
    /// Not stored: pass it again if this node exits before it has joined
    #[arg(long, value_name = "ID", requires = "join", conflicts_with = "bootstrap",
          value_parser = value_parser!(u64).range(1..))]
    pub(crate) replace: Option<NodeId>,

    /// The length of a tick: a leader sends a heartbeat each tick, and an election begins after ten
    /// to twenty ticks without one. Use the same value on all nodes, and pass it on every start
    #[arg(long, value_name = "MS", default_value_t = 100,
          value_parser = value_parser!(u64).range(1..=10_000))]
    tick_ms: u64,

    /// Stop at the end of piped input. By default, the node keeps running
    #[arg(long)]
    pub(crate) stop_at_end: bool,
}

impl Flags {
    /// The members given to `--join` with an id.
    pub(crate) fn members(&self) -> BTreeMap<NodeId, String> {
        let members = self.joins_with_id();
        members.map(|(id, at)| (id, at.clone())).collect()
    }

    /// The addresses given to `--join` without an id.
    pub(crate) fn addresses(&self) -> Vec<String> {
        let plain = self.join.iter().filter(|(id, _)| id.is_none());
        plain.map(|(_, at)| at.clone()).collect()
    }

    fn joins_with_id(&self) -> impl Iterator<Item = (NodeId, &String)> {
        self.join.iter().filter_map(|(id, at)| Some(((*id)?, at)))
    }

    /// The length of a tick.
    pub(crate) fn tick(&self) -> Duration {
        Duration::from_millis(self.tick_ms)
    }

    /// Checks the flags that depend on each other.
    pub(crate) fn check(&self) -> Result<(), String> {
        if let (Some(listen), None) = (&self.listen, &self.advertise)
            && address::is_wildcard(listen)
        {
            return Err(format!(
                "other nodes cannot connect to {listen}. Add --advertise HOST:PORT with this \
                 machine's own name or address"
            ));
        }
        let members = self.members();
        for (id, address) in self.joins_with_id() {
            if Some(id) == self.id {
                return Err(format!(
                    "--join {id}={address} names this node itself; name a member of the cluster"
                ));
            }
            if members[&id] != *address {
                return Err(format!(
                    "--join gives two addresses for node {id}; keep one"
                ));
            }
        }
        Ok(())
    }
}

/// Reports a wrong command line as clap does, with exit code 2.
pub(crate) fn exit_with_usage(why: &str) -> ! {
    Flags::command()
        .error(ErrorKind::ValueValidation, why)
        .exit()
}

fn member(text: &str) -> Result<(Option<NodeId>, String), String> {
    let Some((id, address)) = text.split_once('=') else {
        return Ok((None, destination(text)?));
    };
    let form = "a member is HOST:PORT or ID=HOST:PORT, for example 127.0.0.1:8866";
    let id = id.parse().ok().filter(|id| *id > 0).ok_or(form)?;
    Ok((Some(id), destination(address)?))
}

/// Parses an address to which a node can connect.
fn destination(text: &str) -> Result<String, String> {
    let address = address::parse(text).map_err(|error| error.to_string())?;
    if address::is_wildcard(&address) || address.ends_with(":0") {
        let why = "no node can connect to it; give the machine's own address and the node's port";
        return Err(why.to_owned());
    }
    Ok(address)
}
