//! Hashes a value through `serde`, without copying it.

use std::any::type_name;
use std::fmt::Error;

use serde::ser::{self, Serialize};

use super::{Column, Digest, DigestRules, MAX_COLUMNS, MAX_DEPTH};
use crate::named::{hash_bytes, mix, without_sign_of_zero};

type Hashed = Result<u64, Error>;
type Name = &'static str;

/// Keeps different kinds of values with the same bits apart.
#[derive(Clone, Copy)]
enum Kind {
    None = 1,
    Bool,
    Integer,
    Float,
    Length,
    List,
}

pub(super) fn digest<T: Serialize>(state: &T, rules: DigestRules) -> Option<Digest> {
    let mut sums = Sums {
        rules,
        shape: 0,
        columns: vec![Column::default()],
    };
    let total = sums.hash(Place::default(), state).ok()?;
    Some(Digest {
        total,
        shape: sums.shape,
        columns: sums.columns,
        values: rules.max_values - sums.rules.max_values,
    })
}

/// Where a value is in the state.
#[derive(Clone, Copy, Default)]
struct Place {
    /// The hash of the fields and variants that lead here.
    path: u64,
    depth: u32,
    /// The position of the path's column, or [`NO_COLUMN`].
    column: usize,
}

const NO_COLUMN: usize = usize::MAX;

/// The parts of a digest that add up over the whole state.
struct Sums {
    rules: DigestRules,
    shape: u64,
    columns: Vec<Column>,
}

impl Sums {
    #[inline]
    fn hash<T: Serialize + ?Sized>(&mut self, place: Place, value: &T) -> Hashed {
        self.spend(1)?;
        value.serialize(Hasher { sums: self, place })
    }

    #[inline]
    fn spend(&mut self, values: usize) -> Result<(), Error> {
        self.rules.max_values = self.rules.max_values.checked_sub(values).ok_or(Error)?;
        Ok(())
    }

    #[inline]
    fn add(&mut self, place: Place, hash: u64) -> u64 {
        if let Some(column) = self.columns.get_mut(place.column) {
            column.sum = column.sum.wrapping_add(hash);
        }
        hash
    }

    /// Counts a field or variant, and returns the place of its value.
    #[inline]
    fn enter(&mut self, parent: Place, key: u64, name: &str) -> Place {
        let place = Place {
            path: mix(parent.path, key),
            depth: parent.depth + 1,
            column: self.column(parent, key, name),
        };
        self.shape = self.shape.wrapping_add(place.path);
        if let Some(column) = self.columns.get_mut(place.column) {
            column.count += 1;
        }
        place
    }

    #[inline]
    fn column(&mut self, parent: Place, key: u64, name: &str) -> usize {
        match self.columns.get(parent.column) {
            Some(column) if parent.depth < MAX_DEPTH => {
                (column.child(key)).unwrap_or_else(|| self.add_column(parent.column, key, name))
            }
            _ => NO_COLUMN,
        }
    }

    /// Once the limit is reached, further paths get no column. The existing ones stay complete.
    fn add_column(&mut self, parent: usize, key: u64, name: &str) -> usize {
        let position = self.columns.len();
        if position == MAX_COLUMNS {
            return NO_COLUMN;
        }
        self.columns[parent].children.push((key, position));
        self.columns.push(Column {
            name: name.chars().take(64).collect(),
            ..Column::default()
        });
        position
    }
}

struct Hasher<'s> {
    sums: &'s mut Sums,
    place: Place,
}

impl<'s> Hasher<'s> {
    #[inline]
    fn variant(mut self, position: u32, name: Name) -> Self {
        let key = if self.sums.rules.is_named {
            hash_bytes(name.as_bytes())
        } else {
            mix(0, position.into())
        };
        self.sums.add(self.place, key);
        self.place = self.sums.enter(self.place, key, name);
        self
    }

    #[inline]
    fn parts(self) -> Parts<'s> {
        Parts {
            sums: self.sums,
            place: self.place,
            hash: 0,
            length: 0,
            key: 0,
            is_ordered: false,
            is_flattened: false,
        }
    }

    #[inline]
    fn list(self) -> Parts<'s> {
        // Another program may have a set here.
        let mark = mix(self.place.path, Kind::List as u64);
        self.sums.shape = self.sums.shape.wrapping_add(mark);
        Parts {
            is_ordered: true,
            ..self.parts()
        }
    }
}

/// Numbers are hashed by value, so that a program can widen their types.
macro_rules! widened {
    ($($method:ident($type:ty) => $wider:ident;)+) => {$(
        #[inline]
        fn $method(self, value: $type) -> Hashed {
            self.$wider(value.into())
        }
    )+};
}

impl<'s> ser::Serializer for Hasher<'s> {
    type Ok = u64;
    type Error = Error;
    type SerializeSeq = Parts<'s>;
    type SerializeTuple = Parts<'s>;
    type SerializeTupleStruct = Parts<'s>;
    type SerializeTupleVariant = Parts<'s>;
    type SerializeMap = Parts<'s>;
    type SerializeStruct = Parts<'s>;
    type SerializeStructVariant = Parts<'s>;

    widened! {
        serialize_i8(i8) => serialize_i128;
        serialize_i16(i16) => serialize_i128;
        serialize_i32(i32) => serialize_i128;
        serialize_i64(i64) => serialize_i128;
        serialize_u8(u8) => serialize_u128;
        serialize_u16(u16) => serialize_u128;
        serialize_u32(u32) => serialize_u128;
        serialize_u64(u64) => serialize_u128;
        serialize_f32(f32) => serialize_f64;
    }

    #[inline]
    fn serialize_i128(self, value: i128) -> Hashed {
        self.serialize_u128(value.cast_unsigned())
    }

    #[inline]
    #[expect(clippy::cast_possible_truncation, reason = "both halves are hashed")]
    fn serialize_u128(self, value: u128) -> Hashed {
        let high = mix(Kind::Integer as u64, (value >> 64) as u64);
        Ok(self.sums.add(self.place, mix(high, value as u64)))
    }

    fn serialize_f64(self, value: f64) -> Hashed {
        // The bits of a NaN depend on the processor.
        let bits = if value.is_nan() {
            u64::MAX
        } else {
            value.to_bits()
        };
        Ok(self.sums.add(self.place, mix(Kind::Float as u64, bits)))
    }

    fn serialize_bool(self, value: bool) -> Hashed {
        Ok(self
            .sums
            .add(self.place, mix(Kind::Bool as u64, value.into())))
    }

    fn serialize_char(self, value: char) -> Hashed {
        self.serialize_str(value.encode_utf8(&mut [0; 4]))
    }

    #[inline]
    fn serialize_str(self, value: &str) -> Hashed {
        self.serialize_bytes(without_sign_of_zero(value).as_bytes())
    }

    #[inline]
    fn serialize_bytes(self, value: &[u8]) -> Hashed {
        self.sums.spend(value.len() / 64)?;
        Ok(self.sums.add(self.place, hash_bytes(value)))
    }

    fn serialize_none(self) -> Hashed {
        Ok(self.sums.add(self.place, mix(Kind::None as u64, 0)))
    }

    fn serialize_some<T: Serialize + ?Sized>(self, value: &T) -> Hashed {
        self.sums.hash(self.place, value)
    }

    fn serialize_unit(self) -> Hashed {
        Ok(self.parts().finish())
    }

    fn serialize_unit_struct(self, _: Name) -> Hashed {
        self.serialize_unit()
    }

    fn serialize_unit_variant(self, _: Name, position: u32, variant: Name) -> Hashed {
        self.variant(position, variant).serialize_unit()
    }

    fn serialize_newtype_struct<T: Serialize + ?Sized>(self, _: Name, value: &T) -> Hashed {
        self.serialize_some(value)
    }

    fn serialize_newtype_variant<T: Serialize + ?Sized>(
        self,
        _: Name,
        position: u32,
        variant: Name,
        value: &T,
    ) -> Hashed {
        let inner = self.variant(position, variant);
        Ok(mix(inner.place.path, inner.serialize_some(value)?))
    }

    fn serialize_seq(self, _: Option<usize>) -> Result<Parts<'s>, Error> {
        if self.sums.rules.is_ordered {
            return Ok(self.list());
        }
        Ok(self.parts())
    }

    fn serialize_tuple(self, _: usize) -> Result<Parts<'s>, Error> {
        Ok(self.list())
    }

    fn serialize_tuple_struct(self, _: Name, _: usize) -> Result<Parts<'s>, Error> {
        Ok(self.parts())
    }

    fn serialize_tuple_variant(
        self,
        _: Name,
        position: u32,
        variant: Name,
        _: usize,
    ) -> Result<Parts<'s>, Error> {
        Ok(self.variant(position, variant).parts())
    }

    fn serialize_map(self, length: Option<usize>) -> Result<Parts<'s>, Error> {
        Ok(Parts {
            is_flattened: length.is_none(),
            ..self.parts()
        })
    }

    #[inline]
    fn serialize_struct(self, _: Name, _: usize) -> Result<Parts<'s>, Error> {
        Ok(self.parts())
    }

    fn serialize_struct_variant(
        self,
        _: Name,
        position: u32,
        variant: Name,
        _: usize,
    ) -> Result<Parts<'s>, Error> {
        Ok(self.variant(position, variant).parts())
    }

    fn is_human_readable(&self) -> bool {
        false
    }
}

/// Hashes the elements, entries or fields of one value.
struct Parts<'s> {
    sums: &'s mut Sums,
    place: Place,
    hash: u64,
    /// The number of elements or entries. Fields do not count, because programs differ in them.
    length: u64,
    /// The hash of a map's last key, or the position of a tuple struct's next field.
    key: u64,
    is_ordered: bool,
    /// Whether this map may be a struct with `#[serde(flatten)]`.
    is_flattened: bool,
}

impl Parts<'_> {
    #[inline]
    fn element<T: Serialize + ?Sized>(&mut self, value: &T) -> Result<(), Error> {
        let key = if self.is_ordered {
            self.length
        } else {
            self.key
        };
        let hash = self.sums.hash(self.place, value)?;
        self.hash = self.hash.wrapping_add(mix(key, hash));
        self.length += 1;
        Ok(())
    }

    #[inline]
    fn field<T: Serialize + ?Sized>(
        &mut self,
        key: u64,
        name: Name,
        value: &T,
    ) -> Result<(), Error> {
        let place = self.sums.enter(self.place, key, name);
        let hash = self.sums.hash(place, value)?;
        self.hash = self.hash.wrapping_add(mix(key, hash));
        Ok(())
    }

    fn unnamed_field<T: Serialize + ?Sized>(&mut self, value: &T) -> Result<(), Error> {
        self.key += 1;
        self.field(!self.key, "_", value)
    }

    #[inline]
    fn finish(self) -> u64 {
        if self.length > 0 {
            self.sums
                .add(self.place, mix(Kind::Length as u64, self.length));
        }
        mix(self.place.path, self.hash)
    }
}

macro_rules! sequences {
    ($($trait:ident: $method:ident => $inner:ident;)+) => {$(
        impl ser::$trait for Parts<'_> {
            type Ok = u64;
            type Error = Error;

            #[inline]
            fn $method<T: Serialize + ?Sized>(&mut self, value: &T) -> Result<(), Error> {
                self.$inner(value)
            }

            fn end(self) -> Hashed {
                Ok(self.finish())
            }
        }
    )+};
}

sequences! {
    SerializeSeq: serialize_element => element;
    SerializeTuple: serialize_element => element;
    SerializeTupleStruct: serialize_field => unnamed_field;
    SerializeTupleVariant: serialize_field => unnamed_field;
}

impl ser::SerializeMap for Parts<'_> {
    type Ok = u64;
    type Error = Error;

    fn serialize_key<T: Serialize + ?Sized>(&mut self, key: &T) -> Result<(), Error> {
        self.key = self.sums.hash(self.place, key)?;
        Ok(())
    }

    fn serialize_value<T: Serialize + ?Sized>(&mut self, value: &T) -> Result<(), Error> {
        self.element(value)
    }

    fn serialize_entry<K, V>(&mut self, key: &K, value: &V) -> Result<(), Error>
    where
        K: Serialize + ?Sized,
        V: Serialize + ?Sized,
    {
        // No real map has keys of an unsized type, so this is the name of a field.
        if self.is_flattened && type_name::<K>() == type_name::<str>() {
            let place = Place {
                column: NO_COLUMN,
                ..self.place
            };
            let key = self.sums.hash(place, key)?;
            return self.field(key, "_", value);
        }
        self.serialize_key(key)?;
        self.element(value)
    }

    fn end(self) -> Hashed {
        Ok(self.finish())
    }
}

macro_rules! structs {
    ($($trait:ident),+) => {$(
        impl ser::$trait for Parts<'_> {
            type Ok = u64;
            type Error = Error;

            #[inline]
            fn serialize_field<T>(&mut self, name: Name, value: &T) -> Result<(), Error>
            where
                T: Serialize + ?Sized,
            {
                self.field(hash_bytes(name.as_bytes()), name, value)
            }

            fn skip_field(&mut self, name: Name) -> Result<(), Error> {
                let column = self.sums.column(self.place, hash_bytes(name.as_bytes()), name);
                if let Some(column) = self.sums.columns.get_mut(column) {
                    column.was_skipped = true;
                }
                Ok(())
            }

            #[inline]
            fn end(self) -> Hashed {
                Ok(self.finish())
            }
        }
    )+};
}

structs!(SerializeStruct, SerializeStructVariant);
