//! Sitting 15a: the calls that a crate from the book's first release has too.

use harness::poll::blocking::eventually;
use lesson::claim;
use prost::Message;
use tonic::{Code, service::Routes};

use crate::client::{Server, async_claim, code, put, range};
use crate::program::kv::KvService;
use crate::program::proto::{kv_server::KvServer, watch_request::Action};
use crate::service::same;
use crate::{minority, program, rules};

/// Encodes a message with one field at a time. The first byte holds the field's number.
macro_rules! field_numbers {
    ($($message:ident { $($field:ident: $value:expr => $number:literal),+ })+) => {$($(
        let mut message = program::proto::$message::default();
        message.$field = $value;
        let what = concat!("The number of ", stringify!($message.$field));
        same(what, message.encode_to_vec()[0] >> 3, $number)?;
    )+)+};
}

#[test]
#[allow(clippy::default_trait_access, reason = "any value will do")]
fn the_fields_have_the_same_numbers_as_in_etcd() {
    claim("15a Messages from a description", || {
        field_numbers! {
            ResponseHeader { cluster_id: 1 => 1, member_id: 1 => 2, revision: 1 => 3 }
            KeyValue { key: "a".into() => 1, create_revision: 1 => 2, mod_revision: 1 => 3 }
            KeyValue { version: 1 => 4, value: "a".into() => 5 }
            PutRequest { key: "a".into() => 1, value: "a".into() => 2 }
            PutRequest { lease: 1 => 3, ignore_value: true => 5 }
            PutResponse { header: Some(Default::default()) => 1 }
            RangeRequest { key: "a".into() => 1, range_end: "a".into() => 2 }
            RangeRequest { revision: 1 => 4, serializable: true => 7 }
            RangeResponse { header: Some(Default::default()) => 1 }
            RangeResponse { kvs: vec![Default::default()] => 2, count: 1 => 4 }
            WatchRequest { action: Some(Action::Create(Default::default())) => 1 }
            WatchRequest { action: Some(Action::Cancel(Default::default())) => 2 }
            WatchCreateRequest { key: "a".into() => 1, range_end: "a".into() => 2 }
            WatchCreateRequest { start_revision: 1 => 3 }
            WatchCancelRequest { watch_id: 1 => 1 }
            WatchResponse { header: Some(Default::default()) => 1, watch_id: 1 => 2 }
            WatchResponse { created: true => 3, canceled: true => 4 }
            WatchResponse { events: vec![Default::default()] => 11 }
            Event { kind: 1 => 1, kv: Some(Default::default()) => 2 }
        }
        Ok(())
    });
}

#[test]
fn a_client_reads_ranges_and_earlier_revisions() {
    async_claim("15a Reading", async |data| {
        let server = Server::start(data, 1, None)?;
        for (key, value) in [("b", "2"), ("a", "1"), ("c", "3"), ("a", "4")] {
            server.put(put(key, value)).await?;
        }
        for (request, expected) in [
            (range("a", "", 0), vec!["4"]),
            (range("a", "c", 0), vec!["4", "2"]),
            (range("b", "\0", 0), vec!["2", "3"]),
            (range("a", "\0", 3), vec!["1", "2"]),
            (range("a", "", 1), vec![]),
        ] {
            let found = server.range(request.clone()).await?;
            let values: Vec<_> = found.kvs.into_iter().map(|kv| kv.value).collect();
            same(&format!("The values for {request:?}"), &values, &expected)?;
            same("The count", usize::try_from(found.count)?, values.len())?;
            let header = found.header.unwrap_or_default();
            same(
                "The header's member and revision",
                (header.member_id, header.revision),
                (1, 5),
            )?;
        }
        let a = server.range(range("a", "", 0)).await?.kvs.remove(0);
        let state = (a.key, a.create_revision, a.mod_revision, a.version);
        same(
            "(key, create_revision, mod_revision, version)",
            state,
            ("a".into(), 3, 5, 2),
        )?;
        let future = server.range(range("a", "", 6)).await;
        same(
            "The status for a future revision",
            code(future),
            Code::OutOfRange,
        )
    });
}

#[test]
fn a_put_that_the_server_cannot_honour_is_refused() {
    async_claim("15a Refuse what you cannot do", async |data| {
        let server = Server::start(data, 1, None)?;
        let (mut leased, mut touch, mut large) = (put("a", "1"), put("a", ""), put("a", ""));
        leased.lease = 7;
        touch.ignore_value = true;
        large.value = vec![0; 3 << 20].into();
        for (what, request, expected) in [
            ("an empty key", put("", "1"), Code::InvalidArgument),
            ("a lease", leased, Code::Unimplemented),
            ("ignore_value", touch, Code::Unimplemented),
            ("a value that the node refuses", large, Code::Unavailable),
        ] {
            let status = code(server.put(request).await);
            same(
                &format!("The status of a put with {what}"),
                status,
                expected,
            )?;
        }
        same(
            "The revision of the first valid put",
            server.put(put("a", "1")).await?,
            2,
        )
    });
}

#[test]
fn a_node_without_a_majority_says_only_what_it_knows() {
    async_claim("15a The first put", async |data| {
        let node = minority::leader(data, || rules::put(b"a")).await?;
        let server = Server::local(Routes::new(KvServer::new(KvService(node.clone()))))?;

        let last_index = async || node.status().await.map(|it| it.last);
        let before = last_index().await;
        let write = code(server.put(put("a", "1")).await);
        // On a busy machine, the leader may step down before the write arrives.
        let expected = if last_index().await > before {
            Code::Unknown
        } else {
            Code::Unavailable
        };
        same(
            "The status of a write that cannot be committed",
            write,
            expected,
        )?;
        let read = code(server.range(range("a", "", 0)).await);
        same("The status of a linearizable read", read, Code::Unavailable)?;
        node.stop().await;
        Ok(())
    });
}

#[test]
fn a_serializable_read_needs_no_leader() {
    async_claim("15a Reading", async |data| {
        let first = Server::start(data, 1, None)?;
        drop((Server::start(data, 2, Some(&first))?, first));
        let server = Server::spawn(data, 1, None, &[]);
        eventually(|| std::net::TcpStream::connect(&server.clients));
        let mut stale = range("a", "", 0);
        stale.serializable = true;
        let status = code(server.range(stale).await);
        same(
            "After a restart without a majority, the status of a serializable read",
            status,
            Code::Ok,
        )?;

        Ok(())
    });
}

#[test]
fn the_earlier_claims_still_hold() {
    rules::revisions();
    rules::ranges();
    rules::history();
    rules::transactions();
    rules::snapshots();
}
