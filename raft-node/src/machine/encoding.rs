//! How the user's types are stored: by position in cluster version 1, and by name after that.
//!
//! In version 1, a value that cannot be read back by position, such as a `Decimal` or an enum with
//! `#[serde(tag)]`, is stored by name too.
//!
//! A state that is stored by name has this form, with the size of each field in bytes:
//!
//! ```text
//! MAGIC (16)  length (8)  the value
//! ```

use std::any::{TypeId, type_name};
use std::collections::BTreeSet;
use std::fmt;
use std::hash::{BuildHasher, BuildHasherDefault, DefaultHasher};
use std::io::{self, Read};
use std::sync::{Arc, Mutex};

use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

use crate::alert::alert;
use crate::codec;
use crate::error::Reason;
use crate::machine::{Image, Machine, StateMachine};
use crate::named::{self, Check, Defaults, Origins, Schema};

const MAGIC: [u8; 16] = *b"\xffraft-node-name\x01";

/// How many bytes a snapshot may decode in search of defaults under `flatten`.
const SEARCH_BYTES: usize = 256 << 20;

/// What to do about data by position that a changed program cannot read.
pub(crate) const KEEP_POSITIONS: &str = "Cluster version 1 stores fields and variants by position, \
    so its types cannot change. Start the previous program again, and see the documentation of \
    `raft_node::upgrades`";

/// Data that this program would misread, or cannot read completely.
#[derive(Clone, Debug)]
pub(crate) struct Incompatible(pub(crate) String);

impl fmt::Display for Incompatible {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

impl std::error::Error for Incompatible {}

/// A state that its own type cannot read back.
#[derive(Debug)]
pub(crate) struct Unstorable(String);

impl fmt::Display for Unstorable {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

impl std::error::Error for Unstorable {}

pub(crate) fn incompatible(why: impl Into<String>) -> io::Error {
    io::Error::new(io::ErrorKind::InvalidData, Incompatible(why.into()))
}

pub(crate) fn is_incompatible(error: &io::Error) -> bool {
    matches!(error.get_ref(), Some(cause) if cause.is::<Incompatible>())
}

/// Whether a cluster with this version stores the types of `M` by name.
pub(crate) fn is_named<M: Machine>(version: u32) -> bool {
    M::NAMED_SINCE.is_some_and(|since| version >= since)
}

/// What a program can read.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Types {
    pub(crate) command: Schema,
    pub(crate) state: Schema,
}

impl Types {
    /// The types of `M`, in the executable with the checksum `build`.
    pub(crate) fn of<M: Machine>(build: u64) -> Self {
        let state = M::state_type().map_or_default(|it| (it.schema)());
        Types {
            command: Schema::of::<M::Command>(),
            state: state.with_label(label_of::<M>(build)),
        }
    }

    /// Identifies the program. Equal schemas would not do: they show neither validation nor what
    /// is under `#[serde(tag)]`. An announcement in an old log may have no label.
    pub(crate) fn label(&self) -> Option<u64> {
        self.state.label()
    }
}

/// The [label](Types::label) of `M`, in the executable with the checksum `build`.
pub(crate) fn label_of<M: Machine>(build: u64) -> u64 {
    BuildHasherDefault::<DefaultHasher>::default().hash_one((build, TypeId::of::<M>()))
}

/// The type of a [`StateMachine`]'s state.
pub struct StateType {
    pub(crate) schema: fn() -> Schema,
    pub(crate) layout: fn() -> Schema,
}

/// Who may have to read an image.
pub struct Readers {
    pub(crate) is_named: bool,
    /// The first program and those of the members, each once, without this one.
    pub(crate) programs: Vec<Arc<Types>>,
    pub(crate) defaults: Defaults,
}

impl Readers {
    /// Only this program, in a cluster with this version.
    pub(crate) fn own<M: Machine>(version: u32) -> Self {
        Readers {
            is_named: is_named::<M>(version),
            programs: Vec::new(),
            defaults: Defaults::Mark,
        }
    }
}

/// Whether this crate chooses between the two encodings for the commands and outputs of `M`.
pub(crate) fn has_both_encodings<M: Machine>() -> bool {
    M::NAMED_SINCE.is_some() || M::state_type().is_some()
}

/// Encodes a value by position, if it has at most `LIMIT` bytes and can be read back.
pub(crate) fn by_position<const LIMIT: usize, T: Serialize + DeserializeOwned>(
    value: &T,
) -> Option<Vec<u8>> {
    let mut bytes = Vec::with_capacity(128);
    codec::encode_within::<LIMIT, _>(value, &mut bytes).ok()?;
    let is_readable =
        !named::skips_fields(value) && reads_back(value, &bytes, |it| codec::decode(it).ok());
    (is_readable && !bytes.starts_with(&MAGIC)).then_some(bytes)
}

/// Whether `decode` makes `value` of `bytes`, its encoding by position. It may yield another value
/// without an error: after a variant with `#[serde(skip)]`, each variant is read as the next.
pub(crate) fn reads_back<T: Serialize + DeserializeOwned>(
    value: &T,
    bytes: &[u8],
    decode: fn(&[u8]) -> Option<T>,
) -> bool {
    let read = match decode(bytes) {
        Some(read) if codec::is_encoded_as(&read, bytes) => return true,
        Some(read) => named::content_hash(&read),
        None => return false,
    };
    // A map may come back in another order. A type that normalizes its values does so by name too.
    let by_name =
        || named::content_hash(&named::decode_to_show::<T>(&named::encode(value).ok()?).ok()?);
    // If names do not work for it, normalizing differs from misreading in that it happens only once.
    let read_twice = || {
        let mut again = Vec::new();
        codec::write(&decode(bytes)?, &mut again).ok()?;
        named::content_hash(&decode(&again)?)
    };
    read == named::content_hash(value)
        || read == by_name().or_else(read_twice)
        || named::varies(|| named::content_hash(&decode(bytes)?))
}

/// Encodes a command by name, if it can be read back.
pub(crate) fn by_name<C: Serialize + DeserializeOwned>(command: &C) -> Result<Vec<u8>, String> {
    let encoded = named::encode_to_store(command, Origins::Skip).and_then(|it| {
        named::check_command_depth(&it.bytes)?;
        named::read_back::<C>(&it.bytes, it.callers, Check::Values).map(|()| it.bytes)
    });
    encoded.map_err(|why| unreadable::<C>(&why))
}

fn unreadable<T>(why: &named::Error) -> String {
    format!(
        "a `{}` cannot be read back as it was written: {why}. Change the type, so that \
         `Deserialize` accepts what `Serialize` writes",
        type_name::<T>()
    )
}

/// Marks a value as encoded by name, for a place that may also hold one by position.
pub(crate) fn tag_as_named(bytes: &[u8]) -> Vec<u8> {
    [&MAGIC, bytes].concat()
}

/// The value, if it was [tagged](tag_as_named).
pub(crate) fn untag(bytes: &[u8]) -> Option<&[u8]> {
    bytes.strip_prefix(&MAGIC)
}

/// The size of an output in bytes: by position if it can be written so, or else by name.
pub(crate) fn size<T: Serialize>(value: &T) -> usize {
    match codec::size(value) {
        usize::MAX => named::encode(value).map_or(usize::MAX, |bytes| bytes.len()),
        size => size,
    }
}

/// Encodes a command for the core: by position, or by name with a [tag](tag_as_named). Checks that
/// it can be decoded, because it would otherwise stop every node once it was committed.
pub(crate) fn encode_command<M: Machine, const LIMIT: usize>(
    command: &M::Command,
) -> Result<Vec<u8>, Reason> {
    if !has_both_encodings::<M>() {
        // Enough for most commands, so that the buffer rarely has to grow.
        let mut bytes = Vec::with_capacity(512);
        codec::encode_within::<LIMIT, _>(command, &mut bytes)
            .map_err(|_| Reason::TooLarge(LIMIT))?;
        let is_readable = reads_back(command, &bytes, |it| codec::decode(it).ok());
        return is_readable.then_some(bytes).ok_or(Reason::Unreadable);
    }
    if M::NAMED_SINCE.is_none() {
        match by_position::<LIMIT, _>(command) {
            Some(bytes) => return Ok(bytes),
            None if size(command) > LIMIT => return Err(Reason::TooLarge(LIMIT)),
            None => {}
        }
    }
    // What has fitted by position still fits, even if it is longer by name.
    let fits =
        |length| length <= LIMIT || length <= codec::MAX_NAMED_VALUE && size(command) <= LIMIT;
    match by_name(command) {
        Ok(bytes) if fits(bytes.len()) => Ok(tag_as_named(&bytes)),
        Ok(_) => Err(Reason::TooLarge(LIMIT)),
        // The cluster may still have version 1.
        Err(why) => by_position::<LIMIT, _>(command).ok_or(Reason::Impossible(why)),
    }
}

/// Puts `header` before an encoded command, and checks that the two can be separated again.
pub(crate) fn add_header<M: Machine, const LIMIT: usize>(
    header: &[u8],
    mut bytes: Vec<u8>,
) -> Result<Vec<u8>, Reason> {
    if !header.is_empty() {
        bytes = [header, &bytes].concat();
        if bytes.len() > LIMIT {
            return Err(Reason::TooLarge(LIMIT));
        }
    }
    if header_length::<M>(&bytes) != header.len() {
        return Err(Reason::Unreadable);
    }
    Ok(bytes)
}

/// The number of bytes before the command. It is at most the length of `bytes`.
pub(crate) fn header_length<M: Machine>(bytes: &[u8]) -> usize {
    match M::NAMED_SINCE {
        None => M::header_length(bytes).min(bytes.len()),
        Some(_) => 0,
    }
}

/// Decodes a command from the log. The error says what does not fit, and what to do.
pub(crate) fn decode_command<M: Machine>(
    bytes: &[u8],
    is_named: bool,
) -> Result<M::Command, String> {
    if is_named {
        return decode_stored::<M, _>(bytes);
    }
    codec::decode(bytes).map_err(|_| format!("its fields or variants differ. {KEEP_POSITIONS}"))
}

/// Decodes a value by name. The error offers [`Machine::IS_LENIENT`] only if that would help.
fn decode_stored<M: Machine, T: Serialize + DeserializeOwned>(bytes: &[u8]) -> Result<T, String> {
    tolerating_changes::<M, _>(|check| named::decode(bytes, check)).or_else(|why| {
        match named::without_panic(|| named::decode_leniently(bytes)) {
            Ok(value) if M::IS_LENIENT => Ok(value),
            Ok(_) => Err(format!("{why}. {RUN_THE_WRITER}. {BE_LENIENT}")),
            Err(why) => Err(format!("{why}. {RUN_THE_WRITER}")),
        }
    })
}

/// Reads committed data. If only its values change, warns once for each state machine `M`.
fn tolerating_changes<M, T>(
    read: impl Fn(Check) -> Result<T, named::Error>,
) -> Result<T, named::Error> {
    static WARNED: Mutex<BTreeSet<&str>> = Mutex::new(BTreeSet::new());
    read(Check::Values).or_else(|change| {
        let (value, name) = (read(Check::Names)?, type_name::<M>());
        if WARNED.lock().is_ok_and(|mut warned| warned.insert(name)) {
            alert!(warn,
                "`{name}` does not read its data exactly as it was written: {change}. The node goes on \
                 with what it has read. If a type depends on the machine, as a local time does, \
                 the members may diverge. See the documentation of `raft_node::upgrades`"
            );
        }
        Ok(value)
    })
}

pub(crate) fn image<S: StateMachine>(state: &S, readers: &Readers) -> io::Result<Image> {
    // A snapshot replaces the log, so it must not be written unless it can be restored.
    if !readers.is_named
        && let Some(image) = image_by_position(state)
    {
        return Ok(image);
    }
    let invalid = |why| {
        io::Error::new(
            io::ErrorKind::InvalidData,
            Unstorable(unreadable::<S>(&why)),
        )
    };
    let own = Schema::of::<S>();
    let mut programs = readers.programs.clone();
    programs.retain(|other| !own.has_same_names(&other.state));
    // Only a type that the schema cannot see into may need its human-readable form.
    let encoded = if own.has_gaps() {
        let origins = if programs.is_empty() {
            Origins::Skip
        } else {
            Origins::Record
        };
        named::encode_to_store(state, origins)
    } else {
        named::encode_compactly(state)
    };
    let encoded = encoded.map_err(invalid)?;
    let defaults = readers.defaults;
    Ok(Box::new(move |to| {
        let others: Vec<_> = programs.iter().map(|other| &other.state).collect();
        let (bytes, origins) = (encoded.bytes, encoded.origins);
        let bytes = named::rewrite_defaults::<S>(&bytes, &origins, &others, defaults, SEARCH_BYTES)
            .unwrap_or(bytes);
        drop(origins);
        tolerating_changes::<S, _>(|check| named::read_back::<S>(&bytes, encoded.callers, check))
            .map_err(invalid)?;
        to.write_all(&MAGIC)?;
        to.write_all(&(bytes.len() as u64).to_le_bytes())?;
        to.write_all(&bytes)
    }))
}

/// Returns `None` if the state needs names.
fn image_by_position<S: StateMachine>(state: &S) -> Option<Image> {
    let layout = Schema::layout_of::<S>();
    if !named::fits_layout(state, &layout) {
        return None;
    }
    let mut bytes = Vec::new();
    codec::write(state, &mut bytes).ok()?;
    bytes.shrink_to_fit();
    // Where a failure is likely, find out while the state is at hand. Otherwise, let commands go on.
    let is_doubtful = layout.has_gaps();
    if bytes.starts_with(&MAGIC)
        || is_doubtful && !reads_back(state, &bytes, |it| codec::verify(it).ok())
    {
        return None;
    }
    Some(Box::new(move |to| {
        if !is_doubtful {
            codec::verify::<S>(&bytes)?;
        }
        to.write_all(&bytes)
    }))
}

/// Fails if a cluster with this version could not send the state to another node.
pub(crate) fn check_state<M: Machine>(machine: &M, version: u32) -> io::Result<()> {
    if M::state_type().is_none() {
        return Ok(());
    }
    let check = || machine.image_for(&Readers::own::<M>(version))?(&mut io::sink());
    named::without_panic(|| Ok(check()))
        .unwrap_or_else(|why| Err(incompatible(unreadable::<M>(&why))))
}

/// Fails if the first state of a new cluster could not be sent to another node.
pub(crate) fn check_first_state<M: Machine>() -> io::Result<()> {
    let version = *M::CLUSTER_VERSIONS.end();
    // Version 1 takes no snapshot of its first state, so `Default` need not pass a validation.
    if M::state_type().is_none_or(|it| version == 1 && !(it.layout)().has_gaps()) {
        return Ok(());
    }
    let mut machine = M::new();
    check_state(&machine, version).or_else(|_| {
        (2..=version).for_each(|version| machine.migrate(version));
        check_state(&machine, version)
    })
}

pub(crate) fn restore<S: StateMachine>(from: &mut dyn Read) -> io::Result<S> {
    let mut start = Vec::new();
    // A state by position may be short or empty, and other data may follow it.
    let may_be_named = S::VERSION > 1 || size_of::<S>() > 0;
    while may_be_named
        && start != MAGIC
        && MAGIC.starts_with(&start)
        && from.take(1).read_to_end(&mut start)? > 0
    {}
    let name = type_name::<S>();
    if start != MAGIC {
        return codec::read(&mut start.chain(from)).map_err(|error| misfit(name, error));
    }
    let length: u64 = codec::read(from)?;
    let mut bytes = Vec::new();
    from.take(length).read_to_end(&mut bytes)?;
    decode_stored::<S, _>(&bytes).map_err(|why| {
        incompatible(format!(
            "this program cannot read the stored `{name}`: {why}"
        ))
    })
}

/// What to do about data by name that this program cannot read.
const RUN_THE_WRITER: &str = "Nothing was changed. Start this node with the program that wrote the \
    data, or give your types a place for it: see the documentation of `raft_node::upgrades`";

/// How to get past a refusal.
pub(crate) const BE_LENIENT: &str = "To open the data anyway, and lose what does not fit, add \
    `const IS_LENIENT: bool = true;` to your state machine";

/// Explains a failure to decode the type `name` by position, unless the disk is the cause.
pub(crate) fn misfit(name: &str, error: io::Error) -> io::Error {
    let is_too_short = error.kind() == io::ErrorKind::UnexpectedEof && error.get_ref().is_none();
    if is_too_short || codec::is_decoding_error(&error) {
        return incompatible(format!(
            "the stored data does not fit the type `{name}`. {KEEP_POSITIONS}"
        ));
    }
    error
}
