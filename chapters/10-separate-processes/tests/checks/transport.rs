//! Sitting 10a: frames, the connections that carry them, and the event loop.

use std::net::SocketAddr;
use std::time::Duration;

use lesson::{Cluster, Message, MessageBody, Result, Subject, claim, ensure};
use lesson_tokio::Unchanged;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};
use tokio::runtime::Builder;
use tokio::time::sleep;

use crate::network_node::{Frame, Tested, frame, message};
use crate::program::peers::Peers;
use crate::program::{server, wire};

/// Longer than the longest election timeout, with room for a busy machine.
const DEADLINE: Duration = Duration::from_secs(10);
pub(crate) const POLL: Duration = Duration::from_millis(5);

/// Runs `check` with a new listener. `stuck` is the error if it never ends.
pub(crate) fn run(stuck: &str, check: impl AsyncFnOnce(TcpListener) -> Result) -> Result {
    let runtime = Builder::new_current_thread().enable_all().build()?;
    let result = runtime.block_on(async {
        let listener = TcpListener::bind("127.0.0.1:0").await?;
        tokio::select! {
            result = check(listener) => result,
            () = sleep(DEADLINE) => Err(stuck.into()),
        }
    });
    lesson_tokio::reset();
    result
}

/// Runs `check` while node 2, a follower of node 1, serves the given address.
pub(crate) fn serve(stuck: &str, check: impl AsyncFnOnce(SocketAddr) -> Result) -> Result {
    let follower = std::mem::replace(Cluster::<Tested>::new(2)?.node(2), Tested::new(2)?);
    run(stuck, async |listener| {
        tokio::select! {
            result = check(listener.local_addr()?) => result,
            result = server::run(follower.node, listener) => result.and(Err("The event loop has ended.".into())),
        }
    })
}

pub(crate) fn heartbeat() -> Message {
    let body = MessageBody::Heartbeat {
        commit: 0,
        read: None,
    };
    Message {
        from: 1,
        to: 2,
        term: 2,
        body,
    }
}

/// Counts the messages of this kind that the node has queued since the last call.
pub(crate) fn count_sent(name: &str) -> usize {
    let sent = lesson_tokio::take_sent().filter_map(message);
    sent.filter(|it| it.body.name() == name).count()
}

/// Sends heartbeats in one write, and waits until the node has answered each.
pub(crate) async fn exchange_heartbeats(stream: &mut TcpStream, mut count: usize) -> Result {
    stream
        .write_all(&framed(&wire::encode(&frame(heartbeat()))?)?.repeat(count))
        .await?;
    while count > 0 {
        sleep(POLL).await;
        let left = count.checked_sub(count_sent("HeartbeatResponse"));
        count = left.ok_or("The node handles a message twice. Is the batch emptied?")?;
    }
    Ok(())
}

pub(crate) fn framed(bytes: &[u8]) -> Result<Vec<u8>> {
    Ok([&u32::try_from(bytes.len())?.to_le_bytes(), bytes].concat())
}

/// A frame is its length, followed by the encoded value.
pub(crate) fn format() {
    claim("10a Values as bytes", || {
        run("A frame that was sent is never read.", async |listener| {
            let mut ours = wire::connect(listener.local_addr()?).await?;
            let (mut theirs, mut written) = (listener.accept().await?.0, Vec::new());
            let expected = framed(&wire::encode(&heartbeat())?)?;
            theirs.write_all(&expected.repeat(2)).await?;
            theirs.shutdown().await?;
            let rule = "the length in four little-endian bytes, and then the value";
            for _ in 0..2 {
                let read: Result<Message> = wire::read_frame(&mut ours).await;
                ensure!(
                    read.is_ok_and(|it| it == heartbeat()),
                    "`read_frame` should read {rule}, in the format of `encode`."
                );
            }
            wire::write_frame(&mut ours, &heartbeat()).await?;
            drop(ours);
            theirs.read_to_end(&mut written).await?;
            ensure!(written == expected, "`write_frame` should write {rule}.");
            Ok(())
        })
    });
}

/// A frame is complete even if the connection carries it in pieces.
pub(crate) fn pieces() {
    claim("10a Values as bytes", || {
        let why =
            "A large frame does not arrive whole. One `read` or `write` may move only a part.";
        run(why, async |listener| {
            let mut sender = wire::connect(listener.local_addr()?).await?;
            ensure!(
                sender.nodelay()?,
                "`connect` should call `set_nodelay(true)`."
            );
            let (mut receiver, _) = listener.accept().await?;
            // Together, these frames overflow the connection's buffers.
            let (value, count) = ("x".repeat(900_000), 20);
            let copy = value.clone();
            let sending = async move {
                for _ in 0..count {
                    wire::write_frame(&mut sender, &copy).await?;
                }
                Result::<()>::Ok(())
            };
            let receiving = async {
                for _ in 0..count {
                    let read: Result<String> = wire::read_frame(&mut receiver).await;
                    ensure!(read.is_ok_and(|it| it == value), "{why}");
                }
                Ok(())
            };
            tokio::try_join!(sending, receiving).map(drop)
        })
    });
}

/// Keeps sending a message to the listener until it gets a new connection.
pub(crate) async fn next_connection(
    peers: &mut Peers,
    to: &TcpListener,
    message: &Message,
) -> Result<TcpStream> {
    loop {
        peers.send(to.local_addr()?, frame(message.clone()));
        tokio::select! {
            accepted = to.accept() => return Ok(accepted?.0),
            () = sleep(POLL) => {}
        }
    }
}

/// Each peer has one connection, which is replaced when it breaks.
pub(crate) fn sending() {
    claim("10a A connection for each peer", || {
        let why = "Three frames for each of two peers should arrive, on one connection for each.";
        run(why, async |first| {
            lesson_tokio::keep(&[Unchanged::Queues, Unchanged::Timeouts]);
            let (mut peers, second) = (Peers::default(), TcpListener::bind("127.0.0.1:0").await?);
            for listener in [&first, &second] {
                for _ in 0..3 {
                    let is_queued = peers.send(listener.local_addr()?, frame(heartbeat()));
                    ensure!(
                        is_queued,
                        "`send` should return `true` if there is room in the queue."
                    );
                }
                let (mut stream, _) = listener.accept().await?;
                for _ in 0..3 {
                    ensure!(
                        wire::read_frame::<Frame>(&mut stream).await.is_ok(),
                        "{why}"
                    );
                }
            }
            let to = first.local_addr()?;
            ensure!(
                (0..200_000).any(|_| !peers.send(to, frame(heartbeat()))),
                "A queue needs a limit, at which `send` returns `false`."
            );
            Ok(())
        })?;
        let why = "After a connection was refused or has broken, `deliver` never connects again.";
        run(why, async |other| {
            lesson_tokio::keep(&[Unchanged::Queues, Unchanged::Timeouts]);
            let (mut peers, late) = (Peers::default(), harness::free_address().parse()?);
            peers.send(late, frame(heartbeat()));
            // Tasks start in order, so the first attempt is over when the second has arrived.
            next_connection(&mut peers, &other, &heartbeat()).await?;
            let late = TcpListener::bind(late).await?;
            for _ in 0..2 {
                let mut stream = next_connection(&mut peers, &late, &heartbeat()).await?;
                wire::read_frame::<Frame>(&mut stream).await?;
            }
            Ok(())
        })
    });
}

/// The event loop serves several connections at once, and ticks.
pub(crate) fn receiving() {
    claim("10a Receiving", || {
        let why = "A running node does not answer every message. Does each connection have a task \
                   that keeps reading, and does the event loop pass on the whole batch, and settle?";
        serve(why, async |address| {
            lesson_tokio::keep(&[Unchanged::Timeouts]);
            let mut first = TcpStream::connect(address).await?;
            exchange_heartbeats(&mut first, 3).await?;
            exchange_heartbeats(&mut TcpStream::connect(address).await?, 1).await?;
            exchange_heartbeats(&mut first, 1).await
        })?;
        let why = "A follower without a leader starts no election. Does the event loop tick, even \
                   while it is busy? Unlike an `interval`, a `sleep` starts over after each input.";
        serve(why, async |address| {
            lesson_tokio::keep(&[Unchanged::Timeouts]);
            let mut stream = wire::connect(address).await?;
            let body = MessageBody::HeartbeatResponse { read: None };
            let irrelevant = frame(Message {
                body,
                ..heartbeat()
            });
            tokio::time::pause();
            while count_sent("RequestPreVote") == 0 {
                wire::write_frame(&mut stream, &irrelevant).await?;
                sleep(POLL).await;
            }
            Ok(())
        })
    });
}

/// Checks every claim of this module.
pub(crate) fn all() {
    pieces();
    sending();
    receiving();
}
