//! Whether two encoded values say the same.
//!
//! The rule: a difference counts only if it is certain. So two parts are compared only where a key
//! or a position pairs them. Nothing says which element of a set has become which, so the contents of
//! a collection that comes back in another order are only counted.

mod counts;

use std::collections::HashMap;
use std::ops::RangeInclusive;

use super::format::Token;
use super::hash::{hash, hash_bytes, mix};
use super::origin::{Kind, Origin};
use super::ser::Encoded;
use super::value::{Part, Place, Value, unordered_hash};
use super::{Check, Error, NO_NAMES, only_in_one, unknown};

/// Where a value lies, as the numbers of bytes that follow its end and its first token.
pub(super) type Span = RangeInclusive<usize>;

/// Fails if a type that has read `written`, and then wrote `again`, has not preserved what `check`
/// asks for within the `spans`, which are in the order of the bytes.
pub(super) fn nothing_lost(written: &[u8], spans: &[Span], again: &Encoded, check: Check) -> Same {
    Comparison::Decoded {
        spans,
        again,
        check,
    }
    .of_bytes(written, &again.bytes, &again.origins)
}

/// Fails if another program reads `command` differently than this one. `read` and `theirs` are their
/// [`reread`](super::reread) and its result.
pub(crate) fn same_reading(
    command: &[u8],
    read: impl Fn(&[u8]) -> Result<Vec<u8>, Error>,
    theirs: &[u8],
) -> Result<(), Error> {
    let ours = read(command)?;
    if ours == theirs {
        return Ok(());
    }
    // A type may normalize what it reads. If it does not, the marks say what may be missing.
    let same = if Comparison::Answered.of_bytes(command, &ours, &[]).is_err() {
        Comparison::Answered.of_bytes(&ours, theirs, &[])
    } else {
        let shared = Comparison::Shared.of_bytes(&ours, theirs, &[]);
        shared.and_then(|()| Comparison::Answered.of_bytes(command, theirs, &[]))
    };
    if same.is_err() && varies(|| unordered_hash(&read(command).ok()?).ok()) {
        return Ok(());
    }
    same
}

/// Whether the hash of a reading changes from one time to the next, as with a `HashSet` that is
/// written as a text. A difference between two such readings shows nothing.
pub(crate) fn varies(read: impl Fn() -> Option<u64>) -> bool {
    let first = read();
    (0..12).any(|_| read() != first)
}

/// Removes the sign from a text such as `-0.00`. A `Decimal` writes that sign, but reads the text as
/// `0.00`, so the two must count as the same value.
#[inline]
pub(crate) fn without_sign_of_zero(text: &str) -> &str {
    let is_zero = |it: &&str| *it == "0" || it.trim_end_matches('0') == "0.";
    text.strip_prefix('-').filter(is_zero).unwrap_or(text)
}

/// What the second of two values is, and so what it may lack besides marked fields.
#[derive(Clone, Copy)]
enum Comparison<'s> {
    /// This program's reading. Only the `spans` count, and it may lack the fields that it skips.
    Decoded {
        spans: &'s [Span],
        again: &'s Encoded,
        check: Check,
    },
    /// Another program's reading. That program has checked the fields of structs itself.
    Answered,
    /// Only the parts that both values have count.
    Shared,
}

const NOT_A_KEY: &str = "a field, and not a key of a map,";
const NOT_A_TUPLE: &str = "a list, and not several unnamed fields,";

type Same = Result<(), Error>;

fn changed(field: &str) -> Error {
    match field {
        "" => Error::new("a value would be read as another"),
        _ => Error::new(format!(
            "`{}` would be read as another value",
            super::printable(field)
        )),
    }
}

/// Whether a number was read as a kind with less [precision](Token::precision).
fn is_narrowed(written: Option<u8>, read: Option<u8>) -> bool {
    read.is_some() && read < written
}

impl Comparison<'_> {
    fn is_decoded(&self) -> bool {
        matches!(self, Comparison::Decoded { .. })
    }

    /// Whether values may differ, as long as no field or variant is lost.
    fn is_of_names(&self) -> bool {
        matches!(
            self,
            Comparison::Decoded {
                check: Check::Names,
                ..
            }
        )
    }

    /// Whether this part of the second value may be the tag of a variant with `#[serde(other)]`.
    fn is_tag(&self, value: &Value) -> bool {
        matches!((self, value.token), (Comparison::Decoded { again, .. }, Token::Text(text))
            if again.tags.contains(&hash_bytes(text.as_bytes())))
    }

    fn of_bytes(&self, first: &[u8], second: &[u8], origins: &[Origin]) -> Same {
        if first == second {
            return Ok(());
        }
        self.values(
            &Value::parse(first)?,
            &Value::with_origins(second, origins)?,
            "",
        )
    }

    /// Whether any part of this stored value has to be compared.
    fn concerns(&self, value: &Value) -> bool {
        let Comparison::Decoded { spans, .. } = self else {
            return true;
        };
        let next = spans.get(spans.partition_point(|it| *it.start() > value.start()));
        next.is_some_and(|it| *it.end() >= value.end)
    }

    /// A hash of what a token says, which is the same for all ways to write that.
    fn meaning(&self, value: &Value) -> u64 {
        // A set that is written as a text comes back in another order.
        let letters = |text: &[u8]| text.iter().map(hash).fold(0, u64::wrapping_add);
        match value.token {
            Token::Text(text) => letters(without_sign_of_zero(text).as_bytes()),
            Token::Bytes(bytes) if self.is_decoded() => letters(bytes),
            Token::Unit | Token::Map | Token::Struct => Token::Unit.form(0),
            token if token.has_parts() => token.form(0),
            token => token
                .exact_float()
                .map_or_else(|| value.unordered_hash(), |it| mix(1, it.to_bits())),
        }
    }

    /// Whether this is a variant whose name may differ. An alias changes the name. So does
    /// `#[serde(other)]`, but only to that of a unit variant.
    fn may_be_alias(&self, value: &Value) -> bool {
        matches!(value.token, Token::Variant(_))
            && (!self.is_decoded() || value.parts().any(|it| it.value.token != Token::Unit))
    }

    /// Whether the second value, which begins with `parent`, may lack this part of the first.
    fn may_lack(&self, parent: Token, part: &Part) -> bool {
        match (self, parent) {
            _ if part.value.is_default || matches!(self, Comparison::Shared) => true,
            _ if part.key.is_none() => false,
            // With `flatten`, serde does not say which fields it skips.
            (_, Token::Map) => {
                matches!(
                    part.value.token,
                    Token::None | Token::Text("") | Token::Seq | Token::Map
                ) && part.value.parts().next().is_none()
            }
            (Comparison::Decoded { again, .. }, _) => again.skipped.contains(&part.name()),
            _ => true,
        }
    }

    fn values<'a>(&self, first: &Value<'a>, second: &Value<'a>, field: &'a str) -> Same {
        use Token::{Map, Seq, Struct, Text, Unit, Variant};
        match (first.token, second.token) {
            _ if !self.concerns(first) => Ok(()),
            (Unit | Map | Struct, Unit | Map | Struct) => self.entries(first, second, field),
            (Token::Some, _) | (_, Token::Some) if first.token != second.token => {
                match [first, second].map(|it| it.clone().unwrapped()) {
                    [first, second] if ![first.token, second.token].contains(&Token::Some) => {
                        self.values(&first, &second, field)
                    }
                    _ => self.differ(field),
                }
            }
            (Text(name), Text(other)) if name != other && self.is_tag(second) => {
                Err(Error::new(unknown("variant", name)))
            }
            (Seq, Struct) => Err(Error::new(NO_NAMES)),
            (Variant(name), Variant(other)) if name != other && !self.may_be_alias(second) => {
                Err(Error::new(unknown("variant", name)))
            }
            (Seq, Seq) | (Token::Some, Token::Some) | (Variant(_), Variant(_)) => {
                self.elements(first, second, field)
            }
            (one, other) if one == other || self.meaning(first) == self.meaning(second) => Ok(()),
            (one, other) if is_narrowed(one.precision(), other.precision()) => Err(changed(field)),
            _ => self.differ(field),
        }
    }

    fn differ(&self, field: &str) -> Same {
        self.is_of_names()
            .then_some(())
            .ok_or_else(|| changed(field))
    }

    fn elements<'a>(&self, first: &Value<'a>, second: &Value<'a>, field: &'a str) -> Same {
        let kinds = [first.origin.kind, second.origin.kind];
        let is_other_kind = kinds[0].differs_from(kinds[1]);
        if is_other_kind && kinds.contains(&Kind::Set) {
            return Err(only_in_one(field, "a set"));
        }
        let is_list = first.is_list() || kinds.contains(&Kind::List);
        if is_list && kinds.contains(&Kind::TupleStruct) {
            return Err(only_in_one(field, NOT_A_TUPLE));
        }
        // Names alone would also pair elements that have nothing to do with each other.
        if self.is_of_names() && kinds[1] == Kind::Set {
            return self.contents(first.parts(), second.parts(), second.token, field);
        }
        // A tuple may have gained elements with defaults.
        let mut others = second.parts();
        for part in first.parts() {
            let same = |other: &Part<'a>| self.values(&part.value, &other.value, field);
            let Some(other) = others.next() else {
                if self.may_lack(second.token, &part) || !self.concerns(&part.value) {
                    continue;
                }
                return self.differ(field);
            };
            let Err(error) = same(&other) else { continue };
            // Even a `Vec` may have been made from a `HashSet`.
            let may_have_moved = self.is_decoded() && kinds[1] == Kind::Set
                || !is_other_kind
                    && second
                        .parts()
                        .any(|it| it.place != other.place && same(&it).is_ok());
            if !may_have_moved {
                return Err(error);
            }
            return self.contents(first.parts(), second.parts(), second.token, field);
        }
        Ok(())
    }

    fn entries<'a>(&self, first: &Value<'a>, second: &Value<'a>, field: &'a str) -> Same {
        let key = |it: &Part| it.key.as_ref().map_or(0, Value::unordered_hash);
        // The keys `(1, 2)` and `(2, 1)` have the same hash, so neither is paired.
        let mut places: HashMap<u64, Option<Place>> = HashMap::new();
        for other in second.parts() {
            let place = places.entry(key(&other));
            place
                .and_modify(|it| *it = None)
                .or_insert(Some(other.place));
        }
        let mut unpaired = Vec::new();
        for part in first.parts() {
            let place = places.get(&key(&part)).copied().flatten();
            let Some(other) = place.and_then(|it| second.parts_from(it).next()) else {
                unpaired.push(part.place);
                continue;
            };
            places.remove(&key(&part));
            // Only a field can have a mark.
            let is_field = part.value.is_default && self.is_decoded();
            let kind = if is_field { Kind::Field } else { part.key_kind };
            if kind.differs_from(other.key_kind) {
                return Err(only_in_one(part.name(), NOT_A_KEY));
            }
            let field = if first.token == Token::Struct {
                part.name()
            } else {
                field
            };
            self.values(&part.value, &other.value, field)?;
        }
        if unpaired.is_empty() {
            return Ok(());
        }
        // With `#[serde(other)]`, several keys may have become one.
        let key_at = |place: &Place| first.parts_from(*place).next()?.key;
        if self.is_of_names()
            && second.parts().count() < first.parts().count()
            && let Some(name) = unpaired
                .iter()
                .filter_map(key_at)
                .find_map(|key| match key.token {
                    Token::Variant(name) => Some(name),
                    _ => None,
                })
        {
            return Err(Error::new(unknown("variant", name)));
        }
        // A field may have an alias, and the key of a map may have gained a field.
        let parts = unpaired
            .iter()
            .filter_map(|it| first.parts_from(*it).next());
        let others = second.parts().filter(|it| places.contains_key(&key(it)));
        // A key that is data names no field, and may be written in another way.
        let has_data = self.is_of_names() && second.parts().any(|it| it.key_kind == Kind::Entry);
        let without_name = |mut part: Part<'a>| {
            part.key
                .take_if(|key| has_data && matches!(key.token, Token::Text(_)));
            part
        };
        self.contents(
            parts.map(without_name),
            others.map(without_name),
            second.token,
            field,
        )
    }
}
