//! The peer URLs of the members.
//!
//! Raft's configuration has only the address that each node announces. This record adds its scheme,
//! and the URL that an operator has set with `MemberUpdate`. That URL is listed in place of the
//! member's own, until the member starts with a different URL than before.

use std::collections::BTreeMap;

use bytes::Bytes;
use serde::{Deserialize, Serialize};
use tonic::Status;

use crate::formats::PEER_URLS_RECORD;
use crate::member::Member;
use crate::state::Records;

#[derive(Clone, Serialize, Deserialize)]
pub(super) struct PeerUrl {
    /// The URL that the member last started with, or was added with.
    pub(super) own: String,
    pub(super) updated: Option<String>,
}

#[derive(Serialize, Deserialize)]
struct Record {
    cluster: u64,
    members: BTreeMap<u64, PeerUrl>,
}

/// Ignores a record that came with the backup of another cluster.
fn decode(record: Option<&Bytes>, cluster: u64) -> BTreeMap<u64, PeerUrl> {
    let record = record.and_then(|bytes| serde_json::from_slice::<Record>(bytes).ok());
    let record = record.filter(|record| record.cluster == cluster);
    record.map_or_default(|record| record.members)
}

/// The `HOST:PORT` of a checked URL.
pub(super) fn address_of(url: &str) -> &str {
    url.split_once("://").map_or(url, |(_, address)| address)
}

/// The URLs of the member `id`, which has `address` in Raft's configuration. Older programs record
/// nothing, and can only use the same scheme as this member.
pub(super) fn get(member: &Member, id: u64, address: &str) -> PeerUrl {
    let mut all = decode(
        member.records().get(PEER_URLS_RECORD),
        member.node().cluster(),
    );
    let known = all.remove(&id).filter(|it| address_of(&it.own) == address);
    known.unwrap_or_else(|| PeerUrl {
        own: format!("{}://{address}", member.peer_scheme()),
        updated: None,
    })
}

/// Records the URL that the member `id` has started with, or was added with.
pub(super) async fn set_own(member: &Member, id: u64, url: &str) -> Result<(), Status> {
    change(member, |all| {
        if all.get(&id).is_none_or(|known| known.own != url) {
            let own = url.to_owned();
            all.insert(id, PeerUrl { own, updated: None });
        }
    })
    .await
}

/// Records an operator's `url` for the member `id`, which has joined at `address`.
pub(super) async fn set_updated(
    member: &Member,
    (id, address): (u64, &str),
    url: &str,
) -> Result<(), Status> {
    change(member, |all| {
        let own = get(member, id, address).own;
        let updated = (own != url).then(|| url.to_owned());
        all.insert(id, PeerUrl { own, updated });
    })
    .await
}

/// Updates the record, and drops the members that have left. `edit` may be called several times.
async fn change(member: &Member, edit: impl Fn(&mut BTreeMap<u64, PeerUrl>)) -> Result<(), Status> {
    let cluster = member.node().cluster();
    let change = move |record: Option<&Bytes>| {
        let (mut members, roster) = (decode(record, cluster), member.node().roster());
        // An id above all known ones may belong to a member that is being added.
        members.retain(|id, _| roster.range(id..).next().is_none_or(|(next, _)| next == id));
        edit(&mut members);
        let json = serde_json::to_vec(&Record { cluster, members });
        Ok(Some(
            json.map_err(|error| Status::internal(error.to_string()))?
                .into(),
        ))
    };
    member.update(PEER_URLS_RECORD, change).await
}

/// Returns a function that maps the `HOST:PORT` that a member announces to the one that
/// `MemberUpdate` has given it, if they differ. A transport should try both.
pub fn updated_addresses(member: &Member) -> impl Fn(&str) -> Option<String> + use<> {
    let (records, cluster) = (member.shared.records.clone(), member.node().cluster());
    move |address| updated_address(&records.borrow(), cluster, address)
}

/// The address that `MemberUpdate` has given to the member at `address`, if the two differ.
pub(crate) fn updated_address(records: &Records, cluster: u64, address: &str) -> Option<String> {
    let all = decode(records.get(PEER_URLS_RECORD), cluster);
    let newest = all.values().rfind(|it| address_of(&it.own) == address)?;
    let updated = address_of(newest.updated.as_ref()?);
    (updated != address).then(|| updated.to_owned())
}
