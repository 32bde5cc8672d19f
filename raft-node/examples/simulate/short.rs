//! Runs that are short enough for a failure trace to be read in full.
//!
//! Three nodes apply a few commands. Then one of them loses power, and its disk may damage the log.
//! When the node starts again, it must still have all entries that it has stored. It may refuse to
//! start only if the log is damaged. There is no clock. Each seed selects one combination of
//! commands and faults.

use std::error::Error;
use std::fs;
use std::io::Write;
use std::ops::Range;
use std::path::Path;

use raft_kernel::NodeId;
use raft_node::StateMachine;
use raft_node::testing::SteppedCluster;
use serde::{Deserialize, Serialize};
use trace::Writer;

const NODES: u64 = 3;

const DURABLE_LOG: &str = "durable-log";
const KEEPS_RUNNING: &str = "keeps-running";

/// The names of the properties that these runs check.
pub(crate) const PROPERTIES: [&str; 2] = [DURABLE_LOG, KEEPS_RUNNING];

/// The size of a disk sector, and of a log file's header.
const SECTOR: usize = 512;

/// The first bytes of each frame in a log file.
const FRAME: &[u8] = b"FRAM";

/// The sum of all commands.
#[derive(Default, Serialize, Deserialize)]
struct Sum(u64);

impl StateMachine for Sum {
    type Command = u64;
    type Output = u64;

    fn apply(&mut self, add: u64) -> u64 {
        self.0 += add;
        self.0
    }
}

/// A violated property, and how it was detected.
struct Violation {
    property: &'static str,
    seen: String,
}

type Result<T> = std::result::Result<T, Box<dyn Error>>;

/// What happens to a node while it is down.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Fault {
    /// Data that was not synced may be lost.
    Power,
    /// A byte of the log changes.
    Byte,
    /// A sector in the middle of the log reads as zeros.
    Zeros,
}

/// Derives several small choices from a seed.
struct Choices(u64);

impl Choices {
    fn below(&mut self, end: u64) -> u64 {
        let choice = self.0 % end.max(1);
        self.0 /= end.max(1);
        choice
    }

    fn index(&mut self, length: usize) -> usize {
        usize::try_from(self.below(length as u64)).unwrap_or_default()
    }
}

/// Runs these seeds, and writes the shortest failure to `folder` as a trace. Returns a summary of
/// the failure, or `None` if there was none. With `property`, only violations of this property
/// count.
pub(crate) fn search(
    seeds: Range<u64>,
    property: Option<&str>,
    folder: &Path,
) -> Result<Option<String>> {
    let mut shortest: Option<(usize, u64, Violation, String)> = None;
    for seed in seeds {
        let mut trace = Vec::new();
        let violation = run(seed, &mut trace)?;
        let counts = |it: &Violation| property.is_none_or(|property| property == it.property);
        let Some(violation) = violation.filter(counts) else {
            continue;
        };
        let trace = String::from_utf8(trace)?;
        let lines = trace.lines().count();
        if shortest.as_ref().is_none_or(|(best, ..)| lines < *best) {
            shortest = Some((lines, seed, violation, trace));
        }
    }
    let Some((_, seed, Violation { property, seen }, trace)) = shortest else {
        return Ok(None);
    };
    let (format, events) = trace.split_once('\n').unwrap_or_default();
    let heading = format!(
        "# seed: {seed}\n# property: {property}\n# seen: {seen}\n# nodes: 2 1 3\n# unit: steps\n"
    );
    fs::create_dir_all(folder)?;
    let file = folder.join(format!("seed-{seed}.trace"));
    fs::write(&file, format!("{format}\n{heading}{events}"))?;
    let file = file.display();
    Ok(Some(format!("seed {seed}: {property}: {seen}\n{file}")))
}

/// Runs a seed, and writes what happens as a trace. Returns the first violation.
fn run(seed: u64, out: &mut dyn Write) -> Result<Option<Violation>> {
    let mut choices = Choices(seed);
    let victim = 1 + choices.below(NODES);
    let fault = [Fault::Power, Fault::Byte, Fault::Zeros][choices.index(3)];
    let mut cluster = SteppedCluster::new(NODES)?;
    // The first command also opens a session, which adds an entry to the log. So propose it before
    // the trace begins.
    cluster.propose(1, &0)?;
    cluster.settle()?;
    let mut story = Story {
        before: cluster.step(),
        cluster,
        trace: Writer::begin(out, number, &[])?,
    };
    for id in 1..=NODES {
        story.stands(id)?;
    }
    for add in 1..=1 + choices.below(3) {
        story.command(add)?;
    }

    let stored = story.cluster.log_range(victim)?.1;
    story.inject_fault(victim, fault, &mut choices)?;
    match story.cluster.restart(victim) {
        // A node is right to refuse to start if its log is damaged.
        Err(why) if fault != Fault::Power => {
            story.note(victim, &format!("refuses to start: {}", why.why))?;
            return Ok(None);
        }
        Err(why) => return story.breaks(KEEPS_RUNNING, why.to_string()),
        Ok(()) => {}
    }
    story.set_time();
    let term = story.cluster.status(victim)?.hard_state.term;
    story.trace.starts(victim, term)?;
    story.stands(victim)?;
    let found = story.cluster.log_range(victim)?.1;
    if found < stored {
        return story.breaks(
            DURABLE_LOG,
            format!(
                "node {victim} had acknowledged entries up to {stored}, and has forgotten those \
                 after {found}"
            ),
        );
    }
    Ok(None)
}

/// The cluster, and the trace of what happens in it.
struct Story<W> {
    cluster: SteppedCluster<Sum>,
    trace: Writer<W>,
    /// The last step before the trace begins.
    before: u64,
}

impl<W: Write> Story<W> {
    fn set_time(&mut self) {
        self.trace.set_time(self.cluster.step() - self.before);
    }

    fn note(&mut self, id: NodeId, what: &str) -> Result<()> {
        self.set_time();
        Ok(self.trace.node(id, what)?)
    }

    fn stands(&mut self, id: NodeId) -> Result<()> {
        let (status, log) = (self.cluster.status(id)?, self.cluster.log_range(id)?);
        Ok(self.trace.stands(&status, log)?)
    }

    fn breaks(&mut self, property: &'static str, seen: String) -> Result<Option<Violation>> {
        self.set_time();
        self.trace.breaks(format_args!("{property}: {seen}"))?;
        Ok(Some(Violation { property, seen }))
    }

    /// Sends a client command to node 1, the leader, and runs until it is answered.
    fn command(&mut self, add: u64) -> Result<()> {
        let request = self.cluster.propose(1, &add)?;
        self.note(1, &format!("a client sends: add {add}"))?;
        while !self.cluster.has_to_apply(1) {
            let delivery = self.cluster.deliver()?.ok_or("no message is under way")?;
            self.set_time();
            let sent = delivery.sent.saturating_sub(self.before);
            self.trace.arrives(sent, &delivery.message)?;
            self.stands(delivery.message.to)?;
        }
        self.cluster.apply(1)?;
        let answer = self.cluster.answer(request);
        let sum = answer.ok_or("the client has no answer")?.clone()?;
        self.note(1, &format!("answers: the sum is {sum}"))
    }

    /// Simulates a power failure on a node. For the other faults, also damages its log.
    fn inject_fault(&mut self, id: NodeId, fault: Fault, choices: &mut Choices) -> Result<()> {
        let is_written = choices.below(2) == 1;
        self.cluster.lose_power(id, &mut || is_written)?;
        self.set_time();
        self.trace.crashes(id, "its power fails")?;
        if fault == Fault::Power {
            return Ok(());
        }
        let disk = self.cluster.disk(id).ok_or("the node has no disk")?;
        let names = raft_node::disk::Directory::names(disk)?;
        let logs = names
            .iter()
            .filter(|name| name.starts_with(|it: char| it.is_ascii_digit()));
        let name = logs.max().ok_or("the node has no log")?;
        let mut bytes = disk.read(name).unwrap_or_default();
        // The last frame begins here.
        let last = bytes.windows(FRAME.len()).rposition(|it| it == FRAME);
        let last = last.unwrap_or(SECTOR);
        let what = if fault == Fault::Byte {
            let at = SECTOR + choices.index(last + FRAME.len() - SECTOR);
            bytes[at] ^= 1;
            format!("byte {at} of its log changes")
        } else {
            let sectors = last / SECTOR;
            if sectors < 2 {
                return Ok(());
            }
            let at = (1 + choices.index(sectors - 1)) * SECTOR;
            bytes[at..at + SECTOR].fill(0);
            format!("bytes {at} to {} of its log read as zeros", at + SECTOR - 1)
        };
        disk.write(name, bytes);
        self.note(id, &what)
    }
}

fn number(command: &[u8]) -> String {
    match SteppedCluster::<Sum>::command_in(command) {
        Some(number) => format!("add {number}"),
        None => "a session".to_owned(),
    }
}
