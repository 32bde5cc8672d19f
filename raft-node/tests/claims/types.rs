//! Which types can be stored, and what happens to the others.

use std::collections::{HashMap, HashSet};
use std::net::IpAddr;
use std::time::Duration;

use raft_node::once::{Key, KeyError, Keyed, Once};
use raft_node::testing::{NodeFailed, SteppedCluster};
use raft_node::{
    Error, Image, Machine, Node, Reason, StartError, StartErrorKind, StateMachine, StopKind,
};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use crate::nodes::{Site, until};

#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(try_from = "String")]
pub(crate) struct Email(String);

impl TryFrom<String> for Email {
    type Error = &'static str;

    fn try_from(text: String) -> Result<Self, Self::Error> {
        text.contains('@').then_some(Email(text)).ok_or("no @")
    }
}

/// Keeps the last command, and returns it.
#[derive(Serialize, Deserialize)]
struct Last<T, const VERSION: u32>(Option<T>);

impl<T, const VERSION: u32> Default for Last<T, VERSION> {
    fn default() -> Self {
        Last(None)
    }
}

impl<T: Clone + Serialize + DeserializeOwned + Send + 'static, const VERSION: u32> StateMachine
    for Last<T, VERSION>
{
    type Command = T;
    type Output = T;
    const VERSION: u32 = VERSION;

    fn apply(&mut self, command: T) -> T {
        self.0.insert(command).clone()
    }
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
enum Ordinary {
    Json(Value),
    Tagged(Tagged),
    Adjacent(Adjacent),
    Flat {
        id: u8,
        #[serde(flatten)]
        rest: HashMap<String, Adjacent>,
    },
    Sparse(Sparse),
    Blob(Vec<u8>),
    Ambiguous(Vec<Ambiguous>),
}

/// Each second variant is read as the one before it.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(untagged)]
enum Ambiguous {
    Text(String),
    Email(Email),
    Small(u8),
    Large(u64),
    List(Vec<u8>),
    Set(HashSet<u8>),
    Full { id: u8, note: Option<u8> },
    Short { id: u8 },
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(tag = "kind")]
enum Tagged {
    Host {
        address: IpAddr,
        owners: HashSet<Email>,
    },
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(tag = "kind", content = "with")]
enum Adjacent {
    Idle,
    Busy { load: f32 },
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(tag = "kind")]
struct Sparse {
    #[serde(skip_serializing_if = "Option::is_none")]
    note: Option<u8>,
    count: u8,
}

fn stores_ordinary_types<const VERSION: u32>() -> Result<(), NodeFailed> {
    let values = json!([
        {"Json": {"a": [1, -2, 0.5, null, {}]}},
        {"Tagged": {"kind": "Host", "address": "::1", "owners": ["a@", "b@", "c@", "d@"]}},
        {"Adjacent": {"kind": "Busy", "with": {"load": 0.1}}},
        {"Flat": {"id": 1, "x": {"kind": "Idle"}, "y": {"kind": "Busy", "with": {"load": 1}}}},
        {"Ambiguous": ["a@b", 1, 300, [2, 1], {"id": 1}]},
        {"Sparse": {"count": 1}},
    ]);
    let mut cluster = SteppedCluster::<Once<Last<Ordinary, VERSION>>>::new(3)?;
    for (key, value) in (0..).zip(Vec::<Ordinary>::deserialize(values).unwrap()) {
        let other = Ordinary::Json(Value::Null);
        for (command, output) in [
            (&value, Ok(value.clone())),
            (&value, Ok(value.clone())),
            (&other, Err(KeyError::Reused)),
        ] {
            let request = cluster.propose(2, &Keyed::new(command.clone(), Key::new([key]).ok()))?;
            cluster.run(5)?;
            assert_eq!(cluster.answer(request), Some(&Ok(output)));
            assert_eq!(cluster.snapshot(2)?.machine().0.as_ref(), Some(&value));
            cluster.kill(2)?;
            cluster.restart(2)?;
        }
    }
    assert_eq!(cluster.cluster_version(1)?, VERSION);
    Ok(())
}

#[test]
fn ordinary_types_work_as_commands_outputs_and_state_in_both_versions() -> Result<(), NodeFailed> {
    stores_ordinary_types::<1>()?;
    stores_ordinary_types::<2>()
}

/// Is written in the order of a set, which differs each time.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(into = "String", from = "String")]
struct Letters(HashSet<char>);

impl From<Letters> for String {
    fn from(letters: Letters) -> Self {
        letters.0.into_iter().collect()
    }
}

impl From<String> for Letters {
    fn from(text: String) -> Self {
        Letters(text.chars().collect())
    }
}

/// Counts commands. `BUILD` stands for the checksum of the executable.
#[derive(Default, Serialize, Deserialize)]
struct Build<const BUILD: u8>(u8);

#[derive(Serialize, Deserialize)]
enum Order {
    Ordinary(Ordinary),
    Register(Email, Sparse),
    Letters(Letters),
}

impl<const BUILD: u8> StateMachine for Build<BUILD> {
    type Command = Order;
    type Output = ();
    const VERSION: u32 = 2;

    fn apply(&mut self, _: Order) {
        self.0 += 1;
    }
}

#[test]
fn a_deployment_that_changes_no_type_refuses_and_delays_no_command() -> Result<(), NodeFailed> {
    let values = json!([
        {"Ordinary": {"Json": {"name": "first", "list": [1, {}]}}},
        {"Ordinary": {"Tagged": {"kind": "Host", "address": "::1", "owners": ["a@", "b@", "c@"]}}},
        {"Ordinary": {"Flat": {"id": 1, "x": {"kind": "Busy", "with": {"load": 1}}}}},
        {"Ordinary": {"Sparse": {"count": 1}}},
        {"Register": ["a@b", {"count": 1}]},
        {"Letters": "abcdefgh"},
    ]);
    let orders = Vec::<Order>::deserialize(values).unwrap();
    for is_down in [false, true] {
        let mut cluster = SteppedCluster::<Build<1>, Build<2>>::new(3)?;
        for node in [1, 2] {
            cluster.upgrade(node)?;
            cluster.run(50)?;
        }
        if is_down {
            cluster.kill(3)?;
            cluster.run(50)?;
        }
        for (at, order) in orders.iter().enumerate() {
            let request = cluster.propose_new(1, order)?;
            // Only the first command has to find out that the member is down.
            cluster.run(if at == 0 { 5 } else { 1 })?;
            assert_eq!(cluster.new_answer(request), Some(&Ok(())), "order {at}");
        }
    }
    Ok(())
}

#[test]
fn a_command_that_fits_version_1_or_is_accepted_also_fits_a_snapshot() -> Result<(), NodeFailed> {
    let mut cluster = SteppedCluster::<Once<Last<Ordinary, 2>>>::new(1)?;
    let nested = |depth| Ordinary::Json((0..depth).fold(Value::Null, |inner, _| json!([inner])));
    // By name, each of these bytes takes three.
    for (command, fits) in [
        (nested(125), true),
        (nested(126), false),
        (Ordinary::Blob(vec![255; 700_000]), true),
    ] {
        let request = cluster.propose(1, &Keyed::new(command, None))?;
        cluster.settle()?;
        assert_eq!(cluster.answer(request).map(Result::is_ok), Some(fits));
        cluster.take_snapshot(1)?;
    }
    Ok(())
}

#[test]
fn a_command_that_would_come_back_as_another_variant_is_refused() -> Result<(), NodeFailed> {
    let mut cluster = SteppedCluster::<Once<Last<Ordinary, 2>>>::new(1)?;
    for value in [
        Ambiguous::Email(Email("a@b".to_owned())),
        Ambiguous::Large(1),
        Ambiguous::Set([1].into()),
        Ambiguous::Short { id: 1 },
    ] {
        let request = cluster.propose(1, &Keyed::new(Ordinary::Ambiguous(vec![value]), None))?;
        cluster.settle()?;
        let answer = format!("{:?}", cluster.answer(request));
        assert!(
            answer.contains("NotDone") && answer.contains("`untagged`"),
            "{answer}"
        );
    }
    Ok(())
}

/// Serde counts `Local` when it writes a position, but not when it reads one.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
enum Operation {
    #[serde(skip)]
    #[expect(dead_code, reason = "it only shifts the others")]
    Local,
    Keep,
    Delete,
}

/// By position, it reads its fields in the wrong order.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(from = "Reversed")]
struct Transfer {
    from: u8,
    to: u8,
}

#[derive(Deserialize)]
struct Reversed {
    to: u8,
    from: u8,
}

impl From<Reversed> for Transfer {
    fn from(Reversed { to, from }: Reversed) -> Self {
        Transfer { from, to }
    }
}

#[test]
fn version_1_stores_by_name_what_would_come_back_as_another_value() -> Result<(), NodeFailed> {
    let mut cluster = SteppedCluster::<Once<Last<(Operation, Transfer), 1>>>::new(3)?;
    let mut send = |key: u8, operation, to| {
        let value = (operation, Transfer { from: 1, to });
        // The second answer is the remembered output.
        for _ in 0..2 {
            let request = cluster.propose(2, &Keyed::new(value.clone(), Key::new([key]).ok()))?;
            cluster.run(5)?;
            assert_eq!(cluster.answer(request), Some(&Ok(Ok(value.clone()))));
            assert_eq!(cluster.snapshot(3)?.machine().0.as_ref(), Some(&value));
        }
        Ok(())
    };
    send(1, Operation::Keep, 1)?;
    send(2, Operation::Keep, 2)?;
    send(3, Operation::Delete, 1)
}

/// Normalizes its address, and cannot be read by name.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all(serialize = "camelCase"))]
struct SignUp {
    #[serde(deserialize_with = "in_lower_case")]
    email_address: String,
    operation: Option<Operation>,
}

fn in_lower_case<'de, D: serde::Deserializer<'de>>(from: D) -> Result<String, D::Error> {
    Ok(String::deserialize(from)?.to_lowercase())
}

#[test]
fn without_names_a_normalized_command_is_still_told_from_a_misread_one() -> Result<(), NodeFailed> {
    let mut cluster = SteppedCluster::<Last<SignUp, 1>>::new(1)?;
    for (operation, is_accepted) in [(None, true), (Some(Operation::Keep), false)] {
        let email_address = "Anna@example.org".to_owned();
        let request = cluster.propose(
            1,
            &SignUp {
                email_address,
                operation,
            },
        )?;
        cluster.run(5)?;
        assert_eq!(
            cluster.answer(request).map(Result::is_ok),
            Some(is_accepted)
        );
    }
    Ok(())
}

/// A machine for which the crate has no second encoding.
struct Bare;

impl Machine for Bare {
    type Command = (Option<Operation>, Transfer, HashSet<u8>);
    type Output = ();

    fn new() -> Self {
        Bare
    }

    fn apply(&mut self, _: Self::Command) {}

    fn image(&self) -> std::io::Result<Image> {
        Ok(Box::new(|_| Ok(())))
    }

    fn restore(_: &mut dyn std::io::Read) -> std::io::Result<Self> {
        Ok(Bare)
    }
}

#[test]
fn a_command_that_can_only_be_misread_is_refused_before_the_log() -> Result<(), NodeFailed> {
    let mut cluster = SteppedCluster::<Bare>::new(1)?;
    let refused = Err(Error::NotDone(Reason::Unreadable));
    for (operation, to, answer) in [
        (None, 1, &Ok(())),
        (Some(Operation::Keep), 1, &refused),
        (None, 2, &refused),
    ] {
        let command = (operation, Transfer { from: 1, to }, (0..20).collect());
        let request = cluster.propose(1, &command)?;
        cluster.settle()?;
        assert_eq!(cluster.answer(request), Some(answer));
    }
    Ok(())
}

/// Bypasses the validation of its own field.
#[derive(Default, Serialize, Deserialize)]
pub(crate) struct Owner(Option<Email>);

impl StateMachine for Owner {
    type Command = String;
    type Output = ();
    const VERSION: u32 = 3;

    fn apply(&mut self, text: String) {
        self.0 = Some(Email(text));
    }
}

#[tokio::test]
async fn an_unstorable_state_reaches_new_members_through_the_log_or_stops_the_node() {
    let site = Site::new();
    let node = |name| {
        site.node_with::<Owner>(name)
            .patience(Duration::from_secs(120))
    };
    let held = |name| node(name).max_cluster_version(2).snapshots(1, u64::MAX, 0);
    let one = held("one").start().await.unwrap();
    one.propose("a@b".to_owned()).await.unwrap();
    // A member can join only once there is a snapshot of version 2.
    let two = held("two").join(one.address()).start().await.unwrap();
    two.joined().await.unwrap();
    one.propose("nobody".to_owned()).await.unwrap();
    until(&one, |_| {
        one.failures()
            .counts()
            .any(|(name, count)| name == "snapshot_write" && count > 2)
    })
    .await;
    let three = held("three").join(one.address()).start().await.unwrap();
    three.joined().await.unwrap();
    assert_eq!(
        three.read(|it| it.0.clone()).await,
        Ok(Some(Email("nobody".to_owned())))
    );

    let alone = node("alone").max_cluster_version(2).start().await.unwrap();
    alone.propose("nobody".to_owned()).await.unwrap();
    alone.stop().await;
    let stopped = async {
        match node("alone").start().await {
            Ok(alone) => alone.stopped().await.to_string(),
            Err(error) => error.to_string(),
        }
    };
    let why = tokio::time::timeout(Duration::from_secs(60), stopped)
        .await
        .unwrap();
    assert!(
        why.contains("cannot be sent") && why.contains("Owner"),
        "{why}"
    );
}

/// By name, it writes another field than it reads.
#[derive(Clone, Default, Serialize, Deserialize)]
#[serde(rename_all(serialize = "camelCase"))]
struct Room<const VERSION: u32> {
    room_id: u8,
}

impl<const VERSION: u32> StateMachine for Room<VERSION> {
    type Command = u8;
    type Output = ();
    const VERSION: u32 = VERSION;

    fn apply(&mut self, id: u8) {
        self.room_id = id;
    }
}

#[test]
fn a_state_that_cannot_be_stored_by_name_never_gets_to_version_2() -> Result<(), NodeFailed> {
    let why = SteppedCluster::<Room<2>>::new(1).err().unwrap().why;
    assert!(why.contains("Room") && why.contains("`roomId`"), "{why}");

    let mut cluster = SteppedCluster::<Room<1>, Room<2>>::new(1)?;
    cluster.propose(1, &1)?;
    cluster.settle()?;
    cluster.upgrade(1)?;
    cluster.propose_new(1, &2)?;
    cluster.run(50)?;
    cluster.roll_back(1)?;
    cluster.run(50)?;
    assert_eq!(cluster.machine(1)?.room_id, 2);
    Ok(())
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
enum Role {
    Guest,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
enum MoreRoles {
    Admin,
    Guest,
    Owner,
}

async fn start<M: Machine>(site: &Site) -> Result<Node<M>, StartError> {
    site.node_with("one")
        .patience(Duration::from_secs(120))
        .start()
        .await
}

#[test]
fn version_1_notices_a_change_behind_a_validated_type() -> Result<(), NodeFailed> {
    let files = tempfile::tempdir().unwrap();
    let mut cluster =
        SteppedCluster::<Last<(Email, Role), 1>, Last<(Email, MoreRoles), 1>>::with_files(
            1,
            files.path(),
        )?;
    cluster.propose(1, &(Email("a@b".to_owned()), Role::Guest))?;
    cluster.settle()?;
    let why = cluster.upgrade(1).unwrap_err().why;
    assert!(why.contains("misread") && !why.contains("delete"), "{why}");
    cluster.roll_back(1)
}

#[tokio::test]
async fn a_program_without_a_variant_blocks_nothing_and_can_follow_a_clean_stop() {
    let site = Site::new();
    let one = start::<Last<MoreRoles, 3>>(&site).await.unwrap();
    one.propose(MoreRoles::Admin).await.unwrap();
    assert_eq!(one.cluster_version(), 3);
    match site
        .node_with::<Last<Role, 3>>("two")
        .join(one.address())
        .start()
        .await
    {
        Ok(two) => assert_eq!(two.stopped().await.kind(), StopKind::Incompatible),
        Err(error) => assert_eq!(error.kind(), StartErrorKind::Incompatible),
    }
    one.propose(MoreRoles::Owner).await.unwrap();
    one.propose(MoreRoles::Guest).await.unwrap();
    one.stop().await;

    let one = start::<Last<Role, 3>>(&site).await.unwrap();
    assert_eq!(one.read(|last| last.0.clone()).await, Ok(Some(Role::Guest)));
}
