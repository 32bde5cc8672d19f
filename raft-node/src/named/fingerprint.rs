//! Checksums that depend neither on the order of fields, nor on that of a map's entries. They are
//! part of the replicated state, so they must never change.

use std::collections::BTreeSet;

use super::format::{Token, Writer};
use super::marks::{Field, find_marked};
use super::value::{Part, Value};

/// Limits each of the two searches: its checksums together cover this many bytes.
const BUDGET: usize = 4 << 20;

/// The checksums that one field of an encoded struct has in this program and in earlier ones.
///
/// The first leaves out all fields that are marked as defaults. An earlier program may have had some
/// of them without a mark, so the others put them back in each combination. A struct with
/// `flatten` is written as a map, so the last ones take structs for maps, and maps for structs.
pub(crate) fn digests_of_field<'a>(
    bytes: &'a [u8],
    field: &str,
) -> Option<impl Iterator<Item = u32> + use<'a>> {
    let whole = Value::parse(bytes).ok()?;
    let value = whole.parts().find(|it| it.name() == field)?.value;
    let mut marked = BTreeSet::new();
    find_marked(&value, &mut marked);
    let (combinations, limit) = (1 << marked.len().min(12), 2 + BUDGET / bytes.len());
    let as_written = (0..combinations)
        .take(limit)
        .map(|number| (number, Vec::new()));
    let swapped = std::iter::once(value.clone()).flat_map(|it| swaps(&it));
    let swapped = swapped
        .flat_map(move |it| (0..combinations.min(16)).map(move |number| (number, it.clone())));
    Some(
        as_written
            .chain(swapped.take(limit))
            .map(move |(number, swapped): (usize, _)| {
                // Work inwards from both ends: none of the fields, all, one, all but one, and so on.
                let has = |at: usize| (at < 12 && number >> (at + 1) & 1 == 1) != (number & 1 == 1);
                let kept = marked.iter().enumerate().filter(|(at, _)| has(*at));
                digest(
                    &value,
                    &kept.map(|(_, name)| *name).collect::<Vec<_>>(),
                    &swapped,
                    0,
                )
            }),
    )
}

/// Identifies what may be a struct, by its depth and the names of its fields.
fn struct_id(value: &Value, depth: u32) -> Option<u32> {
    matches!(value.token, Token::Struct | Token::Map).then_some(())?;
    value
        .parts()
        .try_fold(depth, |sum, it| match it.key?.token {
            Token::Text(name) => Some(sum.wrapping_add(crc32fast::hash(name.as_bytes()))),
            _ => None,
        })
}

/// The sets of structs that may have `flatten` in only one program: each of the outermost 64, and
/// each combination of the outermost 6.
fn swaps(value: &Value) -> Vec<Vec<u32>> {
    let (mut ids, mut level, mut depth) = (Vec::new(), vec![value.clone()], 0);
    while !level.is_empty() {
        for id in level.iter().filter_map(|it| struct_id(it, depth)) {
            if ids.len() < 64 && !ids.contains(&id) {
                ids.push(id);
            }
        }
        let parts = level.iter().flat_map(Value::parts);
        let parts = parts.flat_map(|it| it.key.into_iter().chain([it.value]));
        level = parts.filter(|it| it.token.has_parts()).collect();
        depth += 1;
    }
    let masks = (1..1_u32 << ids.len().min(6)).filter(|it| !it.is_power_of_two());
    let several = masks.map(|mask| {
        (0..6)
            .filter(|at| mask >> at & 1 == 1)
            .map(|at| ids[at])
            .collect()
    });
    ids.iter().map(|id| vec![*id]).chain(several).collect()
}

fn digest(value: &Value, kept: &[Field], swapped: &[u32], depth: u32) -> u32 {
    // A CRC is linear, so sums of plain CRCs would collide easily.
    let join = |first: u32, second: u32| {
        let mixed =
            (u64::from(first) << 32 | u64::from(second)).wrapping_mul(0x9e37_79b9_7f4a_7c15);
        crc32fast::hash(&(mixed ^ mixed >> 29).to_le_bytes())
    };
    let is_swapped =
        !swapped.is_empty() && struct_id(value, depth).is_some_and(|it| swapped.contains(&it));
    let token = match value.token {
        Token::Struct if is_swapped => Token::Map,
        Token::Map if is_swapped => Token::Struct,
        token => token,
    };
    let of_part = |part: &Value| digest(part, kept, swapped, depth + 1);
    let (mut head, is_struct) = (Writer::default(), token == Token::Struct);
    // A struct without fields is the same as a unit.
    head.token(if is_struct { Token::Unit } else { token });
    let head = crc32fast::hash(&head.bytes);
    let is_kept = |part: &Part, field| !part.value.is_default || kept.contains(&field);
    value
        .parts()
        .enumerate()
        .fold(head, |sum, (at, part)| match &part.key {
            None if is_kept(&part, ("", at)) => join(sum, of_part(&part.value)),
            Some(key) if is_kept(&part, (part.name(), 0)) => {
                let key = if is_struct {
                    crc32fast::hash(part.name().as_bytes())
                } else {
                    of_part(key)
                };
                sum.wrapping_add(join(key, of_part(&part.value)))
            }
            _ => sum,
        })
}
