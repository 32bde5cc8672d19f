//! Notices Ctrl-C and `kill`. Every wait checks for them, so the run ends through the destructors
//! that stop the reader's programs.

use std::io;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread;

use tokio::signal::unix::{SignalKind, signal};

static HAPPENED: AtomicBool = AtomicBool::new(false);

pub(super) fn watch() -> io::Result<()> {
    for kind in [
        SignalKind::interrupt(),
        SignalKind::terminate(),
        SignalKind::hangup(),
    ] {
        let runtime = tokio::runtime::Builder::new_current_thread()
            .enable_io()
            .build()?;
        let mut signals = runtime.block_on(async { signal(kind) })?;
        thread::spawn(move || {
            runtime.block_on(signals.recv());
            HAPPENED.store(true, Ordering::Relaxed);
        });
    }
    Ok(())
}

pub(super) fn happened() -> bool {
    HAPPENED.load(Ordering::Relaxed)
}
