//! A request that is sent twice counts twice, unless it has a key.
//! Watch one story with `cargo test -q --test story NAME -- --nocapture`.

#[allow(unreachable_pub)]
#[path = "../src/calculator.rs"]
mod calculator;
#[path = "../src/routes.rs"]
mod routes;

use axum::body::{Body, to_bytes};
use axum::{Router, http::Request};
use hyper::service::Service;
use hyper_util::service::TowerToHyperService;
use raft_node::Node;
use tempfile::tempdir;

type Result<T> = std::result::Result<T, Box<dyn std::error::Error>>;

/// Does what `curl -X POST` does, without a socket. Returns the body of the answer.
async fn post(routes: &Router, path: &str, key: Option<&str>) -> Result<String> {
    let mut request = Request::post(path);
    print!("POST {path}");
    if let Some(key) = key {
        request = request.header("Idempotency-Key", key);
        print!(" with the key {key}");
    }
    let server = TowerToHyperService::new(routes.clone());
    let response = server.call(request.body(Body::empty())?).await?;
    let body = to_bytes(response.into_body(), usize::MAX).await?;
    let answer = str::from_utf8(&body)?.trim_end();
    println!(" → {answer}");
    Ok(answer.to_owned())
}

#[tokio::test]
async fn a_retry_counts_once_only_if_it_has_a_key() -> Result<()> {
    let data = tempdir()?;
    let node = Node::open(data.path()).start().await?;
    let routes = routes::routes(node.clone());

    println!("A client misses its answer, and sends the request again.");
    assert_eq!(post(&routes, "/add/5", None).await?, "5");
    assert_eq!(post(&routes, "/add/5", None).await?, "10");

    println!("With a key, it gets the first answer again, even after another change.");
    assert_eq!(post(&routes, "/add/5", Some("a")).await?, "15");
    assert_eq!(post(&routes, "/add/100", None).await?, "115");
    assert_eq!(post(&routes, "/add/5", Some("a")).await?, "15");
    assert_eq!(node.read(|once| once.machine().value()).await?, 115);
    node.stop().await;
    Ok(())
}

#[tokio::test]
async fn an_overflow_is_an_answer_and_the_node_carries_on() -> Result<()> {
    let data = tempdir()?;
    let node = Node::open(data.path()).start().await?;
    let routes = routes::routes(node.clone());

    assert_eq!(post(&routes, "/add/5", None).await?, "5");
    let answer = post(&routes, "/add/9223372036854775807", None).await?;
    assert!(answer.starts_with("409 Conflict: The value stays 5,"));
    assert_eq!(post(&routes, "/subtract/2", None).await?, "3");
    node.stop().await;
    Ok(())
}
