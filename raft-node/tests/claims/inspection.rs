//! What a tool can learn from the files of a stopped node, intact or damaged.

use std::fs;
use std::path::Path;

use raft_kernel::Entry;
use raft_node::disk::{RealDirectory, StoppedDirectory};
use raft_node::store::StableFile;
use raft_node::wal::{LogReport, Wal, WalSettings, read_stopped};
use raft_node::{Content, StartErrorKind, import, offline};

use crate::nodes::{List, Site};

const NUMBERS: u64 = 40;

fn settings(segment_bytes: u64) -> WalSettings {
    WalSettings {
        segment_bytes,
        ..WalSettings::default()
    }
}

/// A node that has applied the numbers 1 to 40, in more than one segment, and has stopped.
async fn stopped_node() -> Site {
    let site = Site::new();
    let node = site.at("a").log(settings(4096)).start().await.unwrap();
    node.joined().await.unwrap();
    for number in 1..=NUMBERS {
        node.propose(number).await.unwrap();
    }
    let refused = StoppedDirectory::open(&site.directory("a")).unwrap_err();
    assert!(refused.to_string().contains("stop the node first"));
    node.stop().await;
    site
}

/// Returns the report, the readable entries before any damage, and the state that is left.
fn inspect(site: &Site) -> (LogReport, Vec<Entry>, Vec<u64>) {
    let directory = StoppedDirectory::open(&site.directory("a")).unwrap();
    let (report, log) = read_stopped(&directory).unwrap();
    let entries = log.entries(1..report.last.index + 1, u64::MAX).unwrap();
    let (_, List(state)) = offline::state(&directory, &report, &log).unwrap();
    (report, entries.unwrap(), state)
}

fn edit(file: impl AsRef<Path>, change: impl FnOnce(&mut [u8])) {
    let mut bytes = fs::read(&file).unwrap();
    change(&mut bytes);
    fs::write(file, bytes).unwrap();
}

#[tokio::test]
async fn the_entries_of_a_healthy_log_can_be_listed() {
    let (report, entries, state) = inspect(&stopped_node().await);
    assert!(
        report.damage.is_none() && report.segments.len() > 1,
        "{report:?}"
    );
    assert!(state.iter().copied().eq(1..=NUMBERS));
    let contents: Vec<Content<u64>> = entries.iter().map(Content::of).collect();
    assert!(matches!(&contents[0], Content::Members(_, Some(member)) if member.address == "a:1"));
    assert!(contents.contains(&Content::Empty) && contents.contains(&Content::Session));
    let commands = contents.iter().filter_map(|content| match content {
        Content::Command(number) => Some(number),
        _ => None,
    });
    assert!(commands.eq(&state));
}

#[tokio::test]
async fn a_torn_last_write_is_reported_but_is_no_damage() {
    let site = stopped_node().await;
    let directory = RealDirectory::open(&site.directory("a")).unwrap();
    let mut log = Wal::open(directory, settings(16 << 10)).unwrap();
    let next = log.reader().last_index() + 1;
    let entries = (next..next + 100).map(|index| Entry {
        term: 9,
        index,
        payload: import::command(&1_u64).unwrap(),
    });
    log.append(&entries.collect::<Vec<_>>()).unwrap();
    log.sync().unwrap();
    drop(log);
    let last = inspect(&site).0.segments.pop().unwrap();
    assert!(!last.is_torn);
    let end = usize::try_from(last.used).unwrap();
    edit(&last.file, |bytes| bytes[end - 1024..end].fill(0));

    let (report, _, state) = inspect(&site);
    assert!(report.damage.is_none(), "{report:?}");
    assert!(report.segments.last().unwrap().is_torn);
    assert!(state.into_iter().eq(1..=NUMBERS));
}

#[tokio::test]
async fn damage_is_located_and_the_state_before_it_is_left() {
    let site = stopped_node().await;
    let (whole, ..) = inspect(&site);
    let file = &whole.segments[0].file;
    edit(file, |bytes| bytes[2000] ^= 1);

    let (report, _, state) = inspect(&site);
    let place = format!("{file}, byte ");
    assert!(report.damage.unwrap().to_string().contains(&place));
    assert_eq!(*report.after_damage.last().unwrap().end(), whole.last.index);
    let left = state.len() as u64;
    assert!((1..NUMBERS).contains(&left) && state.into_iter().eq(1..=left));
    let refused = site.at("a").start().await.err().unwrap();
    assert_eq!(refused.kind(), StartErrorKind::Storage);
    assert!(refused.to_string().contains(&place), "{refused}");
}

#[tokio::test]
async fn a_damaged_vote_is_found() {
    let site = stopped_node().await;
    edit(site.directory("a").join("vote"), |bytes| bytes[30] ^= 1);
    let directory = StoppedDirectory::open(&site.directory("a")).unwrap();
    let damage = StableFile::inspect(&directory).unwrap_err().to_string();
    assert!(
        damage.contains("vote, byte 0: the data is damaged"),
        "{damage}"
    );
}
