//! Sitting 10b: what clients are told, and what they make of it.

use std::io::{Read, Write};
use std::net::{SocketAddr, TcpListener};
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::thread;

use lesson::processes::sum_in;
use lesson::{Cluster, NodeId, Result, Storage, claim, ensure, violation};
use lesson_tokio::Unchanged;
use tokio::sync::oneshot::{self, error::TryRecvError};
use tokio::time;

use crate::PROGRAM;
use crate::network_node::{Tested, address};
use crate::program::client::{self, Outcome};
use crate::program::protocol::{Frame, Request, Response};
use crate::program::wire;
use crate::snapshots;
use crate::transport::{POLL, count_sent, exchange_heartbeats, framed, run, serve};

impl Tested {
    pub(crate) fn request(&mut self, request: Request) -> Result<oneshot::Receiver<Response>> {
        let (reply, response) = oneshot::channel();
        self.node.handle(request, reply)?;
        Ok(response)
    }

    pub(crate) fn add(&mut self, number: u64) -> Result {
        self.request(Request::Add(number)).map(drop)
    }

    pub(crate) fn status(&mut self) -> String {
        match self.request(Request::Status).map(|mut it| it.try_recv()) {
            Ok(Ok(Response::Done(status))) => status,
            Ok(Ok(Response::Redirect(_))) => violation(
                "10b Finding the leader",
                "A follower should answer `Status` itself.",
            ),
            _ => violation(
                "10b Requests and responses",
                "A node should answer `Status` with `Done`.",
            ),
        }
    }
}

/// Sends a request to one node, delivers all messages, and returns the response.
pub(crate) fn ask(cluster: &mut Cluster<Tested>, id: NodeId, request: Request) -> Result<Response> {
    let mut response = cluster.act(id, |node| node.request(request))?;
    cluster.deliver()?;
    Ok(response
        .try_recv()
        .map_err(|_| format!("Node {id} does not answer {request:?}."))?)
}

/// A client gets its own result, once its entry is committed.
pub(crate) fn results() {
    claim("10b The outcome of a proposal", || {
        let mut cluster = Cluster::<Tested>::new(2)?;
        let mut first = cluster.act(1, |node| node.request(Request::Add(500)))?;
        let early = first.try_recv();
        ensure!(
            early == Err(TryRecvError::Empty),
            "Before its entry is committed, a client gets {early:?}."
        );
        let second = ask(&mut cluster, 1, Request::Add(u64::MAX)).ok();
        for (response, sum) in [(first.try_recv().ok(), 500), (second, 499)] {
            ensure!(
                matches!(&response, Some(Response::Done(text)) if sum_in(text)? == sum),
                "A client should get `Done` with the sum {sum}, but gets {response:?}."
            );
        }
        Ok(())
    });
}

/// A follower names the leader, or asks the client to try again.
pub(crate) fn redirects() {
    claim("10b Finding the leader", || {
        let mut cluster = Cluster::<Tested>::new(2)?;
        let response = ask(&mut cluster, 2, Request::Add(1))?;
        let expected = Response::Redirect(address(1));
        ensure!(
            response == expected,
            "A follower should answer {expected:?}, not {response:?}."
        );
        cluster.time_out(2)?;
        let response = ask(&mut cluster, 2, Request::Add(1))?;
        ensure!(
            matches!(response, Response::Retry(_)),
            "Without a leader, a node should answer `Retry`, not {response:?}."
        );
        Ok(())
    });
}

/// A deposed leader tells its clients only what it knows.
pub(crate) fn replaced_entries() {
    lesson::given(snapshots::pace::<Tested>);
    claim("10b The outcome of a proposal", || {
        let interval = snapshots::interval::<Tested>()?;
        let mut cluster = Cluster::<Tested>::new(3)?;
        let applied = snapshots::fill_until_snapshot(&mut cluster, 1, 1)?;
        cluster.isolated = vec![1];
        let mut waiting = Vec::new();
        for index in applied + 1..=applied + interval + 1 {
            waiting.push((
                index,
                cluster.act(1, |node| node.request(Request::Add(100)))?,
            ));
        }
        cluster.elect(2)?;
        cluster.propose(2, (0..interval).map(|_| 1))?;
        let compacted = cluster.storage(2).first_index()? - 1;
        let covered = if compacted > applied {
            cluster.storage(2).snapshot()?.index
        } else {
            0
        };
        cluster.isolated.clear();
        cluster.run(2)?;
        for (index, mut response) in waiting {
            match (index <= covered, response.try_recv()) {
                (true, Err(TryRecvError::Closed)) | (false, Ok(Response::Retry(_))) => {}
                (true, response) => Err(format!(
                    "A snapshot covers entry {index}, so the outcome is unknown, and the node \
                     should drop the reply. Its client gets {response:?}."
                ))?,
                (_, response) => Err(format!(
                    "Another leader has replaced entry {index}, so its client should get \
                     `Retry`. It gets {response:?}."
                ))?,
            }
        }

        // Node 1 leads again, and uses index 7 a second time.
        let mut cluster = Cluster::<Tested>::new(3)?;
        cluster.isolated = vec![1];
        cluster.propose(1, [1, 2])?;
        let mut displaced = cluster.act(1, |node| node.request(Request::Add(3)))?;
        cluster.elect(2)?;
        cluster.isolated.clear();
        cluster.run(2)?;
        cluster.elect(1)?;
        cluster.act(1, |node| node.request(Request::Add(4)))?;
        ensure!(
            displaced.try_recv().is_err(),
            "A client gets an answer before any entry is applied at its index."
        );
        Ok(())
    });
}

/// Plays a node that answers one connection after another, or closes it. Returns its address,
/// and the number of responses that nobody has asked for yet.
pub(crate) fn answering(
    responses: Vec<Option<Response>>,
) -> Result<(SocketAddr, Arc<AtomicUsize>)> {
    let listener = TcpListener::bind("127.0.0.1:0")?;
    let address = listener.local_addr()?;
    let unused = Arc::new(AtomicUsize::new(responses.len()));
    let counter = Arc::clone(&unused);
    thread::spawn(move || -> Result {
        for response in responses {
            let (mut stream, mut length) = (listener.accept()?.0, [0; 4]);
            stream.read_exact(&mut length)?;
            let mut request = (&stream).take(u32::from_le_bytes(length).into());
            request.read_to_end(&mut Vec::new())?;
            counter.fetch_sub(1, Ordering::SeqCst);
            if let Some(response) = response {
                stream.write_all(&framed(&wire::encode(&response)?)?)?;
            }
        }
        Ok(())
    });
    Ok((address, unused))
}

/// The client repeats a request only if it certainly had no effect.
pub(crate) fn retries() {
    claim("10b Asking again", || {
        let done = || Some(Response::Done("done".into()));
        let refused = || Some(Response::Refused("no".into()));
        let leader = Response::Redirect(answering(vec![done()])?.0);
        let dead_leader = Response::Redirect(harness::free_address().parse()?);
        for (responses, expected, rule) in [
            (
                [Some(Response::Retry("later".into())), done()],
                0,
                "After `Retry`, the client should ask again",
            ),
            (
                [Some(leader), refused()],
                0,
                "After `Redirect`, the client should ask the leader",
            ),
            (
                [Some(dead_leader), done()],
                0,
                "If the leader is down, the client should ask its first node again",
            ),
            (
                [refused(), done()],
                1,
                "After `Refused`, the client should give up",
            ),
            (
                [None, done()],
                3,
                "Without an answer, the client should report an unknown outcome",
            ),
        ] {
            let address = answering(responses.into())?.0.to_string();
            let (code, text) = PROGRAM.run(&["propose", &address, "5"]);
            ensure!(
                code == expected,
                "{rule}, and exit with {expected}. It exits with {code}: {text}"
            );
        }
        Ok(())
    });
}

/// A request without an answer has an unknown outcome.
pub(crate) fn silence() {
    claim("10b Asking again", || {
        run(
            "The client waits forever for a silent node.",
            async |silent| {
                let outcome = client::ask(silent.local_addr()?, Request::Add(1)).await;
                ensure!(
                    outcome == Outcome::Unknown,
                    "A silent node may have the request, so the outcome is `Unknown`, not {outcome:?}."
                );
                Ok(())
            },
        )
    });
}

/// A running node answers a client on the client's connection.
pub(crate) fn serving() {
    claim("10b Requests and responses", || {
        let why = "A running node does not answer `Status`.";
        serve(why, async |address| {
            lesson_tokio::keep(&[Unchanged::Timeouts]);
            let mut stream = wire::connect(address).await?;
            wire::write_frame(&mut stream, &Frame::Client(Request::Status)).await?;
            ensure!(
                matches!(wire::read_frame(&mut stream).await, Ok(Response::Done(_))),
                "{why}"
            );
            Ok(())
        })
    });
}

/// A follower that was suspended does not make up for the ticks that it has missed.
pub(crate) fn pauses() {
    claim("10b Run it", || {
        serve("A node does not answer its leader.", async |address| {
            lesson_tokio::keep(&[Unchanged::Timeouts]);
            exchange_heartbeats(&mut wire::connect(address).await?, 1).await?;
            time::pause();
            time::advance(time::Duration::from_secs(3)).await;
            time::sleep(POLL).await;
            ensure!(
                count_sent("RequestPreVote") == 0,
                "After a pause, a burst of missed ticks starts an election."
            );
            Ok(())
        })
    });
}

/// Checks every claim of this module.
pub(crate) fn all() {
    results();
    redirects();
    replaced_entries();
    serving();
    retries();
    silence();
    pauses();
}
