//! What the encoding leaves out about the Rust type of a value.
//!
//! A list and a set have the same bytes, and so have a field under `flatten` and an entry of a map.
//! The names of serde's type parameters tell them apart.

pub(super) const LIST: &str = "list";
pub(super) const SET: &str = "set";
pub(super) const NUMBER: &str = "number";
pub(super) const STRING: &str = "String";

/// Derived code has wrapped a function in a type.
const WITH: &str = "with";

/// These types are written like their contents.
const WRAPPERS: [&str; 7] = ["Option", "Box", "Arc", "Cow", "RefCell", "Mutex", "RwLock"];

/// The crates whose `Deserialize` returns an error for a value that it does not like.
pub(super) const LIBRARIES: [&str; 12] = [
    "alloc",
    "bytes",
    "chrono",
    "core",
    "jiff",
    "rust_decimal",
    "serde",
    "serde_core",
    "std",
    "time",
    "url",
    "uuid",
];

/// The name by which two programs compare a scalar or a sequence. Unlike [`short_name`], it keeps
/// the parameters, and the crate if that is one of the [`LIBRARIES`]. Any other crate may be the
/// program itself, whose name can change.
pub(super) fn announced_name(name: &str) -> String {
    let short = short_name(name);
    let mut names = name
        .split(|it: char| !it.is_alphanumeric() && !"_:'".contains(it))
        .filter(|path| !path.is_empty() && !path.starts_with('\''))
        .filter(|path| !WRAPPERS.contains(&path.rsplit(':').next().unwrap_or(path)))
        .map(|path| match path.split_once("::") {
            // Types move between these three crates from one Rust release to the next.
            Some((library, _))
                if LIBRARIES.contains(&library) && !["alloc", "core", "std"].contains(&library) =>
            {
                format!("{library}::{}", short_name(path))
            }
            _ => short_name(path).to_owned(),
        });
    let Some(outer) = names.next().filter(|_| ![LIST, SET, WITH].contains(&short)) else {
        return short.to_owned();
    };
    let parameters: Vec<String> = names.collect();
    if parameters.is_empty() {
        outer
    } else {
        format!("{outer}<{}>", parameters.join(", "))
    }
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
        "str" => STRING,
        "" => WITH,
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
}

impl Kind {
    pub(super) fn from_byte(byte: u8) -> Self {
        use Kind::{Entry, Field, InnerList, List, Other, Set, Tuple};
        let mut all = [Other, List, InnerList, Set, Tuple, Field, Entry].into_iter();
        all.find(|it| *it as u8 == byte).unwrap_or_default()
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
    pub(super) type_hash: u32,
}

impl From<Kind> for Origin {
    fn from(kind: Kind) -> Self {
        Origin { kind, type_hash: 0 }
    }
}

#[cfg(test)]
mod tests {
    use super::announced_name;

    #[test]
    fn an_announced_name_keeps_parameters_and_libraries_but_no_modules_or_pointers() {
        for (name, announced) in [
            (
                "core::option::Option<chrono::datetime::DateTime<chrono::offset::utc::Utc>>",
                "chrono::DateTime<chrono::Utc>",
            ),
            ("jiff::civil::datetime::DateTime", "jiff::DateTime"),
            ("shop::text::Bounded<64>", "Bounded<64>"),
            ("core::net::ip_addr::IpAddr", "IpAddr"),
            ("alloc::borrow::Cow<'_, str>", "String"),
            ("alloc::boxed::Box<[shop::Item]>", "list"),
            ("()", "()"),
        ] {
            assert_eq!(announced_name(name), announced);
        }
    }
}
