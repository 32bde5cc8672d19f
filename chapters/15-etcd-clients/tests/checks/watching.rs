//! Sitting 15b: the watches that a crate from any release of the book has.

use lesson::{Result, ensure};
use raft_node::Node;
use tonic::service::Routes;

use crate::client::{Server, async_claim, put};
use crate::program::proto::{WatchCancelRequest, watch_request::Action, watch_server::WatchServer};
use crate::program::{store::Store, watches::WatchService};
use crate::service::same;
use crate::{minority, rules};

fn serve_watches(node: &Node<Store>) -> Result<Server> {
    Server::local(Routes::new(WatchServer::new(WatchService(node.clone()))))
}

#[test]
fn a_watch_reports_each_put_and_each_deletion_once() {
    async_claim("15b Watches that miss nothing", async |data| {
        let node = Node::open(&data.0).start().await?;
        let mut call = serve_watches(&node)?.watches().await?;
        call.create(0).await?;
        // The client sends no more requests, but still listens.
        call.requests = tokio::sync::mpsc::unbounded_channel().0;
        for (txn, kind) in [(rules::put(b"a"), 0), (rules::delete(b"a"), 1)] {
            node.propose(rules::put(b"b")).await?;
            node.propose(txn).await?;
            let kinds: Vec<_> = call.next().await?.events.iter().map(|it| it.kind).collect();
            same("The events (0: put, 1: deletion)", kinds, [kind])?;
        }
        node.stop().await;
        Ok(())
    });
}

#[test]
fn a_new_watch_needs_a_majority() {
    async_claim("15b Many watches in one call", async |data| {
        let node = minority::leader(data, || rules::put(b"a")).await?;
        let server = serve_watches(&node)?;
        let watch = server.watches().await?.create(0).await;
        ensure!(
            watch.is_err(),
            "A new watch takes the current revision from a stale read."
        );
        node.stop().await;
        Ok(())
    });
}

#[test]
fn each_watch_begins_at_its_revision_and_ends_when_cancelled() {
    async_claim("15b Waiting for news", async |data| {
        let server = Server::start(data, 1, None)?;
        server.put(put("a", "1")).await?;
        let mut call = server.watches().await?;
        let (future, now) = (call.create(5).await?, call.create(0).await?);
        ensure!(future != now, "Two watches get the same id.");
        server.put(put("ab", "2")).await?;
        call.reports(now, &[3]).await?;
        let response = call
            .ask(Action::Cancel(WatchCancelRequest { watch_id: now }))
            .await?;
        ensure!(
            response.canceled && response.watch_id == now,
            "A client cancels watch {now}, and gets {response:?}."
        );
        server.put(put("a", "3")).await?;
        for revision in [5, 6] {
            server.put(put("a", "4")).await?;
            call.reports(future, &[revision]).await?;
        }
        Ok(())
    });
}

#[test]
fn a_watch_resumes_on_another_node_and_misses_nothing() {
    async_claim("15b Watches that miss nothing", async |data| {
        let first = Server::start(data, 1, None)?;
        let second = Server::start(data, 2, Some(&first))?;
        let third = Server::start(data, 3, Some(&first))?;
        let mut call = third.watches().await?;
        let id = call.create(0).await?;
        second.put(put("a", "1")).await?;
        call.reports(id, &[2]).await?;
        drop(third);
        first.put(put("a", "2")).await?;
        let mut call = second.watches().await?;
        let id = call.create(3).await?;
        first.put(put("a", "3")).await?;
        call.reports(id, &[3, 4]).await
    });
}
