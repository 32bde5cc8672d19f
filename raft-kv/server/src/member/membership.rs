//! The members, with their names and addresses.
//!
//! `MemberAdd` reserves a Raft id for an address, and the node that joins at that address gets the
//! id. Until then the member is not a voter, so a wrong address cannot cause a loss of quorum. A
//! member that was added as a learner waits for `MemberPromote`. Any other node becomes a voter by
//! itself, and can also join without having been added, unless an operator has removed its address
//! or `check_joiner` refuses it.
//!
//! Older data can have a placeholder in the member list instead of a reservation, called an
//! *announced member*. The node that joins gets another id, and replaces the placeholder.

use prost::Message;
use raft_node::{Error, Promotion, Reason, address};
use tonic::Status;

pub(crate) use super::peer_urls::updated_address;
pub use super::peer_urls::updated_addresses;
use super::peer_urls::{self, address_of};
use crate::errors;
use crate::formats::{MEMBERS_RECORD, REMOVED_RECORD};
use crate::limits::{MAX_ANNOUNCED, MAX_LEARNER_LAG, MAX_PEER_ADDRESS, MAX_REMOVED};
use crate::member::Member;
use crate::proto::etcdserverpb as pb;
use crate::state::Records;
use crate::state::access::Access;

/// Returns what the members have published. The entries with peer URLs are announced members.
fn published(records: &Records) -> Vec<pb::Member> {
    records
        .get(MEMBERS_RECORD)
        .map_or_else(Vec::new, |record| decode(record))
}

fn decode(record: &[u8]) -> Vec<pb::Member> {
    // All members write this record with the same code, so it can be decoded.
    pb::MemberListResponse::decode(record).map_or_else(|_| Vec::new(), |list| list.members)
}

/// Updates the published member list. `change` may be called several times.
async fn publish(
    member: &Member,
    mut change: impl FnMut(&mut Vec<pb::Member>) -> Result<(), Status>,
) -> Result<(), Status> {
    let change = |record: Option<&bytes::Bytes>| {
        let mut members = record.map_or_else(Vec::new, |record| decode(record));
        change(&mut members)?;
        members.sort_by_key(|member| member.id);
        let list = pb::MemberListResponse {
            header: None,
            members,
        };
        Ok(Some(list.encode_to_vec().into()))
    };
    member.update(MEMBERS_RECORD, change).await
}

/// The peer addresses of the members that an operator has removed from `cluster`.
pub(crate) fn removed_addresses(records: &Records, cluster: u64) -> Vec<String> {
    let removed = decode_removed(records.get(REMOVED_RECORD), cluster);
    removed.into_iter().flat_map(|it| it.peer_ur_ls).collect()
}

/// Decides about a node that has no reserved id, and has shown no certificate. A member gets all
/// data, so joining would get around the passwords, or the certificates that clients need.
pub(crate) fn check_joiner(
    access: &Access,
    demands_certificates: bool,
    records: &Records,
    address: &str,
) -> Result<(), String> {
    let mut announced = published(records).into_iter().flat_map(|it| it.peer_ur_ls);
    let (rule, who) = if access.enabled {
        ("authentication is enabled", " as root")
    } else if demands_certificates {
        ("clients need a certificate", "")
    } else {
        return Ok(());
    };
    if announced.any(|url| address_of(&url) == address) {
        return Ok(());
    }
    Err(format!(
        "{rule}, and no member was added at {address}. Run `etcdctl member add`{who} with this \
         member's peer URL, and start it again"
    ))
}

/// Ignores a record that came with the backup of another cluster.
fn decode_removed(record: Option<&bytes::Bytes>, cluster: u64) -> Vec<pb::Member> {
    let list = record.and_then(|record| pb::MemberListResponse::decode(&record[..]).ok());
    list.filter(|list| {
        list.header
            .as_ref()
            .is_some_and(|it| it.cluster_id == cluster)
    })
    .map_or_else(Vec::new, |list| list.members)
}

/// Updates the list of removed members. `change` may be called several times.
async fn update_removed(
    member: &Member,
    change: impl Fn(&mut Vec<pb::Member>),
) -> Result<(), Status> {
    let cluster_id = member.node().cluster();
    let change = move |record: Option<&bytes::Bytes>| {
        let mut members = decode_removed(record, cluster_id);
        change(&mut members);
        for forgotten in members.drain(..members.len().saturating_sub(MAX_REMOVED)) {
            tracing::warn!(
                "only {MAX_REMOVED} removed addresses are remembered: make sure that no member \
                 starts at {}",
                forgotten.peer_ur_ls.concat()
            );
        }
        let header = Some(pb::ResponseHeader {
            cluster_id,
            ..pb::ResponseHeader::default()
        });
        let list = pb::MemberListResponse { header, members };
        Ok((!list.members.is_empty()).then(|| list.encode_to_vec().into()))
    };
    member.update(REMOVED_RECORD, change).await
}

/// Publishes the name and the URLs of this member.
pub async fn introduce(member: &Member, name: &str, client_urls: &[String]) -> Result<(), Status> {
    let address = format!("://{}", member.node().address());
    let url = format!("{}{address}", member.peer_scheme());
    peer_urls::set_own(member, member.id(), &url).await?;
    if let Some(updated) = peer_urls::get(member, member.id(), member.node().address()).updated {
        tracing::warn!(
            "`member update` has set this member's peer URL to {updated}, but it advertises \
             {url}. Restart it with that URL in its options, or update it again"
        );
    }
    let is_own = |url: &String| url.ends_with(&address);
    let own = pb::Member {
        id: member.id(),
        name: name.to_owned(),
        client_ur_ls: client_urls.to_vec(),
        ..pb::Member::default()
    };
    // Members that were removed directly through `raft-node` leave their names behind, so delete
    // the names of members that are missing from this node's configuration. But a member can be
    // missing for two reasons: it has left, or this node has not yet applied the entry that adds
    // it. Ids are assigned in increasing order, so members with lower ids were added before this
    // node. Once the configuration contains this node, the entries that added those members have
    // been applied too. If one of those members is missing at that point, it has left.
    let present = member.node().roster();
    let has_left = |id| id < own.id && present.contains_key(&own.id) && !present.contains_key(&id);
    publish(member, |members| {
        members.retain(|other| is_announced(other) || !has_left(other.id));
        members.retain(|other| other.id != own.id && !other.peer_ur_ls.iter().any(is_own));
        members.push(own.clone());
        Ok(())
    })
    .await?;
    let is_predecessor =
        |it: &pb::Member| it.id < own.id && it.peer_ur_ls == [member.node().address()];
    update_removed(member, |removed| removed.retain(|it| !is_predecessor(it))).await
}

fn is_announced(member: &pb::Member) -> bool {
    !member.peer_ur_ls.is_empty()
}

/// Returns all members, whether or not they have started, in one list sorted by id.
///
/// # Errors
/// Fails if the node has stopped.
pub async fn members(member: &Member) -> Result<Vec<pb::Member>, Status> {
    member.node().status().await.ok_or_else(errors::stopped)?;
    let roster = member.node().roster();
    let published = published(&member.records());
    let mut members: Vec<pb::Member> = published
        .iter()
        .filter(|other| is_announced(other) && !roster.contains_key(&other.id))
        .cloned()
        .collect();
    members.extend(roster.iter().map(|(id, entry)| {
        let known = published
            .iter()
            .find(|known| known.id == *id && !is_announced(known));
        let url = peer_urls::get(member, *id, &entry.address);
        pb::Member {
            id: *id,
            peer_ur_ls: vec![url.updated.unwrap_or(url.own)],
            is_learner: entry.is_held || entry.has_joined && !entry.is_voter,
            ..known.cloned().unwrap_or_default()
        }
    }));
    members.sort_by_key(|member| member.id);
    Ok(members)
}

/// The URLs through which a node can join: those that the started members run with.
pub(crate) async fn urls_to_join(member: &Member) -> Result<Vec<String>, Status> {
    let (members, roster) = (members(member).await?, member.node().roster());
    let started = members.iter().filter(|it| !it.name.is_empty());
    let own =
        |it: &pb::Member| Some(peer_urls::get(member, it.id, &roster.get(&it.id)?.address).own);
    Ok(started.filter_map(own).collect())
}

pub(crate) async fn find(member: &Member, id: u64) -> Result<pb::Member, Status> {
    let found = members(member)
        .await?
        .into_iter()
        .find(|other| other.id == id);
    found.ok_or_else(not_found)
}

fn not_found() -> Status {
    Status::not_found("etcdserver: member not found")
}

/// Checks peer URLs, and returns them in a uniform format.
fn checked_urls(urls: &[String]) -> Result<Vec<String>, Status> {
    let check = |url: &String| {
        // As in etcd, an address must have a scheme.
        let (scheme, _) = url.split_once("://")?;
        let address = address::host_and_port(url).ok()?;
        (address.len() <= MAX_PEER_ADDRESS).then(|| format!("{scheme}://{address}"))
    };
    match urls.iter().map(check).collect::<Option<Vec<_>>>() {
        Some(urls) if !urls.is_empty() => Ok(urls),
        _ => Err(Status::invalid_argument(
            "etcdserver: given member URLs are invalid",
        )),
    }
}

/// The address in the first of these checked URLs. A node has only one address.
fn first_address(urls: &[String]) -> &str {
    urls.first().map_or("", |url| address_of(url))
}

fn urls_exist() -> Status {
    Status::failed_precondition("etcdserver: Peer URLs already exists")
}

/// Fails if a member other than `owner` has the address of one of `urls`, with either scheme.
async fn check_unused(member: &Member, urls: &[String], owner: Option<u64>) -> Result<(), Status> {
    let roster = member.node().roster();
    let is_wanted = |used: &String| urls.iter().any(|url| address_of(url) == address_of(used));
    for other in members(member).await? {
        let own = roster.get(&other.id).map(|entry| &entry.address);
        if Some(other.id) != owner && other.peer_ur_ls.iter().chain(own).any(is_wanted) {
            return Err(urls_exist());
        }
    }
    Ok(())
}

fn check_unstarted(count: usize) -> Result<(), Status> {
    if count >= MAX_ANNOUNCED {
        let why = format!("etcdserver: {MAX_ANNOUNCED} members were added and not started");
        return Err(Status::resource_exhausted(why));
    }
    Ok(())
}

/// Adds a member that has yet to start. Returns it as the list will show it.
pub async fn announce(
    member: &Member,
    urls: &[String],
    is_learner: bool,
) -> Result<pb::Member, Status> {
    let mut urls = checked_urls(urls)?;
    // As in `remove`, this checks again whether the client needs a token.
    member.catch_up().await?;
    check_unused(member, &urls, None).await?;
    let node = member.node();
    check_unstarted(node.roster().values().filter(|it| !it.has_joined).count())?;
    let promotion = if is_learner {
        Promotion::Manual
    } else {
        Promotion::Automatic
    };
    urls.truncate(1);
    let reserved = node.reserve(first_address(&urls), promotion).await;
    let id = reserved.map_err(|error| if_impossible(error, urls_exist))?;
    // Without a record, each member assumes its own scheme. Writing one doubles the round trips,
    // which between distant members would outlast the five seconds that `etcdctl` waits.
    let is_secure = |url: &String| url.starts_with("https://");
    let listed = members(member).await?;
    let mut known = listed.iter().flat_map(|it| &it.peer_ur_ls);
    if known.any(|url| is_secure(url) != is_secure(&urls[0])) {
        peer_urls::set_own(member, id, &urls[0]).await?;
    }
    Ok(pb::Member {
        id,
        peer_ur_ls: urls,
        is_learner,
        ..pb::Member::default()
    })
}

/// Removes a member, whether or not it has started.
pub async fn remove(member: &Member, id: u64) -> Result<(), Status> {
    // Authentication may have been enabled since this request was accepted. The Raft node knows
    // nothing about users, and would still carry out the removal. So call `catch_up`, which checks
    // again whether the client needs a token.
    member.catch_up().await?;
    let listed = find(member, id).await?;
    // All clusters have the same ids, so name the member that this one stands for here.
    let (name, url) = (&listed.name, listed.peer_ur_ls.concat());
    tracing::info!(id, name, url, "a client asks to remove a member");
    if let Some(entry) = member.node().roster().remove(&id) {
        // Record the address first, because this member may stop at any point. The record has no
        // effect as long as a member has that address.
        update_removed(member, |removed| {
            // These two differ between `MemberUpdate` and the member's next start.
            for address in [&entry.address, first_address(&listed.peer_ur_ls)] {
                removed.retain(|it| it.peer_ur_ls != [address]);
                removed.push(pb::Member {
                    id,
                    peer_ur_ls: vec![address.to_owned()],
                    ..pb::Member::default()
                });
            }
        })
        .await?;
        let removed = if id == member.id() {
            // A removed node may never learn of its removal. So `leave` asks another member to
            // remove this one, and then stops this member's node.
            return member.node().leave().await.map_err(refused);
        } else {
            member.node().remove(id).await
        };
        removed.map_err(refused)?;
    }
    publish(member, |published| {
        published.retain(|other| other.id != id);
        Ok(())
    })
    .await
}

/// Makes a learner a voter, if it is running and has caught up.
pub(crate) async fn promote(member: &Member, id: u64) -> Result<(), Status> {
    // As in `remove`, this checks again whether the client needs a token.
    member.catch_up().await?;
    let listed = find(member, id).await?;
    if !listed.is_learner {
        return Err(Status::failed_precondition(
            "etcdserver: can only promote a learner member",
        ));
    }
    let behind = || {
        if listed.name.is_empty() {
            tracing::warn!(
                "learner {id} has not started with exactly the peer URL {}. A member that \
                 advertises another URL joins as a voter, with another id",
                listed.peer_ur_ls.concat()
            );
        }
        Status::failed_precondition(
            "etcdserver: can only promote a learner member which is in sync with leader",
        )
    };
    let promoted = member.node().promote(id, MAX_LEARNER_LAG).await;
    promoted.map_err(|error| if_impossible(error, behind))
}

/// Converts an error of the node. Clients compare etcd's messages, so the reason is only logged.
fn if_impossible(error: Error, status: impl FnOnce() -> Status) -> Status {
    match error {
        Error::NotDone(Reason::Impossible(why)) => {
            tracing::info!("refused a change of the members: {why}");
            status()
        }
        error => errors::from_node(error),
    }
}

fn refused(error: Error) -> Status {
    match error {
        Error::NotDone(Reason::Impossible(why)) => Status::failed_precondition(format!(
            "etcdserver: re-configuration failed due to not enough started members: {why}"
        )),
        error => errors::from_node(error),
    }
}

/// Changes the peer URL of a member. One that has joined also stays reachable at its own address,
/// so a wrong URL cannot cause a loss of quorum.
pub async fn update(member: &Member, id: u64, urls: &[String]) -> Result<(), Status> {
    let urls = checked_urls(urls)?;
    // As in `remove`, this checks again whether the client needs a token.
    member.catch_up().await?;
    find(member, id).await?;
    check_unused(member, &urls, Some(id)).await?;
    if let Some(entry) = member.node().roster().remove(&id) {
        if entry.has_joined {
            return peer_urls::set_updated(member, (id, &entry.address), &urls[0]).await;
        }
        let moved = member
            .node()
            .move_reservation(id, first_address(&urls))
            .await;
        moved.map_err(|error| if_impossible(error, urls_exist))?;
        return peer_urls::set_own(member, id, &urls[0]).await;
    }
    publish(member, |published| {
        let announced = published
            .iter_mut()
            .find(|other| other.id == id && is_announced(other));
        announced
            .ok_or_else(not_found)?
            .peer_ur_ls
            .clone_from(&urls);
        Ok(())
    })
    .await
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn a_placeholder_in_older_data_is_listed_moved_admitted_and_removed() -> Result<(), Status>
    {
        let (member, _directory) = crate::testing::member().await;
        let placeholder = pb::Member {
            id: u64::MAX,
            peer_ur_ls: vec!["http://a:1".to_owned()],
            ..pb::Member::default()
        };
        let add = |all: &mut Vec<_>| {
            all.push(placeholder.clone());
            Ok(())
        };
        publish(&member, add).await?;
        assert_eq!(find(&member, u64::MAX).await?, placeholder);
        update(&member, u64::MAX, &["http://b:1".to_owned()]).await?;
        let mut access = Access::default();
        access.enabled = true;
        let admits = |address| check_joiner(&access, false, &member.records(), address).is_ok();
        assert!(admits("b:1") && !admits("a:1"));
        remove(&member, u64::MAX).await?;
        assert!(!admits("b:1"));
        Ok(())
    }
}
