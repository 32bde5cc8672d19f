//! Hides values that are marked as defaults from a type that has no place for them.
//!
//! Where serde buffers a value, the decoder cannot see which fields the type has. A marked field
//! would then make a tuple too long, or end up in a flattened map.

use std::collections::BTreeSet;

use super::format::{Token, Writer, is_readable};
use super::value::Value;

/// How many fields are tried one by one. Each takes two decodings.
const MAX_SINGLES: usize = 8;

/// The name of a field, or its position in a tuple.
pub(super) type Field<'a> = (&'a str, usize);

/// Versions of an encoded value that lack marked fields. The first lacks all. A program may require
/// a field that has a default in another, so the others lack only one, or all but one.
pub(super) fn without_marked(bytes: &[u8]) -> impl Iterator<Item = Vec<u8>> {
    Value::parse(bytes).into_iter().flat_map(move |value| {
        let mut marked = BTreeSet::new();
        find_marked(&value, &mut marked);
        let all = (!marked.is_empty()).then_some((None, false));
        let singles = marked.into_iter().take(MAX_SINGLES);
        let singles = singles.flat_map(|it| [(Some(it), true), (Some(it), false)]);
        all.into_iter()
            .chain(singles)
            .map(move |(single, is_hidden)| {
                let mut to = Writer::new(is_readable(bytes));
                write(&value, &|it| (Some(it) == single) == is_hidden, &mut to);
                to.bytes
            })
    })
}

/// The field that has `part` as its name or its value, if that field is marked.
fn marked_field<'a>(value: &Value<'a>, at: usize, part: &Value) -> Option<Field<'a>> {
    if value.token == Token::Seq {
        return part.is_default.then_some(("", at));
    }
    let is_marked = value.parts.get(at | 1)?.is_default;
    is_marked.then(|| (value.parts[at & !1].name(), 0))
}

pub(super) fn find_marked<'a>(value: &Value<'a>, marked: &mut BTreeSet<Field<'a>>) {
    for (at, part) in value.elements().enumerate() {
        marked.extend(marked_field(value, at, &part));
        find_marked(&part, marked);
    }
}

fn write<'a>(value: &Value<'a>, hides: &dyn Fn(Field<'a>) -> bool, to: &mut Writer<'a>) {
    if value.is_default {
        to.mark_default();
    }
    to.token(value.token);
    for (at, part) in value.elements().enumerate() {
        match (
            marked_field(value, at, &part).is_some_and(hides),
            value.token,
        ) {
            (true, Token::Seq) => break,
            (true, _) => {}
            (false, Token::Struct) if at % 2 == 0 => to.name(part.name()),
            (false, _) => write(&part, hides, to),
        }
    }
    to.close(value.token);
}
