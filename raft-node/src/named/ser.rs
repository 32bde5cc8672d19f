//! Encoding.
//!
//! Serde does not say which variant of an `untagged` enum it writes. But a `Decimal` and a `String`
//! call the encoder from different lines of code, which `#[track_caller]` reveals.

use std::any::type_name;
use std::cell::Cell;
use std::collections::HashSet;
use std::fmt::Display;
use std::panic::Location;

use serde::de::DeserializeOwned;
use serde::ser::{self, Serialize};

use super::format::{Token, Writer, is_readable};
use super::hash::{hash, hash_bytes};
use super::origin::{Kind, Origin, is_collection};
use super::{Check, Error, read_back};

/// Room for most commands, in bytes.
const SMALL: usize = 128;

pub(crate) fn encode<T: Serialize + ?Sized>(value: &T) -> Result<Vec<u8>, Error> {
    Ok(encode_compactly(value)?.bytes)
}

/// Encodes a value whose type can read its compact form.
pub(crate) fn encode_compactly<T: Serialize + ?Sized>(value: &T) -> Result<Encoded, Error> {
    Encoder::new(false, Origins::Skip, SMALL).run(value)
}

/// Encodes a value in the form that its type can read.
///
/// Types such as `IpAddr` have a compact and a human-readable form. Under `tag`, `untagged` and
/// `flatten`, serde always reads the second, whichever was written.
pub(crate) fn encode_to_store<T: Serialize + DeserializeOwned>(
    value: &T,
    origins: Origins,
) -> Result<Encoded, Error> {
    let compact = Encoder::new(false, origins, SMALL).run(value)?;
    let is_misread = || read_back::<T>(&compact.bytes, compact.callers, Check::Values).is_err();
    if compact.has_two_forms && is_misread() {
        drop(compact);
        return Encoder::new(true, origins, SMALL).run(value);
    }
    Ok(compact)
}

/// Whether `skip_serializing_if` leaves out a field of this value.
pub(crate) fn skips_fields<T: Serialize>(value: &T) -> bool {
    encode_compactly(value).is_ok_and(|it| !it.skipped.is_empty())
}

/// Encodes a value in the same form, compact or human-readable, as `model`.
pub(super) fn encode_like<T: Serialize>(
    value: &T,
    model: &[u8],
    origins: Origins,
) -> Result<Encoded, Error> {
    Encoder::new(is_readable(model), origins, model.len()).run(value)
}

/// Whether to fill [`Encoded::origins`].
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Origins {
    Record,
    Skip,
}

pub(crate) struct Encoded {
    pub(crate) bytes: Vec<u8>,
    /// One for each sequence, map, struct and key of a map, in the order of the bytes.
    pub(crate) origins: Vec<Origin>,
    /// A checksum of the lines of code that have written the parts of the value, in any order.
    pub(crate) callers: u64,
    /// The fields that `skip_serializing_if` has left out.
    pub(super) skipped: Vec<Name>,
    /// The hashes of the tags that `#[serde(other)]` may have made. Filled like `origins`.
    pub(super) tags: HashSet<u64>,
    pub(super) has_tuple_structs: bool,
    /// The variants in the value.
    pub(super) variants: Vec<Variant>,
    /// Whether a type has asked if it should write its human-readable form.
    has_two_forms: bool,
}

struct Encoder {
    to: Writer<'static>,
    is_readable: bool,
    has_two_forms: Cell<bool>,
    skipped: Vec<Name>,
    tags: HashSet<u64>,
    /// Whether the struct that was begun last has several fields, unlike a unit variant with `tag`.
    has_fields: bool,
    has_tuple_structs: bool,
    /// The position that follows the tag of the last sequence.
    in_sequence: usize,
    variants: Vec<Variant>,
    origins: Option<Vec<Origin>>,
    callers: u64,
    /// The line of code that has written the last token.
    caller: &'static Location<'static>,
    /// The type of the value that was entered last.
    declared: Name,
}

type Done = Result<(), Error>;
type Name = &'static str;

/// The position that a variant writes, the name of its enum, and its own.
type Variant = (u32, Name, Name);

/// No state owns a value of an unsized type, so it is the name of a field or a variant.
fn is_name<T: ?Sized>() -> bool {
    type_name::<T>() == type_name::<str>()
}

fn short_hash(value: &impl std::hash::Hash) -> u16 {
    (hash(value) >> 48) as u16
}

impl Encoder {
    fn new(is_readable: bool, origins: Origins, capacity: usize) -> Self {
        Encoder {
            to: Writer::new(is_readable, capacity),
            is_readable,
            has_two_forms: Cell::new(false),
            skipped: Vec::new(),
            tags: HashSet::new(),
            has_fields: false,
            has_tuple_structs: false,
            in_sequence: usize::MAX,
            variants: Vec::new(),
            origins: (origins == Origins::Record).then(Vec::new),
            callers: 0,
            caller: Location::caller(),
            declared: "",
        }
    }

    fn run<T: Serialize + ?Sized>(mut self, value: &T) -> Result<Encoded, Error> {
        self.part(value)?;
        let mut origins = self.origins.unwrap_or_default();
        origins.shrink_to(SMALL);
        Ok(Encoded {
            bytes: self.to.finish(),
            origins,
            variants: self.variants,
            callers: self.callers,
            skipped: self.skipped,
            tags: self.tags,
            has_tuple_structs: self.has_tuple_structs,
            has_two_forms: self.has_two_forms.get(),
        })
    }

    #[inline]
    fn part<T: Serialize + ?Sized>(&mut self, value: &T) -> Done {
        self.declared = type_name::<T>();
        value.serialize(self)
    }

    /// Adds the calling line to the checksum. One macro may define several types, so `name` counts.
    #[inline]
    #[track_caller]
    fn count(&mut self, name: Name) -> &mut Self {
        let at = Location::caller();
        let place = u64::from(at.line()) << 32 | u64::from(at.column()) << 16;
        let bits = name
            .bytes()
            .fold(place ^ at.file().len() as u64, |all, it| {
                all.rotate_left(7) ^ u64::from(it)
            });
        let bits = bits.wrapping_mul(0x9e37_79b9_7f4a_7c15);
        self.callers = self.callers.wrapping_add(bits ^ bits >> 29);
        self.caller = at;
        self
    }

    #[inline]
    #[track_caller]
    fn put(&mut self, token: Token<'static>) -> &mut Self {
        self.to.token(token);
        self.count("")
    }

    #[track_caller]
    fn variant(&mut self, variant: Variant) -> &mut Self {
        if !self.variants.contains(&variant) {
            self.variants.push(variant);
        }
        self.put(Token::Variant(variant.2))
    }

    /// Begins a sequence, a map or a struct.
    #[inline]
    #[track_caller]
    fn open(&mut self, token: Token<'static>, kind: Kind, name: Name) -> &mut Self {
        if let Some(origins) = &mut self.origins {
            let type_hash = short_hash(&(self.declared, name));
            origins.push(Origin { kind, type_hash });
        }
        self.to.token(token);
        self.count(name)
    }

    #[track_caller]
    fn open_sequence(&mut self, source: Name) -> &mut Self {
        let kind = self
            .origins
            .as_ref()
            .map(|_| Kind::of_sequence(self.declared, source));
        // A type that reads its own first element is either no plain list, or a list of lists.
        let is_doubtful = self.in_sequence == self.to.bytes.len() || !is_collection(self.declared);
        self.open(Token::Seq, kind.unwrap_or_default(), "");
        self.in_sequence = self.to.bytes.len();
        if is_doubtful {
            self.to.mark_list(true);
        }
        self
    }

    #[track_caller]
    fn open_tuple(&mut self, kind: Kind, name: Name) -> &mut Self {
        self.has_tuple_structs |= kind == Kind::TupleStruct;
        self.open(Token::Seq, kind, name).to.mark_list(false);
        self
    }

    fn key<T: Serialize + ?Sized>(&mut self, key: &T) -> Done {
        if let Some(origins) = &mut self.origins {
            let kind = if is_name::<T>() {
                Kind::Field
            } else {
                Kind::Entry
            };
            origins.push(kind.into());
            self.has_fields = false;
        }
        self.part(key)
    }

    #[inline]
    #[track_caller]
    fn field<T: Serialize + ?Sized>(&mut self, name: Name, value: &T) -> Done {
        // Only derived code begins a struct and writes a name from one place: that of the `derive`.
        let is_tag = is_name::<T>() && self.caller == Location::caller();
        self.to.name(name);
        let start = self.to.bytes.len();
        self.part(value)?;
        if is_tag && let Some([.., origin]) = self.origins.as_deref_mut() {
            origin.type_hash ^= short_hash(&&self.to.bytes[start..]);
        }
        Ok(())
    }
}

macro_rules! scalars {
    ($($method:ident($value:ident: $type:ty) => $token:expr;)+) => {$(
        #[inline]
        #[track_caller]
        fn $method(self, $value: $type) -> Done {
            self.put($token);
            Ok(())
        }
    )+};
}

fn signed(number: i128) -> Token<'static> {
    u128::try_from(number).map_or(Token::Negative(number), Token::Unsigned)
}

impl ser::Serializer for &mut Encoder {
    type Ok = ();
    type Error = Error;
    type SerializeSeq = Self;
    type SerializeTuple = Self;
    type SerializeTupleStruct = Self;
    type SerializeTupleVariant = Self;
    type SerializeMap = Self;
    type SerializeStruct = Self;
    type SerializeStructVariant = Self;

    scalars! {
        serialize_bool(value: bool) => Token::Bool(value);
        serialize_i8(value: i8) => signed(value.into());
        serialize_i16(value: i16) => signed(value.into());
        serialize_i32(value: i32) => signed(value.into());
        serialize_i64(value: i64) => signed(value.into());
        serialize_i128(value: i128) => signed(value);
        serialize_u8(value: u8) => Token::Unsigned(value.into());
        serialize_u16(value: u16) => Token::Unsigned(value.into());
        serialize_u32(value: u32) => Token::Unsigned(value.into());
        serialize_u64(value: u64) => Token::Unsigned(value.into());
        serialize_u128(value: u128) => Token::Unsigned(value);
        serialize_f32(value: f32) => Token::F32(value);
        serialize_f64(value: f64) => Token::F64(value);
        serialize_unit_struct(_name: Name) => Token::Unit;
    }

    #[track_caller]
    fn serialize_char(self, value: char) -> Done {
        self.serialize_str(value.encode_utf8(&mut [0; 4]))
    }

    #[track_caller]
    fn serialize_str(self, value: &str) -> Done {
        if self.origins.is_some() && !self.has_fields && self.declared == type_name::<str>() {
            self.tags.insert(hash_bytes(value.as_bytes()));
        }
        self.count("").to.text(value);
        Ok(())
    }

    #[track_caller]
    fn serialize_bytes(self, value: &[u8]) -> Done {
        self.count("").to.blob(value);
        Ok(())
    }

    #[track_caller]
    fn serialize_none(self) -> Done {
        self.put(Token::None);
        Ok(())
    }

    #[track_caller]
    fn serialize_some<T: Serialize + ?Sized>(self, value: &T) -> Done {
        self.put(Token::Some).part(value)
    }

    #[track_caller]
    fn serialize_unit(self) -> Done {
        self.put(Token::Unit);
        Ok(())
    }

    #[track_caller]
    fn serialize_unit_variant(self, of: Name, at: u32, variant: Name) -> Done {
        self.variant((at, of, variant)).serialize_unit()
    }

    #[track_caller]
    fn serialize_newtype_struct<T: Serialize + ?Sized>(self, name: Name, value: &T) -> Done {
        self.count(name).part(value)
    }

    #[track_caller]
    fn serialize_newtype_variant<T: Serialize + ?Sized>(
        self,
        of: Name,
        at: u32,
        variant: Name,
        value: &T,
    ) -> Done {
        self.variant((at, of, variant)).part(value)
    }

    #[track_caller]
    fn serialize_seq(self, _: Option<usize>) -> Result<Self, Error> {
        Ok(self.open_sequence(""))
    }

    #[track_caller]
    fn serialize_tuple(self, _: usize) -> Result<Self, Error> {
        Ok(self.open_tuple(Kind::of_tuple(self.declared), ""))
    }

    #[track_caller]
    fn serialize_tuple_struct(self, name: Name, _: usize) -> Result<Self, Error> {
        Ok(self.open_tuple(Kind::TupleStruct, name))
    }

    #[track_caller]
    fn serialize_tuple_variant(
        self,
        of: Name,
        at: u32,
        name: Name,
        _: usize,
    ) -> Result<Self, Error> {
        Ok(self
            .variant((at, of, name))
            .open_tuple(Kind::TupleStruct, name))
    }

    #[track_caller]
    fn serialize_map(self, _: Option<usize>) -> Result<Self, Error> {
        Ok(self.open(Token::Map, Kind::Other, ""))
    }

    #[track_caller]
    fn serialize_struct(self, name: Name, length: usize) -> Result<Self, Error> {
        self.has_fields = length > 1;
        Ok(self.open(Token::Struct, Kind::Other, name))
    }

    #[track_caller]
    fn serialize_struct_variant(
        self,
        of: Name,
        at: u32,
        name: Name,
        _: usize,
    ) -> Result<Self, Error> {
        Ok(self
            .variant((at, of, name))
            .open(Token::Struct, Kind::Other, name))
    }

    #[track_caller]
    fn collect_seq<I: IntoIterator<Item: Serialize>>(self, source: I) -> Done {
        self.open_sequence(type_name::<I>());
        for element in source {
            self.part(&element)?;
        }
        self.to.end();
        Ok(())
    }

    #[track_caller]
    fn collect_str<T: Display + ?Sized>(self, value: &T) -> Done {
        self.serialize_str(&value.to_string())
    }

    fn is_human_readable(&self) -> bool {
        self.has_two_forms.set(true);
        self.is_readable
    }
}

macro_rules! sequences {
    ($($trait:ident: $($method:ident => $inner:ident),+;)+) => {$(
        impl ser::$trait for &mut Encoder {
            type Ok = ();
            type Error = Error;

            $(fn $method<T: Serialize + ?Sized>(&mut self, value: &T) -> Done {
                self.$inner(value)
            })+

            fn end(self) -> Done {
                self.to.end();
                Ok(())
            }
        }
    )+};
}

sequences! {
    SerializeSeq: serialize_element => part;
    SerializeTuple: serialize_element => part;
    SerializeTupleStruct: serialize_field => part;
    SerializeTupleVariant: serialize_field => part;
    SerializeMap: serialize_key => key, serialize_value => part;
}

macro_rules! structs {
    ($($trait:ident),+) => {$(
        impl ser::$trait for &mut Encoder {
            type Ok = ();
            type Error = Error;

            #[track_caller]
            fn serialize_field<T: Serialize + ?Sized>(&mut self, name: Name, value: &T) -> Done {
                self.field(name, value)
            }

            fn skip_field(&mut self, name: Name) -> Done {
                if !self.skipped.contains(&name) {
                    self.skipped.push(name);
                }
                Ok(())
            }

            fn end(self) -> Done {
                self.to.end_struct();
                Ok(())
            }
        }
    )+};
}

structs!(SerializeStruct, SerializeStructVariant);
