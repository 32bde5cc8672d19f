//! The thread that works on the file in the background.

use std::io;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::{Arc, Condvar, Mutex, MutexGuard, PoisonError};
use std::thread::JoinHandle;

use crate::reader::Shared;
use crate::save::write_ahead;
use crate::state::SharedLayer;
use crate::{clean, index};

/// If more layers than this are in memory, a save waits for indexing to catch up.
pub(crate) const MAX_LAYERS: usize = 4;

/// Owns the background thread. Dropping this value ends the thread.
pub(crate) struct Keeper {
    control: Arc<Control>,
    thread: Option<JoinHandle<()>>,
}

#[derive(Default)]
struct Control {
    state: Mutex<ControlState>,
    changed: Condvar,
}

#[derive(Default)]
struct ControlState {
    has_work: bool,
    /// Whether the thread is paused so that a save can write to the file.
    is_paused: bool,
    must_end: bool,
    /// The error that has ended the thread.
    failed: Option<(io::ErrorKind, String)>,
}

impl Control {
    fn lock(&self) -> MutexGuard<'_, ControlState> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn wait<'a>(&'a self, state: MutexGuard<'a, ControlState>) -> MutexGuard<'a, ControlState> {
        let state = self.changed.wait(state);
        state.unwrap_or_else(PoisonError::into_inner)
    }

    /// Waits for work. Returns `false` if the thread must end.
    fn next(&self) -> bool {
        let mut state = self.lock();
        while (!state.has_work || state.is_paused) && !state.must_end {
            state = self.wait(state);
        }
        state.has_work = false;
        !state.must_end
    }
}

impl Keeper {
    pub(crate) fn start(shared: &Arc<Shared>) -> io::Result<Keeper> {
        let control = Arc::new(Control::default());
        let (shared, its_control) = (shared.clone(), control.clone());
        let work = move || {
            // The database may panic if the file is damaged while it is open.
            let ended = catch_unwind(AssertUnwindSafe(|| work(&shared, &its_control)));
            let ended = ended.unwrap_or_else(|_| Err(io::Error::other("the file is damaged")));
            if let Err(error) = ended {
                let error = shared.view().state.saved.file.name(&error);
                its_control.lock().failed = Some((error.kind(), error.to_string()));
                its_control.changed.notify_all();
            }
        };
        let thread = std::thread::Builder::new().name("store".to_owned());
        Ok(Keeper {
            control,
            thread: Some(thread.spawn(work)?),
        })
    }

    /// Returns the error that has ended the thread, if any.
    pub(crate) fn check(&self) -> io::Result<()> {
        match &self.control.lock().failed {
            Some((kind, error)) => Err(io::Error::new(*kind, error.clone())),
            None => Ok(()),
        }
    }

    /// Tells the thread to look for work.
    pub(crate) fn wake(&self) {
        self.control.lock().has_work = true;
        self.control.changed.notify_all();
    }

    /// Pauses the thread, so that a save can write the file next. [`catch_up`](Keeper::catch_up)
    /// resumes the thread.
    pub(crate) fn pause(&self) {
        self.control.lock().is_paused = true;
    }

    /// Lets the thread continue after a save. Waits while more than [`MAX_LAYERS`] layers are in
    /// memory.
    pub(crate) fn catch_up(&self, shared: &Shared) -> io::Result<()> {
        let mut state = self.control.lock();
        state.has_work = true;
        state.is_paused = false;
        self.control.changed.notify_all();
        while state.failed.is_none() && shared.view().state.layers.len() > MAX_LAYERS {
            state = self.control.wait(state);
        }
        drop(state);
        self.check()
    }
}

impl Drop for Keeper {
    fn drop(&mut self) {
        self.control.lock().must_end = true;
        self.control.changed.notify_all();
        if let Some(thread) = self.thread.take() {
            // If the thread has panicked, the message is on standard error already.
            let _ = thread.join();
        }
    }
}

fn work(shared: &Shared, control: &Control) -> io::Result<()> {
    let (mut indexing, mut cleaning) = (None, None);
    // Freeing a layer is slow, and would delay the thread that drops the last reference. So this
    // thread keeps each old layer until no other thread uses it, and then frees it.
    let mut retired: Vec<SharedLayer> = Vec::new();
    while control.next() {
        loop {
            retired.retain(|layer| Arc::strong_count(layer) > 1);
            let mut written = shared.written();
            let oldest = shared.oldest_layer();
            let has_worked = write_ahead(&mut written, shared)?
                || index::step(&mut indexing, shared)?
                || clean::step(&mut cleaning, shared)?;
            drop(written);
            if !Arc::ptr_eq(&oldest, &shared.oldest_layer()) {
                retired.push(oldest);
            }
            let state = control.lock();
            control.changed.notify_all();
            // After a pause, `catch_up` wakes this thread again.
            if !has_worked || state.is_paused || state.must_end {
                break;
            }
        }
    }
    Ok(())
}
