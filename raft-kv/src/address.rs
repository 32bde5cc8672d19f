//! The peer address of a member after its first start.
//!
//! The rule: a member keeps its stored address, unless it no longer listens there, and does listen at
//! one that it was told about.

use std::fs;
use std::net::{SocketAddr, ToSocketAddrs, UdpSocket};
use std::path::Path;
use std::time::Duration;

use raft_kv_server::formats::member_directory;
use raft_kv_server::member::Member;
use raft_kv_server::member::membership::updated_addresses;
use raft_kv_server::server::{has_member, stored_members};
use raft_node::address::is_wildcard;
use raft_node::lookup;

/// A file that says `listen` if the member last advertised the address at which it listened.
/// Otherwise it says `advertise`, or has the address that `member update` has given to the member.
pub(crate) const SOURCE: &str = "address-source.txt";

/// How often a member that may listen at the wrong address checks its own.
const RESOLVE_INTERVAL: Duration = Duration::from_secs(1);

/// The member's stored address, and the number of members.
pub(crate) fn stored(data: &Path) -> Option<(String, usize)> {
    if let Ok(Some(restored)) = crate::restored::inspect(data) {
        return Some((restored.address, restored.count));
    }
    let (own, peers) = stored_members(data).ok()?;
    Some((peers.get(&own.node)?.clone(), peers.len()))
}

/// Returns the address to advertise, or `None` to choose it as at a first start. `initial` is the
/// member's own in `--initial-cluster`, and `is_dynamic` stands for `--join` or `--discover`.
pub(crate) fn choose(
    data: &Path,
    listen: &[String],
    initial: Option<&str>,
    is_dynamic: bool,
) -> Option<String> {
    let (address, count) = stored(data)?;
    let first = listen.first().map(String::as_str);
    // Such an address was a default itself, and no other member depends on it.
    let is_default =
        count == 1 && (address.starts_with("127.0.0.1:") || address == "localhost:2380");
    let is_replaced = first.is_some() && !listen.contains(&address) || initial.is_some();
    let first = first.filter(|it| !is_wildcard(it));
    // With port 0, the node itself tries the stored address first.
    if is_default && is_replaced || first.and_then(port) == Some("0") {
        return None;
    }
    let source = fs::read_to_string(member_directory(data).join(SOURCE));
    let remembered = match source.as_deref().map(str::trim) {
        Ok("listen") => first,
        Ok(source) => port(source).and(Some(source)),
        Err(_) => first.filter(|_| is_dynamic),
    };
    let mut others = initial.into_iter().chain(remembered);
    let moved =
        others.find(|it| *it != address && leads_to(it, listen) && !leads_to(&address, listen));
    if let Some(moved) = moved {
        tracing::warn!("this member no longer listens at {address}, so it advertises {moved}");
    }
    Some(moved.map_or(address, String::from))
}

/// Whether `address` belongs to this machine, and is covered by `listen` unless that is empty.
pub(crate) fn leads_to(address: &str, listen: &[String]) -> bool {
    resolve(address).filter(is_on_this_machine).any(|to| {
        let covers =
            |at: SocketAddr| at == to || at.ip().is_unspecified() && at.port() == to.port();
        listen.is_empty() || listen.iter().flat_map(|it| resolve(it)).any(covers)
    })
}

pub(crate) fn resolve(address: &str) -> impl Iterator<Item = SocketAddr> {
    address.to_socket_addrs().into_iter().flatten()
}

fn is_on_this_machine(address: &SocketAddr) -> bool {
    UdpSocket::bind((address.ip(), 0)).is_ok()
}

/// A peer address, and what it stood for on this machine at some time. That can change at boot.
pub(crate) struct Resolved(String, Vec<SocketAddr>);

impl Resolved {
    pub(crate) fn elsewhere(address: String) -> Self {
        Resolved(address, Vec::new())
    }

    pub(crate) async fn now(address: String) -> Self {
        let mut found = lookup::resolve(&address).await.unwrap_or_default();
        found.retain(is_on_this_machine);
        Resolved(address, found)
    }

    pub(crate) fn is_local(&self) -> bool {
        !self.1.is_empty()
    }

    /// Waits until the address stands for something else on this machine, and returns it.
    pub(crate) async fn changed(&self) -> String {
        loop {
            tokio::time::sleep(RESOLVE_INTERVAL).await;
            let now = Resolved::now(self.0.clone()).await;
            if now.is_local() && !now.1.iter().any(|it| self.1.contains(it)) {
                return now.0;
            }
        }
    }
}

pub(crate) fn port(address: &str) -> Option<&str> {
    address.rsplit_once(':').map(|(_, port)| port)
}

/// Records where the next start takes the member's address from. `is_advertised` says whether the
/// current one differs from the address at which the member listens.
pub(crate) fn remember(data: &Path, is_advertised: bool, member: &Member) {
    let path = member_directory(data).join(SOURCE);
    let source = match updated_addresses(member)(member.node().address()) {
        _ if !is_advertised => "listen\n".to_owned(),
        Some(updated) => updated + "\n",
        None => "advertise\n".to_owned(),
    };
    // The operator may have removed the data while the member was running.
    if !has_member(data) || fs::read_to_string(&path).is_ok_and(|stored| stored == source) {
        return;
    }
    if let Err(error) = fs::write(&path, source) {
        tracing::warn!("cannot write {}: {error}", path.display());
    }
}
