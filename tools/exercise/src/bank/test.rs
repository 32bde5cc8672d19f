//! Judges the reader's own bank: `cargo exercise test bank`.

use std::env;
use std::path::{self, Path, PathBuf};

use bank_judge::{PROMISES, Report, Verdict};
use start::bank::FOLDER;

use super::{FOUNDATION, Milestone, NAME};
use crate::failure::Failure;
use crate::lesson::{self, MAIN};
use crate::say;

/// Judges these milestones, and says what to do next. Returns whether all promises are kept.
pub(crate) fn test(
    root: &Path,
    milestones: &[Milestone],
    named: Option<&Path>,
) -> Result<bool, Failure> {
    let folder = find(root, named)?;
    let executable = testbed::build(&folder)?;
    let verdicts = judge(&executable, &folder.join("target/judge"), milestones)?;
    let argument = named.map_or(String::new(), |it| format!(" \"{}\"", it.display()));
    let command = |task: &dyn std::fmt::Display| format!("cargo exercise test {task}{argument}");

    // A broken promise tells the reader more than an earlier one without a verdict.
    let broken = verdicts
        .iter()
        .find(|it| matches!(it.1, Verdict::Broken(_)));
    match broken.or_else(|| verdicts.iter().find(|it| !matches!(it.1, Verdict::Kept))) {
        Some((milestone, Verdict::Broken(report))) => {
            say_report("The first broken promise", report);
            say!("Next: edit your bank, then run `{}`.", command(milestone));
            say!("For a hint: cargo exercise hint {milestone}");
        }
        Some((milestone, verdict)) => {
            if let Verdict::Undecided(report) = verdict {
                say_report("The first promise without a verdict", report);
            }
            say!("To try again: {}", command(milestone));
        }
        None => {
            if let [only] = milestones {
                let next = Milestone::all().find(|it| it > only);
                say!("\nYour bank keeps the promises of {only}.");
                say!("Next: {}", next.map_or(command(&NAME), |it| command(&it)));
            } else {
                say!("\nYour bank keeps all {} promises.", PROMISES.len());
                say!("To compare designs: {}.", super::SOLUTION);
            }
            return Ok(true);
        }
    }
    Ok(false)
}

/// Prints each verdict as it comes.
fn judge(
    executable: &Path,
    scratch: &Path,
    milestones: &[Milestone],
) -> Result<Vec<(Milestone, Verdict)>, Failure> {
    let others = milestones.iter().flat_map(|it| it.promises());
    let others = others.filter(|it| it.name != FOUNDATION.name);
    let mut verdicts: Vec<(Milestone, Verdict)> = Vec::new();
    for promise in [FOUNDATION].into_iter().chain(others) {
        let milestone = Milestone(promise.milestone);
        if !milestones.contains(&milestone) {
            say!("\nFirst, one promise of {milestone}, on which all others depend");
        } else if verdicts.last().is_none_or(|it| it.0 != milestone) {
            say!("\n{}", milestone.heading());
        }
        let verdict = bank_judge::judge(executable, scratch, promise)?;
        let mark = match verdict {
            Verdict::Kept => "kept",
            Verdict::Broken(_) => "BROKEN",
            _ => "?",
        };
        say!("  {mark:6}  {}", promise.text);
        verdicts.push((milestone, verdict));
        if !matches!(verdicts[0].1, Verdict::Kept) {
            say!("\nThe other promises depend on this one, so they were not judged.");
            break;
        }
    }
    Ok(verdicts)
}

fn say_report(title: &str, report: &Report) {
    let here = env::current_dir().unwrap_or_default();
    let folder = report.folder.strip_prefix(here).unwrap_or(&report.folder);
    say!("\n{title}:\n\n{}\n", report.statement);
    say!(
        "The whole statement, and the nodes' files and output, are in\n{}\n",
        folder.display()
    );
}

/// Returns an absolute path, because the nodes run in another folder.
fn find(root: &Path, named: Option<&Path>) -> Result<PathBuf, Failure> {
    let folder = match named {
        Some(named) => lesson::named_crate(root, named),
        None => lesson::current_crate(root)
            .filter(|it| !lesson::is_of_a_chapter(it))
            .unwrap_or_else(|| root.join(FOLDER)),
    };
    let shown = folder.strip_prefix(root).unwrap_or(&folder).display();
    if !folder.join(MAIN).is_file() {
        return Err(Failure::Failed(format!(
            "{shown} has no {MAIN}. Begin with `cargo start bank`, or name the folder of your \
             crate: cargo exercise test bank FOLDER"
        )));
    }
    say!("Your crate: {shown}");
    path::absolute(&folder).map_err(|error| Failure::file("open", &folder, &error))
}
