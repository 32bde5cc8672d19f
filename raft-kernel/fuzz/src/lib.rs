//! The fuzz targets.
//!
//! The attacks are in `raft-kernel/tests/hostile`, so the fuzzer and the engine's own tests try the
//! same inputs and check the same properties.

#[path = "../../tests/hostile/mod.rs"]
#[allow(dead_code)] // Parts of this module are used only by the engine's tests.
mod hostile;

use hostile::attack::Attack;
use hostile::caller::store_and_apply;
use hostile::choices::Choices;
use hostile::values::View;
use raft_kernel::{
    ConfState, Config, HardState, MemoryStorage, Message, MessageBody, RawNode, Role, Snapshot,
    StorageWrites, VoteOutcome,
};

/// The maximum size of a message, encoded and decoded.
const MESSAGE_LIMIT: usize = 1 << 16;

/// Runs the attack that the bytes describe.
///
/// # Panics
/// Panics if the engine violates a property.
pub fn attack(tape: &[u8]) {
    Attack::new(Choices::taped(tape), "the fuzzer's bytes".to_owned()).run();
}

/// Decodes a sequence of messages and passes each one to a node. The first byte determines the role
/// of the node.
///
/// # Panics
/// Panics if the engine violates a property.
pub fn decode_and_step(data: &[u8]) {
    let Some((role, mut bytes)) = data.split_first() else {
        return;
    };
    let mut node = node_in(*role);
    while let Some((message, used)) = decode(bytes) {
        bytes = bytes.get(used.max(1)..).unwrap_or_default();
        step(&mut node, message);
    }
}

/// Decodes the message at the start of `bytes`. Returns it with its length, or `None` if the bytes
/// are invalid.
///
/// # Panics
/// Panics if re-encoding the message takes more bytes than the original.
pub fn decode(bytes: &[u8]) -> Option<(Message, usize)> {
    let settings = bincode::config::standard().with_limit::<MESSAGE_LIMIT>();
    let (message, used) = bincode::serde::decode_from_slice(bytes, settings).ok()?;
    let again = encode(&message).len();
    assert!(
        again <= used,
        "a message of {used} bytes is decoded to one of {again} bytes"
    );
    Some((message, used))
}

/// Encodes a message.
///
/// # Panics
/// Never panics, because every message can be encoded.
pub fn encode(message: &Message) -> Vec<u8> {
    let settings = bincode::config::standard();
    bincode::serde::encode_to_vec(message, settings).expect("every message can be encoded")
}

/// Returns an input for [`decode_and_step`]: a random byte, and `count` encoded messages with up to
/// three errors each.
pub fn spoiled_encodings(seed: u64, count: usize) -> Vec<u8> {
    let mut choices = Choices::seeded(seed);
    let view = View {
        id: 1,
        term: 2,
        committed: 5,
        last: 7,
        extremes: 5,
    };
    let mut bytes = vec![u8::try_from(choices.below(256)).unwrap_or(0)];
    for _ in 0..count {
        let message = hostile::messages::arbitrary(&mut choices, &view);
        let mut encoded = encode(&message);
        for _ in 0..choices.below(4) {
            let place = choices.place(encoded.len());
            match choices.below(4) {
                0 => encoded.truncate(place + 1),
                1 => encoded[place] ^= 1 << choices.below(8),
                // The length prefixes for two-, four- and eight-byte integers, and a reserved
                // prefix.
                2 => encoded[place] = choices.pick(&[251, 252, 253, 255]),
                _ => encoded[place] = u8::try_from(choices.below(256)).unwrap_or(0),
            }
        }
        bytes.extend(encoded);
    }
    bytes
}

/// Creates node 1 of three, which starts from a snapshot of five committed entries. `role`
/// determines the node's role and some of its settings.
fn node_in(role: u8) -> RawNode<MemoryStorage> {
    let storage = MemoryStorage::from_snapshot(Snapshot {
        index: 5,
        term: 1,
        conf_state: ConfState::of_voters(1..=3),
        ..Snapshot::default()
    });
    storage.set_hard_state(HardState {
        term: 1,
        vote: None,
        commit: 5,
    });
    let mut config = Config::new(1);
    config.forward_proposals = true;
    config.pre_vote = role & 4 != 0;
    config.check_quorum = role & 8 != 0;
    if role & 16 != 0 {
        config.storage_writes = StorageWrites::Asynchronous;
    }
    let mut node = RawNode::new(&config, storage).expect("valid storage");
    let wanted = match role & 3 {
        0 => return node,
        1 => Role::Candidate,
        _ => Role::Leader,
    };
    node.campaign().expect("a campaign");
    serve(&mut node);
    for granted_by in [2, 3] {
        if node.role() == wanted || node.role() == Role::Leader {
            break;
        }
        let term = node.status().hard_state.term;
        let pre_vote = node.role() == Role::PreCandidate;
        let (term, body) = if pre_vote {
            (
                term + 1,
                MessageBody::RequestPreVoteResponse(VoteOutcome::Granted),
            )
        } else {
            (term, MessageBody::RequestVoteResponse(VoteOutcome::Granted))
        };
        let message = Message {
            from: granted_by,
            to: 1,
            term,
            body,
        };
        step(&mut node, message);
    }
    node
}

fn step(node: &mut RawNode<MemoryStorage>, message: Message) {
    if let Err(error) = node.step(message) {
        assert!(!error.is_fatal(), "a message stopped the node: {error}");
    }
    serve(node);
}

/// Processes `Ready`s until there are none left.
fn serve(node: &mut RawNode<MemoryStorage>) {
    for _ in 0..100_000 {
        if !node.has_ready() {
            return;
        }
        let ready = node.ready().expect("a Ready");
        store_and_apply(node, &ready);
        node.appended(ready.append.done())
            .expect("the node requested this write");
        node.applied(ready.apply.done())
            .expect("the node handed out these entries");
    }
    panic!("the node still has work after 100 000 `Ready`s");
}
