//! Tokio, except that `try_send` hands its value to the test. Only a node's `Peers` calls it.
//! Timeouts are shorter, too.

use std::any::Any;
use std::cell::{Cell, RefCell};
use std::sync::LazyLock;

pub use tokio::*;

thread_local! {
    static SENT: RefCell<Vec<Box<dyn Any>>> = RefCell::default();
    static ARE_FULL: Cell<bool> = Cell::default();
    static KEPT: Cell<&'static [Unchanged]> = Cell::default();
}

/// What a test can leave as it is in Tokio.
#[derive(PartialEq, Eq)]
#[non_exhaustive]
pub enum Unchanged {
    /// `try_send` queues its value.
    Queues,
    /// `timeout` waits for the whole duration.
    Timeouts,
}

/// Leaves these parts unchanged in this thread, until [`reset`].
pub fn keep(parts: &'static [Unchanged]) {
    KEPT.set(parts);
}

/// Undoes [`keep`], and forgets what this thread has sent.
pub fn reset() {
    KEPT.take();
    SENT.take();
}

/// Runs `action`, but none of the tasks that it spawns, which would connect to peers.
pub fn without_running_tasks<T>(action: impl FnOnce() -> T) -> T {
    static IDLE: LazyLock<runtime::Runtime> =
        LazyLock::new(|| runtime::Builder::new_current_thread().build().unwrap());
    let _context = IDLE.enter();
    action()
}

/// Runs `action`, and makes each of its calls of `try_send` fail.
pub fn with_full_queues<T>(action: impl FnOnce() -> T) -> T {
    ARE_FULL.set(true);
    let result = action();
    ARE_FULL.set(false);
    result
}

/// Takes the values of type `T` that this thread has passed to `try_send`, alone or, as from sitting
/// 11c on, with a cluster id.
pub fn take_sent<T: 'static>() -> impl Iterator<Item = T> {
    SENT.take()
        .into_iter()
        .filter_map(|it| match it.downcast() {
            Ok(alone) => Some(*alone),
            Err(it) => Some(it.downcast::<(T, Option<u64>)>().ok()?.0),
        })
}

/// Tokio's timers.
pub mod time {
    pub use tokio::time::*;

    /// Runs out fifty times sooner than Tokio's, so that a test can wait for that.
    pub fn timeout<F: IntoFuture>(duration: Duration, future: F) -> Timeout<F::IntoFuture> {
        let is_kept = crate::KEPT.get().contains(&crate::Unchanged::Timeouts);
        tokio::time::timeout(if is_kept { duration } else { duration / 50 }, future)
    }
}

#[allow(missing_docs, reason = "Tokio documents these items")]
pub mod sync {
    pub use tokio::sync::*;

    pub mod mpsc {
        pub use tokio::sync::mpsc::*;

        pub fn channel<T>(capacity: usize) -> (Sender<T>, Receiver<T>) {
            let (sender, receiver) = tokio::sync::mpsc::channel(capacity);
            (Sender(sender), receiver)
        }

        #[derive(Debug)]
        pub struct Sender<T>(tokio::sync::mpsc::Sender<T>);

        impl<T: 'static> Sender<T> {
            pub fn try_send(&self, value: T) -> Result<(), error::TrySendError<T>> {
                if crate::KEPT.get().contains(&crate::Unchanged::Queues) {
                    return self.0.try_send(value);
                }
                if crate::ARE_FULL.get() {
                    return Err(error::TrySendError::Full(value));
                }
                crate::SENT.with_borrow_mut(|sent| sent.push(Box::new(value)));
                Ok(())
            }
        }

        impl<T> Clone for Sender<T> {
            fn clone(&self) -> Self {
                Sender(self.0.clone())
            }
        }

        impl<T> std::ops::Deref for Sender<T> {
            type Target = tokio::sync::mpsc::Sender<T>;

            fn deref(&self) -> &Self::Target {
                &self.0
            }
        }
    }
}
