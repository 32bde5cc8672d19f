//! Chooses what `verify` compiles and runs: everything, or a sample.
//!
//! A sample takes a fixed number of checks of each kind, plus all checks of the tasks and stages
//! whose files have changed. The same seed and the same files give the same sample on every machine.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::process::Command;

use catalogue::{FOLDER, Task};

use crate::failure::Failure;
use crate::process::{self, Patience};
use crate::say;

/// The number of tasks whose starter and solution are in a sample.
pub(crate) const TASKS: usize = 8;
/// The number of wrong answers in a sample.
pub(crate) const WRONG_ANSWERS: usize = 24;
/// The number of wrong answers that are also checked with types that are equal to everything.
pub(crate) const CHEATS: usize = 2;
/// The number of stages whose starter and solution are in a sample.
pub(crate) const STAGES: usize = 1;
/// The number of the course's typical mistakes in a sample.
pub(crate) const MISTAKES: usize = 10;
/// The number of the course's harmless edits in a sample.
pub(crate) const HARMLESS_EDITS: usize = 1;
/// The maximum number of changed tasks that are checked in full. Without a limit, a change to all
/// tasks would turn the sample into a full run.
const MAX_CHANGED_TASKS: usize = 8;
/// The maximum number of changed stages that are checked in full.
const MAX_CHANGED_STAGES: usize = 2;

/// The options of `verify`. The help text explains them.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Options {
    pub(crate) seed: Option<String>,
    pub(crate) since: Option<String>,
}

/// Which checks to run.
#[derive(Debug)]
pub(crate) enum Scope {
    Everything,
    Sample(Sample),
}

#[derive(Debug)]
pub(crate) struct Sample {
    seed: String,
    /// The hash of the commit that `--since` names.
    since: Option<String>,
    /// The keys of the changed tasks and stages that are checked in full.
    changed: BTreeSet<String>,
}

/// The checks of one kind that are in the scope.
pub(crate) struct Chosen<'a, T> {
    pub(crate) checks: Vec<(&'a Task, T)>,
    total: usize,
}

impl<T> Chosen<'_, T> {
    /// Formats the share of the chosen checks: `8 of 58`.
    pub(crate) fn share(&self) -> String {
        format!("{} of {}", self.checks.len(), self.total)
    }
}

impl Scope {
    /// Returns the scope for these tasks and stages. Prints which of them have changed.
    pub(crate) fn new(root: &Path, tasks: &[&Task], options: &Options) -> Result<Self, Failure> {
        let Some(seed) = &options.seed else {
            return Ok(Scope::Everything);
        };
        let mut sample = Sample {
            seed: seed.clone(),
            since: None,
            changed: BTreeSet::new(),
        };
        if let Some(since) = &options.since {
            let commit = resolve(root, since)?;
            let files = changed_files(root, &commit)?;
            let is_changed = |task: &&Task| files.iter().any(|file| affects(root, file, task));
            let changed = tasks.iter().copied().filter(is_changed);
            let (stages, tasks): (Vec<_>, Vec<_>) = changed.partition(|task| task.is_stage());
            say!(
                "Tasks changed: {}",
                sample.add_changed(&tasks, MAX_CHANGED_TASKS)
            );
            say!(
                "Stages changed: {}",
                sample.add_changed(&stages, MAX_CHANGED_STAGES)
            );
            sample.since = Some(commit);
        }
        Ok(Scope::Sample(sample))
    }

    /// Chooses among the checks of one kind, and keeps their order. A sample has those of the
    /// changed tasks, and `count` others. `name` distinguishes the checks of one task.
    pub(crate) fn choose<'a, T>(
        &self,
        count: usize,
        mut checks: Vec<(&'a Task, T)>,
        name: impl Fn(&T) -> &str,
    ) -> Chosen<'a, T> {
        let total = checks.len();
        if let Scope::Sample(sample) = self {
            let is_changed = |task: &Task| sample.changed.contains(&task.key());
            let label = |(task, check): &(&Task, T)| format!("{}/{}", task.key(), name(check));
            let others = checks.iter().filter(|(task, _)| !is_changed(task));
            let drawn = sample.draw(count, others.map(label));
            checks.retain(|check| is_changed(check.0) || drawn.contains(&label(check)));
        }
        Chosen { checks, total }
    }
}

impl Sample {
    /// The command that checks the same sample. `selectors` are the tasks on the command line.
    pub(crate) fn command(&self, selectors: &[String]) -> String {
        let mut words = vec!["cargo", "exercise", "verify"];
        words.extend(selectors.iter().map(String::as_str));
        words.extend(["--sample", &self.seed]);
        words.extend(self.since.iter().flat_map(|commit| ["--since", commit]));
        words.into_iter().map(quoted).collect::<Vec<_>>().join(" ")
    }

    /// Adds all checks of at most `limit` changed tasks. Returns a summary for the user.
    fn add_changed(&mut self, changed: &[&Task], limit: usize) -> String {
        let drawn = self.draw(limit, changed.iter().map(|task| task.key()));
        let ids = |tasks: &[&Task]| tasks.iter().map(|it| it.id()).collect::<Vec<_>>().join(" ");
        let (full, rest): (Vec<_>, Vec<_>) =
            changed.iter().partition(|task| drawn.contains(&task.key()));
        self.changed.extend(drawn);
        let (count, full, rest) = (changed.len(), ids(&full), ids(&rest));
        match count {
            0 => "none".to_owned(),
            _ if count <= limit => format!("{count}. Checked in full: {full}"),
            _ => format!(
                "{count}. Checked in full: {full}\nThe limit is {limit}, so the others are only \
                 sampled. To check them in full:\n  cargo exercise verify {rest}"
            ),
        }
    }

    /// Draws `count` labels at random, or all of them if there are fewer.
    fn draw(&self, count: usize, labels: impl Iterator<Item = String>) -> BTreeSet<String> {
        let mut labels: Vec<_> = labels.collect();
        labels.sort_by_cached_key(|label| hash(&format!("{}\0{label}", self.seed)));
        labels.into_iter().take(count).collect()
    }
}

/// The hashers of the standard library may change between versions of Rust, and a sample must not.
fn hash(text: &str) -> u64 {
    text.bytes().fold(0, |state, byte| {
        let mixed = (state ^ u64::from(byte)).wrapping_mul(0x9e37_79b9_7f4a_7c15);
        mixed ^ (mixed >> 32)
    })
}

/// Quotes a word for a POSIX shell, if necessary.
pub(crate) fn quoted(word: &str) -> String {
    // Quoting fails only for a NUL, which no argument or path can contain.
    shlex::try_quote(word).map_or_else(|_| format!("{word:?}"), Into::into)
}

/// Whether the checks of `task` depend on `file`, a path relative to `root`.
fn affects(root: &Path, file: &Path, task: &Task) -> bool {
    let Ok(inner) = file.strip_prefix(&task.folder) else {
        return false;
    };
    if file.starts_with(task.task_folder()) || file == task.starter() {
        return true;
    }
    if task.is_stage() {
        let is_grader = inner.starts_with("grader")
            && !inner.starts_with("grader/mistakes")
            && !inner.starts_with("grader/tests");
        return is_grader || inner.starts_with("api") || file == task.mistakes();
    }
    // A file that belongs to no task, such as `Cargo.toml`, is shared by the chapter's tasks.
    let tasks = root.join(&task.folder).join("tasks");
    let owner = inner.file_stem().filter(|stem| tasks.join(stem).is_dir());
    !inner.starts_with("tasks") && owner.is_none_or(|name| *name == *task.name)
}

/// Returns the hash of a commit. A name such as `HEAD~3` would not repeat the sample later.
fn resolve(root: &Path, since: &str) -> Result<String, Failure> {
    let commit = format!("{since}^{{commit}}");
    let hash = git(
        root,
        &["rev-parse", "--verify", "--end-of-options", &commit],
    );
    match hash {
        Ok(hash) => Ok(hash.trim().to_owned()),
        Err(Failure::Failed(why)) => Err(Failure::Failed(format!(
            "--since: cannot find the commit `{since}`: {why}"
        ))),
        Err(other) => Err(other),
    }
}

/// The files of the exercises that differ from `commit`, including uncommitted and untracked ones.
fn changed_files(root: &Path, commit: &str) -> Result<Vec<PathBuf>, Failure> {
    let diff = ["diff", "--name-only", "--no-renames", "--relative", commit];
    let untracked = ["ls-files", "--others", "--exclude-standard"];
    let mut files = Vec::new();
    for command in [&diff[..], &untracked] {
        let names = git(root, &[command, &["-z", "--", FOLDER]].concat())?;
        files.extend(names.split_terminator('\0').map(PathBuf::from));
    }
    Ok(files)
}

fn git(root: &Path, arguments: &[&str]) -> Result<String, Failure> {
    let mut git = Command::new("git");
    let ended = process::run(git.current_dir(root).args(arguments), Patience::default())?;
    if !ended.status.is_some_and(|status| status.success()) {
        let why = format!("git {} failed: {}", arguments[0], ended.stderr.trim_end());
        return Err(Failure::Failed(why));
    }
    Ok(ended.stdout)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::check::Workspace;

    fn repository() -> Workspace {
        Workspace::open(&Path::new(env!("CARGO_MANIFEST_DIR")).join("../..")).unwrap()
    }

    fn all_tasks(workspace: &Workspace) -> impl Iterator<Item = &Task> {
        let tasks = workspace.chapters.iter().flat_map(|it| &it.tasks);
        tasks.chain(&workspace.course)
    }

    fn sample(seed: &str) -> Sample {
        Sample {
            seed: seed.to_owned(),
            since: None,
            changed: BTreeSet::new(),
        }
    }

    fn chosen(workspace: &Workspace, sample: Sample, count: usize) -> Vec<String> {
        let checks = all_tasks(workspace).map(|task| (task, ())).collect();
        let chosen = Scope::Sample(sample).choose(count, checks, |()| "");
        chosen.checks.iter().map(|(task, ())| task.id()).collect()
    }

    #[test]
    fn the_seed_determines_the_sample_and_different_seeds_reach_every_check() {
        let workspace = repository();
        let mut reached = BTreeSet::new();
        for seed in (0..100).map(|number| number.to_string()) {
            let ids = chosen(&workspace, sample(&seed), 8);
            assert_eq!(ids.len(), 8);
            assert_eq!(ids, chosen(&workspace, sample(&seed), 8));
            reached.extend(ids);
        }
        assert_eq!(reached, all_tasks(&workspace).map(Task::id).collect());
    }

    #[test]
    fn changed_tasks_are_added_to_the_sample_up_to_a_limit() {
        let workspace = repository();
        let tasks: Vec<_> = all_tasks(&workspace).collect();
        let with_changed = |changed, count| {
            let mut sample = sample("a");
            let summary = sample.add_changed(changed, 3);
            assert_eq!(summary.contains("The limit is 3"), changed.len() > 3);
            chosen(&workspace, sample, count)
        };
        assert_eq!(with_changed(&tasks[..2], 0), ["01.1", "01.2"]);
        assert_eq!(with_changed(&tasks[..2], 5).len(), 2 + 5);
        assert_eq!(with_changed(&tasks, 5).len(), 3 + 5);
    }

    #[test]
    fn a_file_affects_the_tasks_that_use_it() {
        let workspace = repository();
        let stages = "raft.1 raft.2 raft.3 raft.4 raft.5 raft.6";
        for (file, expected) in [
            ("08-running-cluster/tasks/prediction/task.toml", "08.1"),
            ("08-running-cluster/src/prediction.rs", "08.1"),
            ("08-running-cluster/tests/prediction.rs", "08.1"),
            ("08-running-cluster/src/lib.rs", "08.1 08.2 08.4"),
            ("08-running-cluster/Cargo.toml", "08.1 08.2 08.4"),
            ("raft/starter.rs", "raft.1"),
            ("raft/stages/2/task.toml", "raft.2"),
            ("raft/stages/2/solution.rs", "raft.2 raft.3"),
            ("raft/grader/mistakes/4.toml", "raft.4"),
            ("raft/grader/src/cli.rs", stages),
            ("raft/grader/tests/grading/main.rs", ""),
            ("raft/api/src/lib.rs", stages),
            ("raft/src/server.rs", ""),
        ] {
            let file = Path::new(FOLDER).join(file);
            let affected = all_tasks(&workspace).filter(|it| affects(&workspace.root, &file, it));
            let ids: Vec<_> = affected.map(Task::id).collect();
            assert_eq!(ids.join(" "), expected, "{}", file.display());
        }
    }

    #[test]
    fn the_command_that_repeats_a_sample_quotes_its_seed() {
        assert_eq!(
            sample("it's $x").command(&["01".to_owned()]),
            r#"cargo exercise verify 01 --sample "it's "'$x'"#
        );
    }
}
