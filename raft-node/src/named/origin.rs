//! What the encoding leaves out about the Rust type of a value.
//!
//! A list and a set have the same bytes, and so have a field under `flatten` and an entry of a map.
//! The names of serde's type parameters tell them apart.

pub(super) const LIST: &str = "list";
pub(super) const SET: &str = "set";
pub(super) const NUMBER: &str = "number";

/// These types are written like their contents.
const WRAPPERS: [&str; 7] = ["Option", "Box", "Arc", "Cow", "RefCell", "Mutex", "RwLock"];

/// Whether a type that is read as the type `read` is a list, a set or a number.
pub(super) fn known_kind<'a>(declared: &'a str, read: &str) -> Option<&'a str> {
    let name = short_name(declared);
    ([LIST, SET, NUMBER].contains(&name) && name == short_name(read)).then_some(name)
}

/// Whether this type is a plain list or set, which can hold nothing but its elements.
pub(super) fn is_collection(name: &str) -> bool {
    // This runs for every sequence, so it avoids `short_name`.
    let name = name.strip_prefix('&').unwrap_or(name);
    name.starts_with("alloc::vec::")
        || name.starts_with("alloc::collections::")
        || name.starts_with("std::collections::")
}

/// Shortens a result of [`std::any::type_name`]: no modules, parameters or pointers, and one name
/// for all types that hold the same values.
fn short_name(name: &str) -> &str {
    let name = name.trim_start_matches('&').trim_start_matches("'_, ");
    if name.starts_with('[') {
        return LIST;
    }
    let (path, inner) = name.split_once(['<', '>', ',']).unwrap_or((name, ""));
    match path.rsplit(':').next().unwrap_or(path) {
        last if WRAPPERS.contains(&last) => short_name(inner),
        "Vec" | "VecDeque" | "LinkedList" => LIST,
        "HashSet" | "BTreeSet" | "IndexSet" | "BinaryHeap" => SET,
        "u8" | "u16" | "u32" | "u64" | "u128" | "usize" | "f32" | "f64" | "i8" | "i16" | "i32"
        | "i64" | "i128" | "isize" => NUMBER,
        last => last,
    }
}

/// What has written a sequence, a map, a struct or a key. Members exchange these numbers.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) enum Kind {
    #[default]
    Unknown = 0,
    Other = 1,
    List = 2,
    /// A list that another type has written in its own place.
    InnerList = 3,
    Set = 4,
    Tuple = 5,
    /// A key that names a field.
    Field = 6,
    /// A key that is data.
    Entry = 7,
    /// A struct or a variant with several unnamed fields.
    TupleStruct = 8,
}

impl Kind {
    pub(super) fn from_byte(byte: u8) -> Self {
        use Kind::{Entry, Field, InnerList, List, Other, Set, Tuple, TupleStruct};
        let all = [
            Other,
            List,
            InnerList,
            Set,
            Tuple,
            Field,
            Entry,
            TupleStruct,
        ];
        all.into_iter()
            .find(|it| *it as u8 == byte)
            .unwrap_or_default()
    }

    /// The kind of a sequence that the type `declared` has written from a `source`.
    pub(super) fn of_sequence(declared: &str, source: &str) -> Self {
        match (short_name(declared), short_name(source)) {
            (SET, _) | (_, SET) => Kind::Set,
            (LIST, _) => Kind::List,
            _ if source.ends_with("Vec<serde_json::value::Value>") => Kind::List,
            (_, LIST) => Kind::InnerList,
            _ => Kind::Other,
        }
    }

    /// The kind of a tuple that the type `declared` has written. An `untagged` enum writes its
    /// variants as plain tuples.
    pub(super) fn of_tuple(declared: &str) -> Self {
        if matches!(declared.as_bytes(), [.., b')' | b']']) {
            Kind::Tuple
        } else {
            Kind::TupleStruct
        }
    }

    /// Whether both kinds are known, and differ.
    pub(super) fn differs_from(self, other: Kind) -> bool {
        self != other && self != Kind::Unknown && other != Kind::Unknown
    }
}

/// Describes a sequence, a map, a struct or the key of a map.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Origin {
    pub(super) kind: Kind,
    /// Tells Rust types apart within this process, and the variants of an enum with `tag`.
    pub(super) type_hash: u16,
}

impl From<Kind> for Origin {
    fn from(kind: Kind) -> Self {
        Origin { kind, type_hash: 0 }
    }
}
