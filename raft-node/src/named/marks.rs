//! Hides marked defaults and the `Some` of options from a type that has no place for them.
//!
//! Where serde buffers a value, the decoder cannot see which fields the type has. A marked field
//! would then make a tuple too long, or end up in a flattened map.

use std::collections::BTreeSet;

use super::compare::Span;
use super::format::{Token, Writer, is_readable};
use super::value::{Part, Value};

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
                let hides = &|it| (Some(it) == single) == is_hidden;
                let mut to = Writer::new(is_readable(bytes), bytes.len());
                write(value.clone(), hides, |it| it, &mut to);
                to.finish()
            })
    })
}

/// An encoded value in which each `Some(x)` has become `x`, if it has any. Both `T` and `Option<T>`
/// read that.
pub(super) fn without_some(bytes: &[u8]) -> Option<Vec<u8>> {
    let mut to = Writer::new(is_readable(bytes), bytes.len());
    write(
        Value::parse(bytes).ok()?,
        &|_| false,
        Value::unwrapped,
        &mut to,
    );
    Some(to.finish()).filter(|it| it != bytes)
}

/// Adds the spans of the marked values.
pub(super) fn find_spans(value: &Value, spans: &mut Vec<Span>) {
    if value.is_default {
        return spans.push(value.end..=value.start());
    }
    let parts = value
        .parts()
        .flat_map(|it| it.key.into_iter().chain([it.value]));
    parts.for_each(|it| find_spans(&it, spans));
}

/// The field that the part at this position is, if it is marked.
fn marked_field<'a>(at: usize, part: &Part<'a>) -> Option<Field<'a>> {
    let at = if part.key.is_some() { 0 } else { at };
    part.value.is_default.then(|| (part.name(), at))
}

pub(super) fn find_marked<'a>(value: &Value<'a>, marked: &mut BTreeSet<Field<'a>>) {
    for (at, part) in value.parts().enumerate() {
        marked.extend(marked_field(at, &part));
        part.key.iter().for_each(|key| find_marked(key, marked));
        find_marked(&part.value, marked);
    }
}

fn write<'a>(
    value: Value<'a>,
    hides: &dyn Fn(Field<'a>) -> bool,
    convert: fn(Value<'a>) -> Value<'a>,
    to: &mut Writer<'a>,
) {
    let value = convert(value);
    if value.is_default {
        to.mark_default();
    }
    value.write_token(to);
    for (at, part) in value.parts().enumerate() {
        match (marked_field(at, &part).is_some_and(hides), &part.key) {
            (true, None) => break,
            (true, Some(_)) => continue,
            (false, None) => {}
            (false, Some(_)) if value.token == Token::Struct => to.name(part.name()),
            (false, Some(key)) => write(key.clone(), hides, convert, to),
        }
        write(part.value, hides, convert, to);
    }
    to.close(value.token);
}
