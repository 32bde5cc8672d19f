use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::net::IpAddr;
use std::sync::atomic::{AtomicUsize, Ordering};

use proptest::prelude::*;
use proptest::test_runner::RngSeed;
use serde::{Deserialize, Serialize};
use serde_json::json;

use super::*;

fn decode<T: Serialize + serde::de::DeserializeOwned>(bytes: &[u8]) -> Result<T, Error> {
    super::decode(bytes, Check::Values)
}

fn check(bytes: &[u8], schema: &Schema) -> Result<(), String> {
    misfit(bytes, &Schema::default(), schema).map_or(Ok(()), Err)
}

fn rewrite<T: Serialize + serde::de::DeserializeOwned>(
    bytes: &[u8],
    schema: &Schema,
    how: Defaults,
) -> Vec<u8> {
    rewrite_defaults::<T>(bytes, &[], &[schema], how, usize::MAX).unwrap_or(bytes.to_vec())
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
enum Tree {
    Leaf,
    Numbers(i128, u128, i8, f64),
    Words {
        text: String,
        #[expect(clippy::option_option, reason = "`Some(None)` must survive")]
        letter: Option<Option<char>>,
    },
    Many(Vec<Tree>),
    Named(BTreeMap<u16, Tree>),
}

fn tree() -> impl Strategy<Value = Tree> {
    let leaf = prop_oneof![
        Just(Tree::Leaf),
        any::<(i128, u128, i8, i32)>().prop_map(|(a, b, c, d)| Tree::Numbers(a, b, c, d.into())),
        any::<(String, Option<Option<char>>)>()
            .prop_map(|(text, letter)| Tree::Words { text, letter }),
    ];
    leaf.prop_recursive(3, 24, 4, |inner| {
        prop_oneof![
            prop::collection::vec(inner.clone(), 0..4).prop_map(Tree::Many),
            prop::collection::btree_map(any::<u16>(), inner, 0..4).prop_map(Tree::Named),
        ]
    })
}

proptest! {
    #![proptest_config(ProptestConfig { rng_seed: RngSeed::Fixed(1), ..ProptestConfig::default() })]

    #[test]
    fn values_round_trip_and_damage_causes_no_panic(tree in tree(), at: usize, byte: u8) {
        let (mut bytes, schema) = (encode(&tree).unwrap(), Schema::of::<Tree>());
        prop_assert_eq!(decode::<Tree>(&bytes), Ok(tree));
        prop_assert_eq!(check(&bytes, &schema), Ok(()));
        let at = at % bytes.len();
        prop_assert!(decode::<Tree>(&bytes[..at]).is_err());
        let intact = bytes.clone();
        bytes[at] = byte;
        let _ = (decode_leniently::<Tree>(&bytes), check(&bytes, &schema));
        let _ = (rewrite::<Tree>(&bytes, &schema, Defaults::Mark), forms(&bytes));
        let _ = digests_of_field(&bytes, "text").map(Iterator::count);
        let _ = (reread::<serde_json::Value>(&bytes), same_reading(&intact, reread::<Tree>, &bytes));
        let _ = (super::decode::<serde_json::Value>(&bytes, Check::Names), marks::without_some(&bytes));
        let _ = (marks::without_marked(&bytes).count(), is_equal(&intact, &bytes));
        prop_assert_eq!(misfit(&bytes, &schema, &schema), None);
    }
}

#[test]
fn the_bytes_are_those_of_the_documented_format() {
    let words = |text: &str| Tree::Words {
        text: text.to_owned(),
        letter: None,
    };
    let bytes = encode(&(words("a"), words(""), 223, 300, -2)).unwrap();
    let expected = b"\x0b\x0e\x01\x05Words\x0d\x01\x04text\x07\x01a\x01\x06letter\x09\x00\
        \x0e\x02\x0d\x03\x07\x00\x04\x09\x00\xff\x03\xac\x02\x04\x01\x0f";
    assert_eq!(bytes, expected);
}

#[test]
fn deep_nesting_is_refused() {
    let bytes = [
        &b"\x0e\x01\x04Many\x0b"[..],
        &b"\x0e\x02\x0b".repeat(100_000),
    ]
    .concat();
    assert!(
        decode::<Tree>(&bytes)
            .unwrap_err()
            .to_string()
            .contains("nested")
    );
    assert!(value::Value::parse(&bytes).is_err() && value::unordered_hash(&bytes).is_err());
}

#[derive(Debug, PartialEq, Serialize, Deserialize)]
enum Old {
    Add { jobs: HashMap<IpAddr, OldJob> },
    Claim,
    Finish(u8),
}

#[derive(Debug, PartialEq, Serialize, Deserialize)]
struct OldJob {
    name: String,
}

#[derive(Debug, PartialEq, Serialize, Deserialize)]
enum New {
    Cancel(u8),
    Finish(u64),
    Claim {
        #[serde(default)]
        count: u8,
    },
    Add {
        jobs: HashMap<IpAddr, NewJob>,
    },
}

#[derive(Debug, PartialEq, Serialize, Deserialize)]
struct NewJob {
    #[serde(default = "three")]
    attempts: u8,
    name: String,
}

fn three() -> u8 {
    3
}

fn add(attempts: &[u8]) -> New {
    let job = |(host, attempts): (u8, &u8)| {
        let (attempts, name) = (*attempts, "a".to_owned());
        (IpAddr::from([10, 0, 0, host]), NewJob { attempts, name })
    };
    let jobs = (0..).zip(attempts).map(job).collect();
    New::Add { jobs }
}

#[test]
fn the_check_agrees_with_the_old_program_and_only_defaults_are_left_out() {
    let schema = Schema::of::<Old>();
    for (command, problem) in [
        (add(&[3, 3, 3]), None),
        (New::Claim { count: 0 }, None),
        (New::Finish(255), None),
        (
            add(&[0]),
            Some("in `OldJob`, the field `attempts` is unknown"),
        ),
        (
            add(&[3, 4]),
            Some("in `OldJob`, the field `attempts` is unknown"),
        ),
        (
            New::Claim { count: 1 },
            Some("in `Old`, the field `count` is unknown"),
        ),
        (
            New::Cancel(1),
            Some("in `Old`, the variant `Cancel` is unknown"),
        ),
        (
            New::Finish(256),
            Some("in `Old`, a value has another type, or is out of range"),
        ),
    ] {
        for how in [Defaults::Mark, Defaults::Omit] {
            let bytes = rewrite::<New>(&encode(&command).unwrap(), &schema, how);
            let found = check(&bytes, &schema).err();
            assert_eq!(found.as_deref(), problem);
            assert_eq!(
                decode::<Old>(&bytes).is_ok(),
                problem.is_none(),
                "{command:?}"
            );
            assert_eq!(decode::<New>(&bytes).as_ref(), Ok(&command));
        }
    }
}

#[test]
fn a_new_field_without_a_default_is_noticed_on_both_sides() {
    #[derive(Debug, Serialize, Deserialize)]
    struct Strict {
        name: String,
        owner: IpAddr,
        #[serde(default)]
        urgent: bool,
    }
    let old = encode(&OldJob {
        name: String::new(),
    })
    .unwrap();
    let why = check(&old, &Schema::of::<Strict>()).unwrap_err();
    assert!(why.contains("`owner` is required"), "{why}");
    let why = decode::<Strict>(&old).unwrap_err().to_string();
    assert!(
        why.contains("in `Strict`, the field `owner` is missing"),
        "{why}"
    );

    let (name, owner) = (String::new(), IpAddr::from([10, 0, 0, 1]));
    let new = encode(&Strict {
        name,
        owner,
        urgent: false,
    })
    .unwrap();
    let short = rewrite::<Strict>(&new, &Schema::of::<OldJob>(), Defaults::Omit);
    assert!(short.len() < new.len() && decode::<Strict>(&short).is_ok());
    assert!(decode::<OldJob>(&short).is_err() && decode_leniently::<OldJob>(&short).is_ok());
}

#[test]
fn changes_that_would_misread_positions_are_found() {
    #[derive(Deserialize)]
    #[expect(dead_code, reason = "only the schema is used")]
    enum Appended {
        Add { jobs: HashMap<IpAddr, OldJob> },
        Renamed,
        Finish(u8),
        Cancel(u8),
    }
    #[derive(Deserialize)]
    #[expect(dead_code, reason = "only the schema is used")]
    enum Shortened {
        Add { jobs: HashMap<IpAddr, OldJob> },
        Finish,
    }
    #[derive(Deserialize)]
    #[expect(dead_code, reason = "only the schema is used")]
    struct Aliased {
        #[serde(alias = "name")]
        title: String,
    }
    macro_rules! changes {
        ($($old:ty => $new:ty: $why:expr;)+) => {$(
            let (old, new) = (Schema::layout_of::<$old>(), Schema::layout_of::<$new>());
            assert_eq!(new.misreads(&old).unwrap_or_default(), $why);
            assert_eq!(new.misreads(&new.clone().in_first_format()), None);
        )+};
    }
    changes! {
        Old => Appended: "";
        OldJob => Aliased: "";
        Aliased => OldJob: "";
        String => OldJob: "";
        Old => New: "in `New`, `Add` has moved";
        Old => Shortened: "in `Shortened`, `Finish` has moved";
        OldJob => NewJob: "in `NewJob`, the struct had 1 fields, and now has 2";
        u64 => f64: "a `u64` has become an `f64`";
        (f32, f64) => (f64, f32): "an `f64` has become an `f32`";
        HashMap<Picky, i8> => HashMap<Picky, u8>: "an `i8` has become a `u8`";
    }
}

static CONVERSIONS: AtomicUsize = AtomicUsize::new(0);

#[derive(PartialEq, Eq, Hash, Deserialize)]
#[serde(from = "String")]
struct Picky;

impl From<String> for Picky {
    fn from(_: String) -> Self {
        CONVERSIONS.fetch_add(1, Ordering::Relaxed);
        Picky
    }
}

#[test]
#[expect(dead_code, reason = "only the schemas are used")]
fn no_placeholder_reaches_the_code_of_the_user() {
    fn convert<'a, D: serde::Deserializer<'a>>(from: D) -> Result<String, D::Error> {
        String::deserialize(from).inspect(|text| _ = Picky::from(text.clone()))
    }
    #[derive(Deserialize)]
    struct With(#[serde(deserialize_with = "convert")] String);
    #[derive(Deserialize)]
    struct Outer {
        picky: Box<Picky>,
        pair: (With, bool),
    }
    #[derive(Deserialize)]
    struct Id(u64);

    assert!(Schema::of::<(Outer, bool)>().has_gaps());
    assert!(Schema::layout_of::<(Picky, bool)>().has_gaps());
    assert!(!Schema::of::<(Id, Old, IpAddr, HashMap<Picky, Old>, bool)>().has_gaps());
    assert_eq!(CONVERSIONS.load(Ordering::Relaxed), 0);
}

#[test]
fn a_marked_value_survives_a_new_default_and_keeps_its_digests() {
    #[derive(Serialize, Deserialize)]
    struct Later {
        #[serde(default)]
        attempts: u8,
        name: String,
    }
    #[derive(Serialize, Deserialize)]
    struct Keyed<T> {
        command: T,
    }
    let command = NewJob {
        attempts: 3,
        name: String::new(),
    };
    let (plain, old) = (
        encode(&Keyed { command }).unwrap(),
        Schema::of::<Keyed<OldJob>>(),
    );
    let [marked, short] =
        [Defaults::Mark, Defaults::Omit].map(|how| rewrite::<Keyed<NewJob>>(&plain, &old, how));
    assert_eq!(decode::<Keyed<Later>>(&marked).unwrap().command.attempts, 3);
    let digests = |bytes| {
        digests_of_field(bytes, "command")
            .unwrap()
            .collect::<Vec<_>>()
    };
    assert_eq!(
        digests(&marked)[..2],
        [digests(&short)[0], digests(&plain)[0]]
    );
}

#[test]
fn only_a_decimal_zero_may_lose_its_sign() {
    #[derive(Serialize, Deserialize)]
    #[serde(from = "String")]
    struct Unsigned(String);
    impl From<String> for Unsigned {
        fn from(text: String) -> Self {
            Unsigned(text.replace('-', ""))
        }
    }
    #[derive(Serialize, Deserialize)]
    #[serde(untagged)]
    enum Hidden {
        Number(Unsigned),
    }
    for (text, is_same) in [("-0", true), ("-0.00", true), ("-0.10", false)] {
        let read = decode::<Hidden>(&encode(text).unwrap());
        assert_eq!(read.is_ok(), is_same, "{text}");
    }
}

#[test]
fn origins_tell_apart_fields_of_the_same_name_and_the_entries_of_a_flattened_map() {
    #[derive(Serialize, Deserialize)]
    #[serde(tag = "kind")]
    enum Before {
        Gains {},
        Has {
            count: u8,
        },
        Open {
            #[serde(flatten)]
            rest: BTreeMap<String, bool>,
        },
    }
    #[derive(Serialize, Deserialize)]
    #[serde(tag = "kind")]
    enum After {
        Gains {
            #[serde(default)]
            count: u8,
        },
        Has {
            count: u8,
        },
        Open {
            #[serde(default)]
            count: u8,
            #[serde(flatten)]
            rest: BTreeMap<String, bool>,
        },
    }
    let mut state = vec![After::Gains { count: 0 }, After::Has { count: 7 }];
    state.extend((0..70).map(|length| After::Open {
        count: 0,
        rest: (0..length).map(|it| (format!("{it}"), true)).collect(),
    }));
    let (written, schema) = (
        encode_to_store(&state, Origins::Record).unwrap(),
        Schema::of::<Vec<Before>>(),
    );
    let is_readable = |origins| {
        let bytes =
            rewrite_defaults::<Vec<After>>(&written.bytes, origins, &[&schema], Defaults::Mark, 0);
        bytes.is_some_and(|it| decode::<Vec<Before>>(&it).is_ok())
    };
    assert!(is_readable(&written.origins) && !is_readable(&[]));
}

#[test]
fn an_output_that_would_come_back_as_another_variant_is_not_remembered() {
    #[derive(Serialize, Deserialize)]
    #[serde(untagged)]
    enum Output {
        Text(String),
        Letter(char),
    }
    assert!(encode_output(&Output::Text("a".to_owned())).is_some());
    assert_eq!(encode_output(&Output::Letter('a')), None);
}

#[test]
#[expect(dead_code, reason = "only the schemas are used")]
fn a_schema_objects_only_to_what_it_shows() {
    #[derive(Deserialize)]
    struct Aliased {
        #[serde(alias = "name")]
        title: String,
    }
    #[derive(Deserialize)]
    struct Longer(u8, u8, #[serde(default)] u8);
    #[derive(Serialize, Deserialize)]
    #[serde(tag = "kind")]
    struct Tagged<T> {
        count: T,
    }
    fn objects<Ours, Theirs>(value: &Ours) -> bool
    where
        Ours: Serialize + serde::de::DeserializeOwned,
        Theirs: serde::de::DeserializeOwned,
    {
        let (ours, theirs) = (Schema::of::<Ours>(), Schema::of::<Theirs>());
        misfit(&encode(value).unwrap(), &ours, &theirs).is_some()
    }
    let name = String::new();
    assert!(!objects::<_, Picky>(&name));
    assert!(!objects::<_, Aliased>(&OldJob { name }));
    assert!(!objects::<_, Longer>(&(1, 2)));
    assert!(objects::<_, (u8, u8)>(&(1, 2, 3)));
    assert!(!objects::<_, Tagged<u8>>(&Tagged { count: 255 }));
    assert!(objects::<_, Tagged<u8>>(&Tagged { count: 256 }));
    assert!(!objects::<_, f32>(&0.5) && objects::<_, f32>(&0.1));
    assert!(objects::<_, BTreeSet<u8>>(&vec![2, 1]));
}

#[test]
fn a_large_set_whose_elements_have_changed_is_read_only_if_nothing_is_dropped() {
    #[derive(PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
    #[serde(tag = "kind")]
    enum Hidden {
        Grant {
            user: u8,
            #[serde(default)]
            scope: u8,
        },
    }
    let stored = |odd: Option<u8>| {
        let grants = (0..100).rev().map(|user| match odd {
            Some(odd) if odd == user => json!({"kind": "Grant", "user": user, "note": "new"}),
            _ => json!({"kind": "Grant", "user": user}),
        });
        encode(&grants.collect::<Vec<_>>()).unwrap()
    };
    let read = |odd| decode::<BTreeSet<Hidden>>(&stored(odd)).map(|it| it.len());
    assert_eq!(read(None), Ok(100));
    assert!((0..100).all(|odd| read(Some(odd)).is_err()));
}
