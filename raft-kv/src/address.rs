//! The peer address that a member has stored, which no default may replace.

use std::fs;
use std::path::Path;

use raft_kv_server::formats::member_directory;
use raft_kv_server::member::Member;
use raft_kv_server::member::membership::updated_addresses;
use raft_kv_server::server::{has_member, stored_members};
use raft_node::address::is_wildcard;

/// A file that says `listen` if the member last advertised the address at which it listened.
/// Otherwise it says `advertise`, or has the address that `member update` has given to the member.
pub(crate) const SOURCE: &str = "address-source.txt";

/// Returns the address to advertise if no option names one, or `None` for the default. `listen` is
/// the address in `--listen-peer-urls`, and `is_dynamic` stands for `--join` or `--discover`.
pub(crate) fn stored(data: &Path, listen: Option<&str>, is_dynamic: bool) -> Option<String> {
    let (address, count) = if let Ok(Some(restored)) = crate::restored::inspect(data) {
        (restored.address, restored.count)
    } else {
        let (own, peers) = stored_members(data).ok()?;
        (peers.get(&own.node)?.clone(), peers.len())
    };
    let Some(listen) = listen else {
        return Some(address);
    };
    // Such an address was a default itself, and no other member depends on it.
    let is_default =
        count == 1 && (address.starts_with("127.0.0.1:") || address == "localhost:2380");
    let source = fs::read_to_string(member_directory(data).join(SOURCE));
    let source = source.as_deref().map(str::trim);
    if let Ok(updated) = source
        && port(updated) == port(listen)
    {
        return Some(updated.to_owned());
    }
    let follows = source.map_or(is_dynamic, |source| source == "listen");
    // With port 0, the node itself tries the stored address first.
    let moves = (follows || listen.ends_with(":0")) && !is_wildcard(listen);
    (!is_default && !moves).then_some(address)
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
