use std::collections::{BTreeMap, BTreeSet, BinaryHeap, HashMap, HashSet};
use std::sync::Mutex;

use proptest::collection::{btree_map, btree_set, vec};
use proptest::prelude::*;
use serde::Serializer;

use super::*;

const RULES: DigestRules = DigestRules {
    is_named: true,
    is_ordered: false,
    max_values: usize::MAX,
};

fn ordered(state: &impl Serialize) -> Digest {
    let rules = DigestRules {
        is_ordered: true,
        ..RULES
    };
    Digest::of(state, rules).expect("the state can be serialized")
}

fn of(state: &impl Serialize) -> Digest {
    Digest::of(state, RULES).expect("the state can be serialized")
}

fn differ(one: &impl Serialize, other: &impl Serialize) -> bool {
    let (one, other) = (of(one), of(other));
    assert_eq!(one.differs_from(&other), other.differs_from(&one));
    one.differs_from(&other)
}

#[derive(Clone, Serialize)]
#[serde(into = "Listed")]
struct Converted(HashSet<u32>);

#[derive(Serialize)]
struct Listed {
    items: Vec<u32>,
}

impl From<Converted> for Listed {
    fn from(set: Converted) -> Self {
        let items = set.0.into_iter().collect();
        Listed { items }
    }
}

fn as_list<S: Serializer>(set: &HashSet<u32>, to: S) -> Result<S::Ok, S::Error> {
    set.iter().copied().collect::<Vec<_>>().serialize(to)
}

#[test]
fn equal_maps_sets_and_heaps_are_equal_at_any_depth() {
    #[derive(Serialize)]
    struct State {
        nested: Vec<Option<HashMap<u32, Vec<HashSet<u32>>>>>,
        heap: Mutex<BinaryHeap<u32>>,
        converted: Converted,
        #[serde(serialize_with = "as_list")]
        custom: HashSet<u32>,
        #[serde(flatten)]
        rest: HashMap<String, f64>,
    }
    let state = |numbers: Vec<u32>, nan| {
        let set = || numbers.iter().copied().collect::<HashSet<_>>();
        of(&State {
            nested: vec![Some(numbers.iter().map(|n| (*n, vec![set()])).collect())],
            heap: Mutex::new(numbers.clone().into()),
            converted: Converted(set()),
            custom: set(),
            rest: numbers.iter().map(|n| (n.to_string(), nan)).collect(),
        })
    };
    let reversed = state((0..50).rev().collect(), -f64::NAN);
    assert_eq!(state((0..50).collect(), f64::NAN), reversed);
}

#[test]
fn the_sign_of_a_decimal_counts_unless_it_is_zero() {
    for (text, counts) in [("0", false), ("0.00", false), ("0.010", true), ("", true)] {
        assert_eq!(differ(&text, &format!("-{text}")), counts, "{text}");
    }
}

#[test]
fn the_order_of_a_list_counts_only_if_both_members_say_so() {
    let (one, other) = (vec![1, 2], vec![2, 1]);
    assert!(ordered(&one).differs_from(&ordered(&other)));
    assert!(!differ(&one, &other) && differ(&(1, 2), &(2, 1)));
    // Release 796430c9 hashes every `Vec` in order.
    assert!(!ordered(&one).differs_from(&of(&one)));
    assert!(ordered(&one).differs_from(&of(&vec![1, 3])));
}

#[test]
fn safe_changes_of_a_type_make_no_difference_and_hide_none() {
    #[derive(Serialize, PartialEq, Eq, Hash)]
    enum Old {
        Job { id: u8, note: Option<u8> },
        Pair(u8, u8),
    }
    #[derive(Serialize, PartialEq, Eq, Hash)]
    enum New {
        Pair(u8, u8, u8),
        Job {
            added: Vec<u8>,
            #[serde(skip_serializing_if = "Option::is_none")]
            note: Option<u8>,
            id: i64,
        },
    }
    let job = |note| Old::Job { id: 1, note };
    let old = HashSet::from([job(None), job(Some(1)), Old::Pair(1, 2)]);
    let new = |id| {
        let job = |note| New::Job {
            added: vec![3],
            note,
            id,
        };
        HashSet::from([job(None), job(Some(1)), New::Pair(1, 2, 3)])
    };
    assert!(!differ(&old, &new(1)));
    assert!(differ(&old, &new(2)));
    assert_eq!(of(&old).differing_field(&of(&new(2))).unwrap(), "Job.id");
    assert!(!differ(&vec![2, 1], &BTreeSet::from([1, 2])));
}

#[test]
fn a_field_can_be_added_next_to_a_flattened_one() {
    #[derive(Serialize)]
    struct Flat {
        added: u8,
        #[serde(flatten)]
        inner: Listed,
    }
    let listed = |item| Listed { items: vec![item] };
    let flat = Flat {
        added: 1,
        inner: listed(1),
    };
    assert!(!differ(&flat, &listed(1)));
    assert!(differ(&flat, &listed(2)));
}

#[test]
fn a_variant_can_be_renamed_while_it_is_stored_by_position() {
    #[derive(Serialize)]
    enum Renamed {
        Fine(u8),
    }
    let rules = DigestRules {
        is_named: false,
        ..RULES
    };
    let old = Digest::of(&Ok::<u8, ()>(1), rules).unwrap();
    assert!(!old.differs_from(&Digest::of(&Renamed::Fine(1), rules).unwrap()));
}

#[test]
fn the_size_and_the_work_are_limited() {
    #[derive(Clone, Serialize)]
    struct Tree(Vec<Tree>, Vec<Tree>, Vec<Tree>, u8);
    let tree = |leaf| {
        let grow = |it: Tree, _| Tree(vec![it.clone()], vec![it.clone()], vec![it], 0);
        (0..8).fold(Tree(vec![], vec![], vec![], leaf), grow)
    };
    assert_eq!(of(&tree(1)).columns.len(), MAX_COLUMNS);
    assert!(differ(&tree(1), &tree(2)));
    let rules = DigestRules {
        max_values: 100,
        ..RULES
    };
    assert_eq!(Digest::of(&tree(1), rules), None);
}

#[test]
fn the_hashes_never_change_because_other_releases_compare_them() {
    let state = (
        Ok::<_, ()>(Listed { items: vec![1, 2] }),
        BTreeMap::from([("more than a word", -1)]),
        (0.5, true, None::<u8>),
    );
    let digest = ordered(&state);
    assert_eq!(
        [digest.total, digest.shape, digest.columns[0].sum],
        [
            5_937_234_514_989_919_423,
            2_276_940_107_384_771_998,
            6_119_806_948_616_442_831
        ]
    );
}

proptest! {
    #[test]
    fn states_differ_exactly_if_they_are_unequal(
        states in vec(btree_map(0..2u8, vec(prop::result::maybe_ok(
            btree_set(0..2u8, 0..2),
            any::<Option<bool>>(),
        ), 0..3), 0..3), 12)
    ) {
        for one in &states {
            for other in &states {
                prop_assert_eq!(ordered(one).differs_from(&ordered(other)), one != other, "{:?} {:?}", one, other);
            }
        }
    }

    #[test]
    fn any_columns_can_be_searched(links in vec(vec((0..3u64, 0..5usize), 0..3), 0..5)) {
        let column = |children| Column { children, ..Column::default() };
        let digest = Digest { total: 0, shape: 0, values: 0, columns: links.into_iter().map(column).collect() };
        prop_assert_eq!(digest.differing_field(&digest), None);
    }
}
