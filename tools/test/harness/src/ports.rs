//! Addresses that stay free while their server is down, so that it can restart.
//!
//! Port 0 does not provide that: the system may give the port to an outgoing connection or to
//! another test. So the ports lie below the ephemeral range, in blocks. A test reserves a block
//! against all other tests, in any process, by listening on its first port.

use std::hash::{BuildHasher, RandomState};
use std::net::{TcpListener, UdpSocket};
use std::ops::Range;
use std::sync::Mutex;

const FIRST_PORT: u16 = 10_000;
const BLOCK_SIZE: u16 = 20;
const BLOCKS: u16 = 1100;
const HOST: &str = "127.0.0.1";

/// A block of ports, which is reserved until this value is dropped.
pub struct Ports {
    _guard: TcpListener,
    remaining: Range<u16>,
}

impl Ports {
    /// Reserves a block.
    pub fn reserve() -> Ports {
        // A random start makes it unlikely that a block is reused right after its release.
        let start = u16::try_from(RandomState::new().hash_one(()) % u64::from(BLOCKS)).unwrap();
        let reserved = (start..BLOCKS).chain(0..start).find_map(|block| {
            let first = FIRST_PORT + block * BLOCK_SIZE;
            Some(Ports {
                _guard: TcpListener::bind((HOST, first)).ok()?,
                remaining: first + 1..first + BLOCK_SIZE,
            })
        });
        reserved.expect("a block of ports is free")
    }

    /// Returns the block's next address that is free for both TCP and UDP, as `HOST:PORT`.
    pub fn next_address(&mut self) -> Option<String> {
        // Programs other than tests know nothing of the reservation.
        let is_free = |port: &u16| {
            TcpListener::bind((HOST, *port)).is_ok() && UdpSocket::bind((HOST, *port)).is_ok()
        };
        Some(format!("{HOST}:{}", self.remaining.find(is_free)?))
    }
}

/// Returns a free address, which is reserved until this process ends. A test that starts thousands
/// of servers should use [`Ports`] instead.
pub fn free_address() -> String {
    static RESERVED: Mutex<Vec<Ports>> = Mutex::new(Vec::new());
    let mut reserved = RESERVED.lock().unwrap();
    loop {
        match reserved.last_mut().and_then(Ports::next_address) {
            Some(address) => return address,
            None => reserved.push(Ports::reserve()),
        }
    }
}
