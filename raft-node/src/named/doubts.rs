//! Compares a value with the schema of a member that cannot be asked.

use std::collections::{BTreeMap, BTreeSet};

use super::format::{Token, hash};
use super::origin::{Kind, NUMBER, STRING};
use super::schema::{Compound, Id, MAY_REQUIRE_MORE, Schema, Shape};
use super::value::{Value, only_in_one};
use super::{printable, unknown};

/// A part of a value that a program may be unable to read.
pub(crate) struct Doubt {
    /// The same for all values that have the same names and kinds at this place.
    pub(crate) form: u64,
    pub(crate) why: String,
    /// Whether the only trouble is that the schema is silent about a part without any names.
    pub(crate) is_slight: bool,
    /// Whether the value only lacks a field that may have a default.
    pub(crate) is_about_default: bool,
    /// The length of a sequence, if the doubt is about that length. It matters only in a tuple.
    length: Option<usize>,
}

/// Drops the doubts about the lengths of lists, given the value's [`reread`](super::reread) form.
pub(crate) fn allow_any_list_length(doubts: &mut Vec<Doubt>, reading: &[u8]) {
    let Ok(value) = Value::parse(reading) else {
        return;
    };
    let (mut rest, mut tuples) = (vec![&value], BTreeSet::new());
    while let Some(value) = rest.pop() {
        if value.origin.kind == Kind::Tuple {
            tuples.insert(value.elements().count());
        }
        rest.extend(&value.parts);
    }
    doubts.retain(|it| it.length.is_none_or(|length| tuples.contains(&length)));
}

/// Everything in a value that the schema does not show to be readable.
pub(crate) fn doubts(bytes: &[u8], schema: &Schema) -> Vec<Doubt> {
    let mut walk = Walk {
        schema,
        doubts: BTreeMap::new(),
    };
    match Value::parse(bytes) {
        Ok(value) => walk.value(&value, 0, 0, ""),
        Err(why) => _ = walk.note(0, "", &why.to_string()),
    }
    walk.doubts.into_values().collect()
}

/// Names a part of a value that has another Rust type in `theirs` than in `ours`. No earlier value
/// can show that such a type accepts this one.
pub(crate) fn other_type(bytes: &[u8], ours: &Schema, theirs: &Schema) -> Option<String> {
    find_other_type(&Value::parse(bytes).ok()?, (ours, 0), (theirs, 0), "")
}

fn find_other_type(
    value: &Value,
    ours: (&Schema, Id),
    theirs: (&Schema, Id),
    field: &str,
) -> Option<String> {
    let (own_shape, shape) = (ours.0.shape(ours.1), theirs.0.shape(theirs.1));
    match (value.token, theirs.0.type_name(theirs.1)) {
        // For these, the shape says everything that can be known.
        (_, None)
        | (Token::Unit | Token::Struct | Token::Map | Token::Variant(_), _)
        | (Token::Text(_), Some(STRING))
        | (Token::Unsigned(_) | Token::Negative(_) | Token::F32(_), Some(NUMBER)) => {}
        // An `f32` is announced as opaque.
        (Token::F64(_), _) if (own_shape, shape) == (&Shape::Float, &Shape::Opaque) => {
            return Some(only_in_one(field, "an `f64`").to_string());
        }
        (_, name) if name == ours.0.type_name(ours.1) => {}
        (_, Some(name)) => {
            return Some(only_in_one(field, &format!("a `{}`", printable(name))).to_string());
        }
    }
    value.elements().enumerate().find_map(|(at, part)| {
        let field = match (value.token, shape) {
            (Token::Struct | Token::Map, Shape::Struct(_)) if at % 2 == 0 => return None,
            (Token::Struct, _) => value.parts[at & !1].name(),
            (Token::Variant(name), _) => name,
            _ => field,
        };
        let own = own_shape.part(value, at).unwrap_or(Id::MAX);
        find_other_type(
            &part,
            (ours.0, own),
            (theirs.0, shape.part(value, at)?),
            field,
        )
    })
}

struct Walk<'s> {
    schema: &'s Schema,
    doubts: BTreeMap<u64, Doubt>,
}

impl<'s> Walk<'s> {
    fn note(&mut self, form: u64, within: &str, why: &str) -> &mut Doubt {
        self.doubts.entry(form).or_insert_with(|| Doubt {
            form,
            why: match within {
                "" => why.to_owned(),
                _ => format!("in `{}`, {why}", printable(within)),
            },
            is_slight: false,
            is_about_default: false,
            length: None,
        })
    }

    fn absent_fields(&mut self, value: &Value, id: Id, fields: &Compound, form: u64) {
        let is_absent = |name: &&String| value.entries().all(|(key, _)| key.name() != *name);
        if let Some(name) = fields.required.iter().find(is_absent) {
            let why = format!("the field `{}` is required", printable(name));
            self.note(form, &fields.name, &why);
        } else if self.schema.type_name(id) == Some(MAY_REQUIRE_MORE)
            && let Some(name) = fields.parts.iter().map(|it| &it.0).find(is_absent)
        {
            let why = format!("the field `{}` may be required", printable(name));
            self.note(form, &fields.name, &why).is_about_default = true;
        }
    }

    fn value(&mut self, value: &Value, id: Id, place: u64, mut within: &'s str) {
        let (shape, mut form) = (self.schema.shape(id), value.token.form(place));
        if let Shape::Struct(parts) | Shape::Enum(parts) = shape {
            within = &parts.name;
        }
        let has_fields = matches!(value.token, Token::Struct | Token::Map);
        let fields = || {
            value
                .entries()
                .filter(|(_, it)| has_fields && !it.is_default)
        };
        let names = || {
            fields()
                .map(|(key, _)| hash(&key.name()))
                .fold(0, u64::wrapping_add)
        };
        match (value.token, shape) {
            // This is how a `Decimal` and an `f32` look.
            (Token::Text(_) | Token::F32(_), Shape::Opaque) if id != Id::MAX => {}
            (token, Shape::Opaque) => {
                // A text may be the tag of an enum: the first of a struct, or any under `flatten`.
                let tags = fields().take(if token == Token::Map { usize::MAX } else { 1 });
                let tags = tags
                    .map(|(_, it)| hash(&it.name()))
                    .fold(0, u64::wrapping_add);
                form = hash(&(form, names(), tags));
                let doubt = self.note(form, within, "only that program can tell if a value fits");
                doubt.is_slight = !matches!(token, Token::Struct | Token::Variant(_));
                if token == Token::Seq {
                    let unmarked = value.elements().filter(|it| !it.is_default).count();
                    let doubt = self.note(
                        hash(&(form, unmarked)),
                        within,
                        "a tuple may have another length",
                    );
                    (doubt.is_slight, doubt.length) = (true, Some(value.elements().count()));
                }
            }
            (token, _) if !fits(token, shape) => {
                self.note(form, within, "a value has another type, or is out of range");
                // If the log shows that the type reads it after all, its parts still count.
                if !value.parts.is_empty() {
                    self.value(value, Id::MAX, place, within);
                }
                return;
            }
            (_, Shape::Tuple(ids))
                if ids.len() > value.elements().count()
                    || value.elements().skip(ids.len()).any(|it| !it.is_default) =>
            {
                self.note(
                    hash(&(form, value.elements().count())),
                    within,
                    "a tuple has another length",
                );
                return;
            }
            (_, Shape::Struct(parts)) => {
                self.absent_fields(value, id, parts, hash(&(form, names())));
            }
            _ => {}
        }
        for (at, part) in value.elements().enumerate() {
            let (name, step) = match (value.token, shape) {
                (Token::Struct, _) if at % 2 == 0 => continue,
                // With `flatten`, these are the names of fields.
                (Token::Map, Shape::Opaque | Shape::Struct(_))
                    if at % 2 == 0 && !part.name().is_empty() =>
                {
                    continue;
                }
                (Token::Map, Shape::Map(..)) => ("", at % 2),
                (Token::Struct | Token::Map, _) => (value.parts[at & !1].name(), at % 2),
                (Token::Variant(name), _) => (name, 0),
                (_, Shape::Tuple(_)) => ("", at),
                _ => ("", 0),
            };
            let place = hash(&(form, name, step));
            match shape.part(value, at) {
                Some(id) if !part.is_default || *shape != Shape::Opaque => {
                    self.value(&part, id, place, within);
                }
                _ if part.is_default => {}
                _ => {
                    let kind = if has_fields { "field" } else { "variant" };
                    self.note(place, within, &unknown(kind, name));
                }
            }
        }
    }
}

/// Whether a type with this shape may accept a value that begins with `token`.
fn fits(token: Token, shape: &Shape) -> bool {
    match (token, shape) {
        (Token::Unsigned(number), Shape::Integer { is_signed, bits }) => {
            128 - number.leading_zeros() + u32::from(*is_signed) <= u32::from(*bits)
        }
        (Token::Negative(number), Shape::Integer { is_signed, bits }) => {
            *is_signed && 128 - number.leading_ones() < u32::from(*bits)
        }
        (Token::Unit | Token::Struct, Shape::Unit | Shape::Struct(_))
        | (Token::Bool(_), Shape::Bool)
        | (Token::F32(_) | Token::F64(_), Shape::Float)
        | (Token::Text(_) | Token::Bytes(_), Shape::Text)
        | (Token::None | Token::Some, Shape::Option(_))
        | (Token::Seq, Shape::Seq(_) | Shape::Tuple(_))
        | (Token::Map, Shape::Map(..) | Shape::Struct(_))
        | (Token::Variant(_), Shape::Enum(_)) => true,
        _ => false,
    }
}
