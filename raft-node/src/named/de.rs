//! Decoding.
//!
//! For `tag`, `untagged` and `flatten`, serde reads a value into a buffer first, and then drops its
//! unknown fields without telling us. So such a value is encoded again, and compared with the data.
//! Everywhere else, the decoder itself sees what a type ignores.

use std::any::type_name;

use serde::Serialize;
use serde::de::value::BorrowedStrDeserializer;
use serde::de::{self, DeserializeOwned, DeserializeSeed, Visitor};

use super::compare::{Span, nothing_lost};
use super::format::{Reader, Token, deeper, fits_f32, is_readable};
use super::marks::{find_spans, without_marked, without_some};
use super::ser::{Encoded, Origins, encode_like};
use super::value::{Value, is_equal};
use super::{Check, Error, NO_NAMES, unknown};

/// Decodes a value. Fails if `T` would not preserve what `check` asks for.
pub(crate) fn decode<T: Serialize + DeserializeOwned>(
    bytes: &[u8],
    check: Check,
) -> Result<T, Error> {
    decode_hiding_marks(bytes, check).or_else(|error| {
        // The writer may have had an `Option<T>` where this program has a `T`.
        let value = without_some(bytes).and_then(|it| decode_hiding_marks(&it, check).ok());
        value.ok_or(error)
    })
}

fn decode_hiding_marks<T: Serialize + DeserializeOwned>(
    bytes: &[u8],
    check: Check,
) -> Result<T, Error> {
    let mut decoder = Decoder::new(bytes, check);
    let error = match decoder.checked(bytes) {
        Ok((value, _)) => return Ok(value),
        Err(error) if decoder.has_buffered => error,
        Err(error) => return Err(error),
    };
    // A buffer takes all marked values, also those for which the type has no field.
    for shorter in without_marked(bytes) {
        if let Ok((value, _)) = Decoder::new(&shorter, check).checked(&shorter) {
            // If the type has such a field after all, its own default must be the same.
            let mut marked = Vec::new();
            find_spans(&Value::parse(bytes)?, &mut marked);
            let again = encode_like(&value, bytes, Origins::Skip)?;
            if nothing_lost(bytes, &marked, &again, Check::Values).is_ok() {
                return Ok(value);
            }
        }
    }
    Err(error)
}

/// Fails unless this program reads a value of its own as the one that these
/// [`callers`](Encoded::callers) have written.
pub(crate) fn read_back<T: Serialize + DeserializeOwned>(
    bytes: &[u8],
    callers: u64,
    check: Check,
) -> Result<(), Error> {
    let mut decoder = Decoder::new(bytes, check);
    decoder.is_own = true;
    match decoder.checked::<T>(bytes)?.1 {
        Some(again) if again != callers => Err(Error::new(
            "a value comes back with another type. If an `untagged` enum has an earlier variant \
             that accepts it, reorder the variants or remove `untagged`",
        )),
        _ => Ok(()),
    }
}

/// Whether [`decode_leniently`] would return a value with other types than were written.
pub(super) fn changes_type<T: Serialize + DeserializeOwned>(
    written: &Encoded,
) -> Result<bool, Error> {
    let mut decoder = Decoder::new(&written.bytes, Check::Nothing);
    let value: T = decoder.whole()?;
    Ok(decoder.has_buffered
        && encode_like(&value, &written.bytes, Origins::Skip)?.callers != written.callers)
}

/// Decodes a value for display. It may lack fields that were under `tag`, `untagged` or `flatten`.
pub(crate) fn decode_to_show<T: DeserializeOwned>(bytes: &[u8]) -> Result<T, Error> {
    Decoder::new(bytes, Check::Names).whole()
}

/// Decodes a value, and skips the fields that `T` lacks.
pub(crate) fn decode_leniently<T: DeserializeOwned>(bytes: &[u8]) -> Result<T, Error> {
    Decoder::new(bytes, Check::Nothing).whole()
}

struct Decoder<'a> {
    reader: Reader<'a>,
    depth: usize,
    /// The name of the field that was read last, unless its value is marked as the default.
    field: Option<&'a str>,
    /// The name of the struct that was entered last.
    within: Name,
    check: Check,
    /// Whether this program has written the value, and so has all its marked fields.
    is_own: bool,
    is_readable: bool,
    /// Whether a type may have put values into a buffer.
    has_buffered: bool,
    /// The outermost values that may have gone into a buffer.
    buffered: Vec<Span>,
}

type Name = &'static str;
type Names = Option<&'static [Name]>;

impl<'a> Decoder<'a> {
    fn new(bytes: &'a [u8], check: Check) -> Self {
        Decoder {
            reader: Reader::with_lookahead(bytes),
            depth: 0,
            field: Some(""),
            within: "?",
            check,
            is_own: false,
            is_readable: is_readable(bytes),
            has_buffered: false,
            buffered: Vec::new(),
        }
    }

    fn is_lenient(&self) -> bool {
        self.check == Check::Nothing
    }

    fn whole<T: DeserializeOwned>(&mut self) -> Result<T, Error> {
        let value = T::deserialize(&mut *self)?;
        self.reader.finish().map(|()| value)
    }

    /// Decodes all of `bytes`. If serde has used a buffer, also returns the value's callers.
    fn checked<T: Serialize + DeserializeOwned>(
        &mut self,
        bytes: &[u8],
    ) -> Result<(T, Option<u64>), Error> {
        let value = self.whole()?;
        if !self.has_buffered {
            return Ok((value, None));
        }
        // Only the origins show that a flattened map has taken a marked field, or a tuple a list.
        if self.is_own || !self.reader.has_seen_mark {
            let again = encode_like(&value, bytes, Origins::Skip)?;
            let is_doubtful =
                !self.is_own && self.reader.has_seen_padding && again.has_tuple_structs;
            if bytes == again.bytes || !is_doubtful && is_equal(bytes, &again.bytes) {
                return Ok((value, Some(again.callers)));
            }
        }
        let again = encode_like(&value, bytes, Origins::Record)?;
        nothing_lost(bytes, &self.buffered, &again, self.check)?;
        Ok((value, Some(again.callers)))
    }

    /// Gives the visitor whatever comes next. `fields` are those that it expects, if it has any.
    fn next<V: Visitor<'a>>(&mut self, fields: Names, visitor: V) -> Result<V::Value, Error> {
        let token = self.reader.token()?;
        self.visit(token, fields, visitor)
    }

    fn visit<V: Visitor<'a>>(
        &mut self,
        token: Token<'a>,
        fields: Names,
        visitor: V,
    ) -> Result<V::Value, Error> {
        let outer = self.depth;
        self.depth = deeper(outer)?;
        let value = match token {
            // A variant without fields may gain some.
            Token::Unit if fields.is_some() => visitor.visit_map(Entry(self, None)),
            Token::Unit => visitor.visit_unit(),
            Token::Bool(value) => visitor.visit_bool(value),
            Token::Unsigned(number) => match u64::try_from(number) {
                Ok(number) => visitor.visit_u64(number),
                Err(_) => visitor.visit_u128(number),
            },
            Token::Negative(number) => match i64::try_from(number) {
                Ok(number) => visitor.visit_i64(number),
                Err(_) => visitor.visit_i128(number),
            },
            Token::F32(number) => visitor.visit_f32(number),
            Token::F64(number) => visitor.visit_f64(number),
            Token::Text(text) => visitor.visit_borrowed_str(text),
            Token::Bytes(bytes) => visitor.visit_borrowed_bytes(bytes),
            Token::None => visitor.visit_none(),
            Token::Some => visitor.visit_some(&mut *self),
            // Serde would match the elements to the fields by position.
            Token::Seq if fields.is_some() => Err(Error::new(NO_NAMES)),
            Token::Seq => {
                let mut elements = Elements(self, false);
                let value = visitor.visit_seq(&mut elements);
                value.and_then(|value| elements.end(value))
            }
            Token::Map => {
                let mut elements = Elements(self, false);
                let value = visitor.visit_map(&mut elements);
                value.and_then(|value| elements.end(value))
            }
            Token::Struct => visitor.visit_map(Fields(self, fields)),
            // Serde's buffer takes a variant only as a map with one entry.
            Token::Variant(variant) => visitor.visit_map(Entry(self, Some(variant))),
        };
        self.depth = outer;
        value
    }

    /// Reads a unit, or a struct without fields.
    fn nothing(&mut self) -> Result<(), Error> {
        match self.reader.token()? {
            Token::Unit => Ok(()),
            Token::Struct => {
                while let Some(field) = self.reader.name()? {
                    self.field = (!self.reader.take_default()).then_some(field);
                    self.skip()?;
                }
                Ok(())
            }
            _ => Err(Error::new("the data has a value where none is expected")),
        }
    }

    /// Skips the value of the current field, if that is allowed.
    fn skip(&mut self) -> Result<(), Error> {
        match self.field {
            // Serde ignores the `tag` of a struct, but writes it again. The comparison decides.
            Some(_) if Reader::new(self.reader.rest).token() == Ok(Token::Text(self.within)) => {
                self.has_buffered = true;
                self.reader.skip(self.depth)?;
                self.buffered
                    .push(self.reader.rest.len()..=self.reader.rest.len());
                Ok(())
            }
            Some(field) if !self.is_lenient() => Err(Error::new(unknown("field", field))),
            _ => self.reader.skip(self.depth),
        }
    }

    /// Reads a float. Serde would round any number that does not fit.
    fn float<V: Visitor<'a>>(&mut self, fits: fn(f64) -> bool, to: V) -> Result<V::Value, Error> {
        let token = self.reader.token()?;
        let may_round = matches!(
            token,
            Token::F64(_) | Token::Unsigned(_) | Token::Negative(_)
        );
        if may_round && !self.is_lenient() && !token.exact_float().is_some_and(fits) {
            return Err(Error::new("a number would be rounded"));
        }
        self.visit(token, None, to)
    }
}

macro_rules! as_stored {
    ($($method:ident())+) => {$(
        fn $method<V: Visitor<'a>>(self, visitor: V) -> Result<V::Value, Error> {
            self.next(None, visitor)
        }
    )+};
}

impl<'a> de::Deserializer<'a> for &mut Decoder<'a> {
    type Error = Error;

    as_stored! {
        deserialize_bool() deserialize_char() deserialize_str() deserialize_string()
        deserialize_i8() deserialize_i16() deserialize_i32() deserialize_i64() deserialize_i128()
        deserialize_u8() deserialize_u16() deserialize_u32() deserialize_u64() deserialize_u128()
        deserialize_bytes() deserialize_byte_buf() deserialize_seq()
    }

    fn deserialize_option<V: Visitor<'a>>(self, visitor: V) -> Result<V::Value, Error> {
        if self.reader.is_at_option() {
            return self.next(None, visitor);
        }
        // The writer had a `T` here.
        let outer = self.depth;
        self.depth = deeper(outer)?;
        let value = visitor.visit_some(&mut *self);
        self.depth = outer;
        value
    }

    fn deserialize_tuple<V: Visitor<'a>>(self, _: usize, visitor: V) -> Result<V::Value, Error> {
        if self.reader.is_among_lists() {
            // The type may be a newtype that has gained a field. The comparison decides.
            return self.deserialize_any(visitor);
        }
        self.next(None, visitor)
    }

    fn deserialize_tuple_struct<V: Visitor<'a>>(
        self,
        _: Name,
        length: usize,
        to: V,
    ) -> Result<V::Value, Error> {
        self.deserialize_tuple(length, to)
    }

    fn deserialize_f32<V: Visitor<'a>>(self, visitor: V) -> Result<V::Value, Error> {
        self.float(fits_f32, visitor)
    }

    fn deserialize_f64<V: Visitor<'a>>(self, visitor: V) -> Result<V::Value, Error> {
        self.float(|_| true, visitor)
    }

    fn deserialize_any<V: Visitor<'a>>(self, visitor: V) -> Result<V::Value, Error> {
        let token = self.reader.token()?;
        // A type that asks for any value and gets a text, as `Decimal` does, needs no buffer.
        self.has_buffered |=
            !matches!(token, Token::Text(_)) || type_name::<V>().starts_with("serde::");
        let (start, earlier) = (self.reader.rest.len(), self.buffered.len());
        let value = self.visit(token, None, visitor);
        self.buffered.truncate(earlier);
        self.buffered.push(self.reader.rest.len()..=start);
        value
    }

    fn deserialize_identifier<V: Visitor<'a>>(self, visitor: V) -> Result<V::Value, Error> {
        // The names of fields and variants do not come this way, except with `flatten` and `tag`.
        self.has_buffered = true;
        match self.reader.token()? {
            Token::Text(name) => {
                self.field = Some(name);
                visitor.visit_borrowed_str(name)
            }
            Token::Variant(name) => self
                .nothing()
                .and_then(|()| visitor.visit_borrowed_str(name)),
            token => self.visit(token, None, visitor),
        }
    }

    fn deserialize_map<V: Visitor<'a>>(self, visitor: V) -> Result<V::Value, Error> {
        let token = self.reader.token()?;
        if token != Token::Map {
            // A struct may have gained a field with `flatten`.
            self.has_buffered = true;
        }
        self.visit(token, None, visitor)
    }

    fn deserialize_ignored_any<V: Visitor<'a>>(self, visitor: V) -> Result<V::Value, Error> {
        self.skip()?;
        visitor.visit_unit()
    }

    fn deserialize_unit<V: Visitor<'a>>(self, visitor: V) -> Result<V::Value, Error> {
        self.nothing()?;
        visitor.visit_unit()
    }

    fn deserialize_unit_struct<V: Visitor<'a>>(self, name: Name, to: V) -> Result<V::Value, Error> {
        self.deserialize_unit(to).map_err(|it| it.within(name))
    }

    fn deserialize_newtype_struct<V: Visitor<'a>>(self, _: Name, to: V) -> Result<V::Value, Error> {
        to.visit_newtype_struct(self)
    }

    fn deserialize_struct<V: Visitor<'a>>(
        self,
        name: Name,
        fields: &'static [Name],
        visitor: V,
    ) -> Result<V::Value, Error> {
        self.within = name;
        self.next(Some(fields), visitor)
            .map_err(|it| it.within(name))
    }

    fn deserialize_enum<V: Visitor<'a>>(
        self,
        name: Name,
        variants: &'static [Name],
        visitor: V,
    ) -> Result<V::Value, Error> {
        let outer = self.depth;
        self.depth = deeper(outer)?;
        let value = match self.reader.token()? {
            Token::Variant(variant) if self.is_lenient() || variants.contains(&variant) => {
                visitor.visit_enum(Variant(self, variant))
            }
            // `#[serde(other)]` would turn it into another variant.
            Token::Variant(variant) => Err(Error::new(unknown("variant", variant))),
            _ => Err(Error::new("the data is not a variant")),
        };
        self.depth = outer;
        value.map_err(|it| it.within(name))
    }

    fn is_human_readable(&self) -> bool {
        self.is_readable
    }
}

/// The elements of a sequence or a map, and whether their end was read.
struct Elements<'d, 'a>(&'d mut Decoder<'a>, bool);

impl Elements<'_, '_> {
    fn has_ended(&mut self) -> bool {
        self.1 = self.1 || self.0.reader.take_end();
        self.1
    }

    fn end<T>(mut self, value: T) -> Result<T, Error> {
        while !self.has_ended() && (self.0.reader.take_default() || self.0.is_lenient()) {
            self.0.reader.skip(self.0.depth)?;
        }
        if self.has_ended() {
            return Ok(value);
        }
        Err(Error::new("the data has more elements than the type"))
    }
}

impl<'a> de::SeqAccess<'a> for Elements<'_, 'a> {
    type Error = Error;

    fn next_element_seed<T: DeserializeSeed<'a>>(
        &mut self,
        seed: T,
    ) -> Result<Option<T::Value>, Error> {
        if self.has_ended() {
            return Ok(None);
        }
        self.0.reader.take_default();
        seed.deserialize(&mut *self.0).map(Some)
    }
}

impl<'a> de::MapAccess<'a> for Elements<'_, 'a> {
    type Error = Error;

    fn next_key_seed<K: DeserializeSeed<'a>>(&mut self, key: K) -> Result<Option<K::Value>, Error> {
        de::SeqAccess::next_element_seed(self, key)
    }

    fn next_value_seed<T: DeserializeSeed<'a>>(&mut self, seed: T) -> Result<T::Value, Error> {
        if self.0.reader.take_default() {
            self.0.field = None;
        }
        seed.deserialize(&mut *self.0)
    }
}

/// A map with at most one entry, whose key was read already.
struct Entry<'d, 'a>(&'d mut Decoder<'a>, Option<&'a str>);

impl<'a> de::MapAccess<'a> for Entry<'_, 'a> {
    type Error = Error;

    fn next_key_seed<K: DeserializeSeed<'a>>(&mut self, key: K) -> Result<Option<K::Value>, Error> {
        let Some(name) = self.1.take() else {
            return Ok(None);
        };
        self.0.field = Some(name);
        key.deserialize(BorrowedStrDeserializer::new(name))
            .map(Some)
    }

    fn next_value_seed<T: DeserializeSeed<'a>>(&mut self, seed: T) -> Result<T::Value, Error> {
        seed.deserialize(&mut *self.0)
    }
}

/// The fields of a struct, and the names that the type expects.
struct Fields<'d, 'a>(&'d mut Decoder<'a>, Names);

impl<'a> de::MapAccess<'a> for Fields<'_, 'a> {
    type Error = Error;

    fn next_key_seed<K: DeserializeSeed<'a>>(&mut self, key: K) -> Result<Option<K::Value>, Error> {
        while let Some(name) = self.0.reader.name()? {
            let is_default = self.0.reader.take_default();
            self.0.field = (!is_default).then_some(name);
            // The type may have `deny_unknown_fields`, so it does not get to see what we may skip.
            let may_skip = is_default || self.0.is_lenient();
            if !may_skip || self.1.is_none_or(|known| known.contains(&name)) {
                return key
                    .deserialize(BorrowedStrDeserializer::new(name))
                    .map(Some);
            }
            self.0.skip()?;
        }
        Ok(None)
    }

    fn next_value_seed<T: DeserializeSeed<'a>>(&mut self, seed: T) -> Result<T::Value, Error> {
        seed.deserialize(&mut *self.0)
    }
}

struct Variant<'d, 'a>(&'d mut Decoder<'a>, &'a str);

impl<'a> de::EnumAccess<'a> for Variant<'_, 'a> {
    type Error = Error;
    type Variant = Self;

    fn variant_seed<T: DeserializeSeed<'a>>(self, seed: T) -> Result<(T::Value, Self), Error> {
        let variant = seed.deserialize(BorrowedStrDeserializer::<Error>::new(self.1))?;
        Ok((variant, self))
    }
}

impl<'a> de::VariantAccess<'a> for Variant<'_, 'a> {
    type Error = Error;

    fn unit_variant(self) -> Result<(), Error> {
        self.0.nothing()
    }

    fn newtype_variant_seed<T: DeserializeSeed<'a>>(self, seed: T) -> Result<T::Value, Error> {
        seed.deserialize(self.0)
    }

    fn tuple_variant<V: Visitor<'a>>(self, length: usize, visitor: V) -> Result<V::Value, Error> {
        de::Deserializer::deserialize_tuple(self.0, length, visitor)
    }

    fn struct_variant<V: Visitor<'a>>(
        self,
        fields: &'static [Name],
        to: V,
    ) -> Result<V::Value, Error> {
        self.0.next(Some(fields), to)
    }
}
