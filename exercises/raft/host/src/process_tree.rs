//! Measures and kills a process together with its descendants. An engine's command is rarely one
//! process: a shell starts `go run`, which starts the engine.

use std::time::Duration;

use sysinfo::{Pid, Process, ProcessRefreshKind, ProcessStatus, ProcessesToUpdate, System};

/// What a process and its descendants use.
#[derive(Clone, Copy, Default)]
pub(crate) struct Usage {
    pub(crate) processor_time: Duration,
    /// Resident memory, in bytes.
    pub(crate) memory: u64,
    /// Whether a thread wants a processor or waits for a disk. Known only on Linux.
    pub(crate) is_busy: bool,
}

pub(crate) fn usage(root: u32) -> Usage {
    let mut system = all_processes();
    let pids = tree(&system, root);
    let details = ProcessRefreshKind::nothing()
        .with_cpu()
        .with_memory()
        .with_tasks();
    system.refresh_processes_specifics(ProcessesToUpdate::Some(&pids), false, details);
    let (mut usage, mut threads) = (Usage::default(), pids.clone());
    for process in pids.iter().filter_map(|pid| system.process(*pid)) {
        usage.processor_time += Duration::from_millis(process.accumulated_cpu_time());
        usage.memory += process.memory();
        threads.extend(process.tasks().into_iter().flatten());
    }
    if cfg!(target_os = "linux") {
        let status = ProcessRefreshKind::nothing().without_tasks();
        system.refresh_processes_specifics(ProcessesToUpdate::Some(&threads), false, status);
        usage.is_busy = threads
            .iter()
            .filter_map(|pid| system.process(*pid))
            .any(|it| {
                matches!(
                    it.status(),
                    ProcessStatus::Run | ProcessStatus::UninterruptibleDiskSleep
                )
            });
    }
    usage
}

/// Kills `root` and its descendants, but never this process. Parents go first, so that they
/// cannot report the death of their children. `root` must not have been waited for.
pub(crate) fn kill(root: u32) {
    let system = all_processes();
    let others = tree(&system, root)
        .into_iter()
        .filter(|pid| pid.as_u32() != std::process::id());
    for process in others.filter_map(|pid| system.process(pid)) {
        process.kill();
    }
}

fn all_processes() -> System {
    let mut system = System::new().expect("sysinfo supports this operating system");
    let details = ProcessRefreshKind::nothing().without_tasks();
    system.refresh_processes_specifics(ProcessesToUpdate::All, true, details);
    system
}

/// `root` and its descendants, parents first.
fn tree(system: &System, root: u32) -> Vec<Pid> {
    let (mut found, mut next) = (vec![Pid::from_u32(root)], 0);
    while let Some(parent) = found.get(next).and_then(|pid| system.process(*pid)) {
        // On Windows, an orphan still names its dead parent, whose id may have been reused.
        let is_child = |it: &&Process| {
            it.parent() == Some(parent.pid()) && it.start_time() >= parent.start_time()
        };
        for child in system.processes().values().filter(is_child) {
            if !found.contains(&child.pid()) {
                found.push(child.pid());
            }
        }
        next += 1;
    }
    found
}
