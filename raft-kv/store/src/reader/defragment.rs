//! Returns the free space in the file to the file system.
//!
//! The database moves its last pages into free ones, and truncates the file. It does so in ordinary
//! transactions, so it needs no second copy of the data, and a crash does no harm. But nobody can
//! read the file meanwhile.

use std::io;
use std::sync::Arc;
use std::sync::atomic::Ordering::SeqCst;
use std::thread::sleep;
use std::time::{Duration, Instant};

use redb::ReadableTableMetadata;

use crate::locks::lock;
use crate::reader::{Reader, Shared};
use crate::storage::file::failed;

/// How long to wait for cleaning that makes no progress, or for reads that began earlier.
const TIMEOUT: Duration = Duration::from_secs(15);

/// How long new reads and commands may be held up by reads that do not end.
const DRAIN_TIMEOUT: Duration = Duration::from_secs(5);

/// Time for the node to finish the commands that it applies in an async task, which must not block.
const GRACE: Duration = Duration::from_millis(50);

const POLL: Duration = Duration::from_millis(5);

impl Reader {
    /// The bytes in the pages that hold data, which is about what a defragmentation leaves. This
    /// reads all of them.
    pub fn pages_in_use(&self) -> io::Result<u64> {
        let shared = self.shared()?;
        // A defragmentation would fail if this took long.
        let (_only_one, file) = (lock(&shared.defragmentation), shared.file());
        let _pin = file.readers.add(file.bytes_cleaned.load(SeqCst));
        let measure = || {
            let (txn, mut bytes) = (file.begin_read()?, 0);
            for table in txn.list_tables().map_err(failed)? {
                let table = txn.open_untyped_table(table).map_err(failed)?;
                let stats = table.stats().map_err(failed)?;
                bytes += stats.stored_bytes() + stats.metadata_bytes() + stats.fragmented_bytes();
            }
            Ok(bytes)
        };
        measure().map_err(|error| file.explain(&error))
    }

    /// Shrinks the file to the size of its contents. Blocks until that is done, and first until the
    /// changes that are compacted and [saved](crate::Store::save) have been deleted.
    ///
    /// While pages are moved, commands and reads of the file wait. The work needs almost no free
    /// space, and a crash at any point loses nothing.
    ///
    /// # Errors
    /// The store remains usable after these errors:
    /// - [`ResourceBusy`](io::ErrorKind::ResourceBusy) if a [`View`](crate::View) is held for a
    ///   long time, or if an unfinished image still needs compacted changes.
    /// - [`StorageFull`](io::ErrorKind::StorageFull) if even the store's reserve is used up.
    pub fn defragment(&self) -> io::Result<()> {
        let shared = self.shared()?;
        let _only_one = lock(&shared.defragmentation);
        let result = defragment(&shared);
        result.map_err(|error| shared.file().explain(&error))
    }
}

fn defragment(shared: &Shared) -> io::Result<()> {
    wait_for_cleaning(shared)?;
    // Let long reads end before anything is held up.
    let written = shared.written();
    let have_ended = shared.file().readers.are_gone();
    shared.refresh()?;
    drop(written);
    wait_for_reads(TIMEOUT, have_ended)?;

    shared.is_defragmenting.store(true, SeqCst);
    sleep(GRACE);
    let result = move_pages(shared);
    shared.is_defragmenting.store(false, SeqCst);
    result
}

fn wait_for_cleaning(shared: &Shared) -> io::Result<()> {
    let target = shared.view().compacted.unwrap_or(0);
    let (mut steps, mut since) = (shared.steps.load(SeqCst), Instant::now());
    while shared.state().saved.cleaned < target {
        let file = shared.file();
        file.check()?;
        let is_pinned = file.images.lowest().is_some_and(|kept| kept < target);
        let now = shared.steps.load(SeqCst);
        if now != steps && !is_pinned {
            (steps, since) = (now, Instant::now());
        } else if since.elapsed() > TIMEOUT && is_pinned {
            return Err(busy("a backup or a snapshot needs the compacted changes"));
        } else if since.elapsed() > TIMEOUT {
            // The compaction is not saved, perhaps because the disk is full. Free what is possible.
            break;
        }
        sleep(POLL);
    }
    Ok(())
}

fn move_pages(shared: &Shared) -> io::Result<()> {
    let _written = shared.written();
    let file = shared.file();
    file.check()?;
    file.disk.set_shrinking(true);
    file.disk.flush()?;
    let mut database = file.lock();
    let pending = Arc::new(shared.state().saved.pending());
    shared.change_state(|state| state.with_saved(pending.clone()));
    let result = wait_for_reads(DRAIN_TIMEOUT, file.readers.are_gone());
    let result = result.and_then(|()| file.compact(&mut database));
    pending.resume(database.as_ref());
    file.adjust_reserve();
    result
}

fn wait_for_reads(timeout: Duration, have_ended: impl Fn() -> bool) -> io::Result<()> {
    let start = Instant::now();
    while !have_ended() {
        if start.elapsed() > timeout {
            return Err(busy("a long read is in progress"));
        }
        sleep(POLL);
    }
    Ok(())
}

fn busy(reason: &str) -> io::Error {
    let message = format!("cannot defragment while {reason}. Try again when it has ended");
    io::Error::new(io::ErrorKind::ResourceBusy, message)
}
