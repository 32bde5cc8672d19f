//! An encoded value as a tree, and whether another one says the same.

use std::borrow::Cow;
use std::collections::{BTreeMap, VecDeque};

use super::format::{MAX_DEPTH, Reader, Token, deeper, hash};
use super::origin::{Kind, Origin};
use super::ser::Encoded;
use super::{Error, unknown};

/// How deeply a command may be nested. The rest of the limit is for the state that keeps it.
const MAX_COMMAND_DEPTH: usize = MAX_DEPTH / 2;

/// Fails if a command is nested so deeply that a state might be unable to hold it.
pub(crate) fn check_command_depth(bytes: &[u8]) -> Result<(), Error> {
    let skipped = Reader::new(bytes).skip(MAX_DEPTH - MAX_COMMAND_DEPTH);
    skipped.map_err(|_| {
        Error::new(format!(
            "it is nested more than {MAX_COMMAND_DEPTH} levels deep"
        ))
    })
}

#[derive(Clone)]
pub(super) struct Value<'a> {
    pub(super) token: Token<'a>,
    /// Whether this is the value of a field, and marked as its default.
    pub(super) is_default: bool,
    /// What has written this sequence, map or struct.
    pub(super) origin: Origin,
    /// Whether this key is a field or an entry.
    pub(super) key_kind: Kind,
    /// The scalars at the start of a sequence. They stay encoded, because there may be millions.
    scalars: &'a [u8],
    /// The other values in this one. In a map or a struct, keys and values alternate.
    pub(super) parts: Vec<Value<'a>>,
}

impl<'a> Value<'a> {
    /// Parses a value, and the kinds that follow it in a result of [`reread`](super::reread).
    pub(super) fn parse(bytes: &'a [u8]) -> Result<Self, Error> {
        let mut from = Reader::new(bytes);
        let mut value = Value::read(&mut from, 0)?;
        value.describe(&mut from.rest.iter().map(|it| Kind::from_byte(*it).into()));
        Ok(value)
    }

    pub(super) fn with_origins(bytes: &'a [u8], origins: &[Origin]) -> Result<Self, Error> {
        let mut value = Value::parse(bytes)?;
        value.describe(&mut origins.iter().copied());
        Ok(value)
    }

    /// Returns `None` when the origins run out.
    fn describe(&mut self, origins: &mut dyn Iterator<Item = Origin>) -> Option<()> {
        if matches!(self.token, Token::Seq | Token::Map | Token::Struct) {
            self.origin = origins.next()?;
        }
        for (at, part) in self.parts.iter_mut().enumerate() {
            match (self.token, at % 2) {
                (Token::Map, 0) => part.key_kind = origins.next()?.kind,
                (Token::Struct, 0) => part.key_kind = Kind::Field,
                _ => {}
            }
            part.describe(origins)?;
        }
        Some(())
    }

    fn of(token: Token<'a>) -> Self {
        Value {
            token,
            is_default: false,
            origin: Origin::default(),
            key_kind: Kind::Unknown,
            scalars: &[],
            parts: Vec::new(),
        }
    }

    fn read(from: &mut Reader<'a>, depth: usize) -> Result<Self, Error> {
        let (depth, is_default) = (deeper(depth)?, from.take_default());
        let mut value = Value {
            is_default,
            ..Value::of(from.token()?)
        };
        match value.token {
            Token::Some | Token::Variant(_) => value.parts = vec![Value::read(from, depth)?],
            Token::Seq | Token::Map => {
                let start = from.rest;
                while value.token == Token::Seq && from.is_at_scalar() {
                    from.token()?;
                }
                value.scalars = &start[..start.len() - from.rest.len()];
                while !from.take_end() {
                    value.parts.push(Value::read(from, depth)?);
                }
            }
            Token::Struct => {
                while let Some(name) = from.name()? {
                    value.parts.push(Value::of(Token::Text(name)));
                    value.parts.push(Value::read(from, depth)?);
                }
            }
            _ => {}
        }
        value.parts.shrink_to_fit();
        Ok(value)
    }

    /// All values in this one.
    pub(super) fn elements(&self) -> impl Iterator<Item = Cow<'_, Value<'a>>> {
        let mut scalars = Reader::new(self.scalars);
        let scalars =
            std::iter::from_fn(move || scalars.is_at_scalar().then(|| scalars.token().ok())?);
        let scalars = scalars.map(|token| Cow::Owned(Value::of(token)));
        scalars.chain(self.parts.iter().map(Cow::Borrowed))
    }

    /// The keys and values of a map or a struct.
    pub(super) fn entries(&self) -> impl Iterator<Item = (&Value<'a>, &Value<'a>)> {
        self.parts
            .as_chunks()
            .0
            .iter()
            .map(|[key, value]| (key, value))
    }

    /// The text of this key, or nothing if it is no text.
    pub(super) fn name(&self) -> &'a str {
        match self.token {
            Token::Text(name) => name,
            _ => "",
        }
    }

    /// A hash that depends on no order, because a set looks like a sequence.
    pub(super) fn unordered_hash(&self) -> u64 {
        let own = match self.token {
            Token::Bool(value) => hash(&value),
            Token::Unsigned(number) => hash(&number),
            Token::Negative(number) => hash(&number),
            Token::Text(text) => hash(&text),
            Token::Bytes(bytes) => hash(&bytes),
            Token::F32(_) | Token::F64(_) => hash(&self.token.exact_float().map(f64::to_bits)),
            Token::Map | Token::Struct => {
                let entries = self.entries();
                let entries =
                    entries.map(|(key, it)| hash(&(key.unordered_hash(), it.unordered_hash())));
                entries.fold(0, u64::wrapping_add)
            }
            _ => self
                .elements()
                .map(|it| it.unordered_hash())
                .fold(0, u64::wrapping_add),
        };
        self.token.form(own)
    }
}

/// Fails if a type that has read `written`, and then wrote `again`, has dropped or changed anything.
pub(super) fn nothing_lost(written: &[u8], again: &Encoded) -> Result<(), Error> {
    Comparison::Decoded(&again.skipped).of_bytes(written, &again.bytes, &again.origins)
}

/// Fails if a type that was not shown some marked fields has given them other values.
pub(super) fn no_default_changed(written: &[u8], again: &Encoded) -> Result<(), Error> {
    Comparison::Decoded(&again.skipped).of_bytes(written, &again.bytes, &[])
}

/// Fails if two programs read `command` differently, given their results of
/// [`reread`](super::reread).
pub(crate) fn same_reading(command: &[u8], ours: &[u8], theirs: &[u8]) -> Result<(), Error> {
    if ours == theirs {
        return Ok(());
    }
    // A type may normalize what it reads. If it does not, the marks say what may be missing.
    if Comparison::Answered.of_bytes(command, ours, &[]).is_err() {
        return Comparison::Answered.of_bytes(ours, theirs, &[]);
    }
    Comparison::Shared.of_bytes(ours, theirs, &[])?;
    Comparison::Answered.of_bytes(command, theirs, &[])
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

/// Explains that `field` is `what` in only one of two programs.
pub(super) fn only_in_one(field: &str, what: &str) -> Error {
    Error::new(match field {
        "" => format!("a value is {what} in only one of the programs"),
        _ => format!(
            "`{}` is {what} in only one of the programs",
            super::printable(field)
        ),
    })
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
                    && second.parts.iter().all(|it| it.token == Unit) =>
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
        let mut others = second.elements();
        // A tuple may have gained elements with defaults.
        let in_order = first.elements().try_for_each(|it| match others.next() {
            Some(other) => self.values(&it, &other, field),
            None if it.is_default || *self == Comparison::Shared => Ok(()),
            None => Err(changed(field)),
        });
        // With one element, a second attempt would only double the work at each level.
        if in_order.is_ok() || is_other_kind || second.elements().nth(1).is_none() {
            return in_order;
        }
        // A `HashSet` comes back in another order.
        let (first, second): (Vec<_>, Vec<_>) =
            (first.elements().collect(), second.elements().collect());
        let hash = |it: &Cow<Value>| it.unordered_hash();
        if first.iter().map(hash).eq(second.iter().map(hash)) {
            return in_order;
        }
        let (pairs, lost, mut spare) = pair_up(first.iter(), second.iter(), |it| hash(it));
        for (one, other) in pairs {
            self.values(one, other, field)?;
        }
        let is_set = lost.iter().all(|it| {
            let at = spare
                .iter()
                .position(|other| self.values(it, other, field).is_ok());
            at.map(|at| spare.remove(at)).is_some()
        });
        if is_set { Ok(()) } else { in_order }
    }

    fn entries(&self, first: &Value, second: &Value, field: &str) -> Same {
        let (pairs, lost, mut spare) = pair_up(first.entries(), second.entries(), |(key, _)| {
            key.unordered_hash()
        });
        for ((key, value), (other_key, other)) in pairs {
            // Only a field can have a mark.
            let kind = if value.is_default && self.is_decoded() {
                Kind::Field
            } else {
                key.key_kind
            };
            if kind.differs_from(other_key.key_kind) {
                return Err(only_in_one(key.name(), "a field, and not a key of a map,"));
            }
            let field = if first.token == Token::Struct {
                key.name()
            } else {
                field
            };
            self.values(value, other, field)?;
        }
        for (key, value) in lost {
            let is_skipped = match (self, second.token) {
                (Comparison::Shared, _) => true,
                // With `flatten`, serde does not say which fields it skips.
                (_, Token::Map) => value.token == Token::None,
                (Comparison::Decoded(skipped), _) => skipped.contains(&key.name()),
                (Comparison::Answered, _) => true,
            };
            if value.is_default || is_skipped {
                continue;
            }
            // A field may have an alias, and the key of a map may have gained a field.
            let at = spare.iter().position(|other| {
                let is_key =
                    second.token == Token::Struct || self.values(key, other.0, field).is_ok();
                is_key && self.values(value, other.1, field).is_ok()
            });
            match (at, key.token) {
                (Some(at), _) => _ = spare.remove(at),
                (None, Token::Text(name)) => return Err(Error::new(unknown("field", name))),
                (None, _) => return Err(changed(field)),
            }
        }
        Ok(())
    }
}

/// Returns the pairs with equal hashes, and what is left of each side, in its order.
fn pair_up<T>(
    first: impl Iterator<Item = T>,
    second: impl Iterator<Item = T>,
    hash: impl Fn(&T) -> u64,
) -> (Vec<(T, T)>, Vec<T>, VecDeque<T>) {
    let second = second.enumerate().map(|(at, it)| ((hash(&it), at), it));
    let mut second: BTreeMap<_, _> = second.collect();
    let (mut pairs, mut lost) = (Vec::new(), Vec::new());
    for item in first {
        let hash = hash(&item);
        let key = second
            .range((hash, 0)..=(hash, usize::MAX))
            .next()
            .map(|(key, _)| *key);
        match key.and_then(|key| second.remove(&key)) {
            Some(other) => pairs.push((item, other)),
            None => lost.push(item),
        }
    }
    let spare: BTreeMap<_, _> = second.into_iter().map(|((_, at), it)| (at, it)).collect();
    (pairs, lost, spare.into_values().collect())
}
