//! The report for a run in which a property was violated.

use std::error::Error;
use std::fmt;

use crate::{Setting, Time, Violation};

/// A run that failed, with everything that is needed to investigate it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Failure {
    /// The violated property.
    pub violation: Violation,
    /// The virtual time at which the violation was detected.
    pub time: Time,
    /// The number of steps up to that time.
    pub steps: u64,
    /// The state of every node, one line each.
    pub nodes: Vec<String>,
    /// The seed of the run.
    pub seed: u64,
    /// The command that replays the run.
    pub replay: String,
}

impl Failure {
    /// Creates a report without the time, the steps and the states of the nodes. The caller adds
    /// them if it knows them.
    pub fn new(violation: Violation, setting: &Setting) -> Self {
        Failure {
            violation,
            time: Time::default(),
            steps: 0,
            nodes: Vec::new(),
            seed: setting.seed,
            replay: setting.replay(),
        }
    }
}

impl fmt::Display for Failure {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        writeln!(f, "{}", self.violation)?;
        let Failure {
            seed, time, steps, ..
        } = self;
        // After a panic, `steps` is 0 and the time is unknown. A replay shows the time.
        match steps {
            0 => writeln!(f, "seed {seed}")?,
            _ => writeln!(f, "seed {seed}, at {time} of virtual time, step {steps}")?,
        }
        for node in &self.nodes {
            writeln!(f, "  {node}")?;
        }
        write!(f, "replay: {}", self.replay)
    }
}

impl Error for Failure {}
