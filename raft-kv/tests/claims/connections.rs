//! What clients do to a member's ports, and what the member does not do to them.

use std::fs;
use std::os::unix::fs::PermissionsExt;
use std::time::{Duration, Instant};

use raft_kv_server::proto::etcdserverpb::kv_client::KvClient;
use raft_kv_server::proto::etcdserverpb::request_op::Request;
use raft_kv_server::proto::etcdserverpb::{CompactionRequest, RequestOp, TxnRequest};
use raft_kv_server::server::{Server, Settings};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;
use tokio::runtime::{Builder, Runtime};
use tokio::time::timeout;

use crate::support::{Member, PROGRAM, Sandbox, http, put, start_all, until};

const DATA: u8 = 0;
const HEADERS: u8 = 1;
const RESET: u8 = 3;
const SETTINGS: u8 = 4;
const PING: u8 = 6;
const GO_AWAY: u8 = 7;
const END_STREAM: u8 = 1;
const END_HEADERS: u8 = 4;

/// An `:authority` header that does not enter the HPACK table.
const LOCALHOST: &[u8] = b"\x01\x09localhost";

/// The gRPC message that creates a watch of the key `k`.
const WATCH_K: &[u8] = b"\0\0\0\0\x05\x0a\x03\x0a\x01k";

/// The gRPC message that reads the key `k`.
const GET_K: &[u8] = b"\0\0\0\0\x03\x0a\x01k";

fn frame(kind: u8, flags: u8, stream: u32, payload: &[u8]) -> Vec<u8> {
    let length = u32::try_from(payload.len()).unwrap().to_be_bytes();
    [&length[1..], &[kind, flags], &stream.to_be_bytes(), payload].concat()
}

/// The frame that begins a gRPC call. `authority` is an encoded header.
fn call(stream: u32, authority: &[u8], method: &str) -> Vec<u8> {
    let path = format!("/etcdserverpb.{method}");
    let block = [
        &[0x83, 0x86, 0x04, u8::try_from(path.len()).unwrap()],
        path.as_bytes(),
        authority,
        b"\x0f\x10\x10application/grpc",
    ];
    frame(HEADERS, END_HEADERS, stream, &block.concat())
}

/// An HTTP/2 connection that sends exactly the frames that a test gives it.
struct Connection(TcpStream);

impl Connection {
    async fn open(member: &Member) -> Self {
        let mut connection = Connection(TcpStream::connect(&member.client).await.unwrap());
        connection.send(b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n").await;
        connection.send(&frame(SETTINGS, 0, 0, b"")).await;
        connection
    }

    /// Opens a connection that watches `k` on stream 1.
    async fn watching(member: &Member) -> Self {
        let mut connection = Connection::open(member).await;
        connection.send(&call(1, LOCALHOST, "Watch/Watch")).await;
        connection.send(&frame(DATA, 0, 1, WATCH_K)).await;
        connection.receive(DATA, 1).await;
        connection
    }

    async fn send(&mut self, bytes: &[u8]) {
        self.0.write_all(bytes).await.unwrap();
    }

    /// Returns the payload of the next frame of this kind and stream. Panics if the server ends the
    /// connection or the stream.
    async fn receive(&mut self, kind: u8, stream: u32) -> Vec<u8> {
        let receiving = async {
            loop {
                let mut head = [0; 9];
                self.0.read_exact(&mut head).await.unwrap();
                let length = u32::from_be_bytes([0, head[0], head[1], head[2]]);
                let mut payload = vec![0; length as usize];
                self.0.read_exact(&mut payload).await.unwrap();
                assert_ne!(head[3], GO_AWAY, "{}", payload.escape_ascii());
                if head[5..] == stream.to_be_bytes() {
                    assert_ne!(head[3], RESET, "the server refused stream {stream}");
                    if head[3] == kind {
                        return payload;
                    }
                }
            }
        };
        timeout(Duration::from_secs(60), receiving).await.unwrap()
    }

    /// Waits until the watch on stream 1 has delivered `value`.
    async fn sees(&mut self, value: &str) {
        let mut received = Vec::new();
        while !String::from_utf8_lossy(&received).contains(value) {
            received.extend(self.receive(DATA, 1).await);
        }
    }
}

async fn started(sandbox: &Sandbox) -> Member {
    let mut member = sandbox.plain("a", "");
    member.start().await;
    member
}

/// Suspends the process, and waits until it has stopped answering.
async fn pause(member: &Member) {
    member.signal("STOP");
    until("the pause", async || {
        let probe = timeout(Duration::from_millis(200), member.probe("/livez"));
        probe.await.err()
    })
    .await;
}

async fn times_reached(member: &Member, limit: &str) -> f64 {
    let name = format!("raft_kv_limit_reached_total{{limit=\"{limit}\"}}");
    member.metric(&name).await.unwrap()
}

#[tokio::test]
async fn a_compaction_does_not_cancel_the_watch_of_a_follower_that_paused() {
    let sandbox = Sandbox::new();
    let mut members = sandbox.listed("--election-timeout 3000");
    start_all(&mut members).await;
    let leads = members[2].metric("etcd_server_is_leader").await == Some(1.0);
    let (writer, follower) = (&members[0], &members[if leads { 1 } else { 2 }]);
    let mut watch = Connection::watching(follower).await;
    for round in 0..5 {
        pause(follower).await;
        writer.put("k", "first").await;
        let revision = writer.put("k", &format!("round {round}")).await;
        let compaction = CompactionRequest {
            revision,
            physical: false,
        };
        let mut client = KvClient::new(writer.channel());
        client.compact(compaction).await.unwrap();
        follower.signal("CONT");
        watch.sees(&format!("round {round}")).await;
    }
}

#[test]
fn a_leader_replicates_while_its_clients_occupy_all_their_threads() {
    let sandbox = Sandbox::new();
    // This runtime runs its tasks only during `block_on`.
    let occupied = Builder::new_current_thread().enable_all().build().unwrap();
    let leader = Server::start(Settings::new(sandbox.path("a")));
    let leader = occupied.block_on(leader).unwrap();
    let mut settings = Settings::new(sandbox.path("b"));
    settings.join = vec![leader.member().node().address().to_owned()];

    let free = Runtime::new().unwrap();
    let follower = occupied.block_on(free.spawn(Server::start(settings)));
    let follower = follower.unwrap().unwrap();
    // One member of two can commit nothing without the other.
    free.block_on(until("a write", async || {
        let mut client = KvClient::new(follower.services());
        client.put(put("k", "v")).await.ok()
    }));
    free.block_on(follower.stop());
    occupied.block_on(leader.stop());
}

#[tokio::test]
async fn a_large_json_answer_does_not_hold_up_other_clients() {
    let sandbox = Sandbox::new();
    let mut member = sandbox.plain("a", "");
    member.environment = vec![("TOKIO_WORKER_THREADS".into(), "1".into())];
    member.start().await;
    let mut client = KvClient::new(member.channel());
    for batch in 0..300 {
        let success = (0..100).map(|key| RequestOp {
            request: Some(Request::RequestPut(put(&format!("{batch}/{key}"), "v"))),
        });
        let txn = TxnRequest {
            success: success.collect(),
            ..TxnRequest::default()
        };
        client.txn(txn).await.unwrap();
    }
    let all = r#"{"key": "AA==", "range_end": "AA=="}"#;
    // A busy machine can delay a probe too, but not in every attempt.
    let mut shares = Vec::new();
    while shares.last().is_none_or(|share| *share > 0.35) {
        assert!(shares.len() < 5, "waited for {shares:?} of each read");
        let (began, mut longest) = (Instant::now(), Duration::ZERO);
        let mut asked = began;
        let probing = async {
            loop {
                member.probe("/livez").await.unwrap();
                longest = longest.max(asked.elapsed());
                asked = Instant::now();
                tokio::time::sleep(Duration::from_millis(5)).await;
            }
        };
        tokio::select! {
            () = probing => {}
            read = http(&member.connections, &member.client, "POST /v3/kv/range", all) => {
                assert!(read.unwrap().1.contains(r#""count":"30000""#));
            }
        }
        let longest = longest.max(asked.elapsed());
        shares.push(longest.div_duration_f64(began.elapsed()));
    }
}

#[tokio::test]
async fn cancelled_calls_do_not_end_the_watches_of_their_connection() {
    let sandbox = Sandbox::new();
    let member = started(&sandbox).await;
    let mut connection = Connection::watching(&member).await;
    let calls = (1..300).map(|number| 2 * number + 1).map(|stream| {
        let get = frame(DATA, END_STREAM, stream, GET_K);
        let cancel = frame(RESET, 0, stream, &8_u32.to_be_bytes());
        [call(stream, LOCALHOST, "KV/Range"), get, cancel].concat()
    });
    let calls: Vec<u8> = calls.flatten().collect();
    pause(&member).await;
    connection.send(&calls).await;
    member.signal("CONT");
    connection.send(&frame(PING, 0, 0, &[0; 8])).await;
    connection.receive(PING, 0).await;
    member.put("k", "still watching").await;
    connection.sees("still watching").await;
}

#[tokio::test]
async fn a_backlog_of_small_requests_does_not_end_a_connection() {
    let sandbox = Sandbox::new();
    let member = started(&sandbox).await;
    let mut connection = Connection::watching(&member).await;
    // The client grants no further window, so the server soon stops reading these requests.
    let requests = frame(DATA, 0, 1, WATCH_K).repeat(30_000);
    connection.send(&requests).await;
    connection.send(&frame(PING, 0, 0, &[0; 8])).await;
    connection.receive(PING, 0).await;
}

#[tokio::test]
async fn the_authority_of_the_go_client_3_5_0_is_accepted_in_every_call() {
    let sandbox = Sandbox::new();
    let member = started(&sandbox).await;
    let plain = b"\x41\x22#initially=[http://a:1;http://b:1]";
    // `#initially=[a]` in Huffman code.
    let compressed = b"\x41\x8d\xff\xa3\x54\x64\x98\x74\x51\xea\x0f\xfd\x8f\xff\x9f";
    for literal in [&plain[..], compressed] {
        let mut connection = Connection::open(&member).await;
        // The client refers to its table, and repeats the value once that has dropped out.
        for (stream, authority) in [(1, literal), (3, b"\xbe"), (5, literal), (7, b"\xbe")] {
            connection.send(&call(stream, authority, "KV/Range")).await;
            connection
                .send(&frame(DATA, END_STREAM, stream, GET_K))
                .await;
            connection.receive(DATA, stream).await;
        }
    }
}

#[tokio::test]
async fn the_ipv4_wildcard_also_accepts_ipv6() {
    if std::net::TcpListener::bind("[::1]:0").is_err() {
        return harness::needs::skip("this machine has no IPv6");
    }
    let sandbox = Sandbox::new();
    let mut member = sandbox.plain("a", "");
    let with_host = |address: &str, host| address.replace("127.0.0.1", host);
    let (client, peer) = (member.client.clone(), with_host(&member.peer, "[::1]"));
    member.options = format!(
        "--tls-dir certs/localhost --discover {peer} --listen-client-urls {} \
         --advertise-client-urls {client} --listen-peer-urls {} \
         --initial-advertise-peer-urls {peer}",
        with_host(&client, "0.0.0.0"),
        with_host(&member.peer, "0.0.0.0"),
    );
    let metrics = with_host(&member.metrics, "0.0.0.0");
    member.environment = vec![("ETCD_LISTEN_METRICS_URLS".into(), metrics)];
    member.connections = sandbox.connections("certs/client");
    member.spawn();
    member.logged("no cluster found yet").await;
    let gossip = |command, peer| {
        let key = "--gossip-key-file certs/gossip.key";
        sandbox.run(&format!("{command} {peer} {key}"))
    };
    gossip("init --discover", peer).unwrap();
    member.logged("serving clients").await;
    let metrics = member.metrics.clone();
    for host in ["127.0.0.1", "[::1]"] {
        (member.client, member.metrics) = (with_host(&client, host), with_host(&metrics, host));
        member.put("k", host).await;
        assert_eq!(member.probe("/livez").await.unwrap().0, 200);
        let peer = with_host(&member.peer, host);
        TcpStream::connect(&peer).await.unwrap();
        gossip("members", peer).unwrap();
    }
}

#[tokio::test]
async fn the_connection_limit_leaves_a_warning_and_a_metric() {
    let sandbox = Sandbox::new();
    let mut member = sandbox.plain("a", "");
    // This open file limit allows 32 connections for each port.
    member.program = sandbox.path("limited");
    let script = format!("#!/bin/sh\nulimit -n 832\nexec '{PROGRAM}' \"$@\"\n");
    // A child of another test could inherit a file that this process has open for writing, and
    // the script could then not be executed. So a separate process writes it.
    fs::write(sandbox.path("script"), script).unwrap();
    let mut copy = std::process::Command::new("cp");
    crate::support::output(copy.arg(sandbox.path("script")).arg(&member.program)).unwrap();
    fs::set_permissions(&member.program, fs::Permissions::from_mode(0o700)).unwrap();
    member.start().await;
    assert!(!member.log().contains("has reached its limit"));

    let mut leaked = Vec::new();
    for _ in 0..40 {
        leaked.push(Connection::open(&member).await);
    }
    let warning = member.logged("limit of 32 connections").await;
    assert!(warning.contains("WARN"), "{warning}");
    assert!(times_reached(&member, "connections").await > 0.0);
    drop(leaked);
    member.put("k", "v").await;
    assert_eq!(member.log().matches("has reached its limit").count(), 1);
}

#[tokio::test]
async fn the_limits_on_requests_and_calls_leave_a_warning_and_a_metric() {
    let sandbox = Sandbox::new();
    let member = started(&sandbox).await;
    assert!(times_reached(&member, "request_bytes").await < 1.0);
    let mut client = KvClient::new(member.channel());
    client
        .put(put("k", &"v".repeat(5 << 20)))
        .await
        .unwrap_err();
    member.logged("a request that is too large").await;
    assert!(times_reached(&member, "request_bytes").await > 0.0);

    // Each of these calls waits for its request.
    let calls = (0..16_384).flat_map(|number| call(2 * number + 1, LOCALHOST, "KV/Range"));
    let mut connection = Connection::open(&member).await;
    connection.send(&calls.collect::<Vec<_>>()).await;
    member.logged("limit of 16384 open calls").await;
    assert!(times_reached(&member, "streams").await > 0.0);
}

#[tokio::test]
async fn base64_may_have_line_breaks_wherever_the_gateway_decodes_it() {
    let sandbox = Sandbox::new();
    let member = started(&sandbox).await;
    let post = async |path: &str, body: &str| {
        let request = format!("POST /v3/{path}");
        let answer = http(&member.connections, &member.client, &request, body).await;
        let (status, answer) = answer.unwrap();
        assert_eq!(status, 200, "{body}: {answer}");
        answer
    };
    post(
        "kv/put",
        r#"{"key": "YQ==\n", "value": "YWFh\r\nYW\u000aFh\n"}"#,
    )
    .await;
    let txn = r#"{"compare": [{"target": "VALUE", "key": "YQ==\n", "value": "YWFh\nYWFh"}],
        "success": [{"requestRange": {"key": "YQ==\n", "range_end": "Yg==\r\n"}}]}"#;
    assert!(post("kv/txn", txn).await.contains(r#""value":"YWFhYWFh""#));

    let mut watch = TcpStream::connect(&member.client).await.unwrap();
    let body = r#"{"create_request": {"key": "YQ==\n"}}"#.repeat(2);
    let head = format!("POST /v3/watch HTTP/1.0\r\ncontent-length: {}", body.len());
    let request = format!("{head}\r\n\r\n{body}");
    watch.write_all(request.as_bytes()).await.unwrap();
    let mut answers = Vec::new();
    while String::from_utf8_lossy(&answers).matches("created").count() < 2 {
        let read = timeout(harness::TIMEOUT, watch.read_buf(&mut answers)).await;
        assert_ne!(read.unwrap().unwrap(), 0);
    }
}
