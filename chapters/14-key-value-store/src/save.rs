//! Makes changes durable.
//!
//! A save adds the new changes to the end of one table. The tables that find changes by key are
//! written later, in the background: see [`index`](crate::index).

use std::collections::BTreeMap;
use std::io;
use std::ops::Bound;
use std::sync::Arc;

use bytes::Bytes;
use redb::WriteTransaction;

use crate::api::{LeaseId, Revision};
use crate::file::{ATTACHED, CHANGES, EXTRAS, LEASES, META, Saved, failed, put_number};
use crate::layer::{Changes, LeaseChange};
use crate::reader::{Shared, View};
use crate::record;
use crate::state::read;
use crate::store::Store;

impl Store {
    /// Makes all changes durable, together with a note, in one transaction. After a restart,
    /// [`note`](Store::note) returns this note, so the caller knows which commands are in the file.
    pub fn save(&mut self, note: &[u8]) -> io::Result<()> {
        self.commit()?;
        self.keeper.pause();
        let saved = self.write_all(note);
        let file = &self.state().saved.file;
        saved.map_err(|error| file.name(&error))?;
        self.new_leases.clear();
        self.note = Some(note.to_vec());
        self.saved_compaction = self.compacted();
        self.next.state = self.shared.view().state;
        self.keeper.catch_up(&self.shared)
    }

    // ANCHOR: save
    fn write_all(&self, note: &[u8]) -> io::Result<()> {
        let mut written = self.shared.written();
        let file = &self.state().saved.file;
        let txn = file.begin_write()?;
        write_changes(&txn, &self.next, *written)?;
        write_leases(&txn, &self.new_leases)?;
        write_extras(&txn, &self.next.extras)?;
        write_meta(&txn, self.revision(), self.compacted(), Some(note))?;
        txn.commit().map_err(failed)?;
        *written = self.revision();
        // The file reuses freed pages only when nobody is reading an older state. So switch the
        // readers to the new state.
        let saved = Arc::new(Saved::read(file)?);
        self.shared.change_state(|state| state.with_saved(saved, 0));
        Ok(())
    }
    // ANCHOR_END: save
}

/// Writes changes to the file early, so that the next save takes less time. Until that save, they
/// are provisional: the file records which revision was saved last, and reopening the store deletes
/// any newer changes. Returns `false` if there are too few changes to be worth a transaction.
pub(crate) fn write_ahead(written: &mut Revision, shared: &Shared) -> io::Result<bool> {
    let view = shared.view();
    if view.revision - *written < view.state.write_ahead_size() {
        return Ok(false);
    }
    let txn = view.state.saved.file.begin_write()?;
    write_changes(&txn, &view, *written)?;
    txn.commit().map_err(failed)?;
    *written = view.revision;
    Ok(true)
}

/// Writes the changes of the revisions after `written`.
fn write_changes(txn: &WriteTransaction, view: &View, written: Revision) -> io::Result<()> {
    let mut table = txn.open_table(CHANGES).map_err(failed)?;
    let mut record = Vec::new();
    for layer in &view.state.layers {
        // Copy the changes, so that the layer's lock does not hold up new commands.
        let changes = read(layer).changes_from(written + 1).to_vec();
        let visible = |changes: &&Arc<Changes>| changes.revision <= view.revision;
        for changes in changes.iter().take_while(visible) {
            for (position, event) in (0..).zip(&changes.events) {
                let kv = Some(&event.kv).filter(|_| !event.is_delete);
                record::encode(&event.kv.key, kv, &mut record);
                let place = (changes.revision, position);
                table.insert(place, &record[..]).map_err(failed)?;
            }
        }
    }
    Ok(())
}

pub(crate) fn write_extras(
    txn: &WriteTransaction,
    extras: &BTreeMap<String, Bytes>,
) -> io::Result<()> {
    let mut table = txn.open_table(EXTRAS).map_err(failed)?;
    table
        .retain(|name, _| extras.contains_key(name))
        .map_err(failed)?;
    for (name, value) in extras {
        table.insert(&name[..], &value[..]).map_err(failed)?;
    }
    Ok(())
}

pub(crate) fn write_meta(
    txn: &WriteTransaction,
    revision: Revision,
    compacted: Option<Revision>,
    note: Option<&[u8]>,
) -> io::Result<()> {
    let mut meta = txn.open_table(META).map_err(failed)?;
    put_number(&mut meta, "revision", revision)?;
    if let Some(compacted) = compacted {
        put_number(&mut meta, "compacted", compacted)?;
    }
    match note {
        Some(note) => {
            meta.insert("note", note).map_err(failed)?;
            meta.remove("restored").map_err(failed)?;
        }
        None => put_number(&mut meta, "restored", revision)?,
    }
    Ok(())
}

pub(crate) fn write_leases(txn: &WriteTransaction, changes: &[LeaseChange]) -> io::Result<()> {
    let mut leases = txn.open_table(LEASES).map_err(failed)?;
    let mut attached = txn.open_table(ATTACHED).map_err(failed)?;
    for change in changes {
        match *change {
            LeaseChange::Grant(id, ttl) => _ = leases.insert(id, ttl).map_err(failed)?,
            LeaseChange::Revoke(id) => {
                leases.remove(id).map_err(failed)?;
                let end: Bound<(LeaseId, &[u8])> = match id.checked_add(1) {
                    Some(next) => Bound::Excluded((next, b"")),
                    None => Bound::Unbounded,
                };
                let keys = (Bound::Included((id, &b""[..])), end);
                attached.retain_in(keys, |_, ()| false).map_err(failed)?;
            }
        }
    }
    Ok(())
}
