//! A family of ordinary types: in `old`, and in `new` after each kind of safe change.
//!
//! The parameter `N` is the place for an unsafe change.

use std::collections::{BTreeMap, BTreeSet, HashMap, HashSet};
use std::hash::Hash;

use chrono::{DateTime, FixedOffset, NaiveDate, Utc};
use rust_decimal::Decimal;
use serde::{Deserialize, Serialize};
use serde_json::Value;
use uuid::Uuid;

use crate::generate::{Generate, Source, one_of};

macro_rules! data {
    ($($item:item)+) => {$(#[derive(Debug, PartialEq, Serialize, Deserialize)] $item)+};
}

macro_rules! keys {
    ($($item:item)+) => {data! {$(#[derive(Eq, Hash, PartialOrd, Ord)] $item)+}};
}

#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct Floats(f32, f64);

impl PartialEq for Floats {
    fn eq(&self, other: &Self) -> bool {
        (self.0.to_bits(), self.1.to_bits()) == (other.0.to_bits(), other.1.to_bits())
    }
}

data! {
    /// A set that is written as a list, each time in another order.
    #[derive(Clone)]
    #[serde(from = "(Vec<u8>,)", into = "(Vec<u8>,)")]
    pub(crate) struct Flags(HashSet<u8>);
}

impl From<(Vec<u8>,)> for Flags {
    fn from((flags,): (Vec<u8>,)) -> Self {
        Flags(flags.into_iter().collect())
    }
}

impl From<Flags> for (Vec<u8>,) {
    fn from(Flags(flags): Flags) -> Self {
        (flags.into_iter().collect(),)
    }
}

keys! {
    /// Types from other crates.
    pub(crate) enum Library {
        Id(Uuid),
        Amount(Decimal),
        Day(NaiveDate),
        Time(DateTime<Utc>, DateTime<FixedOffset>),
    }
}

one_of! { from;
    [] Library = Library::Id(from.any()), Library::Amount(from.any()), Library::Day(from.any()),
        Library::Time(from.any(), from.any());
    [] Floats = Floats(from.any(), from.any());
    [] Flags = Flags(from.any());
}

/// The types that both programs share. They contain the module's own `Grant`, `Rule`, `Label`, `Role`
/// and `Span`, and gain the given field.
macro_rules! containers {
    ($($added:ident)?) => {
        keys! {
            pub(crate) enum Key<N: Ord> {
                Path(Vec<String>),
                Grant(Grant),
                Rule(Rule),
                Label(Label),
                Role(Role),
                Library(Library),
                Note(N),
                Sorted(BTreeSet<Key<N>>),
            }
        }

        data! {
            pub(crate) enum Item<N: Ord + Hash> {
                Key(Option<Key<N>>),
                Floats(Floats),
                Flags(Flags),
                Json(Value),
                Paths(HashSet<Vec<String>>),
                Grants(HashSet<Grant>),
                Keys(HashSet<Vec<Key<N>>>),
                ByPair(HashMap<(u8, u8), Vec<Rule>>),
                ByPath(HashMap<Vec<String>, Item<N>>),
                ByKey(HashMap<Key<N>, Item<N>>),
                List(Vec<Item<N>>),
                Tagged(Box<Tagged<N>>),
                Adjacent(Box<Adjacent<N>>),
                Untagged(Box<Untagged<N>>),
                Flat(Box<Flat<N>>),
                Open(Open),
            }

            #[serde(tag = "kind")]
            pub(crate) enum Tagged<N: Ord + Hash> {
                One { item: Item<N>, $(#[serde(default)] $added: u64)? },
                Named { items: BTreeMap<String, Item<N>> },
            }

            #[serde(tag = "kind", content = "body")]
            pub(crate) enum Adjacent<N: Ord + Hash> {
                Empty,
                One(Item<N>),
            }

            #[serde(untagged)]
            pub(crate) enum Untagged<N: Ord + Hash> {
                Number(i64),
                One { item: Item<N> },
            }

            pub(crate) struct Flat<N: Ord + Hash> {
                #[serde(flatten)]
                tagged: Tagged<N>,
                #[serde(default, skip_serializing_if = "Vec::is_empty")]
                paths: Vec<Vec<String>>,
            }

            pub(crate) struct Open {
                $(#[serde(default)] $added: u64,)?
                #[serde(flatten)]
                rest: HashMap<String, Value>,
            }

            pub(crate) struct Record<N: Ord + Hash> {
                $(#[serde(default)] $added: u64,)?
                item: Item<N>,
                policy: Option<Rule>,
                // Its changes are safe only outside `tag`, `untagged` and `flatten`.
                spans: HashSet<Span>,
            }
        }

        one_of! { from;
            [N: Generate + Ord] Key<N> = Key::Path(from.any()), Key::Grant(from.any()),
                Key::Rule(from.any()), Key::Label(from.any()), Key::Role(from.any()),
                Key::Library(from.any()), Key::Note(from.any()), Key::Sorted(from.any());
            [N: Generate + Ord + Hash] Item<N> = Item::Key(from.any()), Item::Floats(from.any()),
                Item::Flags(from.any()), Item::Json(from.any()), Item::Paths(from.any()),
                Item::Grants(from.any()), Item::Keys(from.any()), Item::ByPair(from.any()),
                Item::ByPath(from.any()), Item::ByKey(from.any()), Item::List(from.any()),
                Item::Tagged(from.any()), Item::Adjacent(from.any()), Item::Untagged(from.any()),
                Item::Flat(from.any()), Item::Open(Open { rest: from.any(), $($added: 0)? });
            [N: Generate + Ord + Hash] Tagged<N> =
                Tagged::One { item: from.any(), $($added: 0)? }, Tagged::Named { items: from.any() };
            [N: Generate + Ord + Hash] Adjacent<N> = Adjacent::Empty, Adjacent::One(from.any());
            [N: Generate + Ord + Hash] Untagged<N> =
                Untagged::Number(from.any()), Untagged::One { item: from.any() };
            [N: Generate + Ord + Hash] Flat<N> = Flat { tagged: from.any(), paths: from.any() };
            [N: Generate + Ord + Hash] Record<N> =
                Record { item: from.any(), policy: from.any(), spans: from.any(), $($added: 0)? };
        }
    };
}

pub(crate) mod old {
    use super::*;

    containers!();

    keys! {
        pub(crate) struct Grant { path: Vec<String>, level: u8 }

        #[serde(tag = "kind")]
        pub(crate) enum Rule { Deny, Allow { path: Vec<String> }, Limit { count: u8 } }

        #[serde(untagged)]
        pub(crate) enum Label { Text(String), Path(Vec<String>), Owned { owner: String } }

        pub(crate) enum Role { Guest, Admin(bool) }

        pub(crate) enum Span { All, Range(u8, u8) }
    }

    one_of! { from;
        [] Grant = Grant { path: from.any(), level: from.any() };
        [] Rule = Rule::Deny, Rule::Allow { path: from.any() }, Rule::Limit { count: from.any() };
        [] Label =
            Label::Text(from.any()), Label::Path(from.any()), Label::Owned { owner: from.any() };
        [] Role = Role::Guest, Role::Admin(from.any());
        [] Span = Span::All, Span::Range(from.any(), from.any());
    }
}

pub(crate) mod new {
    use super::*;

    containers!(audits);

    type Grant = Renamed;

    fn three() -> u8 {
        3
    }

    keys! {
        pub(crate) struct Renamed {
            level: Option<u8>,
            #[serde(default = "three")]
            attempts: u8,
            path: Vec<String>,
        }

        #[serde(tag = "kind")]
        pub(crate) enum Rule {
            Limit { count: u8 },
            Ask,
            Allow { #[serde(default)] count: u8, path: Option<Vec<String>> },
            Deny { #[serde(default)] reasons: Vec<String> },
        }

        #[serde(untagged)]
        pub(crate) enum Label {
            Text(String),
            Path(Vec<String>),
            Owned { #[serde(default)] since: Option<u8>, owner: String },
            Flag(bool),
        }

        pub(crate) enum Role { Owner, Admin(Option<bool>), Guest }

        pub(crate) enum Span {
            All { #[serde(default)] step: u8 },
            Range(u8, u8, #[serde(default)] u8),
        }
    }

    one_of! { from;
        [] Grant = Grant { path: from.any(), level: Some(from.any()), attempts: 3 };
        [] Rule = Rule::Deny { reasons: Vec::new() },
            Rule::Allow { path: Some(from.any()), count: 0 },
            Rule::Limit { count: from.any() };
        [] Label = Label::Text(from.any()), Label::Path(from.any()),
            Label::Owned { owner: from.any(), since: None };
        [] Role = Role::Guest, Role::Admin(Some(from.any()));
        [] Span = Span::All { step: 0 }, Span::Range(from.any(), from.any(), 0);
    }
}
