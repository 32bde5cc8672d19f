//! A description of what a type can read.

use std::collections::BTreeSet;
use std::iter::successors;

use serde::{Deserialize, Serialize};

use super::format::Token;
use super::only_in_one;
use super::origin::{LIST, NUMBER, SET};

/// The name of the shape that lists the Rust types of the others.
const TYPE_NAMES: &str = "#types";

/// The position of a [`Shape`] in its schema.
pub(super) type Id = usize;

/// The shapes of a type and of all types in it. The type itself is the first.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Schema(pub(super) Vec<Shape>);

/// Stored in the log by position, so variants must keep their order.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) enum Shape {
    /// Nothing is known.
    Opaque,
    Unit,
    Bool,
    Integer {
        is_signed: bool,
        bits: u8,
    },
    Float,
    /// Text or bytes.
    Text,
    Newtype(Id),
    Option(Id),
    Seq(Id),
    Map(Id, Id),
    Tuple(Vec<Id>),
    Struct(Compound),
    Enum(Compound),
    /// These three are only in layouts, which never enter the log.
    F32,
    F64,
    Char,
}

impl Shape {
    /// The shape for the part with this position and key, in a value that begins with `token`, if
    /// the type has a place for it.
    pub(super) fn part(&self, token: Token, at: usize, key: &str) -> Option<Id> {
        match (self, token) {
            // No schema has this id, so it is opaque too.
            (Shape::Opaque, _) => Some(Id::MAX),
            (Shape::Option(id) | Shape::Seq(id) | Shape::Map(_, id), _) => Some(*id),
            (Shape::Tuple(ids), _) => ids.get(at).copied(),
            (Shape::Struct(fields), Token::Struct | Token::Map) => fields.get(key),
            (Shape::Enum(variants), Token::Variant(name)) => variants.get(name),
            _ => None,
        }
    }

    /// The shape for the keys of a map, if the type has a place for them.
    pub(super) fn key(&self) -> Option<Id> {
        match self {
            Shape::Opaque => Some(Id::MAX),
            Shape::Map(key, _) => Some(*key),
            _ => None,
        }
    }
}

/// A struct with its fields, or an enum with its variants.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Compound {
    /// The name of the type. It serves only for messages.
    pub(super) name: String,
    /// In a layout, a name and its aliases are one part, with `|` between them.
    pub(super) parts: Vec<(String, Id)>,
    /// Fields that are known to have no default.
    pub(super) required: Vec<String>,
}

impl Compound {
    pub(super) fn get(&self, name: &str) -> Option<Id> {
        let found = self.parts.iter().find(|(known, _)| known == name);
        found.map(|(_, id)| *id)
    }
}

impl Schema {
    /// Looks through newtypes. The schema may come from another node, so it may have any ids and
    /// cycles.
    fn resolve(&self, mut id: Id) -> Id {
        for _ in 0..64 {
            match self.0.get(id) {
                Some(Shape::Newtype(inner)) => id = *inner,
                _ => return id,
            }
        }
        Id::MAX
    }

    /// Looks through newtypes and options, because `T` and `Option<T>` read each other's values.
    pub(super) fn content(&self, id: Id) -> Id {
        let inner = |id: &Id| match self.shape(*id) {
            Shape::Option(inner) => Some(*inner),
            _ => None,
        };
        successors(Some(id), inner).take(64).last().unwrap_or(id)
    }

    /// The shape with this id, looking through newtypes.
    pub(super) fn shape(&self, id: Id) -> &Shape {
        self.0.get(self.resolve(id)).unwrap_or(&Shape::Opaque)
    }

    /// Says which shapes are lists, sets and numbers, sorted by id, in a shape that nothing refers to.
    pub(super) fn with_type_names(mut self, parts: Vec<(String, Id)>) -> Self {
        self.0.push(Shape::Struct(Compound {
            name: TYPE_NAMES.to_owned(),
            parts,
            required: Vec::new(),
        }));
        self
    }

    fn type_names(&self) -> Option<&[(String, Id)]> {
        self.0.iter().rev().take(2).find_map(|shape| match shape {
            Shape::Struct(it) if it.name == TYPE_NAMES => Some(&it.parts[..]),
            _ => None,
        })
    }

    /// The [kind](super::origin::known_kind) of a Rust type. Earlier releases have other names too.
    pub(super) fn type_name(&self, id: Id) -> Option<&str> {
        let names = self.type_names()?;
        let at = names
            .binary_search_by_key(&self.resolve(id), |it| it.1)
            .ok()?;
        Some(&names[at].0)
    }

    /// Whether one of two shapes is a list, and the other a set.
    pub(super) fn is_set_in_one(&self, ours: Id, other: &Schema, theirs: Id) -> bool {
        let names = self.type_name(ours).zip(other.type_name(theirs));
        matches!(names, Some((LIST, SET) | (SET, LIST)))
    }

    /// Names a field that is a list in one type and a set in the other. Each reads the other's data
    /// without an error, but in another order.
    pub(crate) fn conflict(&self, other: &Schema) -> Option<String> {
        let (mut pairs, mut seen) = (vec![(0, 0, "")], BTreeSet::new());
        while let Some((ours, theirs, field)) = pairs.pop() {
            let (ours, theirs) = (self.content(ours), other.content(theirs));
            if !seen.insert((ours, theirs)) {
                continue;
            }
            if self.is_set_in_one(ours, other, theirs) {
                return Some(only_in_one(field, "a set").to_string());
            }
            match (self.shape(ours), other.shape(theirs)) {
                (Shape::Seq(one), Shape::Seq(two)) => pairs.push((*one, *two, field)),
                (Shape::Map(key, one), Shape::Map(other_key, two)) => {
                    pairs.extend([(*key, *other_key, field), (*one, *two, field)]);
                }
                (Shape::Tuple(one), Shape::Tuple(two)) => {
                    pairs.extend(one.iter().zip(two).map(|(one, two)| (*one, *two, field)));
                }
                (Shape::Struct(one), Shape::Struct(two)) | (Shape::Enum(one), Shape::Enum(two)) => {
                    let parts = one.parts.iter();
                    pairs.extend(
                        parts.filter_map(|(name, id)| Some((*id, two.get(name)?, &**name))),
                    );
                }
                _ => {}
            }
        }
        None
    }

    /// Whether any part of the type is unknown.
    pub(crate) fn has_gaps(&self) -> bool {
        // An `f32` is announced as an opaque number.
        let is_gap = |(id, shape)| shape == &Shape::Opaque && self.type_name(id) != Some(NUMBER);
        self.0.iter().enumerate().any(is_gap)
    }

    /// Adds a label, in a shape that nothing refers to. So releases that know no labels keep it.
    pub(crate) fn with_label(mut self, label: u64) -> Self {
        if self.0.is_empty() {
            self.0.push(Shape::Opaque);
        }
        self.0.push(Shape::Enum(Compound {
            name: format!("#{label:016x}"),
            parts: Vec::new(),
            required: Vec::new(),
        }));
        self
    }

    pub(crate) fn label(&self) -> Option<u64> {
        let Shape::Enum(last) = self.0.last()? else {
            return None;
        };
        u64::from_str_radix(last.name.strip_prefix('#')?, 16).ok()
    }

    /// Whether the schemas prove that two types have the same fields and variants.
    pub(crate) fn has_same_names(&self, other: &Schema) -> bool {
        let length = |it: &Schema| {
            it.0.len() - usize::from(it.label().is_some()) - usize::from(it.type_names().is_some())
        };
        !self.has_gaps() && self.0[..length(self)] == other.0[..length(other)]
    }
}
