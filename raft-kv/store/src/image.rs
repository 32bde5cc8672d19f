//! Writes the store as a [snapshot](crate::snapshot), while commands go on changing it.
//!
//! The receiver may be slow, so an image holds no database transaction and no lock while it writes.
//! That is possible because a change is never modified. It is enough that cleaning does not delete
//! the changes that the image needs.
//!
//! An image leaves out the changes that a compaction has discarded, even if they are still in the
//! file. So its bytes depend only on the commands that the store has applied.

use std::collections::BTreeMap;
use std::io::{self, BufWriter, Write};
use std::sync::Arc;

use bytes::Bytes;
use redb::ReadableTable;

use crate::api::{LeaseId, Revision};
use crate::file::{File, failed};
use crate::layer::Place;
use crate::record;
use crate::run::Run;
use crate::snapshot::MAGIC;
use crate::state::{SharedLayer, read};
use crate::store::Store;
use crate::stream::write_end;
use crate::tables::Saved;

/// The number of bytes that one database transaction reads.
const PART: usize = 1 << 20;

/// A store at one revision, ready to be written.
pub(crate) struct Image {
    revision: Revision,
    compacted: Option<Revision>,
    leases: Vec<(LeaseId, i64)>,
    extras: Arc<BTreeMap<String, Bytes>>,
    /// The changes up to this revision are read from the file, and later ones from the layers.
    before_layers: Revision,
    runs: Arc<[Arc<Run>]>,
    layers: Vec<SharedLayer>,
    file: Arc<File>,
    /// The revision from which the history is needed. Cleaning stops there while this exists.
    kept: Arc<Revision>,
}

impl Image {
    pub(crate) fn new(store: &Store) -> Self {
        let view = store.view();
        Image {
            revision: view.revision,
            compacted: view.compacted,
            leases: read(&view.leases).times(),
            extras: view.extras,
            before_layers: view.state.before_layers(),
            runs: view.state.runs,
            layers: view.state.layers,
            file: store.file.clone(),
            kept: store.file.images.add(view.compacted.unwrap_or(0)),
        }
    }

    pub(crate) fn write(&self, to: &mut dyn Write) -> io::Result<()> {
        self.file.check()?;
        let mut to = BufWriter::with_capacity(1 << 16, to);
        let revisions = (self.revision, self.compacted);
        write_head(&mut to, revisions, &self.leases, &self.extras)?;
        let (mut next, mut part) = (Some((0, 0)), Vec::new());
        while let Some(from) = next {
            part.clear();
            let read = self.read_part(from, &mut part);
            next = read.map_err(|error| self.file.explain(&error))?;
            to.write_all(&part)?;
        }
        for layer in &self.layers {
            self.write_layer(layer, &mut to)?;
        }
        write_end(&mut to)?;
        to.flush()
    }

    /// Copies changes from the file to `part`. Returns the place of the next one, if there is one.
    fn read_part(&self, from: Place, part: &mut Vec<u8>) -> io::Result<Option<Place>> {
        let saved = Saved::read(&self.file)?;
        let tables = saved.tables()?;
        let mut bytes = 0;
        let rest = tables.changes.range(from..=(self.before_layers, u32::MAX));
        for entry in rest.map_err(failed)? {
            let (place, record) = entry.map_err(failed)?;
            let (place, record) = (place.value(), record.value());
            if bytes >= PART {
                return Ok(Some(place));
            }
            bytes += record.len();
            if place.0 < *self.kept && saved.cleaned < *self.kept {
                let (key, kv) = record::decode(record, place.0)?;
                let last = match self.find_in_memory(&key) {
                    Some(last) => Some(last),
                    None => tables.find(&key, *self.kept)?,
                };
                if kv.is_none() || last != Some(place) {
                    continue;
                }
            }
            write_change(part, place, record)?;
        }
        Ok(None)
    }

    fn write_layer(&self, layer: &SharedLayer, to: &mut impl Write) -> io::Result<()> {
        // Copy the list, because commands may be waiting to add changes to the layer.
        let changes = read(layer).changes.clone();
        let mut record = Vec::new();
        for changes in changes.iter().take_while(|it| it.revision <= self.revision) {
            for (position, event) in (0..).zip(&changes.events) {
                let (key, place) = (&event.kv.key, (changes.revision, position));
                let kv = Some(&event.kv).filter(|_| !event.is_delete);
                if place.0 >= *self.kept || kv.is_some() && self.find_in_memory(key) == Some(place)
                {
                    record::encode(key, kv, &mut record);
                    write_change(to, place, &record)?;
                }
            }
        }
        Ok(())
    }

    /// Finds the last change to a key up to the compacted revision, if it is in a layer or a run.
    fn find_in_memory(&self, key: &[u8]) -> Option<Place> {
        let mut layers = self.layers.iter().rev();
        let mut runs = self.runs.iter().rev();
        layers
            .find_map(|layer| Some(read(layer).get(key, *self.kept)?.place))
            .or_else(|| runs.find_map(|run| Some(run.get(key, *self.kept)?.place())))
    }
}

pub(crate) fn write_head(
    to: &mut impl Write,
    (revision, compacted): (Revision, Option<Revision>),
    leases: &[(LeaseId, i64)],
    extras: &BTreeMap<String, Bytes>,
) -> io::Result<()> {
    to.write_all(MAGIC)?;
    to.write_all(&revision.to_le_bytes())?;
    to.write_all(&compacted.unwrap_or(-1).to_le_bytes())?;
    write_length(to, leases.len())?;
    for (id, ttl) in leases {
        to.write_all(&id.to_le_bytes())?;
        to.write_all(&ttl.to_le_bytes())?;
    }
    write_length(to, extras.len())?;
    for (name, value) in extras {
        write_bytes(to, name.as_bytes())?;
        write_bytes(to, value)?;
    }
    Ok(())
}

pub(crate) fn write_change(
    to: &mut impl Write,
    (revision, position): Place,
    record: &[u8],
) -> io::Result<()> {
    to.write_all(&revision.to_le_bytes())?;
    to.write_all(&position.to_le_bytes())?;
    write_bytes(to, record)
}

fn write_length(to: &mut impl Write, length: usize) -> io::Result<()> {
    to.write_all(&(length as u64).to_le_bytes())
}

fn write_bytes(to: &mut impl Write, bytes: &[u8]) -> io::Result<()> {
    write_length(to, bytes.len())?;
    to.write_all(bytes)
}
