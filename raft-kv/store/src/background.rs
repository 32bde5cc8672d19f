//! The thread that works on the file in the background.

pub(crate) mod clean;
pub(crate) mod flush;
pub(crate) mod index;
mod prune;

use std::io;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::atomic::Ordering;
use std::sync::{Arc, Condvar, Mutex, MutexGuard, PoisonError};
use std::thread::JoinHandle;
use std::time::{Duration, Instant};

use crate::background::clean::Cleaning;
use crate::background::flush::flush_early;
use crate::background::index::Indexing;
use crate::reader::Shared;
use crate::state::SharedLayer;
use crate::storage::file::File;

/// The shortest and the longest wait before postponed work is tried again.
const FIRST_RETRY: Duration = Duration::from_millis(1);
const LAST_RETRY: Duration = Duration::from_millis(250);

/// The time between two warnings about work that cannot go on.
const WARNING_INTERVAL: Duration = Duration::from_secs(60);

/// The result of an attempt to work.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Step {
    Worked,
    Idle,
    /// There is work, but it has to wait for readers.
    Postponed,
    /// There is work, but no disk space for it.
    Stalled,
}

/// Owns the background thread. Dropping this value ends the thread.
pub(crate) struct BackgroundWorker {
    control: Arc<Control>,
    thread: Option<JoinHandle<()>>,
}

#[derive(Default)]
struct Control {
    state: Mutex<ControlState>,
    changed: Condvar,
}

#[derive(Default)]
#[expect(clippy::struct_excessive_bools, reason = "the flags are independent")]
struct ControlState {
    has_work: bool,
    /// Whether the thread is paused so that a save can write to the file.
    is_paused: bool,
    must_end: bool,
    /// Whether the thread is waiting for disk space.
    is_stalled: bool,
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

    /// Waits for work, or until it is time to `retry`. Returns `false` if the thread must end.
    fn next(&self, retry: Option<Duration>) -> bool {
        let mut state = self.lock();
        if let Some(retry) = retry {
            let is_idle = |state: &mut ControlState| !state.has_work && !state.must_end;
            let waited = self.changed.wait_timeout_while(state, retry, is_idle);
            state = waited.unwrap_or_else(PoisonError::into_inner).0;
            state.has_work = true;
        }
        while (!state.has_work || state.is_paused) && !state.must_end {
            state = self.wait(state);
        }
        state.has_work = false;
        !state.must_end
    }
}

impl BackgroundWorker {
    pub(crate) fn start(shared: &Arc<Shared>) -> io::Result<BackgroundWorker> {
        let control = Arc::new(Control::default());
        if shared.file().memory.is_stepped {
            let thread = None;
            return Ok(BackgroundWorker { control, thread });
        }
        // A cleanup may have been interrupted.
        control.lock().has_work = true;
        let (shared, its_control) = (shared.clone(), control.clone());
        let work = move || {
            // Saves wait for this thread, so even a panic has to end in an error.
            let ended = catch_unwind(AssertUnwindSafe(|| work(&shared, &its_control)));
            let ended =
                ended.unwrap_or_else(|_| Err(io::Error::other("the database has panicked")));
            if let Err(error) = ended {
                let error = shared.file().explain(&error);
                its_control.lock().failed = Some((error.kind(), error.to_string()));
                its_control.changed.notify_all();
            }
        };
        let thread = std::thread::Builder::new().name("store".to_owned());
        Ok(BackgroundWorker {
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

    /// Pauses the thread, so that a save can write the file next.
    pub(crate) fn pause(&self) {
        self.control.lock().is_paused = true;
    }

    /// Lets the thread continue after a save.
    pub(crate) fn resume(&self) {
        self.control.lock().is_paused = false;
        self.wake();
    }

    /// Waits while the thread [is behind](Shared::is_behind), unless the disk is full.
    pub(crate) fn catch_up(&self, shared: &Shared) -> io::Result<()> {
        let mut state = self.control.lock();
        while state.failed.is_none() && !state.is_stalled && shared.is_behind() {
            state = self.control.wait(state);
        }
        drop(state);
        self.check()
    }
}

impl Drop for BackgroundWorker {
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
    let mut worker = Worker::default();
    let mut retry = None;
    while control.next(retry) {
        loop {
            let step = worker.step(shared)?;
            retry = match step {
                Step::Worked | Step::Idle => None,
                Step::Postponed => Some(retry.map_or(FIRST_RETRY, |last| LAST_RETRY.min(last * 2))),
                Step::Stalled => Some(LAST_RETRY),
            };
            let mut state = control.lock();
            state.is_stalled = step == Step::Stalled;
            control.changed.notify_all();
            // After a pause, `resume` wakes this thread again.
            if step != Step::Worked || state.is_paused || state.must_end {
                break;
            }
        }
    }
    Ok(())
}

/// The work in progress.
#[derive(Default)]
struct Worker {
    indexing: Option<Indexing>,
    cleaning: Option<Cleaning>,
    /// Freeing a layer is slow, and would delay the thread that drops the last reference. So this
    /// thread keeps each old layer until no other thread uses it, and then frees it.
    retired: Vec<SharedLayer>,
    warned_of_disk: Option<Instant>,
    /// When cleaning began to wait for readers, or when that was last logged.
    postponed_since: Option<Instant>,
}

impl Worker {
    fn step(&mut self, shared: &Shared) -> io::Result<Step> {
        self.retired.retain(|layer| Arc::strong_count(layer) > 1);
        let mut written = shared.written();
        let file = shared.file();
        file.check()?;
        if let Some(layer) = index::retire_layer(self.indexing.as_ref(), *written, shared) {
            self.retired.push(layer);
            return Ok(Step::Worked);
        }
        let has_garbage = file.number("compacted")?.unwrap_or(0) > shared.state().saved.cleaned;
        file.disk.set_shrinking(has_garbage);
        if let Err(error) = file.disk.flush() {
            return self.stall(&file, error);
        }
        // When space is short, leave it to the log, except for work that frees space or memory.
        let is_tight = file.disk.is_tight();
        let may_index = !is_tight || has_garbage || shared.is_behind();
        let step = if is_tight && clean::step(&mut self.cleaning, shared)? == Step::Worked
            || !is_tight && flush_early(&mut written, shared)?
            || may_index && index::step(&mut self.indexing, shared)?
        {
            Step::Worked
        } else {
            clean::step(&mut self.cleaning, shared)?
        };
        if step == Step::Worked && has_garbage {
            shared.steps.fetch_add(1, Ordering::SeqCst);
        }
        self.report_waiting(step);
        Ok(step)
    }

    fn stall(&mut self, file: &File, error: io::Error) -> io::Result<Step> {
        match error.kind() {
            io::ErrorKind::ReadOnlyFilesystem => {}
            io::ErrorKind::StorageFull => {
                let is_due = |last: Instant| last.elapsed() >= WARNING_INTERVAL;
                if self.warned_of_disk.is_none_or(is_due) {
                    self.warned_of_disk = Some(Instant::now());
                    let error = file.explain(&error);
                    tracing::warn!(
                        "{error}. The store keeps its newest changes in memory and tries again. \
                         Free some disk space, or delete keys, compact and defragment"
                    );
                }
            }
            _ => return Err(error),
        }
        Ok(Step::Stalled)
    }

    fn report_waiting(&mut self, step: Step) {
        if step == Step::Idle {
            self.postponed_since = None;
        } else if step == Step::Postponed
            && self
                .postponed_since
                .get_or_insert_with(Instant::now)
                .elapsed()
                >= WARNING_INTERVAL
        {
            self.postponed_since = Some(Instant::now());
            tracing::warn!(
                "compacted changes still take up space, because a backup, a snapshot or a long \
                 read needs them. If a backup is stuck, cancel it"
            );
        }
    }
}
