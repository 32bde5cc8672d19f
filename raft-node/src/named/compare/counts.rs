//! Compares the contents of two collections whose elements cannot be paired.

use std::collections::{HashMap, HashSet};

use super::{Comparison, NOT_A_KEY, NOT_A_TUPLE, Same, changed, is_narrowed};
use crate::named::format::Token;
use crate::named::hash::{hash_bytes, mix};
use crate::named::origin::Kind;
use crate::named::value::{Part, Value};
use crate::named::{Error, only_in_one, unknown};

impl Comparison<'_> {
    /// Compares how often each token occurs under each path of names.
    pub(super) fn contents<'a>(
        &self,
        parts: impl Iterator<Item = Part<'a>>,
        others: impl Iterator<Item = Part<'a>>,
        parent: Token,
        field: &'a str,
    ) -> Same {
        let mut counts: HashMap<(u64, u64), Count> = HashMap::new();
        let root = Path {
            hash: 0,
            parent: 0,
            is_named: false,
            field,
            is_optional: false,
        };
        for part in parts {
            self.walk(parent, &part, root, &mut |path, value, _| {
                let count = counts.entry((path.hash, self.meaning(value))).or_default();
                let is_compared = self.concerns(value) && !self.may_be_alias(value);
                count.path = path;
                count.is_compared |= is_compared;
                count.written += 1;
                count.written_as = value.token.precision();
                count.marked += u32::from(value.is_default);
                count.lists += u32::from(value.is_list());
                count.required += u32::from(is_compared && !path.is_optional);
            });
        }
        for other in others {
            self.walk(parent, &other, root, &mut |path, value, key_kind| {
                let count = counts.entry((path.hash, self.meaning(value))).or_default();
                count.read += 1;
                count.read_as = value.token.precision();
                count.tuples += u32::from(value.origin.kind == Kind::TupleStruct);
                count.entries += u32::from(key_kind == Kind::Entry);
                count.is_variant |= self.is_tag(value) || matches!(value.token, Token::Variant(_));
            });
        }
        let is_misread = |it: &&Count| it.lists + it.tuples > it.written.max(it.read);
        if let Some(count) = counts.values().find(is_misread) {
            return Err(only_in_one(count.path.field, NOT_A_TUPLE));
        }
        if self.is_of_names() {
            compare_only_names(&mut counts);
        }
        let (mut grown, mut spare) = (HashSet::new(), HashMap::<u64, u32>::new());
        for ((path, meaning), count) in counts.iter().filter(|(_, it)| it.read > it.written) {
            grown.insert(path);
            *spare.entry(*meaning).or_default() += count.read - count.written;
        }
        for ((path, meaning), count) in counts.iter().filter(|(_, it)| it.is_compared) {
            if self.is_decoded() && count.marked > 0 && count.marked + count.entries > count.written
            {
                return Err(only_in_one(count.path.field, NOT_A_KEY));
            }
            if count.read < count.written && grown.contains(path) {
                return Err(changed(count.path.field));
            }
            if count.read < count.required {
                // An alias moves data to another path.
                let spare = spare.entry(*meaning).or_default();
                let left = spare.checked_sub(count.required - count.read);
                *spare = left.ok_or_else(|| match count.path.field {
                    name if name == field => changed(field),
                    name => Error::new(unknown("field", name)),
                })?;
            }
        }
        Ok(())
    }

    /// Visits all values in a part, each with the kind of its key.
    fn walk<'a>(
        &self,
        parent: Token,
        part: &Part<'a>,
        mut path: Path<'a>,
        visit: &mut dyn FnMut(Path<'a>, &Value, Kind),
    ) {
        path.is_optional |= self.may_lack(parent, part);
        (path.parent, path.is_named) = (path.hash, !part.name().is_empty());
        if let Token::Variant(_) = parent {
            path.hash = parent.form(path.hash);
        }
        if path.is_named {
            path.field = part.name();
        }
        let key = part.key.iter().filter(|_| part.name().is_empty());
        for value in key.chain([&part.value]) {
            let value = &value.clone().unwrapped();
            path.hash = mix(path.hash, hash_bytes(part.name().as_bytes()));
            visit(path, value, part.key_kind);
            value
                .parts()
                .for_each(|it| self.walk(value.token, &it, path, visit));
        }
    }
}

/// Leaves only those counts to be compared that show a lost field or variant, or a rounded number.
fn compare_only_names(counts: &mut HashMap<(u64, u64), Count>) {
    let mut totals: HashMap<u64, Count> = HashMap::new();
    let mut new_structs = HashSet::new();
    for ((path, meaning), count) in &*counts {
        if *meaning == Token::Unit.form(0) && count.read > count.written {
            new_structs.insert(*path);
        }
        let total = totals.entry(*path).or_default();
        total.written += count.written;
        total.required += count.required;
        total.read += count.read;
        total.read_as = total.read_as.max(count.read_as);
        total.is_variant |= count.is_variant;
    }
    for ((path, meaning), count) in counts {
        let total = &totals[path];
        // A set drops duplicates, and their fields with them.
        let is_parent_there = totals.get(&count.path.parent).is_none_or(|parent| {
            parent.read >= parent.written || parent.read > 0 && total.read == 0
        });
        let lacks_field = count.path.is_named && total.read < total.required && is_parent_there;
        let lacks_variant = total.is_variant && count.read == 0;
        // Serde matches the elements of a list to the fields of a struct by position.
        let has_no_names = *meaning == Token::Seq.form(0) && new_structs.contains(path);
        let is_rounded = count.read == 0 && is_narrowed(count.written_as, total.read_as);
        count.is_compared &=
            lacks_field || lacks_variant || is_rounded || has_no_names || count.marked > 0;
    }
}

/// The way to a value, without the positions in lists.
#[derive(Clone, Copy, Default)]
struct Path<'a> {
    hash: u64,
    /// The hash of the path to the enclosing value.
    parent: u64,
    /// Whether the last step is a name.
    is_named: bool,
    /// The last name.
    field: &'a str,
    /// Whether it leads through a part that the second value may lack.
    is_optional: bool,
}

/// How often one token occurs under one path.
#[derive(Default)]
struct Count<'a> {
    path: Path<'a>,
    is_compared: bool,
    /// Whether it is a variant or a tag in the second value.
    is_variant: bool,
    /// In the first value: in all, with a mark, as a known list, and where it must not be missing.
    written: u32,
    marked: u32,
    lists: u32,
    required: u32,
    /// In the second value: in all, as a tuple struct, and as an entry of a map.
    read: u32,
    tuples: u32,
    entries: u32,
    /// The precision of a number in the first value, and in the second.
    written_as: Option<u8>,
    read_as: Option<u8>,
}
