//! Sitting 15c: the previous state in an event.

#[path = "sitting.rs"]
mod earlier;

use earlier::serving::release;
use lesson::Result;

use crate::client::{Server, async_claim, put};
use crate::program::proto::{WatchCreateRequest, watch_request::Action};
use crate::service::{Data, same};

const LAST_REVISION: i64 = 7;

/// Puts `a` at revisions 2 and 4, deletes it at 5, and puts it at 6 and 7.
async fn with_history(data: &Data) -> Result<Server> {
    let server = Server::start(data, 1, None)?;
    // A read of the prefix `a`, instead of the key, would find `ab`.
    for (key, value) in [("a", "one"), ("ab", "other"), ("a", "two")] {
        server.put(put(key, value)).await?;
    }
    server.txn(release(4)).await?;
    server.put(put("a", "three")).await?;
    server.put(put("a", "four")).await?;
    Ok(server)
}

fn from(start_revision: i64) -> WatchCreateRequest {
    WatchCreateRequest {
        key: "a".into(),
        start_revision,
        prev_kv: true,
        ..WatchCreateRequest::default()
    }
}

/// Returns the previous state in each event of the watch, such as `none, one at 2`.
async fn previous_states(server: &Server, request: WatchCreateRequest) -> Result<String> {
    let mut call = server.watches().await?;
    call.ask(Action::Create(request)).await?;
    let (mut states, mut revision) = (Vec::new(), 0);
    while revision < LAST_REVISION {
        for event in call.next().await?.events {
            revision = event.kv.unwrap_or_default().mod_revision;
            states.push(event.prev_kv.map_or("none".into(), |state| {
                format!("{} at {}", state.value.escape_ascii(), state.mod_revision)
            }));
        }
    }
    Ok(states.join(", "))
}

#[test]
fn an_event_has_the_previous_state_unless_it_creates_the_key() {
    async_claim("15c The value before", async |data| {
        same(
            "The previous states for put, put, delete, put, put",
            previous_states(&with_history(data).await?, from(2)).await?,
            "none, one at 2, two at 4, none, three at 6",
        )
    });
}

#[test]
fn only_a_client_that_asks_gets_the_previous_state() {
    async_claim("15c The value before", async |data| {
        let mut request = from(4);
        request.prev_kv = false;
        same(
            "The previous states in a watch without `prev_kv`",
            previous_states(&with_history(data).await?, request).await?,
            "none, none, none, none",
        )
    });
}

#[test]
fn a_compaction_removes_only_the_previous_state_at_its_own_revision() {
    async_claim("15c The value before", async |data| {
        let server = with_history(data).await?;
        for (revision, expected) in [
            (3, "one at 2, two at 4, none, three at 6"),
            (4, "none, two at 4, none, three at 6"),
            (5, "none, none, three at 6"),
        ] {
            server.compact(revision).await?;
            same(
                &format!("The previous states from a compaction at revision {revision} on"),
                previous_states(&server, from(revision)).await?,
                expected,
            )?;
        }
        Ok(())
    });
}
