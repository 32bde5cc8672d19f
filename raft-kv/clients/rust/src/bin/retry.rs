//! Retries a write whose outcome is unknown, without applying it twice.
//!
//! After a timeout or a lost connection, a client cannot know whether its write took effect. So
//! each request has a unique id, and the transaction that does the work also writes a key with this
//! id. A second attempt finds the key and does nothing.

use std::time::Duration;

use etcd_client::{Client, Compare, CompareOp, DeleteOptions, Error, PutOptions, Txn, TxnOp};
use tonic::Code;

const COUNTER: &str = "examples/rust/retry/counter";

#[tokio::main]
async fn main() -> Result<(), Box<dyn std::error::Error>> {
    let endpoint = std::env::args().nth(1).ok_or("usage: retry ENDPOINT")?;
    let mut client = Client::connect([endpoint], None).await?;
    let everything = DeleteOptions::new().with_prefix();
    client
        .delete("examples/rust/retry/", Some(everything))
        .await?;

    add(&mut client, "request-1", 5).await?;
    // Retry, as if the first response had been lost.
    add(&mut client, "request-1", 5).await?;
    add(&mut client, "request-2", 3).await?;

    let (counter, _) = read(&mut client).await?;
    println!("5 was sent twice, 3 once: the counter is {counter}");
    assert_eq!(counter, 8);
    Ok(())
}

/// Adds to the counter, exactly once for each `id`.
async fn add(client: &mut Client, id: &str, amount: i64) -> Result<(), Error> {
    let done = format!("examples/rust/retry/done/{id}");
    loop {
        match try_to_add(client, &done, amount).await {
            Ok(true) => return Ok(()),
            // Another client changed the counter after we had read it.
            Ok(false) => {}
            // The write may have taken effect. If so, the next attempt finds out.
            Err(error) if is_outcome_unknown(&error) => {
                tokio::time::sleep(Duration::from_millis(100)).await;
            }
            Err(error) => return Err(error),
        }
    }
}

/// Returns whether the request has been applied, by this attempt or an earlier one.
async fn try_to_add(client: &mut Client, done: &str, amount: i64) -> Result<bool, Error> {
    let (counter, revision) = read(client).await?;
    // Nobody retries a request after an hour, so its key can expire then.
    let lease = client.lease_grant(3600, None).await?.id();
    let expires = PutOptions::new().with_lease(lease);
    let txn = Txn::new()
        .when([
            Compare::create_revision(done, CompareOp::Equal, 0),
            Compare::mod_revision(COUNTER, CompareOp::Equal, revision),
        ])
        .and_then([
            TxnOp::put(COUNTER, (counter + amount).to_string(), None),
            TxnOp::put(done, "", Some(expires)),
        ]);
    // Look before revoking: if a proxy has repeated the transaction, the key has this lease.
    if client.txn(txn).await?.succeeded() || client.get(done, None).await?.count() == 1 {
        return Ok(true);
    }
    client.lease_revoke(lease).await?;
    Ok(false)
}

/// The counter, and the revision of its last change.
async fn read(client: &mut Client) -> Result<(i64, i64), Error> {
    let found = client.get(COUNTER, None).await?;
    let Some(kv) = found.kvs().first() else {
        return Ok((0, 0));
    };
    let counter = kv.value_str()?.parse();
    let counter = counter.map_err(|_| Error::InvalidArgs("not a number".to_owned()))?;
    Ok((counter, kv.mod_revision()))
}

fn is_outcome_unknown(error: &Error) -> bool {
    match error {
        // Any other code means that the server rejected the request, or the client could not read
        // the response. Another attempt would probably fail too.
        Error::GRpcStatus(status) => matches!(
            status.code(),
            Code::Unavailable | Code::DeadlineExceeded | Code::Cancelled | Code::Unknown
        ),
        Error::TransportError(_) => true,
        _ => false,
    }
}
