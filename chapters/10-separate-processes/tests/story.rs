//! Nodes talk over TCP, and a client gets its answer only when its entry is applied.
//! Watch one story with `cargo test -q --test story NAME -- --nocapture`.

#[allow(dead_code, unreachable_pub)]
#[path = "../src/main.rs"]
mod program;

use std::time::Duration;

use program::protocol::{Frame, Member, Request, Response};
use program::{Result, node::Node, wire};
use tokio::net::{TcpListener, TcpStream};
use tokio::{sync::oneshot, time::timeout};

const TIMEOUT: Duration = Duration::from_secs(20);

async fn listen(id: u64) -> Result<(Member, TcpListener)> {
    let listener = TcpListener::bind("127.0.0.1:0").await?;
    let member = Member {
        id,
        address: listener.local_addr()?,
        incarnation: id,
    };
    Ok((member, listener))
}

/// Does the work of the event loop, for one frame.
async fn receive(node: &mut Node, stream: &mut TcpStream) -> Result<()> {
    if let Frame::Raft(sender, message) = timeout(TIMEOUT, wire::read_frame(stream)).await?? {
        println!("  node {} receives {}", message.to, message.body.name());
        node.step(sender, message)?;
    }
    node.settle()
}

#[tokio::test]
async fn two_frames_on_one_connection_stay_apart() -> Result<()> {
    let (member, listener) = listen(1).await?;
    let mut client = wire::connect(member.address).await?;
    wire::write_frame(&mut client, &Frame::Client(Request::Add(5))).await?;
    wire::write_frame(&mut client, &Frame::Client(Request::Status)).await?;
    drop(client);

    let (mut stream, _) = listener.accept().await?;
    let first = wire::read_frame(&mut stream).await?;
    let second = wire::read_frame(&mut stream).await?;
    println!("{} receives {first:?}, then {second:?}.", member.address);
    assert!(matches!(first, Frame::Client(Request::Add(5))));
    assert!(matches!(second, Frame::Client(Request::Status)));
    Ok(())
}

#[tokio::test]
async fn a_client_waits_until_the_new_member_has_its_number() -> Result<()> {
    let ((first, port_1), (second, port_2)) = (listen(1).await?, listen(2).await?);
    let (mut one, mut two) = (Node::new(first)?, Node::new(second)?);
    one.bootstrap()?;
    // Enough ticks for an election.
    for _ in 0..20 {
        one.settle()?;
        one.tick()?;
    }
    one.settle()?;
    println!("Node 2 asks to join, from {}.", second.address);
    one.handle(Request::Join(second), oneshot::channel().0)?;
    one.settle()?;

    println!("A client adds 5, but node 1 alone is no longer a majority.");
    let (reply, mut answer) = oneshot::channel();
    one.handle(Request::Add(5), reply)?;
    one.settle()?;
    assert_eq!(one.status(), "node 1: leader, term 2, sum 0, voters [1, 2]");
    assert!(answer.is_empty());

    let (mut to_two, _) = timeout(TIMEOUT, port_2.accept()).await??;
    receive(&mut two, &mut to_two).await?;
    let (mut to_one, _) = timeout(TIMEOUT, port_1.accept()).await??;
    receive(&mut one, &mut to_one).await?;
    receive(&mut two, &mut to_two).await?;
    receive(&mut one, &mut to_one).await?;
    let answer = answer.try_recv()?;
    println!("Now the client gets {answer:?}.");
    assert_eq!(answer, Response::Done("the sum is 5".into()));
    Ok(())
}
