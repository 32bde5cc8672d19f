//! An encoding that stores the names of fields and variants, so that types can change.
//!
//! | module | purpose |
//! |---|---|
//! | `format` | the bytes |
//! | `ser`, `de` | serde's view of them; decoding refuses data that it would have to drop |
//! | `hash` | a fast hash |
//! | `value` | a view of an encoded value |
//! | `compare` | whether two encoded values say the same |
//! | `fingerprint` | checksums that do not depend on the order of fields |
//! | `defaults` | finds the fields that an older program may ignore |
//! | `marks` | hides such fields, and the `Some` of an option, from a type that lacks them |
//! | `origin` | what the bytes leave out about Rust types: list or set, field or key |
//! | `schema`, `trace` | the part of a type that can be seen without a value |
//! | `fit` | whether the schema of an absent member shows that it cannot read a value |
//! | `layout` | whether a type would misread what another has stored by position |

mod compare;
mod de;
mod defaults;
mod fingerprint;
mod fit;
mod format;
mod hash;
mod layout;
mod marks;
mod origin;
mod schema;
mod ser;
#[cfg(test)]
mod tests;
mod trace;
mod value;

use std::fmt;
use std::panic::{AssertUnwindSafe, catch_unwind};

pub(crate) use compare::{same_reading, varies, without_sign_of_zero};
pub(crate) use de::{decode, decode_leniently, decode_to_show, read_back};
pub(crate) use defaults::{Defaults, rewrite_defaults};
pub(crate) use fingerprint::digests_of_field;
pub(crate) use fit::misfit;
pub(crate) use hash::{hash_bytes, mix};
pub(crate) use layout::{fits_layout, forms};
pub(crate) use schema::Schema;
pub(crate) use ser::{Origins, encode, encode_compactly, encode_to_store, skips_fields};
pub(crate) use value::{check_command_depth, is_equal};

/// What a type must preserve of the data that it reads.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Check {
    Nothing,
    /// Every field and variant, and the precision of numbers. This is for committed data, where a
    /// refusal stops the node.
    Names,
    /// The values too. This is for a new command, where a refusal costs only that command.
    Values,
}

const NO_NAMES: &str = "the data has no names of fields";

/// A hash of a value's names and contents, in any order.
pub(crate) fn content_hash<T: serde::Serialize>(value: &T) -> Option<u64> {
    value::unordered_hash(&encode(value).ok()?).ok()
}

/// Decodes a value as a `T`, and encodes it again. The result shows what this program has read:
/// the value, and then a byte for the kind of each of its origins.
/// The value may come from a program with other rules, so a panic counts as a refusal.
pub(crate) fn reread<T>(bytes: &[u8]) -> Result<Vec<u8>, Error>
where
    T: serde::Serialize + serde::de::DeserializeOwned,
{
    without_panic(|| {
        let mut again =
            ser::encode_like(&decode::<T>(bytes, Check::Values)?, bytes, Origins::Record)?;
        again
            .bytes
            .extend(again.origins.iter().map(|it| it.kind as u8));
        Ok(again.bytes)
    })
}

/// Encodes an output for a retry. Returns `None` if the retry would get another value.
pub(crate) fn encode_output<T>(output: &T) -> Option<Vec<u8>>
where
    T: serde::Serialize + serde::de::DeserializeOwned,
{
    let written = encode_to_store(output, Origins::Skip).ok()?;
    (without_panic(|| de::changes_type::<T>(&written)) != Ok(true)).then_some(written.bytes)
}

/// Turns a panic of the user's `Serialize` or `Deserialize` into an error.
pub(crate) fn without_panic<T>(run: impl FnOnce() -> Result<T, Error>) -> Result<T, Error> {
    let result = catch_unwind(AssertUnwindSafe(run));
    result.unwrap_or_else(|_| Err(Error::new("the type panics at this value")))
}

/// Why a value cannot be encoded or decoded.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Error {
    text: String,
    /// The innermost struct or enum that was being decoded.
    within: Option<&'static str>,
    /// The field that the data lacks, if that is the cause.
    missing: Option<&'static str>,
}

impl Error {
    fn new(text: impl fmt::Display) -> Self {
        Error {
            text: text.to_string(),
            within: None,
            missing: None,
        }
    }

    fn malformed() -> Self {
        Error::new("the data is malformed")
    }

    fn within(mut self, name: &'static str) -> Self {
        self.within.get_or_insert(name);
        self
    }
}

impl fmt::Display for Error {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if let Some(name) = self.within {
            write!(f, "in `{name}`, ")?;
        }
        f.write_str(&self.text)
    }
}

impl std::error::Error for Error {}

impl serde::ser::Error for Error {
    fn custom<T: fmt::Display>(text: T) -> Self {
        Error::new(text)
    }
}

impl serde::de::Error for Error {
    fn custom<T: fmt::Display>(text: T) -> Self {
        Error::new(text)
    }

    fn missing_field(field: &'static str) -> Self {
        let text = format!("the field `{field}` is missing, and has no `#[serde(default)]`");
        Error {
            missing: Some(field),
            ..Error::new(text)
        }
    }

    fn unknown_variant(variant: &str, _: &'static [&'static str]) -> Self {
        Error::new(unknown("variant", variant))
    }
}

fn unknown(kind: &str, name: &str) -> String {
    format!("the {kind} `{}` is unknown", printable(name))
}

/// Explains that `field` is `what` in only one of two programs.
fn only_in_one(field: &str, what: &str) -> Error {
    Error::new(match field {
        "" => format!("a value is {what} in only one of the programs"),
        _ => format!(
            "`{}` is {what} in only one of the programs",
            printable(field)
        ),
    })
}

/// A name may come from another node, so it is shortened and escaped.
fn printable(name: &str) -> String {
    name.chars()
        .take(100)
        .flat_map(char::escape_debug)
        .collect()
}
