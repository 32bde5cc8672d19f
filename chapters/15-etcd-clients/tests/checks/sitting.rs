//! Sitting 15b: compacted watches and the lock. It includes most of the checks of 15a.

#[path = "serving.rs"]
pub(crate) mod serving;

use std::collections::BTreeMap;

use lesson::ensure;
use lesson::processes::until;
use serving::{release, take};

use crate::client::{Server, async_claim, put};
use crate::program::proto::{WatchCreateRequest, WatchRequest, watch_request::Action};
use crate::service::same;

#[test]
fn a_watch_with_an_unsupported_option_is_refused() {
    async_claim("15b Many watches in one call", async |data| {
        let server = Server::start(data, 1, None)?;
        let mut request = WatchCreateRequest::default();
        (request.key, request.filters) = ("a".into(), vec![1]);
        let answer = server.watches().await?.ask(Action::Create(request)).await;
        let is_accepted = answer.is_ok_and(|it| !it.canceled);
        ensure!(!is_accepted, "A watch with `filters` is accepted.");

        // 15b refuses this option, and 15c supports it. Neither may ignore it.
        server.put(put("a", "before")).await?;
        let mut request = WatchCreateRequest::default();
        (request.key, request.prev_kv) = ("a".into(), true);
        let mut call = server.watches().await?;
        let answer = call.ask(Action::Create(request)).await;
        if answer.is_ok_and(|it| !it.canceled) {
            server.put(put("a", "after")).await?;
            // 15b's `Event` has no field for the previous state, so look at the whole event.
            let events = format!("{:?}", call.next().await?.events);
            ensure!(
                events.contains("before"),
                "A watch with `prev_kv` is accepted, but its event lacks the previous value."
            );
        }
        Ok(())
    });
}

#[test]
fn a_request_for_progress_leaves_the_call_open() {
    async_claim("15b Waiting for news", async |data| {
        let server = Server::start(data, 1, None)?;
        let mut call = server.watches().await?;
        call.requests.send(WatchRequest { action: None })?;
        let id = call.create(2).await?;
        server.put(put("a", "1")).await?;
        call.reports(id, &[2]).await
    });
}

#[test]
fn only_a_watch_from_before_the_compaction_is_cancelled() {
    async_claim("15b When the history is gone", async |data| {
        let server = Server::start(data, 1, None)?;
        server.txn(take("alice")).await?;
        server.txn(release(2)).await?;
        server.txn(take("bob")).await?;
        server.compact(3).await?;
        let mut call = server.watches().await?;
        let late = call.create(2).await?;
        let end = call.next().await?;
        same(
            "After `compact 3`, (watch_id, canceled, compact_revision) for a watch from revision 2",
            (end.watch_id, end.canceled, end.compact_revision),
            (late, true, 3),
        )?;
        let in_time = call.create(3).await?;
        call.reports(in_time, &[3, 4]).await?;
        server.put(put("a", "1")).await?;
        call.reports(in_time, &[5]).await
    });
}

#[test]
fn a_watch_that_a_compaction_overtakes_never_skips_a_change() {
    async_claim("15b When the history is gone", async |data| {
        let server = Server::start(data, 1, None)?;
        let mut call = server.watches().await?;
        let mut expected = BTreeMap::new();
        for _ in 0..64 {
            expected.insert(call.create(2).await?, 2);
        }
        // The client does not read yet, and 64 copies of this value fill every buffer on the way.
        let mut large = put("a", "");
        large.value = vec![0; 256 << 10].into();
        for request in [large, put("a", "3"), put("a", "4"), put("a", "5")] {
            server.put(request).await?;
        }
        server.compact(5).await?;
        while !expected.is_empty() {
            let response = call.next().await?;
            let id = response.watch_id;
            let mut next = expected.remove(&id).ok_or("A finished watch reports.")?;
            for change in response.events.into_iter().filter_map(|it| it.kv) {
                same("A slow client's next revision", change.mod_revision, next)?;
                next += 1;
            }
            if response.canceled {
                same("`compact_revision`", response.compact_revision, 5)?;
            } else if next <= 5 {
                expected.insert(id, next);
            }
        }
        Ok(())
    });
}

/// The last term in which the member has said that it leads.
fn announced_term(member: &mut Server) -> Option<u64> {
    let log = member.console().log();
    let (_, rest) = log.rsplit_once("leading in term ")?;
    rest.split_whitespace().next()?.parse().ok()
}

#[test]
fn a_lock_changes_hands_after_the_leader_is_killed() {
    async_claim("15b A lock that outlives the leader", async |data| {
        let first = Server::start(data, 1, None)?;
        let second = Server::start(data, 2, Some(&first))?;
        let mut members = [Server::start(data, 3, Some(&first))?, second, first];
        let answer = members[0].txn(take("alice")).await?;
        same("The answer to Alice", answer, "true, put, alice")?;
        until("`leading in term N` on standard error", || {
            members.iter_mut().find_map(announced_term)
        });
        let mut members = members.map(|mut it| (announced_term(&mut it), it));
        members.sort_by_key(|it| it.0);
        let [alice, bob, leader] = members.map(|it| it.1);
        let answer = bob.txn(take("bob")).await?;
        same("The first answer to Bob", answer, "false, alice")?;
        let mut call = bob.watches().await?;
        let id = call.create(3).await?;

        drop(leader);
        let answer = alice.txn(release(2)).await?;
        same("The answer to the release", answer, "true, deleted 1")?;
        call.reports(id, &[3]).await?;
        let answer = bob.txn(take("bob")).await?;
        same("The second answer to Bob", answer, "true, put, bob")
    });
}
