//! Compares what an independent HPACK library encodes with what it decodes behind the rewriter.

use std::collections::VecDeque;
use std::task::Waker;

use httlib_hpack::{Decoder, Encoder};
use rand::rngs::StdRng;
use rand::seq::IndexedRandom;
use rand::{RngExt, SeedableRng};

use super::*;

const SEEDS: Range<u64> = 0..300;
const REPLAY: &str = "cargo test -p raft-kv-server --lib h2_authority";

const DATA: u8 = 0;
const CONTINUATION: u8 = 9;
const END_HEADERS: u8 = 4;

type Header = (Vec<u8>, Vec<u8>);
type Request = Vec<Header>;

/// A connection on which a read returns one piece at most.
struct Pieces(VecDeque<Vec<u8>>);

impl AsyncRead for Pieces {
    fn poll_read(
        mut self: Pin<&mut Self>,
        _: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        let mut piece = self.0.pop_front().unwrap_or_default();
        if piece.len() > buffer.remaining() {
            self.0.push_front(piece.split_off(buffer.remaining()));
        }
        buffer.put_slice(&piece);
        Poll::Ready(Ok(()))
    }
}

/// Returns what the server reads if the client's bytes arrive, and are read, in random pieces.
fn receive(mut sent: &[u8], random: &mut StdRng) -> Vec<u8> {
    let longest = *[1, 10, 300, 4096].choose(random).unwrap();
    let mut pieces = VecDeque::new();
    while !sent.is_empty() {
        let length = random.random_range(1..=longest.min(sent.len()));
        pieces.push_back(sent.split_off(..length).unwrap().to_vec());
    }
    let mut reader = AuthorityRewriter::new(Pieces(pieces));
    let (mut received, mut space) = (Vec::new(), [0; 4096]);
    loop {
        let mut buffer = ReadBuf::new(&mut space[..random.random_range(1..=longest)]);
        let read =
            Pin::new(&mut reader).poll_read(&mut Context::from_waker(Waker::noop()), &mut buffer);
        assert!(matches!(read, Poll::Ready(Ok(()))));
        if buffer.filled().is_empty() {
            return received;
        }
        received.extend_from_slice(buffer.filled());
    }
}

fn frame(kind: u8, flags: u8, payload: &[u8]) -> Vec<u8> {
    let length = u32::try_from(payload.len()).unwrap().to_be_bytes();
    [&length[1..], &[kind, flags, 0, 0, 0, 1], payload].concat()
}

fn text(alphabet: &[u8], lengths: Range<usize>, random: &mut StdRng) -> Vec<u8> {
    let length = random.random_range(lengths);
    (0..length)
        .map(|_| *alphabet.choose(random).unwrap())
        .collect()
}

/// What a client sends on one connection.
struct Connection {
    bytes: Vec<u8>,
    requests: Vec<Request>,
    data: Vec<Vec<u8>>,
}

impl Connection {
    /// Repeats a few headers in many requests, so that the table is full and is used.
    fn new(random: &mut StdRng) -> Self {
        // Huffman coding makes a value from the last two alphabets longer.
        let alphabets = [&b"127.0:,/htp"[..], b"[]:1#", b"\xc3\xa9%\\"];
        let value =
            |lengths, random: &mut StdRng| text(alphabets.choose(random).unwrap(), lengths, random);
        let authorities = [
            value(1..4, random),
            value(1..40, random),
            value(1..300, random),
        ];
        let names = [":path", "host", "te", "token", "authority", "x-:authority"];
        let others: Vec<Header> = (0..12)
            .map(|_| {
                (
                    names.choose(random).unwrap().as_bytes().to_vec(),
                    value(1..150, random),
                )
            })
            .collect();

        let mut encoder = Encoder::default();
        let mut connection = Connection {
            bytes: Vec::new(),
            requests: Vec::new(),
            data: Vec::new(),
        };
        for _ in 0..20 {
            let count = random.random_range(0..6);
            let mut headers: Vec<Header> = others.sample(random, count).cloned().collect();
            let place = random.random_range(0..=count);
            headers.insert(
                place,
                (
                    b":authority".into(),
                    authorities.choose(random).unwrap().clone(),
                ),
            );
            let (mut block, mut authority_end) = (Vec::new(), 0);
            if random.random_ratio(1, 5) {
                let size = random.random_range(0..1000);
                encoder.update_max_dynamic_size(size, &mut block).unwrap();
            }
            for (at, (name, value)) in headers.iter().cloned().enumerate() {
                // The flags choose every form of a header, with and without Huffman coding.
                let flags: u8 = random.random_range(0..32);
                encoder.encode((name, value, flags), &mut block).unwrap();
                if at == place {
                    authority_end = block.len();
                }
            }
            let first = random.random_range(authority_end..=block.len());
            connection.send_headers(block.split_at(first), random);
            connection.requests.push(headers);
            // A request's data may look like headers.
            connection.bytes.extend(frame(DATA, 0, &block));
            connection.data.push(block);
        }
        connection
    }

    fn send_headers(&mut self, (first, rest): (&[u8], &[u8]), random: &mut StdRng) {
        let (mut flags, mut payload) = (
            if rest.is_empty() { END_HEADERS } else { 0 },
            first.to_vec(),
        );
        if random.random() {
            flags |= 0x20;
            payload.splice(..0, random.random::<[u8; 5]>());
        }
        if random.random() {
            flags |= 0x08;
            let padding: u8 = random.random();
            payload.insert(0, padding);
            payload.resize(payload.len() + usize::from(padding), 0);
        }
        self.bytes.extend(frame(HEADERS, flags, &payload));
        if !rest.is_empty() {
            self.bytes.extend(frame(CONTINUATION, END_HEADERS, rest));
        }
    }
}

/// Returns the headers of each request, and the payload of each data frame.
fn decode(mut bytes: &[u8]) -> Option<(Vec<Request>, Vec<Vec<u8>>)> {
    let (mut decoder, mut block) = (Decoder::default(), Vec::new());
    let (mut requests, mut data) = (Vec::new(), Vec::new());
    while !bytes.is_empty() {
        let &[a, b, c, kind, flags, 0, 0, 0, 1] = bytes.split_off(..9)? else {
            return None;
        };
        let mut payload = bytes.split_off(..u32::from_be_bytes([0, a, b, c]) as usize)?;
        if kind == DATA {
            data.push(payload.to_vec());
            continue;
        }
        if flags & 0x08 != 0 {
            let padding = usize::from(*payload.split_off_first()?);
            payload.split_off(payload.len().checked_sub(padding)?..)?;
        }
        block.extend_from_slice(payload.get(if flags & 0x20 == 0 { 0 } else { 5 }..)?);
        if flags & END_HEADERS != 0 {
            let mut headers = Vec::new();
            decoder.decode(&mut block, &mut headers).ok()?;
            requests.push(
                headers
                    .into_iter()
                    .map(|(name, value, _)| (name, value))
                    .collect(),
            );
        }
    }
    Some((requests, data))
}

#[test]
fn every_authority_becomes_valid_and_nothing_else_changes_however_the_bytes_are_split() {
    for seed in SEEDS {
        let random = &mut StdRng::seed_from_u64(seed);
        let sent = Connection::new(random);
        let decoded = decode(&receive(&sent.bytes, random));
        let (requests, data) = decoded.unwrap_or_else(|| panic!("seed {seed} in `{REPLAY}`"));
        let mut expected = sent.requests;
        for (name, value) in expected.iter_mut().flatten() {
            if name == b":authority" && Authority::try_from(&value[..]).is_err() {
                *value = b"x".into();
            }
        }
        assert!(
            (requests, data) == (expected, sent.data),
            "seed {seed} in `{REPLAY}`"
        );
    }
}

#[test]
fn damaged_frames_cause_no_panic_and_do_not_depend_on_how_they_are_split() {
    for seed in SEEDS {
        let random = &mut StdRng::seed_from_u64(seed);
        let mut sent = Vec::new();
        // Mostly bytes that begin a header, a length or a long number.
        for _ in 0..100 {
            let payload = text(
                b"\x00\x01\x02\x05\x0f\x20\x40\x41\x7f\x80\x81\xff",
                0..12,
                random,
            );
            sent.extend(frame(HEADERS, random.random(), &payload));
        }
        let start = sent.len();
        sent.extend(Connection::new(random).bytes);
        for _ in 0..20 {
            let at = random.random_range(start..sent.len());
            sent[at] = random.random();
        }
        sent.truncate(random.random_range(start..=sent.len()));
        let received = std::panic::catch_unwind(|| {
            [0, 1].map(|split| receive(&sent, &mut StdRng::seed_from_u64(2 * seed + split)))
        });
        assert!(
            received.is_ok_and(|[one, other]| one == other),
            "seed {seed} in `{REPLAY}`"
        );
    }
}

#[test]
fn malformed_and_incomplete_frames_pass_unchanged() {
    let long = [&[0xff, 0xff, 0xff, HEADERS, 4, 0, 0, 0, 1], &[0; 99][..]].concat();
    let endless = frame(HEADERS, END_HEADERS, &[0xff; 50]);
    let beyond = frame(HEADERS, END_HEADERS, b"\x41\x7fhttp://");
    let into_the_padding = frame(HEADERS, 0x08, b"\x02\x41\x04ab\x00\x00");
    let empty = frame(HEADERS, END_HEADERS, b"\x41\x00");
    let random = &mut StdRng::seed_from_u64(0);
    for sent in [
        &long[..],
        &endless,
        &beyond,
        &into_the_padding,
        &empty,
        &endless[..20],
        b"abc",
        b"",
    ] {
        assert_eq!(receive(sent, random), sent);
    }
}
