//! Peers that send invalid data are ignored or disconnected, with no other effect.

use bytes::Bytes;
use ch10_separate_processes::address::Address;
use ch10_separate_processes::identity::{ClusterId, Incarnation};
use ch10_separate_processes::machine::{Peer, Sum, command};
use ch10_separate_processes::outcome::Outcome;
use ch10_separate_processes::server::{Server, Settings, Startup};
use ch10_separate_processes::transport::MAX_SNAPSHOT_BYTES;
use ch10_separate_processes::wire::codec;
use ch10_separate_processes::wire::frame::{
    Frame, Hello, HelloAnswer, JoinAnswer, MAGIC, Place, Proposal, SnapshotFrame, VERSION,
};
use ch10_separate_processes::wire::stream::{FrameReader, FrameWriter};
use harness::TIMEOUT;
use raft_kernel::{AppendOutcome, MemoryStorage, Message, MessageBody, Snapshot};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;
use tokio::time::timeout;

/// Starts the only member of a cluster in this process, and waits until it leads.
async fn founder() -> Server {
    let settings = Settings::new(1, Address::any_port(), Startup::Bootstrap);
    let node = Server::start::<_, Sum>(settings, MemoryStorage::new()).await;
    let node = node.expect("the node starts");
    assert!(node.handle().joined().await, "the node has stopped");
    still_works(&node).await;
    node
}

/// Checks that the node applies a proposal.
async fn still_works(node: &Server) {
    let proposal = Proposal::Command(command(1));
    let outcome = node.handle().propose_patiently(proposal, TIMEOUT).await;
    assert!(matches!(outcome, Outcome::Applied { .. }), "{outcome}");
}

async fn connect(node: &Server) -> TcpStream {
    let address = node.bound().to_string();
    TcpStream::connect(address).await.expect("the node listens")
}

fn member_hello(node: &Server) -> Hello {
    Hello {
        cluster: node.cluster(),
        from: 2,
        to: 1,
    }
}

/// Sends a hello, and returns the answer and the connection.
async fn greet(node: &Server, hello: Hello) -> (HelloAnswer, TcpStream) {
    let mut stream = connect(node).await;
    let mut writer = FrameWriter::new(&mut stream);
    writer.add_hello(&hello).expect("the hello is small");
    writer.flush().await.expect("the hello is sent");
    let answer = FrameReader::new(&mut stream)
        .next()
        .await
        .expect("an answer");
    (answer, stream)
}

async fn as_member(node: &Server) -> TcpStream {
    let (answer, stream) = greet(node, member_hello(node)).await;
    assert_eq!(answer, HelloAnswer::Welcome);
    stream
}

/// Checks that the node closes the connection, possibly after an answer.
async fn is_closed(mut stream: TcpStream, what: &str) {
    let mut rest = Vec::new();
    let read = timeout(TIMEOUT, stream.read_to_end(&mut rest)).await;
    assert!(read.is_ok(), "{what}: still open after {TIMEOUT:?}");
}

fn framed(bytes: &[u8]) -> Vec<u8> {
    let length = u32::try_from(bytes.len()).expect("the data is short");
    [length.to_le_bytes().as_slice(), bytes].concat()
}

#[tokio::test(flavor = "multi_thread")]
async fn garbage_instead_of_a_hello_closes_the_connection() {
    let node = &founder().await;
    let mut other_version = MAGIC.to_vec();
    other_version.extend_from_slice(&(VERSION + 1).to_le_bytes());
    let mut magic_alone = MAGIC.to_vec();
    magic_alone.extend_from_slice(&VERSION.to_le_bytes());
    for garbage in [
        b"GET / HTTP/1.1\r\nHost: node1\r\n\r\n".to_vec(),
        vec![0; 100],
        vec![0xff; 100],
        framed(b""),
        framed(b"nonsense of some length"),
        framed(&other_version),
        framed(&magic_alone),
        framed(&[MAGIC.as_slice(), &VERSION.to_le_bytes(), &[0xff; 40]].concat()),
    ] {
        let mut stream = connect(node).await;
        stream.write_all(&garbage).await.expect("sent");
        is_closed(stream, &format!("{garbage:?}")).await;
    }
    still_works(node).await;
}

/// If the version differs, the rest of the hello is ignored.
#[tokio::test(flavor = "multi_thread")]
async fn a_node_with_another_protocol_version_is_refused_with_advice() {
    let node = &founder().await;
    for version in [VERSION - 1, VERSION + 1] {
        let mut stream = connect(node).await;
        let hello = [&MAGIC[..], &version.to_le_bytes(), b"something else"].concat();
        stream.write_all(&framed(&hello)).await.expect("sent");
        let answer = FrameReader::new(&mut stream).next().await;
        let Ok(HelloAnswer::Refused(why)) = answer else {
            panic!("{answer:?}");
        };
        let told = format!(
            "node 1 speaks version {VERSION} of the protocol, and not version {version}; run the \
             same version of this program on all nodes"
        );
        assert_eq!(why, told);
        is_closed(stream, "another version").await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_hello_for_another_cluster_or_node_is_refused_with_the_reason() {
    let node = &founder().await;
    let own = member_hello(node);
    let cluster_id = own.cluster.expect("it has one");
    let stranger = Some(ClusterId(cluster_id.0 ^ 1));
    for (hello, part) in [
        (
            Hello {
                cluster: stranger,
                ..own
            },
            "belongs to cluster",
        ),
        (Hello { to: 3, ..own }, "this is node 1, not node 3"),
        (Hello { from: 1, ..own }, "both nodes have id 1"),
        (Hello { from: 0, ..own }, "0 is not a node id"),
        (Hello { from: 63, ..own }, "63 is not a node id"),
    ] {
        let (answer, stream) = greet(node, hello).await;
        let HelloAnswer::Refused(why) = answer else {
            panic!("{hello:?} was welcomed");
        };
        assert!(why.contains(part), "{why}");
        is_closed(stream, part).await;
    }
    still_works(node).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_giant_frame_is_refused_before_its_data_is_read() {
    let node = &founder().await;
    let one_too_many = u32::try_from(codec::MAX_BYTES + 1).expect("the length fits");
    for length in [one_too_many, u32::MAX] {
        let mut stream = as_member(node).await;
        stream.write_all(&length.to_le_bytes()).await.expect("sent");
        is_closed(stream, "a giant frame").await;
    }
    still_works(node).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn an_incomplete_frame_changes_nothing() {
    let node = &founder().await;
    let whole = framed(&codec::encode(&Frame::Ping).expect("the frame is small"));
    for end in 1..whole.len() {
        let mut stream = as_member(node).await;
        stream.write_all(&whole[..end]).await.expect("sent");
        stream.shutdown().await.expect("shut down");
        is_closed(stream, "half a frame").await;
    }
    still_works(node).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn invalid_or_unexpected_frames_close_the_connection() {
    let node = &founder().await;
    let foreign = Message {
        from: 3,
        to: 1,
        term: 1,
        body: MessageBody::TimeoutNow,
    };
    let encoded = |frame: &Frame| codec::encode(frame).expect("the frame is small");
    for bytes in [
        Vec::new(),
        vec![0xff; 64],
        [encoded(&Frame::Ping), vec![0]].concat(),
        encoded(&Frame::Pong),
        encoded(&Frame::JoinAnswer(JoinAnswer::Later(String::new()))),
        encoded(&Frame::Raft(foreign)),
    ] {
        let mut stream = as_member(node).await;
        stream.write_all(&framed(&bytes)).await.expect("sent");
        is_closed(stream, &format!("{bytes:?}")).await;
    }
    // A node that has not joined can only send a join request.
    let newcomer = Hello {
        cluster: None,
        ..member_hello(node)
    };
    let (answer, mut stream) = greet(node, newcomer).await;
    assert_eq!(answer, HelloAnswer::Welcome);
    let ping = framed(&encoded(&Frame::Ping));
    stream.write_all(&ping).await.expect("sent");
    is_closed(stream, "a ping of a newcomer").await;
    still_works(node).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn well_formed_frames_with_impossible_contents_are_ignored() {
    let node = &founder().await;
    let mut stream = as_member(node).await;
    let (read, write) = stream.split();
    let (mut reader, mut writer) = (FrameReader::new(read), FrameWriter::new(write));
    let term = node.handle().status().await.expect("the node runs").term;
    let message = |to, body| Message {
        from: 2,
        to,
        term,
        body,
    };
    let snapshot = |data: &'static [u8]| MessageBody::InstallSnapshot {
        snapshot: Box::new(Snapshot {
            index: 1000,
            term,
            data: Bytes::from_static(data),
            ..Snapshot::default()
        }),
    };
    let accepted = AppendOutcome::Accepted { match_index: 999 };
    // The node would follow the leader of a later term if the snapshot were valid.
    let of_a_later_leader = Message {
        term: term + 1,
        ..message(1, snapshot(b"nor this"))
    };
    for frame in [
        Frame::Raft(of_a_later_leader),
        Frame::Raft(message(1, MessageBody::AppendEntriesResponse(accepted))),
        Frame::Raft(message(1, snapshot(b"no state machine can read this"))),
        Frame::Relay(message(3, MessageBody::TimeoutNow)),
        Frame::Here(Peer {
            address: "127.0.0.1:0".parse().expect("an address"),
            incarnation: Incarnation(9),
        }),
        Frame::Relay(message(
            1,
            MessageBody::Propose {
                payloads: Vec::new(),
            },
        )),
        Frame::Proposed {
            request: 0,
            places: vec![Ok(Place { term, index: 1 })],
        },
        Frame::Propose {
            request: 1,
            proposals: Vec::new(),
        },
        Frame::Snapshot(SnapshotFrame::Begin {
            transfer: 1,
            message: message(1, MessageBody::TimeoutNow),
            length: 1,
        }),
        Frame::Snapshot(SnapshotFrame::Begin {
            transfer: 2,
            message: message(1, snapshot(b"")),
            length: MAX_SNAPSHOT_BYTES as u64 + 1,
        }),
        Frame::Snapshot(SnapshotFrame::Piece {
            transfer: 9,
            data: Bytes::from_static(b"of nothing"),
        }),
        Frame::Ping,
    ] {
        writer.send(&frame).await.expect("sent");
    }
    // The node has read all of these frames and is still running.
    let pong = async {
        loop {
            if let Frame::Pong = reader.next().await.expect("the connection is open") {
                return;
            }
        }
    };
    timeout(TIMEOUT, pong).await.expect("a pong");
    still_works(node).await;
}
