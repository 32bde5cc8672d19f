//! A type, and what unsafe changes make of it.

use std::cell::Cell;

use serde::{Deserialize, Deserializer, Serialize};

use crate::generate::{Generate, Source, one_of};

macro_rules! keys {
    ($($item:item)+) => {$(
        #[derive(Clone, Debug, PartialEq, Eq, Hash, PartialOrd, Ord, Serialize, Deserialize)]
        $item
    )+};
}

keys! {
    pub(crate) struct Note<Number = u32, Kind = Mood> { level: u8, size: Number, mood: Kind }

    #[serde(tag = "kind")]
    pub(crate) enum Mood { Calm }

    #[serde(tag = "kind")]
    pub(crate) enum NoMood { #[serde(other)] Other }

    pub(crate) struct Shorter { size: u32, mood: Mood }

    pub(crate) struct Longer { level: u8, size: u32, mood: Mood, owner: String }

    pub(crate) struct Misspelt { level: u8, #[serde(default)] length: u32, mood: Mood }

    #[serde(from = "f32", into = "f32")]
    pub(crate) struct Single(u32);
}

impl From<f32> for Single {
    fn from(number: f32) -> Self {
        Single(number.to_bits())
    }
}

impl From<Single> for f32 {
    fn from(bits: Single) -> Self {
        f32::from_bits(bits.0)
    }
}

one_of! { from;
    // An `f32` cannot hold this size.
    [] Note = Note { level: from.any(), size: 16_777_217, mood: Mood::Calm };
}

/// One type stands for all changes, because each further type would compile the family again.
macro_rules! changes {
    ($($name:ident($type:ty),)+) => {
        #[derive(Clone, Copy, Debug)]
        pub(crate) enum Change { $($name),+ }

        pub(crate) const CHANGES: &[Change] = &[$(Change::$name),+];

        #[derive(Debug, PartialEq, Eq, Hash, PartialOrd, Ord, Serialize)]
        #[serde(untagged)]
        pub(crate) enum Changed { $($name($type)),+ }

        impl<'a> Deserialize<'a> for Changed {
            fn deserialize<D: Deserializer<'a>>(from: D) -> Result<Self, D::Error> {
                match CHANGE.get() {
                    $(Change::$name => <$type>::deserialize(from).map(Changed::$name)),+
                }
            }
        }
    };
}

changes! {
    RemovedField(Shorter),
    RequiredField(Longer),
    RenamedField(Misspelt),
    RemovedVariant(Note<u32, NoMood>),
    Narrowed(Note<u16>),
    Rounded(Note<Single>),
}

thread_local! {
    /// The type that [`Changed`] stands for.
    pub(crate) static CHANGE: Cell<Change> = const { Cell::new(Change::RemovedField) };
}
