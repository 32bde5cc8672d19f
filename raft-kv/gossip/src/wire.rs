//! The UDP packets between nodes, and their encryption.
//!
//! ```text
//! without a key:  1 | packet
//! with a key:     2 | salt, 16 bytes | encrypted packet | tag, 16 bytes
//! ```
//!
//! The packet is encoded with `postcard`, and encrypted with ChaCha20-Poly1305. HKDF-SHA256 derives
//! a new key for each packet from the shared key and the random salt. So no derived key is used
//! twice, and the nodes need not coordinate their nonces.

mod key;

use std::fs::File;
use std::hash::{BuildHasher, RandomState};
use std::io::Read;
use std::path::Path;
use std::sync::Arc;

use ring::aead::{Aad, CHACHA20_POLY1305, LessSafeKey, Nonce};
use ring::hkdf::{HKDF_SHA256, Prk, Salt};
use ring::rand::{SecureRandom, SystemRandom};
use serde::{Deserialize, Serialize};

use crate::Error;

/// The maximum size of a datagram in bytes. Any IPv6 network carries a datagram of this size
/// without fragmenting it.
pub(crate) const MAX_DATAGRAM: usize = 1232;

/// The maximum size of a part of a report, in bytes.
pub(crate) const PART: usize = 1000;

/// Questions are padded to this size. No answer is larger than its question, so an attacker who
/// forges the sender's address cannot use a node to amplify traffic.
const QUESTION: usize = PART + 50;

const PLAIN: u8 = 1;
const ENCRYPTED: u8 = 2;
const SALT: usize = 16;
pub(crate) const MIN_KEY: usize = 32;

/// The size limit of key files and address files, in bytes.
const MAX_FILE: u64 = 1 << 20;

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum Packet {
    Swim {
        cluster: u64,
        message: Vec<u8>,
    },
    /// A question with a random number, which the answer repeats.
    Question(u64, Question),
    Answer(u64, Answer),
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum Question {
    /// Do you belong to a cluster?
    Cluster,
    /// Create a cluster. The ticket is a random number from the node's `Waiting` answer. The ticket
    /// changes at each restart, so a delayed copy of this request has no effect.
    Create { ticket: u64 },
    /// Send your report (the text that `members` prints), starting at byte `offset`.
    Report { offset: usize },
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum Answer {
    /// The node belongs to no cluster.
    Waiting { ticket: u64 },
    /// The node's cluster, the node's peer address, and the leader's peer address.
    Member {
        cluster: u64,
        address: String,
        leader: Option<String>,
    },
    /// A part of the report, and the checksum of the whole report. The last part is shorter than
    /// [`PART`].
    Report { checksum: u32, part: Vec<u8> },
}

/// Encodes and decodes packets. If there is a key, the packets are encrypted.
#[derive(Clone)]
pub(crate) struct Wire(Option<Arc<Prk>>);

impl Wire {
    pub(crate) fn load(key_file: Option<&Path>) -> Result<Self, Error> {
        let Some(path) = key_file else {
            return Ok(Wire(None));
        };
        let secret = read_small_file(path)?;
        if secret.len() < MIN_KEY {
            return Err(Error::ShortKey(path.to_owned()));
        }
        if key::as_text(&secret).is_none() && key::resembles_text(&secret) {
            tracing::warn!(
                "every byte of the gossip key in {} counts, because it is not {MIN_KEY} or more \
                 ASCII characters in UTF-8, or in UTF-16 with a byte order mark. Give all nodes \
                 identical copies of the file",
                path.display()
            );
        }
        Ok(Wire::with_key(&secret))
    }

    fn with_key(file: &[u8]) -> Self {
        let text = key::as_text(file);
        let secret = text.as_ref().map_or(file, String::as_bytes);
        let salt = Salt::new(HKDF_SHA256, b"gossip 1");
        Wire(Some(Arc::new(salt.extract(secret))))
    }

    /// Returns the datagram for a packet, or `None` if the operating system provides no random
    /// numbers.
    pub(crate) fn encode(&self, packet: &Packet) -> Option<Vec<u8>> {
        let mut body = postcard::to_allocvec(packet).ok()?;
        if matches!(packet, Packet::Question(..)) {
            body.resize(QUESTION, 0);
        }
        match &self.0 {
            Some(shared) => encrypt(shared, body),
            None => Some([&[PLAIN], &body[..]].concat()),
        }
    }

    pub(crate) fn decode(&self, datagram: &[u8]) -> Result<Packet, &'static str> {
        let body = match (datagram, &self.0) {
            ([PLAIN, body @ ..], None) => body.to_vec(),
            ([ENCRYPTED, sealed @ ..], Some(shared)) => decrypt(shared, sealed)
                .ok_or("it is damaged, or its sender uses a different gossip key")?,
            ([PLAIN, ..], Some(_)) => return Err("its sender has no gossip key"),
            ([ENCRYPTED, ..], None) => {
                return Err("it is encrypted, and this node has no gossip key");
            }
            _ => return Err("its format is unknown"),
        };
        match postcard::from_bytes(&body) {
            Ok(Packet::Question(..)) if body.len() < QUESTION => Err("it is too short"),
            packet => packet.map_err(|_| "it is malformed"),
        }
    }
}

fn derive(shared: &Prk, salt: &[u8]) -> Option<(LessSafeKey, Nonce)> {
    let key = shared.expand(&[salt], &CHACHA20_POLY1305).ok()?.into();
    Some((LessSafeKey::new(key), Nonce::assume_unique_for_key([0; 12])))
}

fn encrypt(shared: &Prk, mut body: Vec<u8>) -> Option<Vec<u8>> {
    let mut salt = [0; SALT];
    SystemRandom::new().fill(&mut salt).ok()?;
    let (key, nonce) = derive(shared, &salt)?;
    key.seal_in_place_append_tag(nonce, Aad::empty(), &mut body)
        .ok()?;
    Some([&[ENCRYPTED], &salt[..], &body].concat())
}

fn decrypt(shared: &Prk, sealed: &[u8]) -> Option<Vec<u8>> {
    let (salt, body) = sealed.split_at_checked(SALT)?;
    let (key, nonce) = derive(shared, salt)?;
    let mut body = body.to_vec();
    let opened = key.open_in_place(nonce, Aad::empty(), &mut body).ok()?;
    Some(opened.to_vec())
}

/// A random number for a seed, a ticket or a question.
pub(crate) fn random() -> u64 {
    RandomState::new().hash_one(0)
}

/// Reads a file of at most 1 MiB.
pub(crate) fn read_small_file(path: &Path) -> Result<Vec<u8>, Error> {
    let mut bytes = Vec::new();
    match File::open(path).and_then(|file| file.take(MAX_FILE + 1).read_to_end(&mut bytes)) {
        Ok(size) if size as u64 > MAX_FILE => Err(Error::TooLarge(path.to_owned())),
        Ok(_) => Ok(bytes),
        Err(error) => Err(Error::Unreadable(path.to_owned(), error)),
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;
    use crate::swim::MAX_MESSAGE;

    fn wires() -> [Wire; 3] {
        [
            Wire(None),
            Wire::with_key(&[1; 32]),
            Wire::with_key(&[2; 32]),
        ]
    }

    fn encode(wire: &Wire, packet: &Packet) -> Vec<u8> {
        wire.encode(packet).expect("there are random numbers")
    }

    fn swim(message: Vec<u8>) -> Packet {
        Packet::Swim {
            cluster: u64::MAX,
            message,
        }
    }

    #[test]
    fn packets_fit_into_a_datagram_and_no_answer_is_larger_than_its_question() {
        let report = Answer::Report {
            checksum: u32::MAX,
            part: vec![0; PART],
        };
        for wire in wires() {
            let size = |packet| encode(&wire, &packet).len();
            let question = size(Packet::Question(0, Question::Cluster));
            assert!(size(Packet::Answer(u64::MAX, report.clone())) <= question);
            assert!(question.max(size(swim(vec![0; MAX_MESSAGE.get()]))) <= MAX_DATAGRAM);
        }
        assert_eq!(Wire(None).decode(&[PLAIN, 1, 0, 0]), Err("it is too short"));
    }

    #[test]
    fn encryption_hides_the_contents_and_repetitions() {
        let (wire, packet) = (Wire::with_key(&[1; 32]), swim(b"a secret".to_vec()));
        let datagram = encode(&wire, &packet);
        assert!(!datagram.windows(8).any(|part| part == b"a secret"));
        assert_ne!(datagram[1 + SALT..], encode(&wire, &packet)[1 + SALT..]);
    }

    #[test]
    fn a_key_that_is_text_may_be_saved_differently_on_each_node() {
        let key = "c2VjcmV0c2VjcmV0c2VjcmV0c2VjcmV0c2VjcmV0c2U=";
        let windows = format!("\u{feff}{key}\r\n");
        let files = [
            key.into(),
            format!("{key}\n").into_bytes(),
            format!("\n {key} \n\n").into_bytes(),
            format!("# ours\n{key}\n").into_bytes(),
            format!("{key}\r\n  # Zürich\r\n").into_bytes(),
            windows.encode_utf16().flat_map(u16::to_le_bytes).collect(),
            windows.into_bytes(),
        ];
        for file in &files {
            let sent = encode(&Wire::with_key(file), &swim(Vec::new()));
            assert!(is_encrypted_with(format!("{key}\n").as_bytes(), &sent));
            let reads = |file: &[u8]| Wire::with_key(file).decode(&sent).is_ok();
            assert!(files.iter().all(|other| reads(other)));
            assert!(!reads(key.to_uppercase().as_bytes()));
        }
    }

    fn is_encrypted_with(secret: &[u8], datagram: &[u8]) -> bool {
        let shared = Salt::new(HKDF_SHA256, b"gossip 1").extract(secret);
        decrypt(&shared, &datagram[1..]).is_some()
    }

    #[test]
    fn any_other_key_is_the_exact_contents_of_its_file() {
        let key = "c2VjcmV0c2VjcmV0c2VjcmV0c2VjcmV0c2VjcmV0c2U=\n";
        for (file, resembles_text) in [
            ([&b"\xff\xfe "[..], &[0x93; 28], b"\n"].concat(), false),
            (format!("Zürich {key}").into_bytes(), true),
            (
                key.encode_utf16().flat_map(u16::to_le_bytes).collect(),
                true,
            ),
        ] {
            let sent = encode(&Wire::with_key(&file), &swim(Vec::new()));
            assert!(is_encrypted_with(&file, &sent));
            assert_eq!(key::resembles_text(&file), resembles_text);
        }
    }

    #[test]
    fn a_key_that_begins_like_a_comment_still_counts() {
        for note in ["", "# ours\n", "This is the gossip key of our cluster.\n"] {
            let wire = |key: &str| Wire::with_key(format!("#{key:x<40}\n{note}").as_bytes());
            let datagram = encode(&wire("a"), &swim(Vec::new()));
            assert!(wire("a").decode(&datagram).is_ok());
            assert!(wire("b").decode(&datagram).is_err());
        }
    }

    proptest! {
        #[test]
        fn only_the_same_key_reads_a_packet(message: Vec<u8>, from in 0..3_usize, to in 0..3_usize) {
            let packet = swim(message);
            let read = wires()[to].decode(&encode(&wires()[from], &packet));
            prop_assert_eq!(read.ok(), (from == to).then_some(packet));
        }

        #[test]
        fn a_changed_packet_is_refused(message: Vec<u8>, at: prop::sample::Index, bit in 0..8) {
            let wire = Wire::with_key(&[1; 32]);
            let mut datagram = encode(&wire, &swim(message));
            *at.get_mut(&mut datagram) ^= 1_u8 << bit;
            prop_assert!(wire.decode(&datagram).is_err());
        }

        #[test]
        fn no_datagram_causes_a_panic(format in 0..3_u8, kind in 0..4_u8, rest: Vec<u8>) {
            for wire in wires() {
                let _ = wire.decode(&[&[format, kind], &rest[..]].concat());
            }
        }
    }
}
