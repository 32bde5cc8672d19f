//! etcd's requests reach the store, and a watch continues where a read ended.
//! Watch one story with `cargo test -q --test story NAME -- --nocapture`.

#[path = "../src/compaction.rs"]
mod compaction;
#[allow(unreachable_pub)]
#[path = "../src/convert.rs"]
mod convert;
#[path = "../src/kv.rs"]
mod kv;
#[path = "../src/operations.rs"]
mod operations;
#[path = "../src/requests.rs"]
mod requests;
#[allow(dead_code, unreachable_pub)]
#[path = "../src/store.rs"]
mod store;
#[path = "../src/watch.rs"]
mod watch;
#[allow(dead_code, unreachable_pub, clippy::pedantic, reason = "generated")]
mod proto {
    tonic::include_proto!("etcdserverpb");
}

use proto::{KeyValue, PutRequest, RangeRequest, kv_server::Kv};
use raft_node::Node;
use tonic::Request;

type Result<T> = std::result::Result<T, Box<dyn std::error::Error>>;

/// Does what `etcdctl put colour VALUE` does, without a socket.
async fn put(service: &kv::KvService, value: &'static str) -> Result<()> {
    let mut request = PutRequest::default();
    (request.key, request.value) = ("colour".into(), value.into());
    let response = service.put(Request::new(request)).await?.into_inner();
    let revision = response.header.unwrap().revision;
    println!("The colour becomes {value}, at revision {revision}.");
    Ok(())
}

/// Does what `etcdctl get colour --rev REVISION` does. Revision 0 means the current one.
async fn get(service: &kv::KvService, revision: i64) -> Result<(KeyValue, i64)> {
    let mut request = RangeRequest::default();
    (request.key, request.revision) = ("colour".into(), revision);
    let mut response = service.range(Request::new(request)).await?.into_inner();
    let (found, now) = (response.kvs.remove(0), response.header.unwrap().revision);
    println!("A client reads {}.", found.value.escape_ascii());
    Ok((found, now))
}

#[tokio::test]
async fn a_range_request_can_name_an_old_revision() -> Result<()> {
    let data = tempfile::tempdir()?;
    let service = kv::KvService(Node::open(data.path()).start().await?);
    put(&service, "red").await?;
    put(&service, "green").await?;
    assert_eq!(get(&service, 0).await?.0.value, "green");
    println!("It asks again, for revision 2.");
    assert_eq!(get(&service, 2).await?.0.value, "red");
    service.0.stop().await;
    Ok(())
}

#[tokio::test]
async fn a_watch_misses_nothing_after_a_read() -> Result<()> {
    let data = tempfile::tempdir()?;
    let node = Node::open(data.path()).start().await?;
    let service = kv::KvService(node.clone());
    put(&service, "red").await?;
    let (_, revision) = get(&service, 0).await?;
    put(&service, "green").await?;

    let (keys, next) = (store::Keys::one(b"colour"), revision + 1);
    let prev = false;
    let mut watch = watch::Watch { keys, next, prev };
    println!("Only now does the client start a watch, from revision {next}.");
    let mut events = watch.poll(&node, 0).await?.events;
    put(&service, "blue").await?;
    events.extend(watch.poll(&node, 0).await?.events);

    let values: Vec<_> = events.into_iter().map(|it| it.kv.unwrap().value).collect();
    println!("The watch has reported {values:?}.");
    assert_eq!(values, ["green", "blue"]);
    node.stop().await;
    Ok(())
}
