//! Flattens a YAML document into keys and values.
//!
//! The parser descends from libyaml, like etcd's. It lends each key as a slice of the text, which
//! gives the key's line. An alias lends the same slices again.
//!
//! It passes on a number or a boolean without its spelling, unless it is asked for text. So a first
//! pass finds those values, and a second one reads them as text.

use std::collections::{HashMap, HashSet};
use std::fmt;

use serde::de::{self, DeserializeSeed, Deserializer, MapAccess, SeqAccess, Visitor};

use super::FileError;

/// The maximum depth of sections and lists.
const MAX_DEPTH: usize = 8;

/// The maximum size of all keys and values, including the copies for aliases, in bytes.
const MAX_EXPANDED: usize = 4 << 20;

/// The maximum number of `[` and `{`. The parser's time grows with the square of their depth.
const MAX_BRACKETS: usize = 500;

/// The key that merges other sections into its own.
const MERGE: &str = "<<";

const EXPECTED: &str = "expected `key: value`";

/// A key with its value.
pub(super) struct Entry {
    /// The sections and the key, separated by dots.
    pub(super) key: String,
    /// Empty for null. The items of a list are separated by commas.
    pub(super) value: String,
    pub(super) form: Form,
    pub(super) line: usize,
    /// Whether it is in a section that an alias copies to another place.
    pub(super) is_template: bool,
}

/// How a value is written.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Form {
    /// Without quotes, so it may be a number.
    Plain,
    Text,
    /// A list of sections.
    Nested,
}

enum Node<'t> {
    Value(String, Form),
    List(Vec<Node<'t>>),
    /// The fields, and the offset of the first key unless the section is a copy.
    Section(Vec<Field<'t>>, Option<usize>),
}

struct Field<'t> {
    key: &'t str,
    line: usize,
    node: Node<'t>,
}

/// Returns the entries of a document, in their order.
pub(super) fn entries(text: &str) -> Result<Vec<Entry>, FileError> {
    if let Some((at, _)) = text.match_indices(['[', '{']).nth(MAX_BRACKETS) {
        let why = format!("the file has more than {MAX_BRACKETS} opening brackets and braces");
        return Err(mistake(text[..=at].lines().count(), &why));
    }
    let mut first = Reader::new(text, HashSet::new());
    first.document()?;
    let (mut reader, mut entries) = (Reader::new(text, first.typed), Vec::new());
    let fields = reader.document()?;
    reader.flatten(fields, "", false, &mut entries)?;
    Ok(entries)
}

fn mistake(line: usize, why: &str) -> FileError {
    FileError::Line(line, why.to_owned())
}

struct Reader<'t> {
    text: &'t str,
    line_ends: Vec<usize>,
    /// How often each section has been read, by the offset of its first key.
    visits: HashMap<usize, usize>,
    /// The numbers of the nodes that are numbers or booleans.
    typed: HashSet<usize>,
    /// The number of the last node that was begun.
    number: usize,
    depth: usize,
    /// What counts towards [`MAX_EXPANDED`] so far.
    size: usize,
}

impl<'t> Reader<'t> {
    fn new(text: &'t str, typed: HashSet<usize>) -> Self {
        Reader {
            text,
            line_ends: text.match_indices('\n').map(|(at, _)| at).collect(),
            visits: HashMap::new(),
            typed,
            number: 0,
            depth: 0,
            size: 0,
        }
    }

    /// Reads the only document that is not empty.
    fn document(&mut self) -> Result<Vec<Field<'t>>, FileError> {
        let mut found = Vec::new();
        for document in yaml_serde::Deserializer::from_str(self.text) {
            let node = self.deserialize(document);
            if self.size > MAX_EXPANDED {
                return Err(FileError::TooLarge);
            }
            match node.map_err(|error| FileError::Syntax(error.to_string()))? {
                Node::Value(value, _) if value.is_empty() => {}
                Node::Section(fields, _) if found.is_empty() => found = fields,
                Node::Section(fields, _) => {
                    if let Some(first) = fields.first() {
                        return Err(mistake(first.line, "expected only one document"));
                    }
                }
                _ => return Err(FileError::Syntax(EXPECTED.to_owned())),
            }
        }
        Ok(found)
    }

    fn offset(&self, lent: &str) -> usize {
        self.text.substr_range(lent).map_or(0, |range| range.start)
    }

    /// Counts a node that has `bytes` of text. Returns whether all still fit.
    fn count(&mut self, bytes: usize) -> bool {
        self.size += size_of::<Entry>() + bytes;
        self.size <= MAX_EXPANDED
    }

    fn value<E: de::Error>(&mut self, value: &str, form: Form) -> Result<Node<'t>, E> {
        if !self.count(value.len()) {
            return Err(E::custom(FileError::TooLarge));
        }
        Ok(Node::Value(value.to_owned(), form))
    }

    /// Leaves the current node to the second pass.
    fn postpone<E: de::Error>(&mut self) -> Result<Node<'t>, E> {
        self.typed.insert(self.number);
        self.value("", Form::Plain)
    }

    fn flatten(
        &mut self,
        fields: Vec<Field<'t>>,
        prefix: &str,
        is_template: bool,
        entries: &mut Vec<Entry>,
    ) -> Result<(), FileError> {
        for Field { key, line, node } in merged(fields)? {
            let key = format!("{prefix}{key}");
            if !self.count(key.len()) {
                return Err(FileError::TooLarge);
            }
            if let Node::Section(inner, original) = node {
                let is_copied = original.is_some_and(|at| self.visits.get(&at) > Some(&1));
                self.flatten(inner, &(key + "."), is_template || is_copied, entries)?;
                continue;
            }
            let (value, form) = joined(node);
            entries.push(Entry {
                key,
                value,
                form,
                line,
                is_template,
            });
        }
        Ok(())
    }
}

fn joined(node: Node) -> (String, Form) {
    match node {
        Node::Value(value, form) => (value, form),
        Node::List(items) => {
            let (values, forms): (Vec<_>, Vec<_>) = items.into_iter().map(joined).unzip();
            let form = forms.into_iter().max().unwrap_or(Form::Plain);
            (values.join(","), form)
        }
        Node::Section(..) => ("{}".to_owned(), Form::Nested),
    }
}

/// Replaces each [`MERGE`] with the fields that no later key overrides.
///
/// In etcd, a later key replaces all of an earlier one, even if it comes from a merge. Where that
/// would surprise, this fails.
fn merged(fields: Vec<Field>) -> Result<Vec<Field>, FileError> {
    let (mut inherited, mut own) = (Vec::new(), Vec::new());
    // Whether each of the section's own keys has a section.
    let mut seen = HashMap::new();
    for field in fields {
        if field.key != MERGE {
            let is_section = matches!(field.node, Node::Section(..));
            let earlier = seen.insert(field.key.to_ascii_lowercase(), is_section);
            if earlier.is_some_and(|was_section| was_section || is_section) {
                let why = "this section is repeated, and etcd reads only the last one. Join them";
                return Err(mistake(field.line, why));
            }
            own.push(field);
            continue;
        }
        let sections = match field.node {
            Node::List(sections) => sections,
            section => vec![section],
        };
        // The first section of a list overrides the others.
        for section in sections.into_iter().rev() {
            let Node::Section(fields, _) = section else {
                return Err(mistake(field.line, "expected the alias of a section"));
            };
            let fields = merged(fields)?;
            if (fields.iter()).any(|it| seen.contains_key(&it.key.to_ascii_lowercase())) {
                let why = "in etcd, `<<` would override a key above it. Move it to the top of its \
                           section";
                return Err(mistake(field.line, why));
            }
            inherited.extend(fields);
        }
    }
    let mut keys: HashSet<_> = seen.into_keys().collect();
    inherited.reverse();
    inherited.retain(|field| keys.insert(field.key.to_ascii_lowercase()));
    Ok(inherited.into_iter().rev().chain(own).collect())
}

impl<'t> DeserializeSeed<'t> for &mut Reader<'t> {
    type Value = Node<'t>;

    fn deserialize<D: Deserializer<'t>>(self, from: D) -> Result<Node<'t>, D::Error> {
        if self.depth > MAX_DEPTH {
            return Err(de::Error::custom("the keys are nested too deeply"));
        }
        if !self.count(0) {
            return Err(de::Error::custom(FileError::TooLarge));
        }
        self.number += 1;
        self.depth += 1;
        let node = if self.typed.contains(&self.number) {
            from.deserialize_str(&mut *self)
        } else {
            from.deserialize_any(&mut *self)
        };
        self.depth -= 1;
        node
    }
}

impl<'t> Visitor<'t> for &mut Reader<'t> {
    type Value = Node<'t>;

    fn expecting(&self, f: &mut fmt::Formatter) -> fmt::Result {
        f.write_str("a value without a tag")
    }

    fn visit_none<E: de::Error>(self) -> Result<Node<'t>, E> {
        self.value("", Form::Plain)
    }

    fn visit_unit<E: de::Error>(self) -> Result<Node<'t>, E> {
        self.value("", Form::Plain)
    }

    fn visit_bool<E: de::Error>(self, _: bool) -> Result<Node<'t>, E> {
        self.postpone()
    }

    fn visit_i64<E: de::Error>(self, _: i64) -> Result<Node<'t>, E> {
        self.postpone()
    }

    fn visit_u64<E: de::Error>(self, _: u64) -> Result<Node<'t>, E> {
        self.postpone()
    }

    fn visit_i128<E: de::Error>(self, _: i128) -> Result<Node<'t>, E> {
        self.postpone()
    }

    fn visit_u128<E: de::Error>(self, _: u128) -> Result<Node<'t>, E> {
        self.postpone()
    }

    fn visit_f64<E: de::Error>(self, _: f64) -> Result<Node<'t>, E> {
        self.postpone()
    }

    fn visit_str<E: de::Error>(self, value: &str) -> Result<Node<'t>, E> {
        self.value(value, Form::Text)
    }

    fn visit_borrowed_str<E: de::Error>(self, value: &'t str) -> Result<Node<'t>, E> {
        let is_quoted = self.text[..self.offset(value)].ends_with(['"', '\'']);
        self.value(value, if is_quoted { Form::Text } else { Form::Plain })
    }

    fn visit_seq<A: SeqAccess<'t>>(self, mut list: A) -> Result<Node<'t>, A::Error> {
        let mut items = Vec::new();
        while let Some(item) = list.next_element_seed(&mut *self)? {
            items.push(item);
        }
        Ok(Node::List(items))
    }

    fn visit_map<A: MapAccess<'t>>(self, mut section: A) -> Result<Node<'t>, A::Error> {
        let (mut fields, mut original) = (Vec::new(), None);
        while let Some(key) = section.next_key::<&str>()? {
            self.size += key.len();
            let at = self.offset(key);
            if fields.is_empty() {
                let visits = self.visits.entry(at).or_default();
                *visits += 1;
                original = (*visits == 1).then_some(at);
            }
            let line = 1 + self.line_ends.partition_point(|end| *end < at);
            let node = section.next_value_seed(&mut *self)?;
            fields.push(Field { key, line, node });
        }
        Ok(Node::Section(fields, original))
    }
}
