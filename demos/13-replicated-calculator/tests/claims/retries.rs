//! A client retries its request with the same `Idempotency-Key`.

use axum::http::{Method, StatusCode};

use crate::nodes::{Cluster, until};

#[tokio::test]
async fn a_retry_is_never_told_that_an_applied_request_was_not_applied() {
    let mut cluster = Cluster::start().await;
    let key = [("Idempotency-Key", "applied")];
    // Suppose that this answer never reaches the client.
    let first = until("the first attempt is applied", async || {
        let answer = cluster.nodes[0].ask(Method::POST, "/add/5", &key).await;
        (answer.status == StatusCode::OK).then_some(answer)
    });
    let first = first.await;
    for node in &mut cluster.nodes {
        node.console.kill();
    }

    // A node that restarts alone never finds a leader, so it sends no command anywhere.
    cluster.restart(0).await;
    let alone = &cluster.nodes[0];
    let (retry, without_key) = tokio::join!(
        alone.ask(Method::POST, "/add/5", &key),
        alone.post("/add/1")
    );
    assert_eq!(retry.status, StatusCode::GATEWAY_TIMEOUT, "{retry:?}");
    assert!(retry.body.contains("same Idempotency-Key"), "{retry:?}");
    assert_eq!(without_key.status, StatusCode::SERVICE_UNAVAILABLE);

    cluster.restart(1).await;
    let last = until("the retry is answered", async || {
        let answer = cluster.nodes[0].ask(Method::POST, "/add/5", &key).await;
        (answer.status == StatusCode::OK).then_some(answer)
    });
    assert_eq!(last.await.body, first.body);
    assert_eq!(cluster.nodes[0].get("/").await.body, "5\n");
}
