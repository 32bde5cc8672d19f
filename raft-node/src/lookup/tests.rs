use std::sync::mpsc::{Sender, channel};

use tokio::time::timeout;

use super::*;

fn at(host: u8, port: u16) -> Vec<SocketAddr> {
    vec![([127, 0, 0, host], port).into()]
}

/// A lookup that blocks until it is sent an answer, and fails if the sender is dropped.
fn held() -> (Sender<u8>, impl Ask) {
    let (answer, answered) = channel();
    (answer, move |_: &str| {
        Ok(at(answered.recv().map_err(io::Error::other)?, 0))
    })
}

async fn finish(resolver: &Resolver, host: &str) {
    let mut lookup = resolver.names()[host].clone();
    lookup.ended().await;
}

#[tokio::test]
async fn the_time_limit_starts_after_the_first_lookup() {
    let (resolver, (answer, ask)) = (Resolver::new(), held());
    let mut found = None;
    let connecting = async {
        found = resolver.resolve("a:7", ask).await.ok();
        std::future::pending::<()>().await;
    };
    let mut limited = Box::pin(resolver.timeout("a:7", Duration::from_millis(50), connecting));
    assert!(
        timeout(2 * FRESH_ANSWER_TIMEOUT, &mut limited)
            .await
            .is_err()
    );
    answer.send(1).unwrap();
    assert_eq!(limited.await, None);
    assert_eq!(found, Some(at(1, 7)));
}

#[tokio::test]
async fn a_slow_answer_serves_the_next_attempt() {
    let resolver = Resolver::new();
    let (_, failing) = held();
    assert!(resolver.resolve("a:7", failing).await.is_err());
    finish(&resolver, "a").await;
    let mut previous = None;
    for next in [Some(1), Some(2), None, Some(3)] {
        let (answer, ask) = held();
        assert_eq!(
            resolver.resolve("a:7", ask).await.ok(),
            previous.map(|host| at(host, 7))
        );
        match next {
            Some(host) => answer.send(host).unwrap(),
            None => drop(answer),
        }
        finish(&resolver, "a").await;
        previous = next;
    }
}

#[tokio::test]
async fn pending_lookups_are_shared_and_limited() {
    let resolver = Resolver::new();
    let start = |name: usize| {
        let (answer, ask) = held();
        resolver
            .join_or_start(&name.to_string(), ask)
            .map(|_| answer)
    };
    let answers: Vec<_> = (0..MAX_NAMES).map(|name| start(name).unwrap()).collect();
    assert!(start(0).unwrap().send(1).is_err(), "a second lookup waits");
    assert!(start(MAX_NAMES).is_err());
    answers[9].send(1).unwrap();
    finish(&resolver, "9").await;
    assert!(start(MAX_NAMES).is_ok());
    assert_eq!(resolver.names().len(), MAX_NAMES);
}

#[tokio::test]
async fn an_overdue_first_lookup_fails_attempts_until_it_ends() {
    let (resolver, (answer, ask)) = (Resolver::new(), held());
    let attempt = timeout(10 * FIRST_ANSWER_TIMEOUT, resolver.try_resolve("a:7", ask));
    assert!(attempt.await.unwrap().is_err());
    answer.send(1).unwrap();
    finish(&resolver, "a").await;
    let (_answer, ask) = held();
    assert_eq!(resolver.try_resolve("a:7", ask).await.unwrap(), at(1, 7));
}

#[tokio::test]
async fn an_address_is_preferred_only_while_it_is_in_use() {
    let addresses = [at(1, 7), at(2, 7)].concat();
    let connect = || {
        race("in-use:7", addresses.clone(), |it| {
            std::future::ready(Ok(it))
        })
    };
    let link = prefer("in-use:7", addresses[1]);
    assert_eq!(connect().await.unwrap(), addresses[1]);
    drop(link);
    assert_eq!(connect().await.unwrap(), addresses[0]);
}

#[tokio::test]
async fn a_mute_address_stays_last_while_the_caller_waits_for_another_peer() {
    let addresses = [at(1, 7), at(2, 7)].concat();
    let connect = || race("mute:7", addresses.clone(), |it| std::future::ready(Ok(it)));
    let limit = connect_timeout(Duration::from_secs(5));
    let mute = timeout_after_lookup("mute:7", limit, async {
        assert_eq!(connect().await.unwrap(), addresses[0]);
        std::future::pending::<()>().await;
    });
    assert!(mute.await.is_none());
    assert_eq!(connect().await.unwrap(), addresses[1]);
    let dead = timeout_after_lookup("dead:7", limit, std::future::pending::<()>());
    assert!(dead.await.is_none());
    assert_eq!(connect().await.unwrap(), addresses[1]);
}
