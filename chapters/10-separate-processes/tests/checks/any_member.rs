//! Builds a `Member` from the names of its fields. A struct literal would not compile with a crate
//! from an earlier release, which has no incarnation in sitting 10c.

use lesson::NodeId;
use serde::de::value::{Error, MapDeserializer};
use serde::de::{Deserialize, Deserializer, IntoDeserializer, Visitor};

use crate::network_node::address;
use crate::program::protocol::Member;

pub(crate) fn new(id: NodeId, incarnation: u64) -> Member {
    let fields = [
        ("id", Field::Number(id)),
        ("address", Field::Text(address(id).to_string())),
        ("incarnation", Field::Number(incarnation)),
    ];
    Member::deserialize(MapDeserializer::new(fields.into_iter()))
        .expect("`Member` should have the fields that the page shows")
}

enum Field {
    Number(u64),
    Text(String),
}

impl<'de> Deserializer<'de> for Field {
    type Error = Error;

    fn deserialize_any<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
        match self {
            Field::Number(number) => visitor.visit_u64(number),
            Field::Text(text) => visitor.visit_string(text),
        }
    }

    serde::forward_to_deserialize_any! {
        bool i8 i16 i32 i64 u8 u16 u32 u64 f32 f64 char str string bytes byte_buf option unit
        unit_struct newtype_struct seq tuple tuple_struct map struct enum identifier ignored_any
    }
}

impl IntoDeserializer<'_> for Field {
    type Deserializer = Self;

    fn into_deserializer(self) -> Self {
        self
    }
}
