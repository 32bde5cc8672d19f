//! Tells this build of the program from others.

use std::fs::File;
use std::io::{self, Read};
use std::sync::OnceLock;

/// How much of the executable is read, in bytes. Its code and its build id come before its
/// debugging information, which may be much larger.
const LIMIT: u64 = 64 << 20;

/// A checksum of the running executable. If that is unreadable, the result is random, so that other
/// members take this program for a different one.
pub(super) fn checksum() -> u64 {
    static CHECKSUM: OnceLock<u64> = OnceLock::new();
    *CHECKSUM.get_or_init(|| read().unwrap_or_else(|_| crate::random::random()))
}

fn read() -> io::Result<u64> {
    // On Linux, the first path works even after a deployment has replaced the file.
    let file = File::open("/proc/self/exe").or_else(|_| File::open(std::env::current_exe()?))?;
    let length = file.metadata()?.len();
    let (mut file, mut sum, mut buffer) =
        (file.take(LIMIT), crc32fast::Hasher::new(), vec![0; 1 << 16]);
    while let count @ 1.. = file.read(&mut buffer)? {
        sum.update(&buffer[..count]);
    }
    Ok(length << 32 | u64::from(sum.finalize()))
}
