//! The sources of `--discover`: addresses, DNS names and files.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::net::{SocketAddr, UdpSocket};
use std::path::PathBuf;
use std::str::FromStr;
use std::time::Duration;

use raft_node::address::host_and_port;
use raft_node::{lookup, text};
use tokio::task::{JoinSet, spawn_blocking};

use crate::Error;
use crate::socket::{REPLY_TIMEOUT, choose};
use crate::wire::{Wire, read_small_file};

/// The maximum number of nodes to ask.
pub(crate) const MAX_ADDRESSES: usize = 128;

/// Whether the caller will look a name up again, and so need not wait for a slow answer.
#[derive(Clone, Copy)]
pub(crate) enum Attempt {
    Only,
    Repeated,
}

/// Where to look for other nodes.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Source {
    /// `HOST:PORT`. A DNS name stands for all its addresses.
    Host(String),
    /// `file:PATH`, with one `HOST:PORT` on each line.
    File(PathBuf),
}

impl FromStr for Source {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        match text.strip_prefix("file:") {
            Some(path) if !path.is_empty() => Ok(Source::File(path.into())),
            _ => host_and_port(text).map(Source::Host).map_err(|_| {
                "expected a peer address, such as 127.0.0.1:2380, or file:PATH".to_owned()
            }),
        }
    }
}

/// Resolves the sources, and returns the addresses and the reasons why some may be missing.
pub(crate) async fn addresses(
    sources: &[Source],
    wire: &Wire,
) -> (BTreeSet<SocketAddr>, Vec<Error>) {
    let (hosts, problems) = hosts(sources, None, Attempt::Only, wire, REPLY_TIMEOUT).await;
    (hosts.into_values().flatten().collect(), problems)
}

/// Resolves the sources like [`addresses`], and returns the addresses of each `HOST:PORT`. A name
/// that cannot be resolved has none.
///
/// Each address counts as a node, so a name yields only one family: that in which another node
/// answers within `limit`, or else the one that [`resolve`] prefers.
pub(crate) async fn hosts(
    sources: &[Source],
    own: Option<SocketAddr>,
    attempt: Attempt,
    wire: &Wire,
    limit: Duration,
) -> (BTreeMap<String, Vec<SocketAddr>>, Vec<Error>) {
    let (mut hosts, mut problems) = (Vec::new(), Vec::new());
    for source in sources {
        match source.clone() {
            Source::Host(host) => hosts.push(host),
            Source::File(path) => match read_hosts(path).await {
                Ok(listed) => hosts.extend(listed),
                Err(why) => problems.push(why),
            },
        }
    }
    let mut lookups = JoinSet::new();
    let named = hosts.len();
    for host in hosts.into_iter().take(MAX_ADDRESSES) {
        let wire = wire.clone();
        lookups.spawn(async move {
            let mut found = resolve(&host, own, attempt).await;
            if let Ok(found) = &mut found {
                keep_one_family(found, &host, own, &wire, limit).await;
            }
            (found, host)
        });
    }
    let (mut found, mut count) = (BTreeMap::new(), 0);
    for (lookup, host) in lookups.join_all().await {
        let mut addresses = lookup.unwrap_or_else(|why| {
            problems.push(why);
            Vec::new()
        });
        let room = MAX_ADDRESSES.saturating_sub(count);
        count += addresses.len();
        addresses.truncate(room);
        found.insert(host, addresses);
    }
    if named.max(count) > MAX_ADDRESSES {
        problems.push(Error::TooManyAddresses);
    }
    (found, problems)
}

async fn keep_one_family(
    found: &mut Vec<SocketAddr>,
    host: &str,
    own: Option<SocketAddr>,
    wire: &Wire,
    limit: Duration,
) {
    let mut others = found.clone();
    others.retain(|node| !own.is_some_and(|own| *node == own || is_own(*node, own)));
    let mut chosen = found[0];
    if others.iter().any(SocketAddr::is_ipv4) && others.iter().any(SocketAddr::is_ipv6) {
        chosen = choose(wire, host, &others, limit).await.unwrap_or(chosen);
    }
    found.retain(|node| node.is_ipv6() == chosen.is_ipv6());
}

/// Whether `own` is a wildcard address, and `node` is a local address with the same port.
pub(crate) fn is_own(node: SocketAddr, own: SocketAddr) -> bool {
    // Binding succeeds only if the address belongs to this machine.
    let is_local = || UdpSocket::bind((node.ip(), 0)).is_ok();
    own.ip().is_unspecified() && node.port() == own.port() && is_local()
}

async fn read_hosts(path: PathBuf) -> Result<Vec<String>, Error> {
    let file = path.clone();
    let bytes = spawn_blocking(move || read_small_file(&file)).await;
    let bytes = bytes.map_err(|error| Error::Unreadable(path.clone(), error.into()))??;
    let text = text::decode(&bytes);
    let text = text.map_err(|error| Error::Unreadable(path.clone(), io::Error::other(error)))?;
    parse_hosts(&text).map_err(|why| Error::InvalidHost(path, why))
}

fn parse_hosts(file: &str) -> Result<Vec<String>, String> {
    let hosts = text::entries(file).map(|line| {
        host_and_port(line.text).map_err(|why| format!("{}: {why}", line.expected("an address")))
    });
    hosts.collect()
}

/// Looks up `HOST:PORT`, and returns at least one address. Those in the address family of `own`
/// come first, or IPv4 addresses if `own` is `None`.
pub(crate) async fn resolve(
    host: &str,
    own: Option<SocketAddr>,
    attempt: Attempt,
) -> Result<Vec<SocketAddr>, Error> {
    let failed = |error| Error::Unresolved(host.to_owned(), error);
    let found = match attempt {
        Attempt::Only => lookup::resolve(host).await,
        Attempt::Repeated => lookup::try_resolve(host).await,
    };
    let mut found = found.map_err(failed)?;
    let wants_ipv6 = own.is_some_and(|own| own.is_ipv6());
    found.sort_by_key(|found| found.is_ipv6() != wants_ipv6);
    let usable = Some(found).filter(|found| !found.is_empty());
    usable.ok_or_else(|| failed(io::Error::other("it has no address")))
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    #[test]
    fn an_invalid_line_is_reported_with_its_number() {
        let why = parse_hosts("a:1\n\nb\n").expect_err("b has no port");
        assert!(why.starts_with("line 3:") && why.contains("`b`"), "{why}");
    }

    proptest! {
        #[test]
        fn comments_and_empty_lines_are_skipped(
            hosts in prop::collection::vec("[a-z.]{1,9}:[0-9]{1,4}", 0..5),
            between in " {0,2}(#[ -~]*)?\r?\n{1,2} ?",
        ) {
            prop_assert_eq!(parse_hosts(&hosts.join(&between)), Ok(hosts));
        }

        #[test]
        fn no_text_causes_a_panic(text in "(file:)?(\\PC|[\n:#])*") {
            let _ = (parse_hosts(&text), text.parse::<Source>());
        }
    }
}
