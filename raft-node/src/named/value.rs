//! A view of an encoded value. Its parts are read on demand, because a tree of a large state would
//! take many times the memory of the state itself.

use super::Error;
use super::format::{MAX_DEPTH, Reader, Token, Writer, deeper};
use super::hash::{hash, hash_bytes, mix};
use super::origin::{Kind, Origin};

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
    /// The number of bytes that follow the value.
    pub(super) end: usize,
    /// Stands after the token.
    inside: Reader<'a>,
    origins: Origins<'a>,
}

/// An element, an entry, a field, or the contents of a variant or an option.
pub(super) struct Part<'a> {
    /// Present in a map or a struct.
    pub(super) key: Option<Value<'a>>,
    /// Whether the key names a field or is data.
    pub(super) key_kind: Kind,
    pub(super) value: Value<'a>,
    pub(super) place: Place,
}

/// Where a part begins in its value.
#[derive(Clone, Copy, Default, PartialEq, Eq)]
pub(super) struct Place {
    bytes: usize,
    origins: usize,
}

/// The origins from the encoder, or else the kinds that follow the value.
#[derive(Clone, Copy)]
struct Origins<'a>(&'a [Origin], &'a [u8]);

impl Origins<'_> {
    fn get(self, at: usize) -> Origin {
        let kind = || Some(Kind::from_byte(*self.1.get(at)?).into());
        self.0.get(at).copied().or_else(kind).unwrap_or_default()
    }
}

impl<'a> Part<'a> {
    /// The text of the key, or nothing if it is no text.
    pub(super) fn name(&self) -> &'a str {
        match self.key.as_ref().map(|key| key.token) {
            Some(Token::Text(name)) => name,
            _ => "",
        }
    }
}

impl<'a> Value<'a> {
    /// Parses a value, and the kinds that follow it in a result of [`reread`](super::reread).
    pub(super) fn parse(bytes: &'a [u8]) -> Result<Self, Error> {
        Value::with_origins(bytes, &[])
    }

    pub(super) fn with_origins(bytes: &'a [u8], origins: &'a [Origin]) -> Result<Self, Error> {
        // After this pass, reading a part cannot fail.
        let mut from = Reader::new(bytes);
        from.skip(0)?;
        let origins = Origins(origins, from.rest);
        Value::begin(&mut from.rewound(bytes), origins).ok_or_else(Error::malformed)
    }

    fn begin(from: &mut Reader<'a>, origins: Origins<'a>) -> Option<Self> {
        let (is_default, at, token) = (from.take_default(), from.origins, from.token().ok()?);
        let origin = (from.origins > at).then(|| origins.get(at));
        Some(Value {
            token,
            is_default,
            origin: origin.unwrap_or_default(),
            end: 0,
            inside: from.clone(),
            origins,
        })
    }

    fn read(from: &mut Reader<'a>, origins: Origins<'a>) -> Option<Self> {
        let value = Value::begin(from, origins)?;
        from.skip_parts(value.token, 0).ok()?;
        let end = from.rest.len();
        Some(Value { end, ..value })
    }

    /// The number of bytes that follow the first token.
    pub(super) fn start(&self) -> usize {
        self.inside.rest.len()
    }

    /// Whether this is a sequence that is known to have been a list, and not a tuple.
    pub(super) fn is_list(&self) -> bool {
        self.token == Token::Seq && self.inside.is_among_lists()
    }

    /// Copies the first token.
    pub(super) fn write_token(&self, to: &mut Writer<'a>) {
        to.token(self.token);
        if self.token == Token::Seq {
            to.mark_list(self.is_list());
        }
    }

    /// The value without the `Some` around it, unless it would then be read as `None`.
    pub(super) fn unwrapped(self) -> Self {
        let inner = (self.token == Token::Some).then(|| self.parts().next());
        match inner.flatten() {
            Some(Part { value, .. }) if !matches!(value.token, Token::None | Token::Unit) => {
                let is_default = self.is_default;
                Value {
                    is_default,
                    ..value
                }
                .unwrapped()
            }
            _ => self,
        }
    }

    pub(super) fn parts(&self) -> impl Iterator<Item = Part<'a>> {
        self.parts_from(Place::default())
    }

    pub(super) fn parts_from(&self, place: Place) -> impl Iterator<Item = Part<'a>> {
        let (mut from, origins) = (self.inside.clone(), self.origins);
        from.rest = &from.rest[place.bytes..];
        from.origins += place.origins;
        let next = move || {
            let place = Place {
                bytes: self.inside.rest.len() - from.rest.len(),
                origins: from.origins - self.inside.origins,
            };
            let (key_kind, key) = match self.token {
                Token::Some | Token::Variant(_) if place.bytes == 0 => (Kind::Unknown, None),
                Token::Seq if !from.take_end() => (Kind::Unknown, None),
                Token::Map if !from.take_end() => {
                    let kind = origins.get(from.origins).kind;
                    from.origins += 1;
                    (kind, Some(Value::read(&mut from, origins)?))
                }
                Token::Struct => {
                    let name = Value {
                        token: Token::Text(from.name().ok()??),
                        is_default: false,
                        ..self.clone()
                    };
                    (Kind::Field, Some(name))
                }
                _ => return None,
            };
            let value = Value::read(&mut from, origins)?;
            Some(Part {
                key,
                key_kind,
                value,
                place,
            })
        };
        std::iter::from_fn(next).fuse()
    }

    /// A hash that depends on no order, because a set looks like a sequence, and on no marks.
    pub(super) fn unordered_hash(&self) -> u64 {
        hash_rest(self.token, &mut self.inside.clone(), 0).unwrap_or_default()
    }
}

/// The [`unordered_hash`](Value::unordered_hash) of an encoded value.
pub(super) fn unordered_hash(bytes: &[u8]) -> Result<u64, Error> {
    hash_next(&mut Reader::new(bytes), 0)
}

/// Whether two encoded values have the same names and contents.
pub(crate) fn is_equal(first: &[u8], second: &[u8]) -> bool {
    first == second || unordered_hash(first) == unordered_hash(second)
}

fn hash_next(from: &mut Reader, depth: usize) -> Result<u64, Error> {
    from.take_default();
    hash_rest(from.token()?, from, deeper(depth)?)
}

fn hash_rest(token: Token, from: &mut Reader, depth: usize) -> Result<u64, Error> {
    let mut sum = 0_u64;
    while match token {
        Token::Seq | Token::Map => !from.take_end(),
        Token::Struct => true,
        _ => false,
    } {
        let key = match token {
            Token::Map => hash_next(from, depth)?,
            Token::Struct => match from.name()? {
                Some(name) => hash_bytes(name.as_bytes()),
                None => break,
            },
            _ => 0,
        };
        sum = sum.wrapping_add(mix(key, hash_next(from, depth)?));
    }
    Ok(token.form(match token {
        Token::Bool(value) => value.into(),
        Token::Unsigned(number) => hash(&number),
        Token::Negative(number) => hash(&number),
        Token::Text(text) => hash_bytes(text.as_bytes()),
        Token::Bytes(bytes) => hash_bytes(bytes),
        Token::F32(number) => number.to_bits().into(),
        Token::F64(number) => number.to_bits(),
        Token::Some | Token::Variant(_) => hash_next(from, depth)?,
        _ => sum,
    }))
}
