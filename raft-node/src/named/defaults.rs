//! Finds the fields that an older program may ignore, because they have their default values.
//!
//! Serde does not tell what a default is. So this leaves a field out of the real value, decodes the
//! result, and looks whether the field has come back unchanged.

use std::borrow::Cow;
use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use serde::Serialize;
use serde::de::DeserializeOwned;

use super::format::{Token, Writer, is_readable};
use super::hash::hash;
use super::origin::{Kind, Origin};
use super::schema::{Id, Schema, Shape};
use super::ser::{Origins, encode_like};
use super::value::{Part, Value, unordered_hash};
use super::{Error, decode_leniently, without_panic};

/// A struct with `flatten` looks like a map, and a tuple like a sequence. Longer ones are data.
const MAX_FIELDS: usize = 64;

/// The most fields under `flatten` that are tried, in case a map passes its keys off as fields.
const MAX_FLATTENED: usize = 256;

/// What to do with the default values of fields that another program may lack.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Defaults {
    /// Keep the value, so that it survives a later change of the default, and mark it.
    Mark,
    /// Leave the field out, for a member whose release of this crate knows no marks.
    Omit,
    /// Leave the field out only if a schema shows that the program lacks it.
    OmitUnknown,
}

/// Identifies a field of a type: by its name, those of its siblings, that of the enclosing field,
/// and its origin if that is known.
type Field = u64;

/// A field that another program may lack.
struct Candidate {
    /// The hash of the field's value, or `None` if it has several. Only one can be the default.
    value: Option<u64>,
    count: usize,
    class: Class,
    /// The next element of the tuple, which has to be a default too.
    next: Option<Field>,
    /// The place among its siblings. A tuple can lose only its last elements, so those go first.
    at: usize,
}

/// How certain it is that a candidate is a field.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Class {
    Field,
    Flattened,
    MaybeEntry,
    MaybeElement,
}

/// Rewrites an encoded `T` for the programs with these schemas. Returns `None` if nothing changes.
/// `origins` may be empty. The search among what may be data decodes about `budget` bytes at most.
pub(crate) fn rewrite_defaults<T: Serialize + DeserializeOwned>(
    bytes: &[u8],
    origins: &[Origin],
    schemas: &[&Schema],
    how: Defaults,
    budget: usize,
) -> Option<Vec<u8>> {
    let reading = |attempt: Cow<[u8]>, model: &[u8]| {
        without_panic(|| {
            let value = decode_leniently::<T>(&attempt)?;
            // It may be as large as the state.
            drop(attempt);
            unordered_hash(&encode_like(&value, model, Origins::Skip)?.bytes)
        })
    };
    rewrite(bytes, origins, schemas, how, budget, reading)
}

/// Decodes its first argument, and hashes the result's encoding in the form of the second.
type Reading = fn(Cow<[u8]>, &[u8]) -> Result<u64, Error>;

fn rewrite(
    bytes: &[u8],
    origins: &[Origin],
    schemas: &[&Schema],
    how: Defaults,
    budget: usize,
    reading: Reading,
) -> Option<Vec<u8>> {
    schemas.first()?;
    let (value, mut found) = (Value::with_origins(bytes, origins).ok()?, BTreeMap::new());
    for schema in schemas {
        Search {
            schema,
            how,
            found: &mut found,
        }
        .value(&value, 0, 0);
    }
    let mut found: Vec<_> = found
        .into_iter()
        .filter(|(_, it)| it.value.is_some())
        .collect();
    found.sort_by_key(|(_, it)| (it.class, Reverse(it.count), Reverse(it.at)));
    let up_to = |class| found.partition_point(|(_, it)| it.class <= class);
    let fields = up_to(Class::Flattened).min(up_to(Class::Field) + MAX_FLATTENED);
    found.truncate(fields + (budget / bytes.len()).min(MAX_FIELDS));
    found.first()?;

    let rewritten = |fields: &BTreeSet<Field>, how| {
        let mut to = Writer::new(is_readable(bytes), bytes.len());
        write(&value, 0, (fields, how), &mut to);
        to.finish()
    };
    let (expected, mut defaults) = (reading(bytes.into(), bytes).ok()?, BTreeSet::new());
    for (field, candidate) in found {
        if candidate.next.is_some_and(|it| !defaults.contains(&it)) {
            continue;
        }
        defaults.insert(field);
        if reading(rewritten(&defaults, Defaults::Omit).into(), bytes) != Ok(expected) {
            defaults.remove(&field);
        }
    }
    (!defaults.is_empty()).then(|| rewritten(&defaults, how))
}

/// What the fields of this value have in common, if it may be a struct or a tuple.
fn family(value: &Value, within: u64) -> Option<u64> {
    let within = within ^ u64::from(value.origin.type_hash);
    if value.token == Token::Seq {
        let length = value.parts().take(MAX_FIELDS).count();
        return (length < MAX_FIELDS).then(|| hash(&(within, length)));
    }
    matches!(value.token, Token::Struct | Token::Map).then_some(())?;
    let fields = value.parts().filter(|it| it.key_kind != Kind::Entry);
    fields.enumerate().try_fold(hash(&within), |sum, (at, it)| {
        let is_text = it
            .key
            .as_ref()
            .is_some_and(|key| matches!(key.token, Token::Text(_)));
        let may_be_field = value.token == Token::Struct || at < MAX_FIELDS && is_text;
        may_be_field.then(|| sum.wrapping_add(hash(&it.name())))
    })
}

/// The field that the part at this position is.
fn field(family: u64, at: usize, part: &Part) -> Field {
    match part.key {
        None => hash(&(family, at)),
        Some(_) => hash(&(family, part.name())),
    }
}

/// Identifies the field or variant that encloses this part of `value`, and how deep the part is in
/// it. The depth tells a tuple from a list of the same length inside it.
fn enclosing(value: &Value, part: &Part, outer: u64) -> u64 {
    match value.token {
        Token::Variant(name) => hash(&name),
        _ if part.key_kind == Kind::Field => hash(&(part.name(), value.origin.type_hash)),
        _ => hash(&outer),
    }
}

struct Search<'s> {
    schema: &'s Schema,
    how: Defaults,
    found: &'s mut BTreeMap<Field, Candidate>,
}

impl Search<'_> {
    fn value(&mut self, value: &Value, id: Id, within: u64) {
        if !value.token.has_parts() {
            return;
        }
        let id = self.schema.content(id);
        let (shape, family) = (self.schema.shape(id), family(value, within));
        for (at, part) in value.parts().enumerate() {
            let inner = match value.token {
                Token::Some => Some(id),
                token => shape.part(token, at, part.name()),
            };
            let is_unknown = inner.is_none() && matches!(shape, Shape::Struct(_) | Shape::Unit);
            // Serde makes a missing option `None` even if the type never expects that.
            let may_be_unknown = *shape == Shape::Opaque
                && self.how != Defaults::OmitUnknown
                && part.value.token != Token::Some;
            let class = match value.token {
                Token::Seq if inner.is_none() && matches!(shape, Shape::Tuple(_)) => {
                    Some(Class::Field)
                }
                Token::Seq if may_be_unknown => match value.origin.kind {
                    Kind::List | Kind::Set => None,
                    Kind::Tuple | Kind::TupleStruct => Some(Class::Field),
                    _ => Some(Class::MaybeElement),
                },
                _ if !is_unknown && !may_be_unknown => None,
                Token::Struct => Some(Class::Field),
                Token::Map => match part.key_kind {
                    Kind::Entry => None,
                    Kind::Field => Some(Class::Flattened),
                    _ => Some(Class::MaybeEntry),
                },
                _ => None,
            };
            if let Some((family, class)) = family.zip(class) {
                let has_next = || part.key.is_none() && value.parts().nth(at + 1).is_some();
                let next = || has_next().then(|| field(family, at + 1, &part));
                let (field, own) = (field(family, at, &part), part.value.unordered_hash());
                let candidate = self.found.entry(field).or_insert_with(|| Candidate {
                    value: Some(own),
                    count: 0,
                    at,
                    class,
                    next: next(),
                });
                candidate.count += 1;
                candidate.value.take_if(|first| *first != own);
            }
            let within = enclosing(value, &part, within);
            if let Some((key, id)) = part.key.as_ref().zip(shape.key()) {
                self.value(key, id, within);
            }
            if let Some(inner) = inner {
                self.value(&part.value, inner, within);
            }
        }
    }
}

fn write<'a>(
    value: &Value<'a>,
    within: u64,
    plan: (&BTreeSet<Field>, Defaults),
    to: &mut Writer<'a>,
) {
    value.write_token(to);
    if !value.token.has_parts() {
        return;
    }
    let (family, (defaults, how)) = (family(value, within), plan);
    for (at, part) in value.parts().enumerate() {
        let is_default = family.is_some_and(|it| defaults.contains(&field(it, at, &part)));
        if is_default && how != Defaults::Mark {
            continue;
        }
        let within = enclosing(value, &part, within);
        match &part.key {
            Some(_) if value.token == Token::Struct => to.name(part.name()),
            Some(key) => write(key, within, plan, to),
            None => {}
        }
        if is_default {
            to.mark_default();
        }
        write(&part.value, within, plan, to);
    }
    to.close(value.token);
}
