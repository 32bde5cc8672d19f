//! Notices when a program has changed types that are stored by position.
//!
//! Such data says nothing about its own layout, so a changed program could misread it without an
//! error. The file `types` describes the types of the last start: a format version (4 bytes), and
//! the layouts of the command, the output and the state. From format 2, [`Example`]s follow.

use std::collections::BTreeSet;
use std::io::Write;
use std::{fs, io};

use bytes::Bytes;

use crate::codec;
use crate::disk::{Directory, RealDirectory};
use crate::machine::Machine;
use crate::machine::encoding::{self, BE_LENIENT, KEEP_POSITIONS};
use crate::named::{self, Check, Schema};
use crate::replica::Observer;

pub(crate) const NAME: &str = "types";
const UNFINISHED: &str = "types.tmp";
const VERSION: u32 = 2;

/// The maximum number of examples, and the maximum size of one by position, in bytes.
const MAX_EXAMPLES: usize = 256;
const MAX_EXAMPLE: usize = 4096;

/// A real command, by position and by name. If the layout has gaps, the file keeps one for each
/// variant, and a later program must read the same command from both encodings.
type Example = (Bytes, Bytes);

/// The schemas of the command, the output and the state, if this crate serializes the state.
pub(crate) fn schemas<M: Machine>() -> Option<[Schema; 3]> {
    let state = (M::state_type()?.layout)();
    Some([
        Schema::layout_of::<M::Command>(),
        Schema::layout_of::<M::Output>(),
        state,
    ])
}

/// Why the types `now` would misread what the types `before` have stored by position.
pub(crate) fn misreads(now: &[Schema], before: &[Schema]) -> Option<String> {
    let mut pairs = now.iter().zip(before);
    let change = pairs.find_map(|(now, before)| now.misreads(before))?;
    Some(explain(&change))
}

fn explain(change: &str) -> String {
    format!(
        "this program has other types than the one that wrote the data: {change}. \
         {KEEP_POSITIONS}. {BE_LENIENT}. That works only if the values still take the same bytes"
    )
}

fn reads_alike<M: Machine>((by_position, by_name): &Example) -> bool {
    let alike = named::without_panic(|| {
        let expected = named::encode(&named::decode::<M::Command>(by_name, Check::Names)?)?;
        let Ok(command) = codec::decode::<M::Command>(by_position) else {
            return Ok(false);
        };
        Ok(named::is_equal(&expected, &named::encode(&command)?)
            || named::varies(|| {
                named::content_hash(&codec::decode::<M::Command>(by_position).ok()?)
            }))
    });
    alike == Ok(true)
}

/// Types that are compatible with the recorded ones.
pub(super) struct Compatible {
    directory: RealDirectory,
    now: [Schema; 3],
    is_recorded: bool,
    examples: Vec<Example>,
}

/// Compares the types of `M` with the recorded ones. The error says why `M` must not read anything
/// by position.
pub(super) fn compare<M: Machine>(directory: &RealDirectory) -> Result<Option<Compatible>, String> {
    let Some(now) = schemas::<M>() else {
        return Ok(None);
    };
    let bytes = fs::read(directory.path().join(NAME)).unwrap_or_default();
    let (before, examples): (Option<[Schema; 3]>, Vec<Example>) =
        match (codec::decode(&bytes), codec::decode(&bytes)) {
            (Ok((1_u32, before)), _) => (Some(before), Vec::new()),
            (_, Ok((VERSION, before, examples))) => (Some(before), examples),
            _ => (None, Vec::new()),
        };
    if let Some(why) = before.as_ref().and_then(|it| misreads(&now, it)) {
        return Err(why);
    }
    if !examples.iter().all(reads_alike::<M>) {
        let name = std::any::type_name::<M::Command>();
        return Err(explain(&format!("a stored `{name}` would be misread")));
    }
    Ok(Some(Compatible {
        directory: directory.clone(),
        is_recorded: before.as_ref() == Some(&now),
        now,
        examples,
    }))
}

/// Records the types, and returns what collects the examples.
pub(super) fn adopt<M: Machine>(types: Compatible) -> Option<Observer<M::Command>> {
    let (directory, now, mut examples) = (types.directory, types.now, types.examples);
    if !types.is_recorded {
        record(&directory, &now, &examples);
    }
    if !now[0].has_gaps() {
        return None;
    }
    let mut seen: BTreeSet<u64> = examples.iter().flat_map(|it| named::forms(&it.1)).collect();
    Some(Box::new(move |bytes, command| {
        if examples.len() >= MAX_EXAMPLES || bytes.len() > MAX_EXAMPLE {
            return;
        }
        let forms = named::forms(&named::encode(command).unwrap_or_default());
        if !forms.is_subset(&seen)
            && let Ok(by_name) = encoding::by_name(command)
            && let example = (Bytes::copy_from_slice(bytes), by_name.into())
            && reads_alike::<M>(&example)
        {
            seen.extend(forms);
            examples.push(example);
            record(&directory, &now, &examples);
        }
    }))
}

/// The node works without the file, so a full disk must not stop it.
fn record(directory: &RealDirectory, schemas: &[Schema; 3], examples: &[Example]) {
    if let Err(error) = write(directory, schemas, examples) {
        tracing::warn!("cannot write {}: {error}", directory.describe(NAME));
    }
}

fn write(directory: &RealDirectory, schemas: &[Schema; 3], examples: &[Example]) -> io::Result<()> {
    let mut file = directory.create(UNFINISHED, 0)?;
    codec::write(&(VERSION, schemas, examples), &mut file)?;
    file.flush().and_then(|()| file.sync_all())?;
    directory.rename(UNFINISHED, NAME)
}
