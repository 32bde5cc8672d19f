//! Writes changes, leases and records to their tables.

use std::collections::BTreeMap;
use std::io;
use std::ops::Bound;
use std::sync::Arc;
use std::sync::atomic::Ordering;

use bytes::Bytes;
use redb::WriteTransaction;

use crate::api::{LeaseId, Revision};
use crate::changes::layer::{Changes, LeaseChange};
use crate::changes::record;
use crate::locks::read;
use crate::reader::{Shared, View};
use crate::storage::file::failed;
use crate::storage::tables::{ATTACHED, EXTRAS, LEASES, META, pieces, put_number};

/// Writes changes to the file early, so that the next save takes less time. Until that save, they
/// are provisional: the file records which revision was saved last, and reopening the store deletes
/// any newer changes. Returns `false` unless a full layer is waiting to be written.
pub(crate) fn flush_early(written: &mut Revision, shared: &Shared) -> io::Result<bool> {
    let view = shared.view();
    if !matches!(&view.state.layers[..], [.., full, _] if read(full).end() > Some(*written)) {
        return Ok(false);
    }
    let txn = view.state.saved.file.begin_write()?;
    write_changes(&txn, shared, &view, *written)?;
    txn.commit().map_err(failed)?;
    *written = view.revision;
    shared.refresh()?;
    Ok(true)
}

/// Writes the changes of the revisions after `written`.
pub(crate) fn write_changes(
    txn: &WriteTransaction,
    shared: &Shared,
    view: &View,
    written: Revision,
) -> io::Result<()> {
    let is_dense = shared.is_dense.load(Ordering::SeqCst);
    pieces::append(txn, is_dense, |append| {
        encode_changes(view, written, append)
    })
}

fn encode_changes(view: &View, written: Revision, append: &mut pieces::Append) -> io::Result<()> {
    let mut record = Vec::new();
    for layer in &view.state.layers {
        // Copy the changes, so that the layer's lock does not hold up new commands.
        let changes = read(layer).changes_from(written + 1).to_vec();
        let visible = |changes: &&Arc<Changes>| changes.revision <= view.revision;
        for changes in changes.iter().take_while(visible) {
            for (position, event) in (0..).zip(&changes.events) {
                record::encode(&event.kv.key, event.after(), &mut record);
                append((changes.revision, position), &record)?;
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
