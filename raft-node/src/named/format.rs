//! The bytes of a value: a tag, and what the tag announces. Numbers are LEB128.
//!
//! ```text
//! 0 unit   1 false   2 true   3 number   4 negative number n, stored as -1 - n
//! 5 f32    6 f64     (little-endian)
//! 7 text   8 bytes   (length, then the bytes)
//! 9 none   10 some: a value
//! 11 sequence: values, end       12 map: keys and values, end       15 end
//! 13 struct: names and values, then the name 0       14 variant: a name, a value
//! 16 before the whole value: types have written their human-readable form
//! 17 before the value of a field: it is the default, so a program without the field may ignore it
//! 32 to 255: the numbers 0 to 223
//! ```
//!
//! A name is spelled out once: 1, length, text. After that, the first name is 2, the second 3, and so
//! on. Names of types are not stored.
//!
//! A list and a tuple have the same tag. So a newtype with the list `[7, 60]` would look like one that
//! has gained a field. To tell them apart, a number may have *padding*: needless zero bytes, which
//! all releases accept. One such byte says that the sequences before the next number are lists. Two
//! more, in the first number, say that of the sequences before it. Only doubtful lists get padding.

use std::rc::Rc;

use super::Error;
use super::hash::{hash, hash_bytes, mix};

/// How deeply values may be nested. This limits the stack that decoding needs.
pub(super) const MAX_DEPTH: usize = 256;

/// The maximum number of different names in a value.
const MAX_NAMES: usize = 16_384;

const END: u8 = 15;
const READABLE: u8 = 16;
const DEFAULT: u8 = 17;
const SMALL: u8 = 32;

#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) enum Token<'a> {
    Unit,
    Bool(bool),
    Unsigned(u128),
    Negative(i128),
    F32(f32),
    F64(f64),
    Text(&'a str),
    Bytes(&'a [u8]),
    None,
    Some,
    Seq,
    Map,
    Struct,
    Variant(&'a str),
}

impl Token<'_> {
    /// Whether more than this token may belong to the value.
    pub(super) fn has_parts(self) -> bool {
        use Token::{Map, Seq, Struct, Variant};
        matches!(self, Token::Some | Seq | Map | Struct | Variant(_))
    }

    /// Ranks the kinds of numbers. Serde rounds a number to read it as a kind of a lower rank.
    pub(super) fn precision(self) -> Option<u8> {
        match self {
            Token::F32(_) => Some(0),
            Token::F64(_) => Some(1),
            Token::Unsigned(_) | Token::Negative(_) => Some(2),
            _ => None,
        }
    }

    /// The number, if an `f64` holds it exactly.
    #[expect(
        clippy::cast_precision_loss,
        reason = "the number of digits is checked"
    )]
    pub(super) fn exact_float(self) -> Option<f64> {
        let fits =
            |it: u128| it.leading_zeros() + it.trailing_zeros() + f64::MANTISSA_DIGITS >= 128;
        match self {
            Token::F32(number) => Some(number.into()),
            Token::F64(number) => Some(number),
            Token::Unsigned(number) => fits(number).then_some(number as f64),
            Token::Negative(number) => fits(number.unsigned_abs()).then_some(number as f64),
            _ => None,
        }
    }

    /// Adds the kind of this token, and the name of a variant, to the hash of a place in a value.
    pub(super) fn form(self, place: u64) -> u64 {
        match self {
            Token::Variant(name) => mix(place, hash_bytes(name.as_bytes())),
            _ => mix(place, hash(&std::mem::discriminant(&self))),
        }
    }
}

#[expect(clippy::cast_possible_truncation, reason = "this looks for the loss")]
pub(super) fn fits_f32(number: f64) -> bool {
    f64::from(number as f32).to_bits() == number.to_bits()
}

/// Fails if a value at this depth is nested too deeply. Otherwise returns the depth of its parts.
pub(super) fn deeper(depth: usize) -> Result<usize, Error> {
    if depth >= MAX_DEPTH {
        let why = format!("the value is nested more than {MAX_DEPTH} levels deep");
        return Err(Error::new(why));
    }
    Ok(depth + 1)
}

/// Whether the types in an encoded value have written their human-readable form.
pub(super) fn is_readable(bytes: &[u8]) -> bool {
    bytes.first() == Some(&READABLE)
}

#[derive(Default)]
pub(super) struct Writer<'a> {
    pub(super) bytes: Vec<u8>,
    names: Vec<&'a str>,
    /// The position that follows the last number, or 0 before the first.
    after_number: usize,
    /// Whether the sequences since the last number are lists, if any has said so.
    are_lists: Option<bool>,
}

impl<'a> Writer<'a> {
    pub(super) fn new(is_readable: bool, capacity: usize) -> Self {
        let mut bytes = Vec::with_capacity(capacity);
        bytes.extend(is_readable.then_some(READABLE));
        Writer {
            bytes,
            ..Writer::default()
        }
    }

    /// Returns the bytes. A large value gives its spare capacity back.
    pub(super) fn finish(mut self) -> Vec<u8> {
        if self.are_lists == Some(true) {
            self.pad();
        }
        self.bytes.shrink_to(4096);
        self.bytes
    }

    /// Says that the next value is the default of its field.
    pub(super) fn mark_default(&mut self) {
        self.bytes.push(DEFAULT);
    }

    /// Says whether the sequence that has just begun is a list, and not a tuple.
    pub(super) fn mark_list(&mut self, is_list: bool) {
        self.are_lists = Some(is_list && self.are_lists != Some(false));
    }

    /// Whether lists have begun before the first number, which then needs padding.
    fn owes_padding(&self) -> bool {
        self.after_number == 0 && self.are_lists == Some(true)
    }

    fn pad(&mut self) {
        if self.after_number > 0 {
            self.bytes[self.after_number - 1] |= 0x80;
            self.bytes.insert(self.after_number, 0);
            self.after_number += 1;
        }
    }

    fn number(&mut self, mut number: u128) {
        // A reader accepts at most 19 bytes.
        let has_room = number <= u64::MAX.into();
        let owes_padding = self.owes_padding() && has_room;
        if self.are_lists == Some(true) {
            self.pad();
        }
        while number >= 0x80 {
            self.bytes.push(number.to_le_bytes()[0] | 0x80);
            number >>= 7;
        }
        self.bytes.push(number.to_le_bytes()[0]);
        self.after_number = self.bytes.len();
        self.are_lists = (!has_room).then_some(false);
        if owes_padding {
            self.pad();
            self.pad();
        }
    }

    fn slice(&mut self, tag: u8, bytes: &[u8]) {
        self.bytes.push(tag);
        self.number(bytes.len() as u128);
        self.bytes.extend_from_slice(bytes);
    }

    pub(super) fn text(&mut self, text: &str) {
        self.slice(7, text.as_bytes());
    }

    pub(super) fn blob(&mut self, bytes: &[u8]) {
        self.slice(8, bytes);
    }

    #[inline]
    pub(super) fn token(&mut self, token: Token<'a>) {
        match token {
            Token::Unit => self.bytes.push(0),
            Token::Bool(value) => self.bytes.push(1 + u8::from(value)),
            Token::Unsigned(number)
                if number <= u128::from(u8::MAX - SMALL) && !self.owes_padding() =>
            {
                self.bytes.push(SMALL + number.to_le_bytes()[0]);
            }
            Token::Unsigned(number) => {
                self.bytes.push(3);
                self.number(number);
            }
            Token::Negative(number) => {
                self.bytes.push(4);
                self.number((!number).unsigned_abs());
            }
            Token::F32(number) => {
                self.bytes.push(5);
                self.bytes.extend_from_slice(&number.to_le_bytes());
            }
            Token::F64(number) => {
                self.bytes.push(6);
                self.bytes.extend_from_slice(&number.to_le_bytes());
            }
            Token::Text(text) => self.text(text),
            Token::Bytes(bytes) => self.blob(bytes),
            Token::None => self.bytes.push(9),
            Token::Some => self.bytes.push(10),
            Token::Seq => self.bytes.push(11),
            Token::Map => self.bytes.push(12),
            Token::Struct => self.bytes.push(13),
            Token::Variant(name) => {
                self.bytes.push(14);
                self.name(name);
            }
        }
    }

    pub(super) fn name(&mut self, name: &'a str) {
        if let Some(place) = self.names.iter().position(|known| *known == name) {
            self.number(place as u128 + 2);
        } else {
            self.slice(1, name.as_bytes());
            self.names.push(name);
        }
    }

    /// Ends a sequence or a map.
    pub(super) fn end(&mut self) {
        self.bytes.push(END);
    }

    /// Ends the value that began with `token`.
    pub(super) fn close(&mut self, token: Token) {
        match token {
            Token::Seq | Token::Map => self.end(),
            Token::Struct => self.end_struct(),
            _ => {}
        }
    }

    pub(super) fn end_struct(&mut self) {
        self.number(0);
    }
}

#[derive(Clone)]
pub(super) struct Reader<'a> {
    pub(super) rest: &'a [u8],
    /// The names so far.
    names: Vec<&'a str>,
    /// Takes the place of `names` in a reader that can start anywhere in the value.
    all_names: Option<Rc<[&'a str]>>,
    /// The number of sequences, maps, structs and skipped keys so far. Each has an origin.
    pub(super) origins: usize,
    pub(super) has_seen_mark: bool,
    /// The bytes of padding in the last number, or `None` before the first.
    padding: Option<u8>,
    pub(super) has_seen_padding: bool,
}

impl<'a> Reader<'a> {
    pub(super) fn new(bytes: &'a [u8]) -> Self {
        Reader {
            rest: bytes.strip_prefix(&[READABLE]).unwrap_or(bytes),
            names: Vec::new(),
            all_names: None,
            origins: 0,
            has_seen_mark: false,
            padding: None,
            has_seen_padding: false,
        }
    }

    /// Like `new`, but looks ahead for the padding of the first number.
    pub(super) fn with_lookahead(bytes: &'a [u8]) -> Self {
        let mut ahead = Reader::new(bytes);
        while ahead.padding.is_none() && !ahead.rest.is_empty() {
            if !ahead.take_end() && !ahead.take_default() && ahead.token() == Ok(Token::Struct) {
                let _ = ahead.name();
            }
        }
        Reader {
            padding: ahead.padding.map(|bytes| bytes / 2),
            ..Reader::new(bytes)
        }
    }

    /// Whether padding shows that a sequence at this place is a list.
    pub(super) fn is_among_lists(&self) -> bool {
        self.padding.is_some_and(|bytes| bytes % 2 == 1)
    }

    /// A reader at the start of `bytes`, which this one has read, that knows all their names.
    pub(super) fn rewound(self, bytes: &'a [u8]) -> Self {
        Reader {
            all_names: Some(self.names.into()),
            ..Reader::with_lookahead(bytes)
        }
    }

    #[inline]
    fn array<const N: usize>(&mut self) -> Result<[u8; N], Error> {
        let (first, rest) = self.rest.split_first_chunk().ok_or_else(Error::malformed)?;
        self.rest = rest;
        Ok(*first)
    }

    fn number(&mut self) -> Result<u128, Error> {
        let (mut number, mut padding) = (0, 0);
        for shift in (0..128).step_by(7) {
            let [byte] = self.array()?;
            number |= u128::from(byte & 0x7f) << shift;
            let is_zero = shift > 0 && matches!(byte, 0 | 0x80);
            padding = if is_zero { padding + 1 } else { 0 };
            if byte < 0x80 {
                self.padding = Some(padding);
                self.has_seen_padding |= padding > 0;
                return Ok(number);
            }
        }
        Err(Error::malformed())
    }

    fn slice(&mut self) -> Result<&'a [u8], Error> {
        let length = usize::try_from(self.number()?).unwrap_or(usize::MAX);
        let split = self.rest.split_at_checked(length);
        let (bytes, rest) = split.ok_or_else(Error::malformed)?;
        self.rest = rest;
        Ok(bytes)
    }

    fn text(&mut self) -> Result<&'a str, Error> {
        std::str::from_utf8(self.slice()?).map_err(|_| Error::malformed())
    }

    #[inline]
    pub(super) fn token(&mut self) -> Result<Token<'a>, Error> {
        let [tag] = self.array()?;
        self.origins += usize::from(matches!(tag, 11..=13));
        Ok(match tag {
            0 => Token::Unit,
            1 | 2 => Token::Bool(tag == 2),
            3 => Token::Unsigned(self.number()?),
            4 => Token::Negative(!i128::try_from(self.number()?).map_err(|_| Error::malformed())?),
            5 => Token::F32(f32::from_le_bytes(self.array()?)),
            6 => Token::F64(f64::from_le_bytes(self.array()?)),
            7 => Token::Text(self.text()?),
            8 => Token::Bytes(self.slice()?),
            9 => Token::None,
            10 => Token::Some,
            11 => Token::Seq,
            12 => Token::Map,
            13 => Token::Struct,
            14 => Token::Variant(self.name()?.ok_or_else(Error::malformed)?),
            SMALL.. => Token::Unsigned(u128::from(tag - SMALL)),
            _ => return Err(Error::malformed()),
        })
    }

    /// The next name, or `None` at the end of a struct.
    pub(super) fn name(&mut self) -> Result<Option<&'a str>, Error> {
        match usize::try_from(self.number()?).unwrap_or(usize::MAX) {
            0 => Ok(None),
            1 if self.all_names.is_some() => self.text().map(Some),
            1 if self.names.len() < MAX_NAMES => {
                let name = self.text()?;
                self.names.push(name);
                Ok(Some(name))
            }
            1 => Err(Error::malformed()),
            number => match self
                .all_names
                .as_deref()
                .unwrap_or(&self.names)
                .get(number - 2)
            {
                Some(name) => Ok(Some(name)),
                None => Err(Error::malformed()),
            },
        }
    }

    /// Whether `None`, `Some` or a unit is next. Serde reads a unit as `None`.
    pub(super) fn is_at_option(&self) -> bool {
        matches!(self.rest.first(), Some(0 | 9 | 10))
    }

    /// Consumes the end of a sequence or a map, if that is next.
    #[inline]
    pub(super) fn take_end(&mut self) -> bool {
        self.take(END)
    }

    /// Consumes the mark of a default value, if that is next.
    #[inline]
    pub(super) fn take_default(&mut self) -> bool {
        let is_marked = self.take(DEFAULT);
        self.has_seen_mark |= is_marked;
        is_marked
    }

    #[inline]
    fn take(&mut self, tag: u8) -> bool {
        let rest = self.rest.strip_prefix(&[tag]);
        self.rest = rest.unwrap_or(self.rest);
        rest.is_some()
    }

    /// Fails if any bytes are left.
    pub(super) fn finish(&self) -> Result<(), Error> {
        let is_done = self.rest.is_empty();
        is_done.then_some(()).ok_or_else(Error::malformed)
    }

    /// Skips the next value.
    pub(super) fn skip(&mut self, depth: usize) -> Result<(), Error> {
        self.take_default();
        let token = self.token()?;
        self.skip_parts(token, deeper(depth)?)
    }

    /// Skips the rest of the value that began with `token`.
    pub(super) fn skip_parts(&mut self, token: Token, depth: usize) -> Result<(), Error> {
        match token {
            Token::Some | Token::Variant(_) => self.skip(depth)?,
            Token::Seq | Token::Map => {
                while !self.take_end() {
                    if token == Token::Map {
                        self.origins += 1;
                        self.skip(depth)?;
                    }
                    self.skip(depth)?;
                }
            }
            Token::Struct => {
                while self.name()?.is_some() {
                    self.skip(depth)?;
                }
            }
            _ => {}
        }
        Ok(())
    }
}
