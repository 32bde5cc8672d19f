//! Measures the time and memory that it takes to send a large snapshot to a new member.
//!
//! `cargo bench -p raft-node --bench snapshot -- GIGABYTES`, 1 by default. The new member is a
//! separate process, so that its memory use can be measured (on Linux).

use std::io::{self, Read};
use std::process::Command;
use std::time::{Duration, Instant};

use raft_node::wal::WalSettings;
use raft_node::{Image, Machine, Node};

const GIGABYTE: u64 = 1 << 30;
const PIECE: usize = 64 << 10;

/// The first segment of a log. It is removed once a snapshot has replaced it.
const FIRST_SEGMENT: &str = "000000000001.log";

/// A state of the given length in bytes. It is never held in memory: each byte is computed from its
/// offset.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct Large(u64);

fn piece(at: u64) -> Vec<u8> {
    let words = (at..at + PIECE as u64).step_by(8);
    words
        .flat_map(|word| word.wrapping_mul(0x9e37_79b9_7f4a_7c15).to_le_bytes())
        .collect()
}

impl Machine for Large {
    type Command = u64;
    type Output = u64;

    fn new() -> Self {
        Large(0)
    }

    fn apply(&mut self, length: u64) -> u64 {
        self.0 = length;
        length
    }

    fn image(&self) -> io::Result<Image> {
        let length = self.0;
        Ok(Box::new(move |to| {
            to.write_all(&length.to_le_bytes())?;
            (0..length)
                .step_by(PIECE)
                .try_for_each(|at| to.write_all(&piece(at)))
        }))
    }

    fn restore(from: &mut dyn Read) -> io::Result<Self> {
        let mut length = [0; 8];
        from.read_exact(&mut length)?;
        let length = u64::from_le_bytes(length);
        let mut bytes = vec![0; PIECE];
        for at in (0..length).step_by(PIECE) {
            from.read_exact(&mut bytes)?;
            if bytes != piece(at) {
                return Err(io::Error::other("a different state was received"));
            }
        }
        Ok(Large(length))
    }
}

/// The peak memory use of this process, as text.
fn peak() -> String {
    let status = std::fs::read_to_string("/proc/self/status").unwrap_or_default();
    let line = status.lines().find_map(|line| line.strip_prefix("VmHWM:"));
    line.map_or("unknown".to_owned(), |line| line.trim().to_owned())
}

#[tokio::main]
async fn main() -> Result<(), Box<dyn std::error::Error>> {
    let words: Vec<String> = std::env::args()
        .skip(1)
        .filter(|word| word != "--bench")
        .collect();
    if let [directory, member] = words.as_slice() {
        let node = Node::<Large>::open(directory).join(member).start().await?;
        let began = Instant::now();
        while node.read_stale(|state| state.0).await? == 0 {
            tokio::time::sleep(Duration::from_millis(20)).await;
        }
        println!(
            "received and read after {:.1?}, peak memory {}",
            began.elapsed(),
            peak()
        );
        node.stop().await;
        return Ok(());
    }
    let length = words.first().map_or(Ok(1), |text| text.parse::<u64>())? * GIGABYTE;
    let place = tempfile::tempdir_in(".")?;
    let directory = place.path().join("one");
    // Small segments, so that the log is soon compacted and only the snapshot contains the state.
    let log = WalSettings {
        segment_bytes: 1024,
        cache_bytes: 0,
    };
    let one = Node::<Large>::open(&directory)
        .log(log)
        .snapshots(5, u64::MAX, 0);
    let one = one.start().await?;
    while directory.join(FIRST_SEGMENT).exists() {
        one.propose(length).await?;
        tokio::time::sleep(Duration::from_millis(20)).await;
    }
    println!("a state of {} GiB", length / GIGABYTE);
    let program = std::env::current_exe()?;
    let two = place.path().join("two");
    let status = Command::new(program).arg(two).arg(one.address()).status()?;
    println!("peak memory of the sending member {}", peak());
    one.stop().await;
    if status.success() {
        Ok(())
    } else {
        Err("the new member failed".into())
    }
}
