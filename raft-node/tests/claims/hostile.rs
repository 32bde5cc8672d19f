//! Invalid input from an unknown peer only closes that connection, and a node never waits for such
//! a peer forever.

use std::io::{Read, Write};
use std::net::{TcpListener, TcpStream};
use std::time::Duration;

use raft_node::Node;

use crate::nodes::List;

/// Sends `bytes`, and waits until the node closes the connection.
fn send(address: &str, bytes: &[u8]) -> Vec<u8> {
    let mut stream = TcpStream::connect(address).expect("the node listens");
    let limit = Some(Duration::from_secs(20));
    stream
        .set_read_timeout(limit)
        .expect("a timeout can be set");
    // Ignore errors: the node may close the connection before it has read everything.
    let _ = stream.write_all(bytes);
    let _ = stream.shutdown(std::net::Shutdown::Write);
    let mut answer = Vec::new();
    let _ = stream.read_to_end(&mut answer);
    answer
}

#[tokio::test(flavor = "multi_thread")]
async fn invalid_input_does_not_stop_a_node() {
    let place = tempfile::tempdir().expect("a temporary directory");
    let node = Node::<List>::open(place.path())
        .start()
        .await
        .expect("the node creates a cluster");
    let address = node.address().to_owned();
    let inputs: Vec<Vec<u8>> = vec![
        Vec::new(),
        b"GET / HTTP/1.1\r\nHost: a\r\n\r\n".to_vec(),
        vec![0xff; 100_000],
        // A truncated hello: the length prefix says 100 bytes, but only four follow.
        vec![100, 0, 0, 0, b'R', b'S', b'R', b'N'],
        // The right magic bytes, but the wrong version.
        [&[6, 0, 0, 0][..], b"RSRN", &[9, 9]].concat(),
        // The right version, but invalid contents.
        [&[38, 0, 0, 0][..], b"RSRN", &[1, 0], &[0xee; 32]].concat(),
    ];
    let sent = tokio::task::spawn_blocking(move || {
        for input in inputs {
            let answer = send(&address, &input);
            assert!(answer.len() < 1000, "an unknown peer gets a short answer");
        }
        let mut random = 1_u32;
        for length in 0..200 {
            let bytes = (0..length).map(|_| {
                random = random.wrapping_mul(1_664_525).wrapping_add(1_013_904_223);
                random.to_le_bytes()[3]
            });
            send(&address, &bytes.collect::<Vec<u8>>());
        }
    });
    sent.await.expect("the connections are closed");
    assert_eq!(node.propose(1).await, Ok(1));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_node_that_cannot_ever_join_stops_with_the_reason() {
    let place = tempfile::tempdir().expect("a temporary directory");
    let join = async |name: &str, address: &str| {
        let node = Node::<List>::open(place.path().join(name)).join(address);
        let joined = tokio::time::timeout(Duration::from_secs(20), node.id(1).start());
        let joined = joined.await.expect("the node gives up in time");
        joined.err().expect("the node cannot join").to_string()
    };

    let web = TcpListener::bind("127.0.0.1:0").expect("a port is free");
    let address = web.local_addr().expect("the server listens").to_string();
    let server = std::thread::spawn(move || {
        let (mut stream, _) = web.accept().expect("the node connects");
        // Ignore errors: the node may have closed the connection.
        let _ = stream.write_all(b"HTTP/1.1 400 Bad Request\r\nConnection: close\r\n\r\n");
        let _ = stream.read_to_end(&mut Vec::new());
    });
    let why = join("two", &address).await;
    assert!(why.contains("the peer uses another protocol"), "{why}");
    server.join().expect("the server does not panic");

    let one = Node::<List>::open(place.path().join("one")).start().await;
    let one = one.expect("the node creates a cluster");
    let why = join("three", one.address()).await;
    assert!(why.contains("node 1 is already a member"), "{why}");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_node_of_another_version_is_told_why_it_is_refused() {
    let place = tempfile::tempdir().expect("a temporary directory");
    let node = Node::<List>::open(place.path()).start().await;
    let node = node.expect("the node creates a cluster");
    let address = node.address().to_owned();
    let hello = [&[6, 0, 0, 0][..], b"RSRN", &[9, 9]].concat();
    let answer = tokio::task::spawn_blocking(move || send(&address, &hello)).await;
    let answer = answer.expect("the connection is closed");
    let answer = String::from_utf8_lossy(&answer).into_owned();
    assert!(answer.contains("uses protocol version 2313"), "{answer}");
}
