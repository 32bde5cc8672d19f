//! Collects what the reader's program prints, and decides when it must stop.

use std::cell::RefCell;

use crate::timeline::{Timeline, note};
use crate::{MAX_MESSAGES, MAX_TICKS, Result};

#[derive(Default)]
pub(crate) struct Transcript {
    /// What the current statement has printed.
    pub(crate) lines: Vec<String>,
    /// The lines, counted from 1, with a vote request that was ignored because of a lease, unless
    /// the program says so itself. The page explains these.
    pub(crate) ignored: Vec<usize>,
    /// For a picture: the number of printed lines after which no message is delivered.
    pub(crate) pause_after: Option<usize>,
    messages: usize,
    ticks: usize,
}

thread_local! {
    pub(crate) static TRANSCRIPT: RefCell<Transcript> = RefCell::default();
}

pub(crate) fn print(line: std::fmt::Arguments<'_>) {
    let line = line.to_string();
    note(Timeline::print);
    TRANSCRIPT.with_borrow_mut(|it| {
        // A remark in parentheses explains the message before it.
        if line.trim_start().starts_with('(') {
            it.ignored.pop_if(|number| *number == it.lines.len());
        }
        it.lines.push(line);
    });
}

pub(crate) fn mark_ignored() {
    TRANSCRIPT.with_borrow_mut(|it| it.ignored.push(it.lines.len()));
}

/// Fails if the message must not be delivered.
pub(crate) fn count_message() -> Result<()> {
    TRANSCRIPT.with_borrow_mut(|it| {
        it.messages += 1;
        if it.messages > MAX_MESSAGES {
            return Err(format!("the page delivers at most {MAX_MESSAGES} messages").into());
        }
        // A message is printed before its delivery.
        if it.pause_after.is_some_and(|count| it.lines.len() > count) {
            return Err("paused".into());
        }
        Ok(())
    })
}

/// Fails if the clocks have run for too long.
pub(crate) fn count_tick() -> Result<()> {
    TRANSCRIPT.with_borrow_mut(|it| {
        it.ticks += 1;
        if it.ticks > MAX_TICKS {
            return Err(format!("the page lets at most {MAX_TICKS} ticks pass").into());
        }
        Ok(())
    })
}
