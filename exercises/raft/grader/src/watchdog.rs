//! Ends the worker when a call of an engine in Rust does not return.
//!
//! On Linux, it counts the processor time of the call and the time that the call sleeps, so a busy
//! machine is not mistaken for an endless loop. Other systems tell neither.

use std::sync::atomic::Ordering;
use std::time::Duration;
use std::{fs, thread};

use crate::engine::{CURRENT_CALL, Death, DeathKind};
use crate::worker::Channel;

/// A call is taken for an endless loop when it has used this much processor time.
const MAX_COMPUTING: Duration = Duration::from_secs(2);
/// How long a call may sleep or, where that is unknown, take in all.
const MAX_WAIT: Duration = Duration::from_secs(5);
/// The watchdog counts these intervals, so a suspended computer uses up no limit.
const POLL: Duration = Duration::from_millis(100);

/// What the system says about this process.
#[derive(Clone, Copy)]
struct Status {
    processor_time: Duration,
    /// Whether the main thread, which calls the engine, wants no processor.
    is_asleep: bool,
}

pub(crate) fn start(channel: Channel) {
    thread::spawn(move || watch(&channel));
}

fn watch(channel: &Channel) {
    let (mut watched, mut at_first, mut waited) = (0, None, Duration::ZERO);
    loop {
        thread::sleep(POLL);
        let (call, status) = (CURRENT_CALL.load(Ordering::Relaxed), status());
        if call == 0 || call != watched {
            (watched, at_first, waited) = (call, status, Duration::ZERO);
            continue;
        }
        if status.is_none_or(|it| it.is_asleep) {
            waited += POLL;
        }
        match status.zip(at_first) {
            Some((now, then)) if now.processor_time >= then.processor_time + MAX_COMPUTING => {
                channel.die(&Death::hang())
            }
            Some(_) if waited >= MAX_WAIT => channel.die(&Death::wait()),
            None if waited >= MAX_WAIT => channel.die(&Death::hang().of_kind(DeathKind::Wait)),
            _ => {}
        }
    }
}

fn status() -> Option<Status> {
    let line = fs::read_to_string("/proc/self/stat").ok()?;
    // After the program's name comes the state. The 12th and 13th fields count hundredths of a second.
    let fields: Vec<_> = line.rsplit_once(')')?.1.split_whitespace().collect();
    let times = fields.get(11..13)?.iter().map(|it| it.parse::<u64>().ok());
    Some(Status {
        processor_time: Duration::from_millis(10 * times.sum::<Option<u64>>()?),
        is_asleep: fields[0] == "S",
    })
}
