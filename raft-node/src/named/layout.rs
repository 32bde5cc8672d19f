//! Whether a type would misread what another has stored by position.

use std::collections::BTreeSet;

use super::format::Token;
use super::hash::hash;
use super::schema::{Compound, Id, Schema, Shape};
use super::ser::encode_compactly;
use super::value::Value;

const BYTE: Shape = Shape::Integer {
    is_signed: false,
    bits: 8,
};

impl Schema {
    /// This layout in the first format, which all releases can read.
    pub(crate) fn in_first_format(mut self) -> Self {
        for shape in &mut self.0 {
            match shape {
                Shape::F32 | Shape::F64 => *shape = Shape::Float,
                Shape::Char => *shape = Shape::Text,
                Shape::Struct(it) | Shape::Enum(it) => {
                    let parts = it.parts.iter();
                    let parts = parts
                        .flat_map(|(names, id)| names.split('|').map(|it| (it.to_owned(), *id)));
                    it.parts = parts.collect();
                }
                _ => {}
            }
        }
        self
    }

    /// A reason why this type would misread what the `old` one has stored by position.
    pub(crate) fn misreads(&self, old: &Schema) -> Option<String> {
        let (mut pairs, mut seen) = (vec![(0, 0, "")], BTreeSet::new());
        while let Some((before, now, mut within)) = pairs.pop() {
            if !seen.insert((before, now)) {
                continue;
            }
            if let Shape::Struct(new) | Shape::Enum(new) = self.shape(now) {
                within = &new.name;
            }
            match self.pair_parts(now, old, before) {
                Ok(parts) => pairs.extend(parts.into_iter().map(|(old, new)| (old, new, within))),
                Err(why) if within.is_empty() => return Some(why),
                Err(why) => return Some(format!("in `{within}`, {why}")),
            }
        }
        None
    }

    /// The parts of an old and a new shape that take the same bytes.
    fn pair_parts(&self, now: Id, old: &Schema, before: Id) -> Result<Vec<(Id, Id)>, String> {
        let (was, is) = (old.shape(before), self.shape(now));
        Ok(match (was, is) {
            (Shape::Struct(was), Shape::Struct(is)) => {
                let (fields, count) = (without_aliases(was, is), is.parts.len());
                if fields.len() != count {
                    return Err(format!(
                        "the struct had {} fields, and now has {count}",
                        fields.len()
                    ));
                }
                pair_names(&fields, is)?
            }
            (Shape::Enum(was), Shape::Enum(is)) => pair_names(&without_aliases(was, is), is)?,
            (Shape::Option(was), Shape::Option(is)) | (Shape::Seq(was), Shape::Seq(is)) => {
                vec![(*was, *is)]
            }
            (Shape::Map(old_key, was), Shape::Map(key, is)) => vec![(*old_key, *key), (*was, *is)],
            (Shape::Text, Shape::Seq(id)) if *self.shape(*id) == BYTE => Vec::new(),
            (Shape::Seq(id), Shape::Text) if *old.shape(*id) == BYTE => Vec::new(),
            // The first format of layouts did not tell these apart.
            (Shape::Opaque, _)
            | (_, Shape::Opaque)
            | (Shape::Float, Shape::F32 | Shape::F64)
            | (Shape::Text, Shape::Char) => Vec::new(),
            // Structs, tuples and units are stored as nothing but their fields.
            _ => match (fields_of(was).as_deref(), fields_of(is).as_deref()) {
                (Some(was), Some(is)) if was.len() == is.len() => {
                    was.iter().copied().zip(is.iter().copied()).collect()
                }
                (Some([only]), _) => vec![(*only, now)],
                (_, Some([only])) => vec![(before, *only)],
                (None, None) if was == is => Vec::new(),
                _ => return Err(format!("{} has become {}", describe(was), describe(is))),
            },
        })
    }
}

fn share_a_name(first: &str, second: &str) -> bool {
    first
        .split('|')
        .any(|name| second.split('|').any(|it| it == name))
}

/// The first format of layouts listed each alias as a part of its own.
fn without_aliases<'c>(old: &'c Compound, new: &Compound) -> Vec<&'c (String, Id)> {
    let mut parts: Vec<_> = old.parts.iter().collect();
    parts.dedup_by(|next, first| {
        new.parts
            .iter()
            .any(|(it, _)| share_a_name(it, &first.0) && share_a_name(it, &next.0))
    });
    parts
}

/// Pairs fields or variants by position. A part may get a name that no other part has had.
fn pair_names(old: &[&(String, Id)], new: &Compound) -> Result<Vec<(Id, Id)>, String> {
    let pairs = old
        .iter()
        .zip(&new.parts)
        .map(|((was, before), (is, now))| {
            if !share_a_name(was, is) {
                if new.parts.iter().any(|(it, _)| share_a_name(it, was)) {
                    return Err(format!("`{was}` has moved"));
                }
                if old.iter().any(|(it, _)| share_a_name(it, is)) {
                    return Err(format!("`{is}` has moved"));
                }
            }
            Ok((*before, *now))
        });
    pairs.collect()
}

fn fields_of(shape: &Shape) -> Option<Vec<Id>> {
    match shape {
        Shape::Unit => Some(Vec::new()),
        Shape::Tuple(ids) => Some(ids.clone()),
        Shape::Struct(it) => Some(it.parts.iter().map(|(_, id)| *id).collect()),
        _ => None,
    }
}

fn describe(shape: &Shape) -> String {
    match shape {
        Shape::Integer {
            is_signed: true,
            bits,
        } => return format!("an `i{bits}`"),
        Shape::Integer { bits, .. } => return format!("a `u{bits}`"),
        Shape::Tuple(ids) => return format!("a tuple of {}", ids.len()),
        Shape::Struct(it) | Shape::Enum(it) => return format!("a `{}`", it.name),
        Shape::Opaque | Shape::Newtype(_) => "a value",
        Shape::Unit => "a unit",
        Shape::Bool => "a `bool`",
        Shape::Float => "a float",
        Shape::F32 => "an `f32`",
        Shape::F64 => "an `f64`",
        Shape::Char => "a `char`",
        Shape::Text => "a string",
        Shape::Option(_) => "an option",
        Shape::Seq(_) => "a sequence",
        Shape::Map(..) => "a map",
    }
    .to_owned()
}

/// A hash for each variant and each kind of value at each place in an encoded value.
pub(crate) fn forms(bytes: &[u8]) -> BTreeSet<u64> {
    fn add(value: &Value, place: u64, forms: &mut BTreeSet<u64>) {
        let form = value.token.form(place);
        forms.insert(form);
        for (at, part) in value.parts().enumerate() {
            let place = hash(&(form, (value.token == Token::Struct).then_some(at)));
            part.key.iter().for_each(|key| add(key, place, forms));
            add(&part.value, place, forms);
        }
    }
    let mut forms = BTreeSet::new();
    if let Ok(value) = Value::parse(bytes) {
        add(&value, 0, &mut forms);
    }
    forms
}

/// Returns `false` if `value` leaves out a field, or writes a variant with another position than its
/// `layout` reads. Serde counts a variant with `skip` when it writes, but not when it reads.
pub(crate) fn fits_layout<T: serde::Serialize>(value: &T, layout: &Schema) -> bool {
    let has_moved = |&(at, of, name): &(u32, &str, &str)| {
        let positions = layout.0.iter().filter_map(|shape| match shape {
            Shape::Enum(it) if it.name == of => {
                it.parts.iter().position(|it| share_a_name(&it.0, name))
            }
            _ => None,
        });
        // Several enums may have this name.
        positions
            .map(|it| it != at as usize)
            .reduce(|all, it| all && it)
            == Some(true)
    };
    !encode_compactly(value)
        .is_ok_and(|it| !it.skipped.is_empty() || it.variants.iter().any(has_moved))
}
