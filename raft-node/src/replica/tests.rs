use raft_kernel::{Change, ConfChange};
use serde::{Deserialize, Serialize};

use super::*;
use crate::codec;

#[derive(Default, Serialize, Deserialize)]
struct Counter(i64);

impl crate::StateMachine for Counter {
    type Command = i64;
    type Output = i64;

    fn apply(&mut self, add: i64) -> i64 {
        self.0 += add;
        self.0
    }
}

fn entry(index: u64, payload: Payload) -> Entry {
    Entry {
        term: 1,
        index,
        payload,
    }
}

fn add(session: u64, sequence: u64, number: i64) -> Payload {
    let mut command = Vec::new();
    codec::encode_into(&number, &mut command).expect("the command is small");
    let envelope = Envelope::Command {
        session,
        sequence,
        answered_before: 0,
        encoding: Encoding::ByPosition,
        command: command.into(),
    };
    Payload::Command(envelope.encode())
}

#[test]
fn a_repeated_command_has_one_effect_even_after_a_snapshot() {
    let mut replica = Replica::<Counter>::new();
    let open = Envelope::Open { nonce: 8 }.encode();
    let opened = replica.apply(&entry(1, Payload::Command(open)), None);
    let session = Effect::Opened {
        nonce: 8,
        session: 1,
    };
    assert_eq!(opened, session);
    let applied = |output| Effect::Applied {
        session: 1,
        sequence: 0,
        output,
    };
    assert_eq!(replica.apply(&entry(2, add(1, 0, 5)), None), applied(5));
    assert_eq!(replica.apply(&entry(3, add(1, 0, 5)), None), applied(5));

    let mut bytes = Vec::new();
    replica
        .image()
        .and_then(|image| image(&mut bytes))
        .expect("memory does not fail");
    let (last, conf_state) = (replica.applied(), replica.conf_state().clone());
    let restored = Replica::<Counter>::restore(last, conf_state, &mut &bytes[..]);
    let mut restored = restored.expect("the image is valid");
    assert_eq!(restored.apply(&entry(4, add(1, 0, 5)), None), applied(5));
    assert_eq!(restored.machine().0, 5);
}

#[test]
fn undecodable_commands_are_detected_and_change_nothing() {
    let mut replica = Replica::<Counter>::new();
    let open = Envelope::Open { nonce: 8 }.encode();
    replica.apply(&entry(1, Payload::Command(open)), None);
    let unreadable = Envelope::Command {
        session: 1,
        sequence: 0,
        answered_before: 0,
        encoding: Encoding::ByPosition,
        command: vec![1, 2, 3].into(),
    };
    for (index, bytes) in (2..).zip([unreadable.encode(), vec![9, 9].into()]) {
        let effect = replica.apply(&entry(index, Payload::Command(bytes)), None);
        assert!(matches!(effect, Effect::Unsupported(_)), "{effect:?}");
    }
    assert_eq!(replica.machine().0, 0);
}

#[test]
fn if_two_nodes_request_the_same_id_the_first_one_keeps_it() {
    let mut replica = Replica::<Counter>::new();
    let member = |incarnation| Member {
        address: "a:1".to_owned(),
        incarnation,
    };
    for (index, incarnation) in (1..).zip([7, 8]) {
        let added = ConfChange::single(Change::AddLearner(3));
        let added = added.with_context(member(incarnation).context());
        replica.apply(&entry(index, added.into()), Some(ConfState::of_voters([3])));
    }
    assert_eq!(replica.members()[&3], member(7));
    let removed = ConfChange::single(Change::Remove(3));
    replica.apply(&entry(3, removed.into()), Some(ConfState::default()));
    assert_eq!(replica.highest_id(), 3, "a removed id is not reused");
}

#[test]
fn a_reserved_id_is_claimed_once_and_held_until_its_promotion_even_across_snapshots() {
    let learner = ConfState {
        learners: vec![2],
        ..ConfState::of_voters([1])
    };
    let mut replica = Replica::<Counter>::new();
    let mut apply = |change, context: Vec<u8>, conf_state: &ConfState| {
        let change = ConfChange::single(change).with_context(context);
        replica.apply(&entry(1, change.into()), Some(conf_state.clone()));
        let mut bytes = Vec::new();
        let written = replica.image().and_then(|image| image(&mut bytes));
        written.expect("memory does not fail");
        let restored = Replica::restore(replica.applied(), conf_state.clone(), &mut &bytes[..]);
        replica = restored.expect("the image is valid");
        assert_eq!(replica.highest_id(), 2);
        let Admissions { reserved, held } = replica.admissions().clone();
        let claimed = replica.members().get(&2).map(|member| member.incarnation);
        (reserved.get(&2).cloned(), held.contains(&2), claimed)
    };
    let reserved = |address: &str, is_held| {
        let address = address.to_owned();
        Admission::Reserved { address, is_held }.context()
    };
    let node = |incarnation| {
        let address = "b:1".to_owned();
        Member {
            address,
            incarnation,
        }
        .context()
    };
    let added = apply(Change::AddLearner(2), reserved("a:1", true), &learner);
    assert_eq!(added, (Some("a:1".to_owned()), true, None));
    let moved = apply(Change::Update(2), reserved("b:1", false), &learner);
    assert_eq!(moved, (Some("b:1".to_owned()), true, None));
    for context in [node(7), node(8), reserved("c:1", false)] {
        let claimed = apply(Change::Update(2), context, &learner);
        assert_eq!(claimed, (None, true, Some(7)));
    }
    let promoted = apply(Change::AddVoter(2), node(7), &ConfState::of_voters([1, 2]));
    assert_eq!(promoted, (None, false, Some(7)));
}

#[test]
fn an_address_is_plain_text() {
    let is_one = |address: &str| {
        let member = Member {
            address: address.to_owned(),
            incarnation: 1,
        };
        member.has_address()
    };
    assert!(is_one("127.0.0.1:1") && is_one("[::1]:65535") && is_one("a.example:0"));
    let long = format!("{}:1", "a".repeat(1000));
    for other in [
        "",
        "a",
        ":1",
        "a:",
        "a:+1",
        "a:65536",
        "a\n2=b:1",
        "a b:1",
        "\u{1b}[2J:1",
        &long,
    ] {
        assert!(!is_one(other), "{other:?}");
    }
}

#[test]
fn members_are_added_with_their_addresses_and_removed() {
    let mut replica = Replica::<Counter>::new();
    let member = Member {
        address: "a:1".to_owned(),
        incarnation: 3,
    };
    let added = ConfChange::single(Change::AddVoter(1)).with_context(member.context());
    let conf_state = Some(ConfState::of_voters([1]));
    replica.apply(&entry(1, added.clone().into()), conf_state);
    assert_eq!(replica.members(), &BTreeMap::from([(1, member)]));
    // An invalid change has no effect.
    replica.apply(&entry(2, added.into()), None);
    assert_eq!(replica.members().len(), 1);
    let removed = ConfChange::single(Change::Remove(1));
    replica.apply(&entry(3, removed.into()), Some(ConfState::default()));
    assert!(replica.members().is_empty());
}
