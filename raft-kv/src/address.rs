//! The peer address that a member has stored, which no default may replace.

use std::fs;
use std::path::Path;

use raft_kv_server::server::{Settings, member_directory, stored_members};
use raft_node::address::is_wildcard;

/// A file that says whether the member last advertised the address at which it listened.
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
    let follows = source.map_or(is_dynamic, |source| source.trim() == "listen");
    // With port 0, the node itself tries the stored address first.
    let moves = (follows || listen.ends_with(":0")) && !is_wildcard(listen);
    (!is_default && !moves).then_some(address)
}

/// Records where the address of a member that has started comes from.
pub(crate) fn remember(settings: &Settings) {
    let path = member_directory(&settings.directory).join(SOURCE);
    let source = settings
        .advertised
        .as_ref()
        .map_or("listen\n", |_| "advertise\n");
    if fs::read_to_string(&path).is_ok_and(|stored| stored == source) {
        return;
    }
    if let Err(error) = fs::write(&path, source) {
        tracing::warn!("cannot write {}: {error}", path.display());
    }
}
