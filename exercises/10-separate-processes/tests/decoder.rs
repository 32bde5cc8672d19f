//! Tests the decoder with fragmented frames and hostile input.

use allocation_counter::measure;
use ex10_separate_processes::decoder::Wrong::{OtherVersion, TooLong};
use ex10_separate_processes::decoder::{Decoder, LIMIT, VERSION, Wrong};

/// A complete frame.
fn frame(contents: &[u8]) -> Vec<u8> {
    let length = u32::try_from(contents.len()).expect("the contents are short");
    [&header(length)[..], contents].concat()
}

/// The header of a frame.
fn header(length: u32) -> [u8; 5] {
    let [a, b, c, d] = length.to_le_bytes();
    [VERSION, a, b, c, d]
}

/// Quotes and escapes bytes for a failure message.
fn shown(bytes: &[u8]) -> String {
    format!("\"{}\"", bytes.escape_ascii())
}

/// Describes the result for a failure message.
fn told(read: &Result<Vec<Vec<u8>>, Wrong>) -> String {
    match read {
        Ok(frames) if frames.is_empty() => "no frame".to_owned(),
        Ok(frames) => {
            let frames = frames.iter().map(|frame| shown(frame));
            frames.collect::<Vec<_>>().join(", ")
        }
        Err(wrong) => format!("the error {wrong:?}"),
    }
}

/// The rejected version or length, if any. The tests use this to compare errors, because they
/// cannot trust the student's `==`.
fn refused<T>(read: &Result<T, Wrong>) -> Option<(&'static str, u32)> {
    match read {
        Ok(_) => None,
        Err(OtherVersion(version)) => Some(("version", u32::from(*version))),
        Err(TooLong(length)) => Some(("length", *length)),
    }
}

/// The frames that the decoder returns for these pieces.
fn frames(pieces: &[&[u8]]) -> Result<Vec<Vec<u8>>, Wrong> {
    let mut decoder = Decoder::default();
    let mut frames = Vec::new();
    for piece in pieces {
        decoder.push(piece);
        while let Some(frame) = decoder.next_frame()? {
            frames.push(frame);
            assert!(
                frames.len() < 100,
                "There are at most three frames, but your decoder keeps returning more. It must \
                 return each frame only once."
            );
        }
    }
    Ok(frames)
}

#[test]
fn a_frame_that_arrives_in_one_piece_is_read() {
    for contents in [&b"hello"[..], b"", &[VERSION; 300]] {
        let read = frames(&[&frame(contents)]);
        assert!(
            read.as_deref() == Ok(&[contents.to_vec()]),
            "A frame with the contents {} arrived. Your decoder returned {}.",
            shown(contents),
            told(&read)
        );
    }
}

#[test]
fn frames_are_read_however_they_were_split() {
    let stream = [frame(b"one"), frame(b""), frame(b"three")].concat();
    let expected = [b"one".to_vec(), Vec::new(), b"three".to_vec()];
    for cut in 0..=stream.len() {
        let (first, second) = stream.split_at(cut);
        let read = frames(&[first, second]);
        assert!(
            read.as_deref() == Ok(&expected),
            "Three frames arrived in two pieces:\n  {}\n  {}\nYour decoder returned {}. The bytes \
             of one call to push are not one frame. They may be the end of one frame and the start \
             of another.",
            shown(first),
            shown(second),
            told(&read)
        );
    }
    let single: Vec<&[u8]> = stream.chunks(1).collect();
    let read = frames(&single);
    assert!(
        read.as_deref() == Ok(&expected),
        "Three frames arrived one byte at a time. Your decoder returned {}.",
        told(&read)
    );
}

#[test]
fn another_version_is_refused_at_its_first_byte() {
    let read = frames(&[&[VERSION + 1]]);
    assert!(
        refused(&read) == Some(("version", u32::from(VERSION) + 1)),
        "One byte arrived, the version {}, and your decoder returned {}. Do not wait for a length: \
         another version may not have one, and then you would wait forever.",
        VERSION + 1,
        told(&read)
    );
    let read = frames(&[&frame(b"one"), &[0]]);
    assert!(
        refused(&read) == Some(("version", 0)),
        "A good frame arrived, followed by one with the version 0. Your decoder returned {}.",
        told(&read)
    );
}

#[test]
fn a_length_over_the_limit_is_refused_at_once() {
    let over = u32::try_from(LIMIT + 1).expect("the length fits in a u32");
    for length in [over, u32::MAX] {
        let read = frames(&[&header(length)]);
        assert!(
            refused(&read) == Some(("length", length)),
            "A header announced {length} bytes, but only {LIMIT} are allowed. Your decoder \
             returned {}. If you check the length only when the frame is complete, you have \
             already stored all of it.",
            told(&read)
        );
    }
    let longest = vec![7; LIMIT];
    let read = frames(&[&frame(&longest)]);
    assert!(
        read.is_ok_and(|read| read == [longest]),
        "A frame of {LIMIT} bytes is allowed, but your decoder did not return it."
    );
}

#[test]
fn what_is_announced_costs_no_memory() {
    const STRANGERS: u64 = 100;
    let longest = header(u32::try_from(LIMIT).expect("the length fits in a u32"));
    let mut connections = Vec::new();
    let measured = measure(|| {
        for _ in 0..STRANGERS {
            let mut decoder = Decoder::default();
            decoder.push(&longest);
            let read = decoder.next_frame();
            assert!(
                matches!(read, Ok(None)),
                "Only a header arrived, but your decoder returned {read:?}"
            );
            decoder.push(b"x");
            let read = decoder.next_frame();
            assert!(
                matches!(read, Ok(None)),
                "Only a header and one byte arrived, but your decoder returned {read:?}"
            );
            connections.push(decoder);
        }
    });
    let each = measured.bytes_max / STRANGERS;
    assert!(
        each < 4096,
        "{STRANGERS} strangers each sent six bytes: a header that announces {LIMIT} bytes, and one \
         byte of the contents. Your decoder uses {each} bytes of memory for each of them. The \
         length is within the limit, but it is only a claim. Let the memory grow only with the \
         received bytes."
    );
}

#[test]
fn after_an_error_nothing_more_is_read() {
    let mut decoder = Decoder::default();
    decoder.push(&header(u32::MAX));
    let first = decoder.next_frame();
    decoder.push(&frame(b"one"));
    let second = decoder.next_frame();
    let wrong = Some(("length", u32::MAX));
    assert!(
        refused(&first) == wrong && refused(&second) == wrong,
        "A frame was too long, and then the bytes of a good frame arrived. Your decoder returned \
         {first:?}, and then {second:?}. Nobody knows where the next frame starts: these bytes may \
         belong to the contents of the long frame, and a stranger may have made them look like a \
         frame."
    );
}
