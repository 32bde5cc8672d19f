//! Finds the [`Schema`] of a type by watching its `Deserialize` implementation.
//!
//! Each run follows one path into the type, such as "the second variant, then its first field",
//! notes what the type asks for there, and ends with an error. That takes no value, except to get
//! past the first elements of a tuple, and to find the required fields. A placeholder goes only to
//! derived code and to well-known libraries, and never through a conversion or a visitor of the
//! user's. Where that is not enough, the shape is opaque, and real values have to decide.

use std::any::type_name;
use std::cell::Cell;
use std::collections::BTreeMap;
use std::panic::{AssertUnwindSafe, catch_unwind};

use serde::de::value::BorrowedStrDeserializer;
use serde::de::{self, DeserializeOwned, DeserializeSeed, Visitor};

use super::Error;
use super::hash::hash;
use super::origin::known_kind;
use super::schema::{Compound, Id, Schema, Shape};

type Name = &'static str;

/// Limits for types that contain themselves, and for the size of a schema in the log.
const MAX_DEPTH: usize = 48;
const MAX_SHAPES: usize = 16_384;

/// The crates whose `Deserialize` returns an error for a value that it does not like.
const LIBRARIES: [&str; 12] = [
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

/// The placeholder for a text, by a part of the name of the type that parses it.
const TEXTS: [(&str, &str); 9] = [
    ("NaiveDateTime", "2000-01-01T00:00:00"),
    ("NaiveDate", "2000-01-01"),
    ("NaiveTime", "00:00:00"),
    ("jiff::civil", "2000-01-01T00:00:00"),
    ("Zoned", "2000-01-01T00:00:00Z[UTC]"),
    ("DateTime", "2000-01-01T00:00:00Z"),
    ("Timestamp", "2000-01-01T00:00:00Z"),
    ("Url", "a://a/"),
    ("", "1"),
];

/// Whether a type consists only of primitives and types of the [`LIBRARIES`].
fn is_from_libraries(name: &str) -> bool {
    let paths = name.split(|it: char| !it.is_alphanumeric() && it != '_' && it != ':');
    paths
        .filter_map(|path| path.split_once("::"))
        .all(|(first, _)| LIBRARIES.contains(&first))
}

/// Whether a visitor is serde's own or derived, so that it only puts its parts together. If a
/// compiler names types in another way, schemas become more opaque, which is safe.
fn is_plain<V>() -> bool {
    let name = type_name::<V>().trim_start_matches('<');
    let is_derived = name.contains("::__Visitor") && name.contains("::Deserialize");
    is_derived || name.starts_with("serde::") || name.starts_with("serde_core::")
}

/// What a type has asked for.
enum Request {
    Leaf(Shape),
    Newtype,
    Option,
    Seq,
    Map,
    Tuple(usize),
    Struct(Name, &'static [Name]),
    Enum(Name, &'static [Name]),
}

/// Tells types apart: the Rust type of the visitor, and the names that it has passed.
type Identity = (Name, Name, &'static [Name]);

struct Run<'r> {
    found: Cell<Option<(Request, Option<Identity>)>>,
    /// The type at the end of the path, and the one that it is read as.
    types: Cell<(Name, Name)>,
    /// Identifies the field or variant that the type has made of the last name on the path.
    chosen: Cell<u64>,
    /// If set, the struct at the end of the path gets these fields, to see what it still misses.
    offer: Option<&'r [Name]>,
}

impl Schema {
    pub(crate) fn of<T: DeserializeOwned>() -> Schema {
        Schema::trace::<T>(false)
    }

    /// The schema for data that is stored by position.
    pub(crate) fn layout_of<T: DeserializeOwned>() -> Schema {
        Schema::trace::<T>(true)
    }

    fn trace<T: DeserializeOwned>(is_layout: bool) -> Schema {
        let mut tracer = Tracer {
            // A type may unwrap the error that ends the run.
            run: |probe| catch_unwind(AssertUnwindSafe(|| T::deserialize(probe).err())).ok()?,
            is_layout,
            root: type_name::<T>(),
            shapes: Vec::new(),
            type_names: Vec::new(),
            known: BTreeMap::new(),
            path: Vec::new(),
        };
        tracer.explore("");
        let schema = Schema(tracer.shapes);
        if is_layout {
            schema
        } else {
            schema.with_type_names(tracer.type_names)
        }
    }
}

struct Tracer {
    run: fn(Probe<'_>) -> Option<Error>,
    is_layout: bool,
    root: Name,
    shapes: Vec<Shape>,
    type_names: Vec<(String, Id)>,
    known: BTreeMap<Identity, Id>,
    path: Vec<usize>,
}

impl Tracer {
    fn attempt<'r>(&self, offer: Option<&'r [Name]>) -> (Run<'r>, Option<Error>) {
        let found = Cell::new(None);
        let run = Run {
            found,
            types: Cell::default(),
            chosen: Cell::new(0),
            offer,
        };
        let error = (self.run)(Probe {
            run: &run,
            path: Some(&self.path),
            depth: 0,
            expected: self.root,
            trust: Trust::Derived,
        });
        (run, error)
    }

    /// Describes the type at the end of the path. `label` names it if it has no name of its own.
    fn explore(&mut self, label: &str) -> Id {
        let may_go_on = self.path.len() < MAX_DEPTH && self.shapes.len() < MAX_SHAPES;
        let run = may_go_on.then(|| self.attempt(None).0);
        let (found, types) = run.map_or_default(|it| (it.found.take(), it.types.get()));
        let id = self.shapes.len();
        if let Some((Request::Leaf(_) | Request::Seq, _)) = found
            && let Some(kind) = known_kind(types.0, types.1)
        {
            self.type_names.push((kind.to_owned(), id));
        }
        let (request, identity) = found.unwrap_or((Request::Leaf(Shape::Opaque), None));
        if let Some(identity) = identity {
            let first = *self.known.entry(identity).or_insert(id);
            if first != id {
                return first;
            }
        }
        self.shapes.push(Shape::Opaque);
        self.shapes[id] = match request {
            Request::Leaf(shape) if self.is_layout => shape,
            // An announcement has only the shapes that all releases know.
            Request::Leaf(Shape::F32) => Shape::Opaque,
            Request::Leaf(Shape::F64) => Shape::Float,
            Request::Leaf(Shape::Char) => Shape::Text,
            Request::Leaf(shape) => shape,
            Request::Newtype => Shape::Newtype(self.part(0, label)),
            Request::Option => Shape::Option(self.part(0, label)),
            Request::Seq => Shape::Seq(self.part(0, label)),
            Request::Map => match (self.part(0, label), self.part(1, label)) {
                // This is a struct with `flatten`.
                (key, value)
                    if [key, value]
                        .iter()
                        .all(|it| *it > id && self.shapes[*it] == Shape::Opaque) =>
                {
                    Shape::Opaque
                }
                (key, value) => Shape::Map(key, value),
            },
            Request::Tuple(length) => {
                Shape::Tuple((0..length).map(|at| self.part(at, label)).collect())
            }
            Request::Struct(name, fields) => Shape::Struct(Compound {
                required: self.required(fields.len()),
                ..self.parts(if name.is_empty() { label } else { name }, fields)
            }),
            Request::Enum(name, variants) => Shape::Enum(self.parts(name, variants)),
        };
        id
    }

    fn part(&mut self, step: usize, label: &str) -> Id {
        self.path.push(step);
        let id = self.explore(label);
        self.path.pop();
        id
    }

    fn parts(&mut self, name: &str, names: &[Name]) -> Compound {
        let (mut parts, mut previous) = (Vec::<(String, Id)>::new(), None);
        for (step, part) in names.iter().enumerate() {
            self.path.push(step);
            let chosen = self.is_layout.then(|| self.attempt(None).0.chosen.get());
            self.path.pop();
            let is_alias = previous.replace(chosen) == Some(chosen);
            if let Some((known, _)) = parts.last_mut().filter(|_| is_alias && self.is_layout) {
                known.extend(["|", part]);
                continue;
            }
            parts.push((
                (*part).to_owned(),
                self.part(step, &format!("{name}::{part}")),
            ));
        }
        Compound {
            name: name.to_owned(),
            parts,
            required: Vec::new(),
        }
    }

    /// The fields without a default, of the struct at the end of the path.
    fn required(&self, fields: usize) -> Vec<String> {
        let mut required = Vec::new();
        while !self.is_layout
            && required.len() < fields
            && let Some(missing) = self.attempt(Some(&required)).1.and_then(|it| it.missing)
        {
            required.push(missing);
        }
        required.into_iter().map(str::to_owned).collect()
    }
}

/// A deserializer at one place in a type.
#[derive(Clone, Copy)]
struct Probe<'p> {
    run: &'p Run<'p>,
    /// The steps that are left, or `None` if this place is off the path and needs a placeholder.
    path: Option<&'p [usize]>,
    depth: usize,
    /// The type that is being deserialized here. A visitor for another type means a conversion.
    expected: Name,
    trust: Trust,
}

/// Whose code would receive a placeholder.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Trust {
    Library,
    Derived,
    User,
}

fn stop() -> Error {
    Error::new("")
}

impl Probe<'_> {
    /// Ends the run if this is the end of the path. Otherwise returns the next step, if this place
    /// is on the path, and a probe for that part.
    fn enter<'a, V: Visitor<'a>>(
        self,
        request: Request,
        identity: Option<Identity>,
    ) -> Result<(Option<usize>, Self), Error> {
        if let Some([]) = self.path {
            self.run.found.set(Some((request, identity)));
            self.run.types.set((self.expected, type_name::<V::Value>()));
            return Err(stop());
        }
        let trust = match self.trust {
            Trust::Library => Trust::Library,
            _ if is_plain::<V>() => Trust::Derived,
            _ => Trust::User,
        };
        let is_harmless = trust == Trust::Library
            || trust == Trust::Derived && self.expected == type_name::<V::Value>();
        if self.depth > 2 * MAX_DEPTH || self.path.is_none() && !is_harmless {
            return Err(stop());
        }
        let (step, path) = self.path.and_then(<[usize]>::split_first).unzip();
        let depth = self.depth + 1;
        Ok((
            step.copied(),
            Probe {
                path,
                depth,
                trust,
                ..self
            },
        ))
    }

    /// Follows the path into `seed`.
    fn follow<'a, T: DeserializeSeed<'a>>(mut self, seed: T) -> Result<T::Value, Error> {
        self.expected = type_name::<T::Value>();
        seed.deserialize(self)
    }

    /// Gives a placeholder to `seed`, unless the user's code would see it.
    fn placeholder<'a, T: DeserializeSeed<'a>>(mut self, seed: T) -> Result<T::Value, Error> {
        match self.trust {
            Trust::User => return Err(stop()),
            Trust::Derived if is_from_libraries(type_name::<T>()) => self.trust = Trust::Library,
            _ => {}
        }
        (self.path, self.expected) = (None, type_name::<T::Value>());
        seed.deserialize(self)
    }

    fn text(self) -> Name {
        let found = TEXTS.iter().find(|(part, _)| self.expected.contains(part));
        found.map_or("", |(_, text)| text)
    }

    /// Gives the name of a field or variant to `seed`.
    fn name<'a, T: DeserializeSeed<'a>>(self, seed: T, name: Name) -> Result<T::Value, Error> {
        let value = seed.deserialize(BorrowedStrDeserializer::<Error>::new(name))?;
        // Derived code turns a name and its aliases into the same variant of an enum.
        let is_derived = type_name::<T::Value>().ends_with("::__Field");
        self.run.chosen.set(if is_derived {
            hash(&std::mem::discriminant(&value))
        } else {
            hash(&name)
        });
        Ok(value)
    }

    fn items(self, step: Option<usize>, length: usize) -> Items<'static, Self> {
        Items {
            probe: self,
            step,
            places: 0..length,
            names: None,
        }
    }
}

macro_rules! leaves {
    ($($method:ident: $shape:expr, |$probe:pat_param, $to:ident| $visit:expr;)+) => {$(
        fn $method<V: Visitor<'a>>(self, $to: V) -> Result<V::Value, Error> {
            let (_, $probe) = self.enter::<V>(Request::Leaf($shape), None)?;
            $visit
        }
    )+};
}

fn integer(is_signed: bool, bits: u8) -> Shape {
    Shape::Integer { is_signed, bits }
}

impl<'a> de::Deserializer<'a> for Probe<'_> {
    type Error = Error;

    leaves! {
        deserialize_any: Shape::Opaque, |probe, to| to.visit_borrowed_str(probe.text());
        deserialize_ignored_any: Shape::Opaque, |_, to| to.visit_unit();
        deserialize_identifier: Shape::Opaque, |_, to| to.visit_unit();
        deserialize_unit: Shape::Unit, |_, to| to.visit_unit();
        deserialize_bool: Shape::Bool, |_, to| to.visit_bool(false);
        deserialize_i8: integer(true, 8), |_, to| to.visit_i8(1);
        deserialize_i16: integer(true, 16), |_, to| to.visit_i16(1);
        deserialize_i32: integer(true, 32), |_, to| to.visit_i32(1);
        deserialize_i64: integer(true, 64), |_, to| to.visit_i64(1);
        deserialize_i128: integer(true, 128), |_, to| to.visit_i128(1);
        deserialize_u8: integer(false, 8), |_, to| to.visit_u8(1);
        deserialize_u16: integer(false, 16), |_, to| to.visit_u16(1);
        deserialize_u32: integer(false, 32), |_, to| to.visit_u32(1);
        deserialize_u64: integer(false, 64), |_, to| to.visit_u64(1);
        deserialize_u128: integer(false, 128), |_, to| to.visit_u128(1);
        deserialize_f32: Shape::F32, |_, to| to.visit_f32(1.0);
        deserialize_f64: Shape::F64, |_, to| to.visit_f64(1.0);
        deserialize_char: Shape::Char, |_, to| to.visit_char('a');
        deserialize_str: Shape::Text, |probe, to| to.visit_borrowed_str(probe.text());
        deserialize_string: Shape::Text, |probe, to| to.visit_borrowed_str(probe.text());
        deserialize_bytes: Shape::Text, |_, to| to.visit_borrowed_bytes(&[1; 16]);
        deserialize_byte_buf: Shape::Text, |_, to| to.visit_borrowed_bytes(&[1; 16]);
    }

    fn deserialize_unit_struct<V: Visitor<'a>>(self, _: Name, to: V) -> Result<V::Value, Error> {
        self.deserialize_unit(to)
    }

    fn deserialize_newtype_struct<V: Visitor<'a>>(
        self,
        name: Name,
        to: V,
    ) -> Result<V::Value, Error> {
        let identity = (type_name::<V>(), name, &[][..]);
        match self.enter::<V>(Request::Newtype, Some(identity))? {
            // Only a sequence tells the type of the field, and whether it has `deserialize_with`.
            (step, probe) if probe.trust == Trust::Derived => to.visit_seq(probe.items(step, 1)),
            (_, probe) => to.visit_newtype_struct(probe),
        }
    }

    fn deserialize_option<V: Visitor<'a>>(self, to: V) -> Result<V::Value, Error> {
        match self.enter::<V>(Request::Option, None)? {
            (Some(_), probe) => to.visit_some(probe),
            (None, _) => to.visit_none(),
        }
    }

    fn deserialize_seq<V: Visitor<'a>>(self, to: V) -> Result<V::Value, Error> {
        let (step, probe) = self.enter::<V>(Request::Seq, None)?;
        to.visit_seq(probe.items(step, step.map_or(0, |_| 1)))
    }

    fn deserialize_map<V: Visitor<'a>>(self, to: V) -> Result<V::Value, Error> {
        let (step, probe) = self.enter::<V>(Request::Map, None)?;
        to.visit_map(probe.items(step, step.map_or(0, |_| 2)))
    }

    fn deserialize_tuple<V: Visitor<'a>>(self, length: usize, to: V) -> Result<V::Value, Error> {
        let (step, probe) = self.enter::<V>(Request::Tuple(length), None)?;
        to.visit_seq(probe.items(step, length))
    }

    fn deserialize_tuple_struct<V: Visitor<'a>>(
        self,
        name: Name,
        length: usize,
        to: V,
    ) -> Result<V::Value, Error> {
        let identity = (type_name::<V>(), name, &[][..]);
        let (step, probe) = self.enter::<V>(Request::Tuple(length), Some(identity))?;
        to.visit_seq(probe.items(step, length))
    }

    fn deserialize_struct<V: Visitor<'a>>(
        self,
        name: Name,
        fields: &'static [Name],
        to: V,
    ) -> Result<V::Value, Error> {
        let with_fields = |probe, names, step| Items {
            probe,
            step,
            places: 0..usize::MAX,
            names: Some(names),
        };
        if let (Some([]), Some(offer)) = (self.path, self.run.offer) {
            let trust = if is_plain::<V>() {
                Trust::Derived
            } else {
                return Err(stop());
            };
            to.visit_map(with_fields(Probe { trust, ..self }, offer, None))?;
            return Err(stop());
        }
        // The variants of an enum have no name here, and their visitors all have the same one.
        let identity = (!name.is_empty()).then_some((type_name::<V>(), name, fields));
        match self.enter::<V>(Request::Struct(name, fields), identity)? {
            (Some(step), probe) => {
                let field = fields.get(step..=step).ok_or_else(stop)?;
                to.visit_map(with_fields(probe, field, Some(0)))
            }
            (None, probe) => to.visit_seq(probe.items(None, fields.len())),
        }
    }

    fn deserialize_enum<V: Visitor<'a>>(
        self,
        name: Name,
        variants: &'static [Name],
        to: V,
    ) -> Result<V::Value, Error> {
        let identity = (type_name::<V>(), name, variants);
        let (step, probe) = self.enter::<V>(Request::Enum(name, variants), Some(identity))?;
        let step = step.unwrap_or(0);
        to.visit_enum(Variant(probe, variants.get(step).ok_or_else(stop)?))
    }

    fn is_human_readable(&self) -> bool {
        false
    }
}

/// The elements of a sequence, the key and the value of a map, or some fields of a struct.
struct Items<'n, P> {
    probe: P,
    /// The place that is on the path.
    step: Option<usize>,
    places: std::ops::Range<usize>,
    names: Option<&'n [Name]>,
}

impl<'a> de::SeqAccess<'a> for Items<'_, Probe<'_>> {
    type Error = Error;

    fn next_element_seed<T: DeserializeSeed<'a>>(
        &mut self,
        seed: T,
    ) -> Result<Option<T::Value>, Error> {
        match self.places.next() {
            None => Ok(None),
            place if place == self.step => self.probe.follow(seed).map(Some),
            Some(_) => self.probe.placeholder(seed).map(Some),
        }
    }
}

impl<'a> de::MapAccess<'a> for Items<'_, Probe<'_>> {
    type Error = Error;

    fn next_key_seed<K: DeserializeSeed<'a>>(&mut self, key: K) -> Result<Option<K::Value>, Error> {
        let Some(names) = self.names else {
            return de::SeqAccess::next_element_seed(self, key);
        };
        let name = names.get(self.places.start);
        name.map(|name| self.probe.name(key, name)).transpose()
    }

    fn next_entry_seed<K: DeserializeSeed<'a>, T: DeserializeSeed<'a>>(
        &mut self,
        key: K,
        value: T,
    ) -> Result<Option<(K::Value, T::Value)>, Error> {
        // A map asks for both at once, so its value can be reached without a key.
        match self.step {
            None => return Ok(None),
            Some(0) => drop(self.next_key_seed(key)?),
            Some(_) => drop(self.probe.follow(value)?),
        }
        Err(stop())
    }

    fn next_value_seed<T: DeserializeSeed<'a>>(&mut self, seed: T) -> Result<T::Value, Error> {
        de::SeqAccess::next_element_seed(self, seed)?.ok_or_else(stop)
    }
}

struct Variant<'p>(Probe<'p>, Name);

impl<'a> de::EnumAccess<'a> for Variant<'_> {
    type Error = Error;
    type Variant = Self;

    fn variant_seed<T: DeserializeSeed<'a>>(self, seed: T) -> Result<(T::Value, Self), Error> {
        Ok((self.0.name(seed, self.1)?, self))
    }
}

impl<'a> de::VariantAccess<'a> for Variant<'_> {
    type Error = Error;

    fn unit_variant(self) -> Result<(), Error> {
        self.newtype_variant()
    }

    fn newtype_variant_seed<T: DeserializeSeed<'a>>(self, seed: T) -> Result<T::Value, Error> {
        match self.0.path {
            Some(_) => self.0.follow(seed),
            None => self.0.placeholder(seed),
        }
    }

    fn tuple_variant<V: Visitor<'a>>(self, length: usize, to: V) -> Result<V::Value, Error> {
        de::Deserializer::deserialize_tuple(self.0, length, to)
    }

    fn struct_variant<V: Visitor<'a>>(
        self,
        fields: &'static [Name],
        to: V,
    ) -> Result<V::Value, Error> {
        de::Deserializer::deserialize_struct(self.0, "", fields, to)
    }
}
