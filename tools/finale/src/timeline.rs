//! What has happened, with the time of each event.

use std::time::Instant;

/// Older events are forgotten. Each has at most 300 characters.
const MAX_EVENTS: usize = 1000;

pub(crate) struct Timeline {
    began: Instant,
    lines: Vec<String>,
}

impl Timeline {
    pub(crate) fn new() -> Self {
        Self {
            began: Instant::now(),
            lines: Vec::new(),
        }
    }

    pub(crate) fn note(&mut self, event: &str) {
        if self.lines.len() == MAX_EVENTS {
            self.lines.remove(0);
        }
        let seconds = self.began.elapsed().as_secs_f32();
        self.lines.push(format!("{seconds:5.1} s  {event:.300}"));
    }

    pub(crate) fn lines(&self) -> &[String] {
        &self.lines
    }
}
