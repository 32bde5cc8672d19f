//! Reads `bincode`'s format from a stream of unknown length.
//!
//! `bincode` allocates a string's announced length before it reads the string, and its only guard is
//! a constant limit on the whole value. A state may have any size, so a misread length would abort
//! the process. Here, a buffer grows only as its bytes arrive.

use std::io::Read;

use bincode::Decode;
use bincode::error::DecodeError;
use serde::de::{self, DeserializeSeed, Deserializer, Error as _, IntoDeserializer, Visitor};

/// The number of bytes, or of elements, that may be allocated before any of them has been read.
const PREALLOCATED: usize = 4096;

type Result<T> = std::result::Result<T, DecodeError>;

pub(super) struct Stream<'r>(pub(super) &'r mut dyn Read);

impl Stream<'_> {
    fn scalar<T: Decode<()>>(&mut self) -> Result<T> {
        bincode::decode_from_std_read(&mut self.0, super::LARGE)
    }

    fn bytes(&mut self) -> Result<Vec<u8>> {
        let (length, mut bytes) = (self.scalar::<usize>()?, Vec::new());
        while bytes.len() < length {
            let start = bytes.len();
            let additional = (length - start).min(start.max(PREALLOCATED));
            bytes.reserve_exact(additional);
            bytes.resize(start + additional, 0);
            let read = self.0.read_exact(&mut bytes[start..]);
            read.map_err(|inner| DecodeError::Io { inner, additional })?;
        }
        Ok(bytes)
    }

    fn string(&mut self) -> Result<String> {
        String::from_utf8(self.bytes()?).map_err(DecodeError::custom)
    }
}

macro_rules! read_and_visit {
    ($($method:ident: $read:ident, $visit:ident;)*) => {$(
        fn $method<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value> {
            visitor.$visit(self.$read()?)
        }
    )*};
}

impl<'de> Deserializer<'de> for &mut Stream<'_> {
    type Error = DecodeError;

    read_and_visit! {
        deserialize_bool: scalar, visit_bool;
        deserialize_i8: scalar, visit_i8;
        deserialize_i16: scalar, visit_i16;
        deserialize_i32: scalar, visit_i32;
        deserialize_i64: scalar, visit_i64;
        deserialize_i128: scalar, visit_i128;
        deserialize_u8: scalar, visit_u8;
        deserialize_u16: scalar, visit_u16;
        deserialize_u32: scalar, visit_u32;
        deserialize_u64: scalar, visit_u64;
        deserialize_u128: scalar, visit_u128;
        deserialize_f32: scalar, visit_f32;
        deserialize_f64: scalar, visit_f64;
        deserialize_char: scalar, visit_char;
        deserialize_str: string, visit_string;
        deserialize_string: string, visit_string;
        deserialize_bytes: bytes, visit_byte_buf;
        deserialize_byte_buf: bytes, visit_byte_buf;
    }

    serde::forward_to_deserialize_any!(identifier ignored_any);

    fn deserialize_any<V: Visitor<'de>>(self, _: V) -> Result<V::Value> {
        Err(bincode::serde::DecodeError::AnyNotSupported.into())
    }

    fn deserialize_option<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value> {
        if self.scalar()? {
            visitor.visit_some(self)
        } else {
            visitor.visit_none()
        }
    }

    fn deserialize_unit<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value> {
        visitor.visit_unit()
    }

    fn deserialize_unit_struct<V: Visitor<'de>>(self, _: &str, visitor: V) -> Result<V::Value> {
        visitor.visit_unit()
    }

    fn deserialize_newtype_struct<V: Visitor<'de>>(self, _: &str, visitor: V) -> Result<V::Value> {
        visitor.visit_newtype_struct(self)
    }

    fn deserialize_seq<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value> {
        visitor.visit_seq(Elements(self.scalar()?, self))
    }

    fn deserialize_map<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value> {
        visitor.visit_map(Elements(self.scalar()?, self))
    }

    fn deserialize_tuple<V: Visitor<'de>>(self, length: usize, visitor: V) -> Result<V::Value> {
        visitor.visit_seq(Elements(length, self))
    }

    fn deserialize_tuple_struct<V>(self, _: &str, length: usize, visitor: V) -> Result<V::Value>
    where
        V: Visitor<'de>,
    {
        self.deserialize_tuple(length, visitor)
    }

    fn deserialize_struct<V>(self, _: &str, fields: &[&str], visitor: V) -> Result<V::Value>
    where
        V: Visitor<'de>,
    {
        self.deserialize_tuple(fields.len(), visitor)
    }

    fn deserialize_enum<V>(self, _: &str, _: &[&str], visitor: V) -> Result<V::Value>
    where
        V: Visitor<'de>,
    {
        visitor.visit_enum(self)
    }

    fn is_human_readable(&self) -> bool {
        false
    }
}

/// A sequence or a map, with the number of elements that are left.
struct Elements<'s, 'r>(usize, &'s mut Stream<'r>);

impl<'de> de::SeqAccess<'de> for Elements<'_, '_> {
    type Error = DecodeError;

    fn next_element_seed<T: DeserializeSeed<'de>>(&mut self, seed: T) -> Result<Option<T::Value>> {
        if self.0 == 0 {
            return Ok(None);
        }
        self.0 -= 1;
        seed.deserialize(&mut *self.1).map(Some)
    }

    fn size_hint(&self) -> Option<usize> {
        // Some collections allocate whatever the hint says.
        (self.0 <= PREALLOCATED).then_some(self.0)
    }
}

impl<'de> de::MapAccess<'de> for Elements<'_, '_> {
    type Error = DecodeError;

    fn next_key_seed<T: DeserializeSeed<'de>>(&mut self, seed: T) -> Result<Option<T::Value>> {
        de::SeqAccess::next_element_seed(self, seed)
    }

    fn next_value_seed<T: DeserializeSeed<'de>>(&mut self, seed: T) -> Result<T::Value> {
        seed.deserialize(&mut *self.1)
    }

    fn size_hint(&self) -> Option<usize> {
        de::SeqAccess::size_hint(self)
    }
}

impl<'de> de::EnumAccess<'de> for &mut Stream<'_> {
    type Error = DecodeError;
    type Variant = Self;

    fn variant_seed<T: DeserializeSeed<'de>>(self, seed: T) -> Result<(T::Value, Self)> {
        let variant = seed.deserialize(self.scalar::<u32>()?.into_deserializer());
        variant.map(|variant| (variant, self))
    }
}

impl<'de> de::VariantAccess<'de> for &mut Stream<'_> {
    type Error = DecodeError;

    fn unit_variant(self) -> Result<()> {
        Ok(())
    }

    fn newtype_variant_seed<T: DeserializeSeed<'de>>(self, seed: T) -> Result<T::Value> {
        seed.deserialize(self)
    }

    fn tuple_variant<V: Visitor<'de>>(self, length: usize, visitor: V) -> Result<V::Value> {
        self.deserialize_tuple(length, visitor)
    }

    fn struct_variant<V: Visitor<'de>>(self, fields: &[&str], visitor: V) -> Result<V::Value> {
        self.deserialize_tuple(fields.len(), visitor)
    }
}
