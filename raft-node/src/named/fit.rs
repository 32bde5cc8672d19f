//! Compares a value with the schema of a member that cannot be asked.
//!
//! A schema shows only a part of what a type accepts. So an objection counts only if this program's
//! own schema does not raise it too: this program has read the value back.

use super::format::{Token, fits_f32};
use super::origin::NUMBER;
use super::schema::{Compound, Id, Schema, Shape};
use super::value::Value;
use super::{only_in_one, printable, unknown};

/// A place in a schema.
type Type<'s> = (&'s Schema, Id);

/// Why the program with the schema `theirs` cannot read a value, if that schema shows it.
pub(crate) fn misfit(bytes: &[u8], ours: &Schema, theirs: &Schema) -> Option<String> {
    find(&Value::parse(bytes).ok()?, (ours, 0), (theirs, 0), "")
}

fn find<'s>(
    value: &Value,
    ours: Type<'s>,
    theirs: Type<'s>,
    mut within: &'s str,
) -> Option<String> {
    let value = &value.clone().unwrapped();
    let [ours, theirs] = [ours, theirs].map(|(schema, id)| match value.token {
        Token::None | Token::Some => (schema, id),
        _ => (schema, schema.content(id)),
    });
    let (own, shape) = (ours.0.shape(ours.1), theirs.0.shape(theirs.1));
    if let Shape::Struct(parts) | Shape::Enum(parts) = shape {
        within = &parts.name;
    }
    let explain = |why: String| match within {
        "" => Some(why),
        _ => Some(format!("in `{}`, {why}", printable(within))),
    };
    if ours.0.is_set_in_one(ours.1, theirs.0, theirs.1) {
        return explain(only_in_one("", "a set").to_string());
    }
    if let Some(why) = objection(value, theirs)
        && objection(value, ours).is_none()
    {
        return explain(why);
    }
    if *shape == Shape::Opaque {
        return None;
    }
    let inside = |part: &Value, own: Option<Id>, id| {
        find(
            part,
            (ours.0, own.unwrap_or(Id::MAX)),
            (theirs.0, id),
            within,
        )
    };
    value.parts().enumerate().find_map(|(at, part)| {
        let [own_id, id] = [own, shape].map(|it| it.part(value.token, at, part.name()));
        match (id, value.token) {
            (Some(id), _) => (part.key.as_ref().zip(shape.key()))
                .and_then(|(key, id)| inside(key, own.key(), id))
                .or_else(|| inside(&part.value, own_id, id)),
            _ if own_id.is_none() || part.value.is_default => None,
            (None, Token::Seq) => explain("a tuple has another length".to_owned()),
            (None, Token::Variant(name)) => explain(unknown("variant", name)),
            (None, _) => explain(unknown("field", part.name())),
        }
    })
}

/// What a type has against a value, apart from its parts.
fn objection(value: &Value, (schema, id): Type) -> Option<String> {
    match (value.token, schema.shape(id)) {
        // This is how an `f32` is announced.
        (Token::F64(number), Shape::Opaque) if schema.type_name(id) == Some(NUMBER) => {
            (!fits_f32(number)).then(|| "a number would be rounded".to_owned())
        }
        (token, shape) if !fits(token, shape) => {
            Some("a value has another type, or is out of range".to_owned())
        }
        (_, Shape::Struct(fields)) => {
            let name = fields.required.iter().find(|it| lacks(value, fields, it))?;
            Some(format!("the field `{}` is required", printable(name)))
        }
        _ => None,
    }
}

/// Whether a value lacks a required field. Its aliases are among the optional names next to it.
fn lacks(value: &Value, fields: &Compound, name: &str) -> bool {
    let is_other = |it: &(String, Id)| it.0 != name && fields.required.contains(&it.0);
    let mut runs = fields.parts.split(is_other);
    runs.find(|run| run.iter().any(|it| it.0 == name))
        .is_some_and(|run| {
            value
                .parts()
                .all(|part| run.iter().all(|it| it.0 != part.name()))
        })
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
        (token, Shape::Float) => token.exact_float().is_some(),
        (_, Shape::Opaque)
        | (Token::Unit | Token::Struct, Shape::Unit | Shape::Struct(_))
        | (Token::Bool(_), Shape::Bool)
        | (Token::Text(_) | Token::Bytes(_), Shape::Text)
        | (Token::None | Token::Some, Shape::Option(_))
        | (Token::Seq, Shape::Seq(_) | Shape::Tuple(_))
        | (Token::Map, Shape::Map(..) | Shape::Struct(_))
        | (Token::Variant(_), Shape::Enum(_)) => true,
        _ => false,
    }
}
