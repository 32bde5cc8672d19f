//! Tests nodes that try to reach a peer, with a virtual clock.

use std::time::Duration;

use ex10_separate_processes::backoff::Backoff;
use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};

const MINUTE: Duration = Duration::from_secs(60);
const HOUR: Duration = Duration::from_secs(3600);
/// More attempts than any reasonable solution makes.
const ENOUGH: usize = 20_000;

/// A node that tries to reach the peer.
struct Caller {
    backoff: Backoff,
    chance: StdRng,
}

impl Caller {
    fn new(seed: u64) -> Self {
        Caller {
            backoff: Backoff::default(),
            chance: StdRng::seed_from_u64(seed),
        }
    }

    fn pause(&mut self, lasted: Duration) -> Duration {
        self.backoff
            .pause(lasted, self.chance.random_range(0.0..1.0))
    }

    /// Loses a connection at time 0, after it was stable for an hour, and tries to reconnect until
    /// `end`. Each new connection lasts for `lasts`, or fails if that is zero. Returns the times of
    /// all attempts, including the first after `end`.
    fn attempts(&mut self, end: Duration, lasts: Duration) -> Vec<Duration> {
        let mut attempts = vec![self.pause(HOUR)];
        while let Some(last) = attempts.last().filter(|last| **last < end) {
            let next = *last + lasts + self.pause(lasts);
            attempts.push(next);
            assert!(
                attempts.len() < ENOUGH,
                "The peer is gone for {end:?}, but your node has already tried {ENOUGH} times \
                 after {next:.1?}. Its first attempts were at {:.1?}. Every attempt costs both \
                 sides something, so let the pauses grow.",
                &attempts[..3]
            );
        }
        attempts
    }
}

const SEEDS: std::ops::Range<u64> = 0..20;

#[test]
fn a_short_interruption_ends_quickly() {
    for seed in SEEDS {
        let gone = Duration::from_millis(20);
        let attempts = Caller::new(seed).attempts(gone, Duration::ZERO);
        let found = attempts[attempts.len() - 1];
        assert!(
            found <= Duration::from_millis(100),
            "The peer was gone for {gone:?}, but your node found it only after {found:.1?}. Most \
             interruptions are short, so the first pauses should be short, too."
        );
    }
}

#[test]
fn a_lost_peer_is_not_called_constantly() {
    for seed in SEEDS {
        let attempts = Caller::new(seed).attempts(MINUTE, Duration::ZERO).len();
        assert!(
            attempts <= 150,
            "The peer is gone, and your node has tried {attempts} times in a minute. The longer \
             the peer has been gone, the less a short extra delay matters. So let the pauses \
             grow."
        );
    }
}

#[test]
fn a_peer_that_comes_back_is_found_within_a_second() {
    for seed in SEEDS {
        let attempts = Caller::new(seed).attempts(HOUR, Duration::ZERO);
        let found = attempts[attempts.len() - 1].saturating_sub(HOUR);
        assert!(
            found <= Duration::from_secs(1),
            "The peer came back after an hour, but your node tried again only {found:.1?} later. \
             Pauses that grow need an upper limit."
        );
    }
}

#[test]
fn nodes_reconnect_at_different_moments() {
    const NODES: u64 = 500;
    // The peer is back after half a minute. Count the attempts in the following second.
    let back = MINUTE / 2;
    let mut calls = vec![0_u32; 100];
    for seed in 0..NODES {
        let attempts = Caller::new(seed).attempts(back, Duration::ZERO);
        let after = attempts[attempts.len() - 1].saturating_sub(back);
        let slot = usize::try_from(after.as_millis() / 10).expect("the slot fits in a usize");
        calls[slot.min(99)] += 1;
    }
    let most = calls.iter().max().copied().unwrap_or_default();
    assert!(
        most <= 50,
        "{NODES} nodes lost the same peer at the same moment. When it came back after {back:?}, \
         {most} of them tried to connect within the same hundredth of a second. The peer can \
         handle only a few and must reject the others, which will all retry at the same moment \
         again. So make a large part of every pause random."
    );
}

#[test]
fn a_peer_that_hangs_up_is_not_called_constantly() {
    for seed in SEEDS {
        let lasts = Duration::from_millis(1);
        let attempts = Caller::new(seed).attempts(MINUTE, lasts).len();
        assert!(
            attempts <= 150,
            "The peer accepts every connection and closes it after {lasts:?}. Perhaps its disk is \
             full, or it belongs to another cluster. Your node has tried {attempts} times in a \
             minute. A connection alone is not a success."
        );
    }
}

#[test]
fn after_a_good_connection_the_pauses_are_short_again() {
    for seed in SEEDS {
        let mut caller = Caller::new(seed);
        caller.attempts(HOUR, Duration::ZERO);
        let pause = caller.pause(HOUR);
        assert!(
            pause <= Duration::from_millis(100),
            "The peer was gone for an hour, and then the connection was good for an hour. Now it \
             is lost again, and your node waits {pause:.1?} before its first attempt. An old \
             interruption says nothing about the new one."
        );
    }
}
