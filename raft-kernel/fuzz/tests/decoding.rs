//! Decoding tests that need no fuzzer. They use messages with a few corrupted bytes.
//!
//! `DECODING_SEEDS=a..b cargo test` in this directory runs other seeds.

use raft_kernel_fuzz::{decode, decode_and_step, encode, spoiled_encodings};

fn seeds() -> std::ops::Range<u64> {
    const USUAL: std::ops::Range<u64> = 0..2000;
    let Ok(range) = std::env::var("DECODING_SEEDS") else {
        return USUAL;
    };
    let bounds = range.split_once("..").map(|(a, b)| (a.parse(), b.parse()));
    match bounds {
        Some((Ok(from), Ok(to))) => from..to,
        _ => panic!("DECODING_SEEDS must be two numbers, as in 0..2000, but is {range}"),
    }
}

#[test]
fn decoded_corrupt_messages_do_not_stop_a_node() {
    let (mut tried, mut decoded) = (0_u64, 0_u64);
    let seeds = seeds();
    for seed in seeds.clone() {
        // Use many short sequences, because an invalid message ends its sequence.
        for part in 0..20 {
            let bytes = spoiled_encodings(seed * 20 + part, 5);
            tried += 5;
            let mut rest = &bytes[1..];
            while let Some((message, used)) = decode(rest) {
                decoded += 1;
                let again = encode(&message);
                let read = decode(&again).map(|(message, _)| message);
                assert_eq!(
                    read,
                    Some(message),
                    "seed {seed}: a round trip must not change the message"
                );
                rest = &rest[used..];
            }
            decode_and_step(&bytes);
        }
    }
    println!("seeds {seeds:?}: {tried} messages encoded and modified, {decoded} decoded");
    assert!(decoded > 0);
}

#[test]
fn a_wrong_length_is_refused_before_memory_is_allocated() {
    // An `InstallSnapshot` message whose data claims to be 2^63 bytes long.
    let claims_too_much = [
        &[2, 1, 3, 8, 5, 1, 0, 0, 0, 0, 0][..],
        &[253, 0, 0, 0, 0, 0, 0, 0, 128],
    ]
    .concat();
    assert!(decode(&claims_too_much).is_none());
}
