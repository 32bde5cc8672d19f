//! Proves that all labs work. CI runs this.
//!
//! For each lab, the diff must apply and the engine must compile. The simulator must find the bug
//! within the lab's seeds, and the shortest failure must match the recorded trace exactly. The
//! unchanged engine must pass with the same seeds, which proves that the bug causes the failure.
//! Some labs have a bug that the simulator cannot find. For those, a test must fail with the bug
//! and pass without it.
//!
//! While the simulator searches for the bug of one lab, the next lab is compiled.

use std::fs;
use std::path::Path;
use std::sync::mpsc::sync_channel;
use std::thread;

use toolkit::copy::read_text;
use toolkit::failure::Failure;
use toolkit::say;

use crate::catalogue::{LINK, Lab, Proof, STORY};
use crate::engine::Workshop;
use crate::search::{Hunt, Simulator, Story};
use crate::show::lab_heading;

/// What to do with the failure that the simulator finds.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Mode {
    /// Compare the failure with the recorded trace and link.
    Check,
    /// Record it.
    Record,
}

/// How the bug was found, or what is wrong with the lab.
type Verdict = Result<String, String>;

/// Checks or records labs. Returns whether all of them work.
pub(crate) fn labs(root: &Path, labs: &[&Lab], mode: Mode) -> Result<bool, Failure> {
    let workshop = Workshop::open(root, None)?;
    let mut unbroken: Vec<Simulator> = Vec::new();
    let mut wrong = 0;
    thread::scope(|scope| {
        // At most one compiled lab waits for the simulator.
        let (send, compiled) = sync_channel(0);
        let workshop = &workshop;
        scope.spawn(move || {
            for lab in labs {
                let simulator = compile(workshop, lab);
                let is_over = matches!(simulator, Err(Failure::Stopped));
                if send.send((*lab, simulator)).is_err() || is_over {
                    return;
                }
            }
        });
        for (lab, simulator) in compiled {
            let verdict = match simulator {
                Ok(Proven::BySearch(simulator)) => {
                    let subject = simulator.subject;
                    if mode == Mode::Check && unbroken.iter().all(|it| it.subject != subject) {
                        unbroken.push(workshop.unbroken(subject)?);
                    }
                    let unbroken = unbroken.iter().find(|it| it.subject == subject);
                    search(root, lab, &simulator, unbroken, mode)
                }
                Ok(Proven::ByTest(verdict)) => Ok(verdict),
                Err(Failure::Stopped) => return Err(Failure::Stopped),
                Err(failure) => Ok(Err(failure.to_string())),
            };
            match verdict? {
                Ok(said) => say!("ok     {:02} {}: {said}", lab.number, lab.title),
                Err(why) => {
                    wrong += 1;
                    // Lines are not wrapped, since they may be compiler output.
                    let why = why.replace('\n', "\n       ");
                    say!("FAILED {:02} {}:\n       {why}", lab.number, lab.title);
                }
            }
        }
        Ok(())
    })?;
    let all = labs.len();
    match wrong {
        0 => say!("{all} of {all} labs passed"),
        _ => say!("{wrong} of {all} labs failed"),
    }
    Ok(wrong == 0)
}

enum Proven {
    BySearch(Simulator),
    ByTest(Verdict),
}

fn compile(workshop: &Workshop, lab: &Lab) -> Result<Proven, Failure> {
    let diff = lab.file("change.diff");
    let files = workshop.changed(&diff)?;
    match &lab.proof {
        Proof::Seen { .. } => {
            let simulator = workshop.simulator(&files, &diff, &lab.name());
            simulator.map(Proven::BySearch)
        }
        Proof::Unseen { test, .. } => {
            let verdict = if !workshop.passes(workshop.files(), test)? {
                Err(format!("the test {test} fails even without the bug"))
            } else if workshop.passes(&files, test)? {
                Err(format!("the test {test} passes despite the bug"))
            } else {
                Ok(format!("found by the test {test}"))
            };
            Ok(Proven::ByTest(verdict))
        }
    }
}

fn search(
    root: &Path,
    lab: &Lab,
    simulator: &Simulator,
    unbroken: Option<&Simulator>,
    mode: Mode,
) -> Result<Verdict, Failure> {
    let Some(hunt) = Hunt::of(lab) else {
        return Ok(Ok(String::new()));
    };
    let Some(story) = simulator.search(&hunt)? else {
        return Ok(Err(not_found(simulator, &hunt)?));
    };
    let trace_text = trace_text(lab, &story);
    let link = story.link.as_ref().map(|link| format!("{link}\n"));
    for (name, found) in [(STORY, Some(&trace_text)), (LINK, link.as_ref())] {
        let file = root.join(lab.file(name));
        if mode == Mode::Record {
            record(&file, found)?;
            continue;
        }
        let recorded = if file.is_file() {
            Some(read_text(&file)?)
        } else {
            None
        };
        if recorded.as_ref() != found {
            let [recorded, found] = [recorded.as_ref(), found].map(|it| it.map_or("", |it| it));
            return Ok(Err(differs(lab, name, recorded, found)));
        }
    }
    if let Some(unbroken) = unbroken {
        // The unchanged engine must not violate any property, so check all of them.
        let all = Hunt {
            property: None,
            ..hunt
        };
        if let Some(story) = unbroken.search(&all)? {
            return Ok(Err(format!(
                "{} violates {} on the same seeds even without the bug: seeds {}, --lean \"{}\"",
                unbroken.subject.name(),
                story.property,
                all.seeds,
                all.lean
            )));
        }
    }
    let arrows = trace_text
        .lines()
        .filter(|line| line.contains(" → ") || line.contains(" ↛ "));
    let messages = match arrows.count() {
        1 => "1 message".to_owned(),
        count => format!("{count} messages"),
    };
    Ok(Ok(format!("{}, in {messages}", story.property)))
}

/// Writes a file of a lab, or deletes it if there is nothing to record.
fn record(file: &Path, content: Option<&String>) -> Result<(), Failure> {
    match content {
        Some(content) => {
            fs::write(file, content).map_err(|error| Failure::file("write", file, &error))
        }
        None if file.is_file() => {
            fs::remove_file(file).map_err(|error| Failure::file("delete", file, &error))
        }
        None => Ok(()),
    }
}

/// The text of the lab's `story.trace`.
fn trace_text(lab: &Lab, story: &Story) -> String {
    story.headed(&lab_heading(lab))
}

fn not_found(simulator: &Simulator, hunt: &Hunt) -> Result<String, Failure> {
    let all = Hunt {
        property: None,
        ..hunt.clone()
    };
    let other = simulator.search(&all)?;
    let property = hunt.property.as_deref().unwrap_or("anything");
    Ok(match other {
        Some(story) => format!(
            "seeds {} violate {}, not {property}",
            hunt.seeds, story.property
        ),
        None => format!("no seed in {} violates {property}", hunt.seeds),
    })
}

/// Returns a message that shows the first line where `recorded` and `found` differ.
fn differs(lab: &Lab, name: &str, recorded: &str, found: &str) -> String {
    let number = lab.number;
    if recorded.is_empty() {
        return format!("there is no {name} yet. `cargo lab record {number}` writes it");
    }
    if found.is_empty() {
        return format!("{name} is recorded, but the simulator printed no link");
    }
    let mut lines = recorded.lines().zip(found.lines());
    let (was, is) = lines.find(|(was, is)| was != is).unwrap_or_default();
    format!(
        "the shortest failure is not the one in {name}:\n  - {was}\n  + {is}\n\
         `cargo lab record {number}` records the new one. Then check that the lab's page still \
         matches it"
    )
}
