//! The tool behind `cargo exercise`, and the commands of `raft-grader`.
//!
//! The exercises of a chapter are a crate, `exercises/NN-name`. Each of its tasks has these files:
//!
//! | file | purpose |
//! |---|---|
//! | `src/TASK.rs` | the student's file; in a fresh checkout, it is identical to the starter |
//! | `tests/TASK.rs` | a test for each claim (a statement that must hold for an answer) |
//! | `tasks/TASK/task.toml` | title, level, hints, claims and wrong answers (see `catalogue`) |
//! | `tasks/TASK/starter.rs` | the starter: the initial code, which `reset` restores |
//! | `tasks/TASK/solution.rs` | the solution |
//! | `tasks/TASK/stubs.toml` | answers that do no work, and the claims that hold for them |
//!
//! A wrong answer is based on a common misconception. `task.toml` describes it as an edit of the
//! solution (see `edit`):
//!
//! ```toml
//! [[wrong]]
//! name = "one_ready"
//! misconception = "One Ready contains all the work."
//! fails = "no_work_is_left"
//! answer = "a part of the message that this test prints"
//! replace = [["while raft.has_ready() {", "if raft.has_ready() {"]]
//! ```
//!
//! Without `replace`, the wrong answer is the file `tasks/TASK/wrong/NAME.rs`.
//!
//! | module | purpose |
//! |---|---|
//! | `progress` | stores the student's progress |
//! | `compile` | compiles tests with cargo |
//! | `claims` | runs the tests of a task, one for each claim |
//! | `timed` | runs a student's code with a time limit that does not depend on the load |
//! | `check` | the commands `check` and `watch` |
//! | `code` | compares Rust files, ignoring comments, layout and imports |
//! | `aid` | the commands `hint`, `solution` and `reset` |
//! | `bench` | a scratch copy of the exercises, for testing any answer |
//! | `course` | compiles, checks and verifies engines of the course "Write Raft yourself" |
//! | `lesson` | runs a chapter's tests on the reader's own crate |
//! | `bank` | judges the project "Your own bank", and gives its hints |
//! | `grade` | grades the answers of a class |
//! | `unpack` | unpacks a ZIP or tar archive within limits |
//! | `feedback` | writes the page that a student gets back |
//! | `offline` | makes a copy of the repository for a class without a network |
//! | `verify` | tests the tasks themselves, as CI does |
//! | `edit` | turns a solution into a wrong answer |
//! | `stubs` | answers that do no work, and so earn nothing |
//! | `sample` | chooses the checks of `verify --sample` |
//!
//! The rule: only the student writes the student's file. The one exception is `reset`, which asks
//! for confirmation and keeps a copy of the student's version.

/// The text of a file of the course, compiled in.
macro_rules! course_file {
    ($name:literal) => {
        include_str!(concat!(
            env!("CARGO_MANIFEST_DIR"),
            "/../../exercises/raft/",
            $name
        ))
    };
}

mod aid;
mod bank;
mod bench;
mod check;
mod claims;
mod cli;
mod code;
mod compile;
mod course;
mod edit;
mod feedback;
mod grade;
mod lesson;
mod offline;
mod progress;
mod sample;
mod stubs;
mod timed;
mod unpack;
mod verify;

pub use catalogue::{misconceptions, timetable};
pub use cli::{main, standalone};

use toolkit::{copy, failure, process, root, say, text, words};
