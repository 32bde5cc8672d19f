//! Measures how fast the store writes and reads, with few keys and with many.
//!
//! `cargo bench -p raft-kv-store` prints the results as CSV. To use other key counts, pass
//! them as arguments, such as `-- 10000000`. The store's file is in the working directory, because
//! the system's temporary directory may be in memory.

use std::io;
use std::path::Path;
use std::process::ExitCode;
use std::time::{Duration, Instant};

use bytes::Bytes;
use raft_kv_store::Store;
use raft_kv_store::api::{Command, Keys, Put, Range};

/// The default key counts.
const KEYS: [u64; 2] = [10_000, 1_000_000];

/// The value size, in bytes.
const VALUE: usize = 256;

/// The value size for more than a million keys, in bytes. Larger values might not fit on the disk.
const SMALL_VALUE: usize = 16;

/// The number of puts in a measurement.
const PUTS: u64 = 200_000;

/// The number of reads in a measurement.
const READS: u64 = 20_000;

/// The number of puts between two saves, as in `raft-node`.
const SAVE_EVERY: u64 = 20_000;

/// The store under test, and the benchmark's state.
struct Measured {
    store: Store,
    keys: u64,
    value: Bytes,
    random: u64,
    puts: u64,
    saves: Vec<Duration>,
}

impl Measured {
    /// Returns a random key, using `xorshift64`.
    fn key(&mut self) -> Bytes {
        self.random ^= self.random << 13;
        self.random ^= self.random >> 7;
        self.random ^= self.random << 17;
        key(self.random % self.keys)
    }

    fn put(&mut self, key: Bytes) {
        let value = self.value.clone();
        self.store.apply(Command::Put(Put {
            key,
            value,
            ..Put::default()
        }));
        self.puts += 1;
    }

    /// Ends a batch, and saves the store once [`SAVE_EVERY`] puts have accumulated.
    fn commit(&mut self) -> io::Result<()> {
        self.store.commit()?;
        if self.puts >= SAVE_EVERY {
            self.puts = 0;
            let began = Instant::now();
            self.store.save(b"")?;
            self.saves.push(began.elapsed());
        }
        Ok(())
    }

    /// Returns the number of puts per second, in batches of `batch` puts.
    fn puts(&mut self, batch: u64) -> io::Result<f64> {
        let began = Instant::now();
        for _ in 0..PUTS / batch {
            for _ in 0..batch {
                let key = self.key();
                self.put(key);
            }
            self.commit()?;
        }
        Ok(per_second(PUTS, began))
    }

    /// Returns the number of reads per second, with up to `limit` keys per read.
    fn reads(&mut self, limit: i64) -> io::Result<f64> {
        let reader = self.store.reader();
        let began = Instant::now();
        for _ in 0..READS {
            let first = self.key();
            // For a range, the end is `limit` keys after `first`.
            let number: u64 = std::str::from_utf8(&first[3..])
                .ok()
                .and_then(|number| number.parse().ok())
                .unwrap_or_default();
            let end = if limit == 1 {
                Bytes::new()
            } else {
                key(number + limit.unsigned_abs())
            };
            let range = Range {
                keys: Keys { key: first, end },
                ..Range::default()
            };
            let found = reader.view()?.range(&range)?.map_err(io::Error::other)?;
            assert!(!found.kvs.is_empty(), "all keys exist");
        }
        Ok(per_second(READS, began))
    }
}

fn key(number: u64) -> Bytes {
    format!("key{number:012}").into()
}

#[allow(clippy::cast_precision_loss)] // The numbers are small.
fn per_second(count: u64, began: Instant) -> f64 {
    count as f64 / began.elapsed().as_secs_f64()
}

fn measure(directory: &Path, keys: u64) -> io::Result<()> {
    let size = if keys > 1_000_000 { SMALL_VALUE } else { VALUE };
    let mut measured = Measured {
        store: Store::open(directory)?,
        keys,
        value: vec![b'v'; size].into(),
        random: 0x1234_5678_9abc_def1,
        puts: 0,
        saves: Vec::new(),
    };
    for number in 0..keys {
        measured.put(key(number));
        if number % 64 == 0 {
            measured.commit()?;
        }
    }
    measured.store.save(b"")?;
    measured.saves.clear();
    let batched = measured.puts(64)?;
    let single = measured.puts(1)?;
    measured.saves.sort_unstable();
    let typical = measured.saves[measured.saves.len() / 2];
    let longest = measured.saves[measured.saves.len() - 1];
    let (gets, ranges) = (measured.reads(1)?, measured.reads(100)?);
    drop(measured);
    let began = Instant::now();
    let store = Store::open(directory)?;
    let opening = began.elapsed();
    drop(store);
    println!(
        "{keys},{size},{batched:.0},{single:.0},{gets:.0},{ranges:.0},{} ms,{} ms,{} ms",
        typical.as_millis(),
        longest.as_millis(),
        opening.as_millis()
    );
    Ok(())
}

fn main() -> ExitCode {
    let given = std::env::args().filter_map(|argument| argument.parse().ok());
    let mut keys: Vec<u64> = given.collect();
    if keys.is_empty() {
        keys = KEYS.to_vec();
    }
    println!(
        "# note: Puts of random keys, with a save after every {SAVE_EVERY}, with {} processors.",
        std::thread::available_parallelism().map_or(1, usize::from)
    );
    println!("# command: cargo bench -p {}", env!("CARGO_PKG_NAME"));
    println!(
        "keys,bytes per value,puts per second in batches of 64,puts per second one by one,\
         gets per second,ranges of 100 keys per second,median save,longest save,opening"
    );
    for keys in keys {
        let directory = format!("bench-{}-{keys}", std::process::id());
        let directory = Path::new(&directory);
        let measured = measure(directory, keys);
        let removed = std::fs::remove_dir_all(directory);
        if let Err(error) = measured.and(removed) {
            eprintln!("error: {error}");
            return ExitCode::FAILURE;
        }
    }
    ExitCode::SUCCESS
}
