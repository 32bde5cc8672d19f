//! Sitting 10d: strangers' bytes, silent connections and forgetful nodes. The program's timeouts
//! run out sooner here; see `lesson_tokio::time`.

use std::io::Write;
use std::net::{SocketAddr, TcpStream as BlockingStream};

use lesson::{
    Cluster, Message, MessageBody, NodeId, Result, Snapshot, Storage, Subject, claim, ensure, watch,
};
use lesson_tokio::Unchanged;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;

use crate::joining;
use crate::network_node::{Tested, address, frame};
use crate::program::peers::Peers;
use crate::program::protocol::{Frame, Member, Request, Response};
use crate::program::{server, wire};
use crate::snapshots;
use crate::transport::{exchange_heartbeats, framed, heartbeat, next_connection, run, serve};

pub(crate) fn member(id: NodeId) -> Member {
    Member {
        id,
        address: address(id),
        incarnation: 7,
    }
}

/// A node that has lost its data is not admitted under its old id.
pub(crate) fn amnesia() {
    joining::amnesia(Member {
        incarnation: 8,
        ..member(2)
    });
}

/// Every length has a limit, and an invalid frame closes only its own connection.
pub(crate) fn invalid_frames() {
    claim("10d Bytes from strangers", || {
        let large = "x".repeat(2 << 20);
        ensure!(
            wire::encode(&large).is_err(),
            "`encode` accepts a value of 2 MiB."
        );
        let encoded = [&wire::encode(&large.len())?, large.as_bytes()].concat();
        ensure!(
            wire::decode::<String>(&encoded).is_err(),
            "`decode` believes a length of 2 MiB inside a value."
        );
        Tested::new(1)?;
        if watch::max_message_bytes() > 1 << 19 {
            let why = "`max_message_bytes` must stay far below the limit of a frame.";
            lesson::violation("10a Values as bytes", why);
        }
        for (bytes, what) in [
            (framed(large.as_bytes())?[..4].to_vec(), "a length of 2 MiB"),
            (framed(&[9; 4])?, "a frame that it cannot decode"),
            (framed(&[])?, "an empty frame"),
        ] {
            let why = format!(
                "After {what}, a node should close that connection at once, and serve the others."
            );
            serve(&why, async |address| {
                lesson_tokio::keep(&[Unchanged::Timeouts]);
                let mut stream = TcpStream::connect(address).await?;
                // As a peer, this connection is not closed merely for being idle.
                exchange_heartbeats(&mut stream, 1).await?;
                stream.write_all(&bytes).await?;
                ensure!(stream.read_u8().await.is_err(), "{why}");
                exchange_heartbeats(&mut TcpStream::connect(address).await?, 1).await
            })?;
        }
        Ok(())
    });
}

/// Connects and sends a frame. This blocks, so that no timeout of the node can come first.
fn send(address: SocketAddr, frame: &Frame) -> Result<TcpStream> {
    let mut stream = BlockingStream::connect(address)?;
    stream.write_all(&framed(&wire::encode(frame)?)?)?;
    stream.set_nonblocking(true)?;
    Ok(TcpStream::from_std(stream)?)
}

/// No connection keeps its place forever.
pub(crate) fn idle_connections() {
    claim("10d Idle connections", || {
        serve(
            "A node keeps an idle connection open forever.",
            async |address| {
                let mut peer = send(address, &frame(heartbeat()))?;
                for _ in 0..2 {
                    let mut idle = TcpStream::connect(address).await?;
                    tokio::select! {
                        read = idle.read_u8() => ensure!(read.is_err(), "A node writes to an idle connection."),
                        _ = peer.read_u8() => Err("A peer should get much longer to speak than a client. Does `receive` call `mark_as_peer`?")?,
                    }
                }
                Ok(())
            },
        )?;
        // Both ends of 256 connections are more open files than macOS allows by default.
        if cfg!(target_os = "macos") {
            lesson::skip("the limit on connections", "it needs 512 open files");
        } else {
            connection_limit()?;
        }
        late_answers()
    });
    claim("10a A connection for each peer", || {
        run(
            "`deliver` waits forever for a peer that reads nothing.",
            async |listener| {
                lesson_tokio::keep(&[Unchanged::Queues]);
                let snapshot = Box::new(Snapshot {
                    data: vec![0; 500_000].into(),
                    ..Snapshot::default()
                });
                let large = Message {
                    body: MessageBody::InstallSnapshot { snapshot },
                    ..heartbeat()
                };
                let mut peers = Peers::default();
                let _unread = next_connection(&mut peers, &listener, &large).await?;
                next_connection(&mut peers, &listener, &large)
                    .await
                    .map(drop)
            },
        )
    });
}

fn connection_limit() -> Result {
    serve(
        "A closed connection does not make room for a new one.",
        async |address| {
            lesson_tokio::keep(&[Unchanged::Timeouts]);
            let (status, mut open) = (Frame::Client(Request::Status), Vec::new());
            let mut first = wire::connect(address).await?;
            while open.len() < 255 {
                let stream = send(address, &status)?;
                // A connection is not being served if another gets a hundred answers before it.
                let mut is_served = false;
                for _ in 0..100 {
                    wire::write_frame(&mut first, &status).await?;
                    wire::read_frame::<Response>(&mut first).await?;
                    is_served = stream.try_read(&mut [0]).is_ok_and(|length| length > 0);
                    if is_served {
                        break;
                    }
                }
                if !is_served {
                    open.clear();
                    while wire::read_frame::<Response>(&mut send(address, &status)?)
                        .await
                        .is_err()
                    {}
                    return Ok(());
                }
                open.push(stream);
            }
            Err(
                "A node serves 256 connections at once, which may be all the files it can open."
                    .into(),
            )
        },
    )
}

/// A node that does not know the outcome closes the connection.
fn late_answers() -> Result {
    let mut cluster = Cluster::<Tested>::new(3)?;
    cluster.isolated = vec![1];
    cluster.elect(2)?;
    snapshots::fill_until_snapshot(&mut cluster, 2, 2)?;
    let snapshot = Box::new(cluster.storage(2).snapshot()?);
    let (term, body) = (snapshot.term, MessageBody::InstallSnapshot { snapshot });
    let snapshot = Frame::Raft(
        member(2).address,
        Message {
            from: 2,
            to: 1,
            term,
            body,
        },
    );
    let storage = cluster.storage(1).clone();
    let deposed = std::mem::replace(cluster.node(1), Tested::new(1)?);

    run(
        "A node keeps an unanswered connection open forever.",
        async |listener| {
            let address = listener.local_addr()?;
            let send = |frame: &Frame| send(address, frame);
            let clients = async {
                // The first request times out. A snapshot makes the node drop the second's reply.
                for interruption in [None, Some(&snapshot)] {
                    let last = storage.last_index()?;
                    let mut stream = send(&Frame::Client(Request::Add(1)))?;
                    let appended = async {
                        while storage.last_index() == Ok(last) {
                            tokio::task::yield_now().await;
                        }
                    };
                    tokio::select! {
                        () = appended => drop(interruption.map(send).transpose()?),
                        _ = stream.readable() => {}
                    }
                    // On a busy machine, the node may step down before it appends anything.
                    ensure!(
                        stream.read_u8().await.is_err() || storage.last_index()? == last,
                        "A node answers a client although the outcome is unknown. It must close the connection instead."
                    );
                }
                Ok(())
            };
            tokio::select! {
                result = clients => result,
                result = server::run(deposed.node, listener) => result.and(Err("The event loop has ended.".into())),
            }
        },
    )
}
