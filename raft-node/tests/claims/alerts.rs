//! What a program without a logger prints on standard error.

use std::path::Path;
use std::process::Command;
use std::sync::atomic::{AtomicU64, Ordering};

use chrono::{DateTime, Local};
use raft_kernel::{Entry, Payload};
use raft_node::disk::RealDirectory;
use raft_node::wal::{Wal, WalSettings};
use raft_node::{Node, StateMachine};
use serde::{Deserialize, Serialize};

use crate::nodes::{List, Site, until};
use crate::types::Owner;

#[derive(Default, Serialize, Deserialize)]
struct Random(u64);

impl StateMachine for Random {
    type Command = ();
    type Output = ();

    fn apply(&mut self, (): ()) {
        static NEXT: AtomicU64 = AtomicU64::new(1);
        self.0 = NEXT.fetch_add(1, Ordering::Relaxed);
    }
}

#[derive(Serialize, Deserialize)]
#[serde(tag = "type")]
enum Event {
    Booked { at: DateTime<Local> },
}

#[derive(Default, Serialize, Deserialize)]
struct Events(Vec<Event>);

impl StateMachine for Events {
    type Command = Event;
    type Output = usize;
    const VERSION: u32 = 2;

    fn apply(&mut self, event: Event) -> usize {
        self.0.push(event);
        self.0.len()
    }
}

/// Appends what a leader with a fast clock would have written.
fn repeat_last_command_a_day_later(directory: &Path) -> Result<(), Box<dyn std::error::Error>> {
    let files = RealDirectory::open(directory)?;
    let mut log = Wal::open(files, WalSettings::default())?;
    let index = log.reader().last_index() + 1;
    let entries = log.reader().entries(1..index, u64::MAX)?.unwrap();
    let commands = entries.iter().filter_map(|entry| match &entry.payload {
        Payload::Command(bytes) if bytes[0] == 5 => Some((entry.term, bytes.to_vec())),
        _ => None,
    });
    let (term, mut bytes) = commands.max().unwrap();
    // The offsets of the time in microseconds, and of the sequence number.
    for (at, more) in [(1, 86_400_000_000), (17, 1)] {
        let field = bytes[at..].first_chunk_mut().unwrap();
        *field = (u64::from_le_bytes(*field) + more).to_le_bytes();
    }
    let payload = Payload::Command(bytes.into());
    log.append(&[Entry {
        term,
        index,
        payload,
    }])?;
    Ok(log.sync()?)
}

/// The test binary, re-executed to run one scenario.
#[tokio::test]
#[ignore = "started by the other tests"]
async fn scenario() -> Result<(), Box<dyn std::error::Error>> {
    let site = Site::new();
    match &*std::env::var("SCENARIO").unwrap_or_default() {
        "" => {}
        "divergence" => {
            let one = site.node_with::<Random>("one").start().await?;
            let two = site
                .node_with::<Random>("two")
                .join(one.address())
                .start()
                .await?;
            two.joined().await?;
            one.propose(()).await?;
            one.diverged().await;
        }
        "snapshot" => {
            let node = site
                .node_with::<Owner>("one")
                .snapshots(1, u64::MAX, 0)
                .start()
                .await?;
            node.propose("nobody".to_owned()).await?;

            until(&node, |_| node.failures().counts().any(|it| it.1 > 0)).await;
            node.stop().await;
        }
        "clock" => {
            let book = || Event::Booked {
                at: DateTime::UNIX_EPOCH.into(),
            };
            let node = site.node_with::<Events>("one").start().await?;
            node.propose(book()).await?;
            node.stop().await;
            repeat_last_command_a_day_later(&site.directory("one"))?;
            let node = site.node_with::<Events>("one").start().await?;
            // The check runs at each tick, and a comparison takes several.
            let _two = site
                .node_with::<Events>("two")
                .join(node.address())
                .start()
                .await?;
            until(&node, |_| node.counters().state_comparisons > 1).await;
        }
        "commit" => {
            let start = || site.node("one").patience(harness::TIMEOUT).start();
            let node = start().await?;
            node.propose(7).await?;
            node.stop().await;
            start().await?.stop().await;
            let files = RealDirectory::open(&site.directory("one"))?;
            let mut log = Wal::open(files, WalSettings::default())?;
            log.set_commit(100);
            log.sync()?;
            drop(log);
            assert_eq!(start().await?.propose(8).await?, 2);
        }
        "wildcard" => {
            let node = site.node_with::<List>("one").advertise("0.0.0.0:2380");
            node.start().await?.stop().await;
        }
        directory => {
            let node = Node::<Events>::open(directory).transport(site.network().clone());
            let node = node.start().await?;
            for _ in 0..2 {
                let at = DateTime::UNIX_EPOCH.into();
                print!("[{}]", node.propose(Event::Booked { at }).await?);
            }
            node.stop().await;
        }
    }
    Ok(())
}

/// Returns the standard output and error of a scenario.
fn run(scenario: &str, zone: &str) -> (String, String) {
    let mut command = Command::new(std::env::current_exe().unwrap());
    command.args(["--exact", "alerts::scenario", "--ignored", "--nocapture"]);
    command.env("SCENARIO", scenario).env("TZ", zone);
    let (code, output, errors) = harness::run(command, "");
    assert_eq!(code, Some(0), "{output}{errors}");
    (output, errors)
}

#[test]
fn divergence_a_failing_snapshot_and_a_wildcard_address_are_printed() {
    for (scenario, message) in [
        ("divergence", "have diverged"),
        ("snapshot", "cannot take a snapshot"),
        ("wildcard", "advertises 0.0.0.0:2380"),
    ] {
        let (_, errors) = run(scenario, "UTC");
        assert!(errors.contains(message), "{scenario}: {errors}");
    }
}

#[test]
fn a_node_whose_commit_index_is_beyond_its_log_warns_and_starts() {
    let (_, errors) = run("commit", "UTC");
    assert_eq!(errors.lines().count(), 1, "{errors}");
    assert!(errors.contains("stored commit index is 100"), "{errors}");
}

#[test]
fn only_the_leader_warns_once_that_the_time_is_ahead_of_its_clock() {
    let (_, errors) = run("clock", "UTC");
    assert_eq!(
        errors.matches("ahead of this leader's clock").count(),
        1,
        "{errors}"
    );
}

/// Windows ignores `TZ`.
#[cfg(unix)]
#[test]
fn a_node_replays_local_times_in_another_zone_and_warns_once() {
    let files = tempfile::tempdir().unwrap();
    let directory = files.path().to_str().unwrap();
    assert_eq!(run(directory, "UTC").1, "");
    let (output, errors) = run(directory, "CET-1");
    assert!(output.contains("[3][4]"), "{output}");
    assert_eq!(errors.matches("`at` would be read").count(), 1, "{errors}");
}
