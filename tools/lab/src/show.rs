//! Presents a lab, or a reader's own change: what is changed, and what goes wrong as a result.

use std::path::Path;
use std::time::Duration;

use diagram::{KeepAlive, Trace};
use toolkit::copy::read_text;
use toolkit::failure::Failure;
use toolkit::say;
use toolkit::words::{columns, indented};

use crate::attempt::{self, quoted};
use crate::catalogue::{Lab, Proof};
use crate::engine::{Subject, Workshop};
use crate::search::{Finding, Hunt, Simulator, Story};

/// The page that explains the properties.
const INTRODUCTION: &str = "book/src/labs/introduction.md";

/// All labs, one per line.
pub(crate) fn list(labs: &[Lab]) {
    say!(
        "Each lab is a bug in the engine, or in the library that runs it. `cargo lab 1` puts the \
         first\none into a copy and shows what goes wrong.\n"
    );
    for lab in labs {
        let sign = match lab.proof {
            Proof::Seen { .. } => ' ',
            Proof::Unseen { .. } => '*',
        };
        say!("  {:02}{sign} {}", lab.number, lab.title);
    }
    if labs
        .iter()
        .any(|lab| matches!(lab.proof, Proof::Unseen { .. }))
    {
        say!("\n  * The simulator cannot find this bug, but one of the engine's tests does.");
    }
}

/// Shows a lab, applies its change and shows the failure that follows.
pub(crate) fn lab(root: &Path, lab: &Lab, limit: Duration) -> Result<(), Failure> {
    let diff = lab.file("change.diff");
    say!("Lab {:02} · {}\n", lab.number, lab.title);
    say!("{}", indented(&lab.rule, 2));
    say!("  ({})\n", lab.source);
    say!("This change, made in a copy of the code, breaks the rule:\n");
    for line in read_text(&root.join(&diff))?.lines() {
        // Do not wrap the diff, so that it can be copied and applied.
        say!("{}", format!("  {line}").trim_end());
    }
    let page = format!("book/src/labs/{}.md", lab.name());
    if root.join(&page).is_file() {
        say!("\nWhat will go wrong? Make a prediction first; {page} asks for one.");
    }
    let workshop = Workshop::open(root, Some(limit))?;
    let files = workshop.changed(&diff)?;
    if let Proof::Unseen { why, test } = &lab.proof {
        say!(
            "\nThe simulator cannot find this bug:\n{}\n",
            indented(why, 2)
        );
        return if workshop.passes(&files, test)? {
            let why = format!("the engine's test {test} passes despite the bug");
            Err(Failure::Failed(why))
        } else {
            say!("The engine's test {test} fails, so it detects the bug.");
            Ok(())
        };
    }
    let Some(hunt) = Hunt::of(lab) else {
        return Ok(());
    };
    let simulator = workshop.simulator(&files, &diff, &lab.name())?;
    match simulator.search_with_progress(&hunt, limit)? {
        Some(finding) => show_finding(&simulator, &hunt, &finding, &lab_heading(lab)),
        None => Err(Failure::Failed(format!(
            "the simulator does not find the bug with seeds {}. `cargo lab check {}` says more",
            hunt.seeds, lab.number
        ))),
    }
}

/// Tries a reader's change and shows the failure that follows, if there is one.
pub(crate) fn change(
    root: &Path,
    given: &Path,
    hunt: &Hunt,
    limit: Duration,
) -> Result<(), Failure> {
    let workshop = Workshop::open(root, Some(limit))?;
    let change = attempt::change(&workshop, given)?;
    for remark in &change.remarks {
        say!("{}", indented(remark, 0));
    }
    let simulator = workshop.simulator(&change.files, given, "try")?;
    match simulator.search_with_progress(hunt, limit)? {
        Some(finding) => show_finding(&simulator, hunt, &finding, &[]),
        None if simulator.subject == Subject::Node => {
            say!(
                "No failure found. These runs are short, and end with a power failure or a damaged \
                 log.\nFor all other faults, make the change in raft-node/ and run `cargo sim-node`."
            );
            Ok(())
        }
        None => {
            say!(
                "No failure found with seeds {}. Try more seeds, and clusters that suit your \
                 change:\n\n  cargo lab try {} --seeds 1..100000 --lean \"nodes=3\"\n\n\
                 `cargo sim --help` explains `--lean`.",
                hunt.seeds,
                quoted(given)
            );
            Ok(())
        }
    }
}

/// Removes a reader's change from the engine.
pub(crate) fn undo(root: &Path, file: &Path) -> Result<(), Failure> {
    let workshop = Workshop::open(root, None)?;
    for restored in attempt::undo(&workshop, file)? {
        let what = if root.join(&restored).exists() {
            "Restored"
        } else {
            "Deleted"
        };
        say!("{what} {}", restored.display());
    }
    Ok(())
}

/// The header lines that a lab adds to the simulator's trace.
pub(crate) fn lab_heading(lab: &Lab) -> [(&'static str, String); 2] {
    [
        ("title", lab.title.clone()),
        ("command", format!("cargo lab {}", lab.number)),
    ]
}

fn show_finding(
    simulator: &Simulator,
    hunt: &Hunt,
    finding: &Finding,
    heading: &[(&'static str, String)],
) -> Result<(), Failure> {
    let seed = match finding {
        Finding::Failure(story) => return show_failure(simulator, story, heading),
        Finding::EndlessLoop { seed } => {
            say!(
                "\nWith seed {seed} the engine is still busy after 10 seconds, although a run \
                 normally takes milliseconds.\nThe change makes it loop forever."
            );
            seed
        }
        Finding::Crash { seed, stderr } => {
            say!("\nWith seed {seed} the engine crashes the simulator:\n");
            say!("{}\n", indented(stderr, 2));
            seed
        }
    };
    let lean = match hunt.lean.as_str() {
        "" => String::new(),
        lean => format!(" --lean \"{lean}\""),
    };
    say!(
        "To find out where, run this in a debugger:\n\n  {} --seed {seed}{lean}",
        quoted(&simulator.program)
    );
    Ok(())
}

fn show_failure(
    simulator: &Simulator,
    story: &Story,
    heading: &[(&'static str, String)],
) -> Result<(), Failure> {
    let text = story.headed(heading);
    let trace = Trace::parse(&text).map_err(|error| {
        Failure::Failed(format!("the simulator wrote an invalid trace: {error}"))
    })?;
    say!(
        "\nWith this change, {} violates the property {}, which {INTRODUCTION} explains.\n\
         The shortest failure found:\n",
        simulator.subject.name(),
        story.property
    );
    say!("{}", diagram::text(&trace, columns(), KeepAlive::Folded));
    let files = match simulator.subject {
        Subject::Engine => "The trace, and a plan that `cargo sim --plan` replays, are in",
        Subject::Node => "The trace is in",
    };
    say!("{files}\n{}", simulator.folder.join("stories").display());
    Ok(())
}
