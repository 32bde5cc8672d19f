//! Whether two encoded values say the same.

use std::collections::{BTreeSet, HashMap};

use super::format::Token;
use super::hash::hash;
use super::origin::{Kind, Origin};
use super::ser::Encoded;
use super::value::{Part, Place, Value, unordered_hash};
use super::{Error, only_in_one, unknown};

/// How many changed elements of a stored set, or keys of a map, are looked for one by one. Each
/// search is a pass over the collection.
const MAX_SEARCHES: usize = 8;

/// Fails if a type that has read `written`, and then wrote `again`, has dropped or changed anything.
pub(super) fn nothing_lost(written: &[u8], again: &Encoded) -> Result<(), Error> {
    Comparison::Decoded(&again.skipped).of_bytes(written, &again.bytes, &again.origins)
}

/// Fails if a type that was not shown some marked fields has given them other values.
pub(super) fn no_default_changed(written: &[u8], again: &Encoded) -> Result<(), Error> {
    Comparison::Decoded(&again.skipped).of_bytes(written, &again.bytes, &[])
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
#[derive(Clone, Copy, PartialEq, Eq)]
enum Comparison<'s> {
    /// This program's reading. It may lack these skipped fields.
    Decoded(&'s [&'static str]),
    /// Another program's reading. That program has checked the fields of structs itself.
    Answered,
    /// Only the parts that both values have count.
    Shared,
}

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

impl Comparison<'_> {
    fn is_decoded(&self) -> bool {
        matches!(self, Comparison::Decoded(_))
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

    fn values(&self, first: &Value, second: &Value, field: &str) -> Same {
        use Token::{Bytes, Map, Seq, Struct, Text, Unit, Variant};
        let bits = |token: Token| token.exact_float().map(f64::to_bits);
        match (first.token, second.token) {
            (Unit | Map | Struct, Unit | Map | Struct) => self.entries(first, second, field),
            // An alias changes the name. So does `#[serde(other)]`, but only to a unit variant.
            (Variant(name), Variant(other))
                if name != other
                    && self.is_decoded()
                    && second.parts().all(|it| it.value.token == Unit) =>
            {
                Err(Error::new(unknown("variant", name)))
            }
            (Seq, Seq) | (Token::Some, Token::Some) | (Variant(_), Variant(_)) => {
                self.elements(first, second, field)
            }
            (Text(text), Text(other))
                if without_sign_of_zero(text) == without_sign_of_zero(other) =>
            {
                Ok(())
            }
            (Text(text), Bytes(bytes)) | (Bytes(bytes), Text(text))
                if self.is_decoded() && text.as_bytes() == bytes =>
            {
                Ok(())
            }
            (one, other) if one == other || bits(one).is_some() && bits(one) == bits(other) => {
                Ok(())
            }
            _ => Err(changed(field)),
        }
    }

    fn elements(&self, first: &Value, second: &Value, field: &str) -> Same {
        let kinds = [first.origin.kind, second.origin.kind];
        let is_other_kind = kinds[0].differs_from(kinds[1]);
        if is_other_kind && kinds.contains(&Kind::Set) {
            return Err(only_in_one(field, "a set"));
        }
        let mut others = second.parts();
        // A tuple may have gained elements with defaults.
        let mismatch = first.parts().find_map(|it| match others.next() {
            Some(other) => {
                let error = self.values(&it.value, &other.value, field).err()?;
                Some((error, Some([it.place, other.place])))
            }
            None if it.value.is_default || *self == Comparison::Shared => None,
            None => Some((changed(field), None)),
        });
        let (error, places) = match mismatch {
            None => return Ok(()),
            // With one element left, a second attempt would only double the work at each level.
            Some((error, Some(places))) if !is_other_kind && others.next().is_some() => {
                (error, places)
            }
            Some((error, _)) => return Err(error),
        };
        // A `HashSet` comes back in another order.
        let hash = |it: &Part| it.value.unordered_hash();
        let same = |one: &Part, other: &Part| self.values(&one.value, &other.value, field);
        let rest = pair_up([first, second], places, hash, same)?;
        let missing =
            self.find_missing([first, second], rest, |one, other| same(one, other).is_ok());
        missing.map_or(Ok(()), |_| Err(error))
    }

    fn entries(&self, first: &Value, second: &Value, field: &str) -> Same {
        let hash = |it: &Part| it.key.as_ref().map_or(0, Value::unordered_hash);
        let places = [Place::default(); 2];
        let [mut lost, spare] = pair_up([first, second], places, hash, |one, other| {
            // Only a field can have a mark.
            let is_field = one.value.is_default && self.is_decoded();
            let kind = if is_field { Kind::Field } else { one.key_kind };
            if kind.differs_from(other.key_kind) {
                return Err(only_in_one(one.name(), "a field, and not a key of a map,"));
            }
            let field = if first.token == Token::Struct {
                one.name()
            } else {
                field
            };
            self.values(&one.value, &other.value, field)
        })?;
        let may_be_missing = |it: Part| match (self, second.token) {
            _ if it.value.is_default => true,
            (Comparison::Shared, _) => true,
            // With `flatten`, serde does not say which fields it skips.
            (_, Token::Map) => it.value.token == Token::None,
            (Comparison::Decoded(skipped), _) => skipped.contains(&it.name()),
            (Comparison::Answered, _) => true,
        };
        lost.retain(|place| !first.parts_from(*place).next().is_some_and(may_be_missing));
        // A field may have an alias, and the key of a map may have gained a field.
        let is_same = |one: &Part, other: &Part| {
            let keys = one.key.as_ref().zip(other.key.as_ref());
            let is_key = second.token == Token::Struct
                || keys.is_some_and(|(one, other)| self.values(one, other, field).is_ok());
            is_key && self.values(&one.value, &other.value, field).is_ok()
        };
        match self.find_missing([first, second], [lost, spare], is_same) {
            None => Ok(()),
            Some("") => Err(changed(field)),
            Some(name) => Err(Error::new(unknown("field", name))),
        }
    }

    /// Returns the name of a `lost` part of `first` that is no `spare` part of `second`.
    fn find_missing<'a>(
        &self,
        [first, second]: [&Value<'a>; 2],
        [lost, mut spare]: [Vec<Place>; 2],
        is_same: impl Fn(&Part, &Part) -> bool,
    ) -> Option<&'a str> {
        for (searches, part) in parts_at(first, &lost).enumerate() {
            if let Comparison::Decoded(skipped) = self
                && searches == MAX_SEARCHES
                && first.token != Token::Struct
            {
                // Searching for the rest too would take quadratic time. No data may be missing.
                let (lost, mut counts) = (&lost[searches..], Scalars::default());
                parts_at(second, &spare).for_each(|it| counts.add(&it));
                let is_complete = lost.len() <= spare.len()
                    && parts_at(first, lost).all(|it| counts.take(&it, skipped));
                return (!is_complete).then_some("");
            }
            let found = parts_at(second, &spare).position(|other| is_same(&part, &other));
            let Some(at) = found else {
                return Some(part.name());
            };
            spare.remove(at);
        }
        None
    }
}

fn parts_at<'a>(value: &Value<'a>, places: &[Place]) -> impl Iterator<Item = Part<'a>> {
    places.iter().filter_map(|it| value.parts_from(*it).next())
}

/// Compares the parts with equal hashes, from these places on. Returns what is left of each side.
fn pair_up(
    [first, second]: [&Value; 2],
    places: [Place; 2],
    hash: impl Fn(&Part) -> u64,
    same: impl Fn(&Part, &Part) -> Same,
) -> Result<[Vec<Place>; 2], Error> {
    let others = second.parts_from(places[1]);
    let mut others: BTreeSet<_> = others.map(|it| (hash(&it), it.place)).collect();
    let mut lost = Vec::new();
    for part in first.parts_from(places[0]) {
        let hash = hash(&part);
        match others.range((hash, Place::default())..).next().copied() {
            Some(twin) if twin.0 == hash => {
                others.remove(&twin);
                parts_at(second, &[twin.1]).try_for_each(|other| same(&part, &other))?;
            }
            _ => lost.push(part.place),
        }
    }
    let mut spare: Vec<_> = others.into_iter().map(|(_, place)| place).collect();
    spare.sort_unstable();
    Ok([lost, spare])
}

/// How often each scalar and each name occurs.
#[derive(Default)]
struct Scalars(HashMap<u64, usize>);

impl Scalars {
    fn id(value: &Value) -> Option<u64> {
        match value.token {
            Token::Unit | Token::None | Token::Some | Token::Seq | Token::Map | Token::Struct => {
                None
            }
            Token::Text(it) | Token::Variant(it) => {
                Some(hash(&without_sign_of_zero(it).as_bytes()))
            }
            Token::Bytes(bytes) => Some(hash(&bytes)),
            token => Some(
                token
                    .exact_float()
                    .map_or_else(|| value.unordered_hash(), f64::to_bits),
            ),
        }
    }

    fn add(&mut self, part: &Part) {
        for value in part.key.iter().chain([&part.value]) {
            if let Some(id) = Scalars::id(value) {
                *self.0.entry(id).or_default() += 1;
            }
            value.parts().for_each(|it| self.add(&it));
        }
    }

    /// Takes out the data of `part`, and returns whether all of it was there.
    fn take(&mut self, part: &Part, skipped: &[&str]) -> bool {
        let value = &part.value;
        if value.is_default || value.token == Token::None || skipped.contains(&part.name()) {
            return true;
        }
        // A field may have an alias, and so may a variant with contents.
        let key = part.key.iter().filter(|_| part.key_kind != Kind::Field);
        key.chain([value]).all(|value| {
            let is_data = value.parts().all(|it| it.value.token == Token::Unit);
            let take_one = |id| {
                let count = self.0.get_mut(&id).filter(|count| **count > 0);
                count.map(|count| *count -= 1).is_some()
            };
            Scalars::id(value).filter(|_| is_data).is_none_or(take_one)
                && value.parts().all(|it| self.take(&it, skipped))
        })
    }
}
