//! Upgrades and rolls back between generated pairs of types.
//!
//! Rust cannot make types at run time. So a type is a list of layers, each of which is a derived
//! type around the rest of the list. The oracle compares values as JSON.
//!
//! Each acknowledged command is also retried through the other program.

use std::cell::RefCell;
use std::collections::{BTreeSet, HashMap};
use std::net::IpAddr;

use proptest::prelude::*;
use proptest::sample::{select, subsequence};
use proptest::test_runner::{RngSeed, TestRunner};
use raft_node::once::{Key, Keyed, Once};
use raft_node::testing::{NodeFailed, SteppedCluster};
use raft_node::{Error, Reason, StateMachine};
use serde::{Deserialize, Deserializer, Serialize, Serializer};
use serde_json::{Value, json};

use crate::types::Email;

thread_local! {
    /// The old and the new type, with the outermost layer last.
    static TYPES: RefCell<[Vec<Layer>; 2]> = RefCell::default();
    /// The layers that the value being deserialized has yet to enter.
    static REST: RefCell<Vec<Layer>> = RefCell::default();
}

/// The default of each added field.
const DEFAULT: u8 = 33;

fn default() -> u8 {
    DEFAULT
}

#[derive(Serialize, Deserialize)]
struct Plain {
    inner: Any,
}

#[derive(Serialize, Deserialize)]
struct Optional {
    #[serde(default = "default")]
    extra: u8,
    inner: Any,
}

#[derive(Serialize, Deserialize)]
struct Required {
    inner: Any,
    extra: u8,
}

#[derive(Serialize, Deserialize)]
struct Pair(Email, Any);

#[derive(Serialize, Deserialize)]
struct Triple(Email, Any, #[serde(default = "default")] u8);

#[derive(Serialize, Deserialize)]
enum One {
    A(Any),
}

#[derive(Serialize, Deserialize)]
enum Two {
    B(Any),
    A(Any),
}

#[derive(Serialize, Deserialize)]
#[serde(tag = "kind")]
enum TaggedOne {
    A {
        inner: Any,
    },
    #[serde(other)]
    Other,
}

#[derive(Serialize, Deserialize)]
#[serde(tag = "kind")]
enum TaggedTwo {
    A(Optional),
    B(Optional),
}

#[derive(Serialize, Deserialize)]
#[serde(untagged)]
enum Untagged<T> {
    Flag(bool),
    Fields(T),
}

#[derive(Serialize, Deserialize)]
struct Flat<T> {
    #[serde(flatten)]
    fields: T,
}

/// Collects unknown fields.
#[derive(Serialize, Deserialize)]
struct Open<T> {
    #[serde(flatten)]
    fields: T,
    #[serde(flatten, serialize_with = "only_other")]
    rest: HashMap<String, Value>,
}

/// JSON would not show that a field has ended up in the map.
fn only_other<S: Serializer>(rest: &HashMap<String, Value>, to: S) -> Result<S::Ok, S::Error> {
    let is_oracle = std::any::type_name::<S>().contains("serde_json");
    assert!(!is_oracle || rest.keys().eq(["other"]), "{rest:?}");
    rest.serialize(to)
}

#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
struct Closed {
    inner: Any,
}

/// Shows its type to the schema, which otherwise sees only `Any`.
#[derive(Serialize, Deserialize)]
struct Visible<T>(T);

/// Each line has a layer, its type, and its JSON from the inner value and a choice of two.
macro_rules! layers {
    (|$inner:ident, $pick:ident| $($name:ident($type:ty) = $json:expr;)+) => {
        #[derive(Clone, Copy, Debug, PartialEq)]
        enum Layer { $($name),+ }

        #[derive(Serialize)]
        #[serde(untagged)]
        enum Any { $($name(Box<$type>)),+ }

        impl<'a> Deserialize<'a> for Any {
            fn deserialize<D: Deserializer<'a>>(from: D) -> Result<Self, D::Error> {
                let layer = REST.with_borrow_mut(Vec::pop).unwrap();
                let value = match layer {
                    $(Layer::$name => Box::deserialize(from).map(Any::$name)),+
                };
                REST.with_borrow_mut(|rest| rest.push(layer));
                value
            }
        }

        fn wrap(layer: Layer, $inner: &Value, $pick: usize) -> Value {
            match layer { $(Layer::$name => $json),+ }
        }
    };
}

const EXTRA: [u8; 2] = [DEFAULT, 4];
const VARIANT: [&str; 2] = ["A", "B"];

layers! { |inner, pick|
    Byte(u8) = json!(pick);
    Long(i64) = json!(([7, -300][pick]));
    Single(f32) = json!(0.5);
    Double(f64) = json!(([1.5, 16_777_217.0][pick]));
    Text(Visible<String>) = json!((["a@b", "nobody"][pick]));
    Email(Visible<Email>) = json!("c@d");
    Address(IpAddr) = json!("10.0.0.1");
    Json(Value) = json!({"list": [pick, null, "x"]});
    List(Vec<u8>) = json!(([[1, 2], [2, 1]][pick]));
    Set(BTreeSet<u8>) = json!([1, 2]);
    VisibleList(Visible<Vec<u8>>) = json!([]);
    VisibleSet(Visible<BTreeSet<u8>>) = json!([]);
    Closed(Closed) = json!({"inner": inner});
    OpenPlain(Open<Plain>) = json!({"inner": inner, "other": pick});
    OpenOptional(Open<Optional>) = json!({"inner": inner, "other": 0, "extra": EXTRA[pick]});
    Plain(Plain) = json!({"inner": inner});
    Optional(Optional) = json!({"inner": inner, "extra": EXTRA[pick]});
    Required(Required) = json!({"inner": inner, "extra": EXTRA[pick]});
    Pair(Pair) = json!(["a@b", inner]);
    Triple(Triple) = json!(["a@b", inner, EXTRA[pick]]);
    One(One) = json!({"A": inner});
    Two(Two) = json!({VARIANT[pick]: inner});
    TaggedOne(TaggedOne) = json!({"kind": "A", "inner": inner});
    TaggedTwo(TaggedTwo) = json!({"kind": VARIANT[pick], "inner": inner});
    UntaggedPlain(Untagged<Plain>) = json!({"inner": inner});
    UntaggedOptional(Untagged<Optional>) = json!({"inner": inner, "extra": EXTRA[pick]});
    FlatPlain(Flat<Plain>) = json!({"inner": inner});
    FlatOptional(Flat<Optional>) = json!({"inner": inner, "extra": EXTRA[pick]});
    Map(HashMap<Email, Any>) = json!({"a@b": inner, "c@d": inner});
}

/// A layer changes within its family. The change from the first to the second is a safe one.
const LEAVES: &[&[Layer]] = &[
    &[Layer::Byte, Layer::Long],
    &[Layer::Single, Layer::Double],
    &[Layer::Email, Layer::Text],
    &[Layer::Address],
    &[Layer::Json],
    &[Layer::List, Layer::List, Layer::Set],
];
const WRAPPERS: &[&[Layer]] = &[
    &[Layer::Plain, Layer::Optional, Layer::Required],
    &[Layer::Pair, Layer::Triple],
    &[Layer::One, Layer::Two],
    &[Layer::TaggedOne, Layer::TaggedTwo],
    &[Layer::UntaggedPlain, Layer::UntaggedOptional],
    &[Layer::FlatPlain, Layer::FlatOptional],
    &[Layer::Map],
    &[Layer::OpenPlain, Layer::OpenOptional],
    &[Layer::Plain, Layer::FlatOptional],
    &[Layer::Closed, Layer::Optional],
];

#[derive(Serialize)]
struct Item<const PROGRAM: usize>(Any);

impl<'a, const PROGRAM: usize> Deserialize<'a> for Item<PROGRAM> {
    fn deserialize<D: Deserializer<'a>>(from: D) -> Result<Self, D::Error> {
        REST.set(TYPES.with_borrow(|types| types[PROGRAM].clone()));
        Any::deserialize(from).map(Item)
    }
}

/// A value in which only the layer at `unusual` takes its second choice.
fn item<const PROGRAM: usize>(unusual: usize) -> Item<PROGRAM> {
    let layers = TYPES.with_borrow(|types| types[PROGRAM].clone());
    let json = layers
        .iter()
        .enumerate()
        .fold(Value::Null, |inner, (at, layer)| {
            wrap(*layer, &inner, usize::from(at == unusual))
        });
    serde_json::from_value(json).unwrap()
}

#[derive(Default, Serialize, Deserialize)]
struct Items<const PROGRAM: usize>(Vec<Item<PROGRAM>>);

impl<const PROGRAM: usize> StateMachine for Items<PROGRAM> {
    type Command = Item<PROGRAM>;
    type Output = ();
    const VERSION: u32 = 2;

    fn apply(&mut self, item: Item<PROGRAM>) {
        self.0.push(item);
    }
}

/// A value as JSON, without the fields that have their default.
fn meaning(value: &impl Serialize) -> Value {
    fn prune(value: &mut Value) -> bool {
        match value {
            Value::Array(elements) => elements.retain_mut(prune),
            Value::Object(fields) => fields.retain(|_, it| prune(it)),
            _ => {}
        }
        *value != DEFAULT
    }
    let mut value = json!(value);
    prune(&mut value);
    value
}

struct Run {
    cluster: SteppedCluster<Once<Items<0>>, Once<Items<1>>>,
    acknowledged: Vec<Value>,
}

impl Run {
    fn new() -> Result<Self, NodeFailed> {
        let (cluster, acknowledged) = (SteppedCluster::new(3)?, Vec::new());
        Ok(Run {
            cluster,
            acknowledged,
        })
    }

    fn value(&self, node: u64, unusual: usize) -> Value {
        match self.cluster.machine(node) {
            Ok(_) => meaning(&item::<0>(unusual)),
            Err(_) => meaning(&item::<1>(unusual)),
        }
    }

    /// Returns whether the command was acknowledged. If not, it must have been refused.
    fn send(&mut self, node: u64, unusual: usize) -> Result<bool, NodeFailed> {
        let (cluster, key) = (
            &mut self.cluster,
            Key::new(self.acknowledged.len().to_string()).ok(),
        );
        let request = match cluster.machine(node) {
            Ok(_) => cluster.propose(node, &Keyed::new(item(unusual), key))?,
            Err(_) => cluster.propose_new(node, &Keyed::new(item(unusual), key))?,
        };
        loop {
            cluster.run(1)?;
            match cluster.answer(request).or(cluster.new_answer(request)) {
                None => {}
                Some(Ok(Ok(()))) => return Ok(true),
                Some(Err(Error::NotDone(Reason::Incompatible { .. }))) => return Ok(false),
                Some(other) => panic!("node {node}: {other:?}"),
            }
        }
    }

    /// Sends a command, and retries it on another node if that node's program has the same value.
    fn propose(&mut self, node: u64, unusual: usize) -> Result<bool, NodeFailed> {
        if !self.send(node, unusual)? {
            return Ok(false);
        }
        let (value, other) = (self.value(node, unusual), if node == 1 { 3 } else { 1 });
        let is_running = self.cluster.cluster_version(other).is_ok();
        // A default in only one program may change the command's checksum.
        let is_comparable = TYPES.with_borrow(|it| !it.concat().contains(&Layer::Required));
        if is_running && is_comparable && self.value(other, unusual) == value {
            self.send(other, unusual)?;
        }
        self.acknowledged.push(value);
        Ok(true)
    }

    fn compare(&mut self) -> Result<(), NodeFailed> {
        self.cluster.run(4)?;
        for node in 1..=3 {
            let old = self.cluster.machine(node).map(|it| meaning(it.machine()));
            let state = old.or_else(|_| {
                self.cluster
                    .new_machine(node)
                    .map(|it| meaning(it.machine()))
            })?;
            assert_eq!(state, json!(self.acknowledged), "node {node}");
        }
        Ok(())
    }
}

const USUAL: usize = usize::MAX;

fn hides_its_parts(layer: Layer) -> bool {
    let name = format!("{layer:?}");
    ["Tagged", "Untagged", "Flat", "Open", "Pair", "Triple"]
        .iter()
        .any(|it| name.starts_with(it))
}

fn upgrade_and_roll_back(is_safe: bool, picks: [usize; 8]) -> Result<(), NodeFailed> {
    let mut run = Run::new()?;
    // Earlier data has no Rust types: a set sorts a list, and a flattened map takes a deleted field.
    let is_converted = TYPES.with_borrow(|[old, new]| {
        picks[0] == 0 && new[0] == Layer::Set
            || old.contains(&Layer::OpenOptional) && new.contains(&Layer::OpenPlain)
    });
    if picks[0] < 3 && !is_converted {
        assert!(run.propose(1, picks[0])?);
    }
    for (node, picks) in [3, 2].into_iter().zip(picks[1..].chunks(3)) {
        run.compare()?;
        if let Err(failure) = run.cluster.upgrade(node).and_then(|()| run.cluster.run(4)) {
            // Only the first node may find that it cannot read the earlier data.
            assert!(!is_safe && failure.node == 3 && node == 3, "{failure}");
            run.cluster.roll_back(node)?;
            return run.compare();
        }
        assert!(run.propose(1, picks[0])? || !is_safe);
        assert!(run.propose(node, USUAL)? || !is_safe);
        run.propose(node, picks[1])?;
        run.propose(node, picks[2])?;
    }
    // The schema of a member that is down shows neither validation nor what serde buffers. Nor can
    // it show a list, a set, an `f32` or a required field behind `Any`.
    let is_unseen = |it: &Layer| {
        hides_its_parts(*it)
            || [
                Layer::Email,
                Layer::List,
                Layer::Set,
                Layer::Single,
                Layer::Required,
            ]
            .contains(it)
    };
    let is_unchanged = TYPES.with_borrow(|[old, new]| old == new);
    if is_unchanged || TYPES.with_borrow(|[old, _]| !old.iter().any(is_unseen)) {
        run.cluster.kill(1)?;
        run.cluster.run(30)?;
        assert!(run.propose(2, 0)? || !is_unchanged);
        assert!(run.propose(3, picks[7])? || !is_unchanged);
        run.cluster.restart(1)?;
        run.cluster.run(10)?;
    }
    run.compare()?;
    if picks[7] < 3 {
        run.cluster.take_snapshot(2)?;
    }
    for node in [2, 3] {
        run.cluster.roll_back(node)?;
        run.compare()?;
    }
    assert!(run.propose(3, picks[7])?);
    run.compare()
}

#[test]
fn each_command_is_refused_or_reaches_all_nodes_unchanged() {
    let is_exhaustive = std::env::var("CI_ALL").is_ok_and(|it| it == "1");
    let config = ProptestConfig {
        cases: if is_exhaustive { 1000 } else { 80 },
        rng_seed: RngSeed::Fixed(1),
        failure_persistence: None,
        max_shrink_iters: 50,
        ..ProptestConfig::default()
    };
    let families = (select(LEAVES), subsequence(WRAPPERS, 0..=3).prop_shuffle());
    let member = || {
        select(
            &[
                (0, 0),
                (1, 1),
                (0, 1),
                (0, 1),
                (0, 1),
                (1, 0),
                (0, 2),
                (2, 0),
                (2, 1),
            ][..],
        )
    };
    let cases = (
        families,
        prop::array::uniform4(member()),
        prop::array::uniform8(0..5_usize),
    );
    let result = TestRunner::new(config).run(&cases, |((leaf, wrappers), members, picks)| {
        let (mut types, mut is_safe) = ([Vec::new(), Vec::new()], true);
        let families = [vec![leaf], wrappers].concat();
        for (family, (old, new)) in families.iter().zip(members) {
            let (old, new) = (old % family.len(), new % family.len());
            is_safe &= old == new || (old, new) == (0, 1);
            types[0].push(family[old]);
            types[1].push(family[new]);
        }
        // Serde reads only the human-readable form of an address that has moved under `flatten`.
        let flattened = types
            .each_ref()
            .map(|it| it.iter().filter(|it| hides_its_parts(**it)).count());
        prop_assume!(leaf[0] != Layer::Address || flattened[0] == flattened[1]);
        // A type in itself has its defaults marked at all inner levels or at none.
        let has_optional =
            |it: &Layer| *it == Layer::TaggedTwo || format!("{it:?}").ends_with("Optional");
        prop_assume!(types[1].iter().filter(|it| has_optional(it)).count() < 3);
        TYPES.set(types);
        Ok(upgrade_and_roll_back(is_safe, picks)?)
    });
    if let Err(failure) = result {
        panic!(
            "{failure}\nreplay, with the same CI_ALL: cargo test -p raft-node --test claims type_pairs"
        );
    }
}

#[test]
fn a_member_that_is_down_blocks_what_its_schema_rules_out_and_stops_at_what_it_hides()
-> Result<(), NodeFailed> {
    for (old, new, is_hidden) in [
        (Layer::Plain, Layer::Optional, false),
        (Layer::TaggedOne, Layer::TaggedTwo, true),
    ] {
        TYPES.set([vec![Layer::Byte, old], vec![Layer::Byte, new]]);
        let mut run = Run::new()?;
        for node in [1, 2] {
            run.cluster.upgrade(node)?;
            run.cluster.run(50)?;
        }
        run.cluster.kill(3)?;
        run.cluster.run(50)?;
        assert!(run.propose(2, 0)?);
        assert_eq!(run.propose(2, 1)?, is_hidden);
        let returned = run.cluster.restart(3).and_then(|()| run.cluster.run(10));
        let has_stopped = returned.is_err_and(|it| it.node == 3 && it.why.contains("cannot read"));
        assert_eq!(has_stopped, is_hidden);
        run.cluster.upgrade(3)?;
        run.compare()?;
    }
    Ok(())
}

/// The generator reaches each of these pairs, but not always in a short run.
#[test]
fn changes_that_the_bytes_do_not_show_are_safe_or_refused() {
    use Layer::{
        Byte, Closed, FlatOptional, FlatPlain, List, OpenOptional, OpenPlain, Optional, Pair,
        Plain, Set, TaggedOne, Text, Triple, UntaggedPlain,
    };
    let pairs = [
        (vec![Byte, OpenPlain], vec![Byte, OpenOptional], true),
        (vec![Byte, Plain], vec![Byte, FlatOptional], true),
        (
            vec![Byte, Pair, TaggedOne],
            vec![Byte, Triple, TaggedOne],
            true,
        ),
        (
            vec![Byte, Pair, FlatPlain],
            vec![Byte, Triple, FlatPlain],
            true,
        ),
        (
            vec![Byte, Closed, UntaggedPlain],
            vec![Byte, Optional, UntaggedPlain],
            true,
        ),
        (vec![Set, TaggedOne], vec![List, TaggedOne], false),
        (vec![Byte, Optional], vec![Byte, FlatOptional], true),
        (
            vec![Byte, Layer::One, Plain],
            vec![Byte, Layer::Two, FlatOptional],
            true,
        ),
        (vec![Byte, Layer::Required], vec![Byte, Plain], false),
        (vec![Set], vec![List], false),
        (vec![Layer::Email], vec![Text], true),
    ];
    let failed = pairs.iter().filter(|(old, new, is_safe)| {
        TYPES.set([old.clone(), new.clone()]);
        std::panic::catch_unwind(|| {
            upgrade_and_roll_back(
                *is_safe,
                [if *is_safe { 0 } else { 3 }, 0, 0, 1, 1, 0, 1, 1],
            )
            .unwrap();
        })
        .is_err()
    });
    let failed: Vec<_> = failed.collect();
    assert!(failed.is_empty(), "{failed:?}");
}

#[test]
fn a_list_in_the_state_that_becomes_a_set_blocks_commands_until_the_rollback()
-> Result<(), NodeFailed> {
    TYPES.set([Layer::VisibleList, Layer::VisibleSet].map(|it| vec![it, Layer::Plain]));
    let mut run = Run::new()?;
    run.cluster.upgrade(3)?;
    run.cluster.run(10)?;
    let request = run.cluster.propose(1, &Keyed::new(item(0), None))?;
    run.cluster.run(10)?;
    let answer = format!("{:?}", run.cluster.answer(request));
    assert!(
        answer.contains("in the state, `inner` is a set"),
        "{answer}"
    );
    run.cluster.roll_back(3)?;
    run.cluster.run(10)?;
    assert!(run.propose(1, 0)?);
    run.compare()
}
