//! A task: its description, and the paths of its files relative to the repository's root.

use std::fmt;
use std::path::PathBuf;

use serde::Deserialize;

use crate::{COURSE, NO_CHAPTER, stage_folder, text_and_anchor};

/// A text, and the text that replaces it.
pub type Replacement = [String; 2];

/// How difficult a task is.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Deserialize)]
#[serde(rename_all = "lowercase")]
#[expect(missing_docs, reason = "the variants are the words that students see")]
pub enum Level {
    Easy,
    Moderate,
    Hard,
}

impl fmt::Display for Level {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(match self {
            Level::Easy => "Easy",
            Level::Moderate => "Moderate",
            Level::Hard => "Hard",
        })
    }
}

/// What the student does in a task.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "lowercase")]
#[expect(missing_docs, reason = "the variants are the words that students see")]
pub enum Kind {
    Predict,
    Write,
    Break,
    Extend,
}

impl fmt::Display for Kind {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(match self {
            Kind::Predict => "predict",
            Kind::Write => "write",
            Kind::Break => "break",
            Kind::Extend => "extend",
        })
    }
}

/// A test, and a description of the claim that it checks.
#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Claim {
    /// The name of the test function.
    pub test: String,
    /// The claim, as a sentence for the student.
    pub says: String,
}

/// A plausible wrong answer.
#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Wrong {
    /// Identifies the answer within its task.
    pub name: String,
    /// The misconception behind it.
    pub misconception: String,
    /// The test that fails with this answer.
    pub fails: String,
    /// A part of the message that the failing test must print.
    pub answer: String,
    /// The edit that turns the solution into this answer. Without one, the answer is the file
    /// `wrong/NAME.rs` in the task's folder.
    pub replace: Option<Vec<Replacement>>,
}

/// The fields of a `task.toml`.
#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct About {
    /// The number after the dot in the task's id, from 1.
    pub number: u32,
    /// The title, without the number.
    pub title: String,
    /// How difficult the task is.
    pub level: Level,
    /// What the student does.
    pub kind: Kind,
    /// How many minutes the task takes.
    pub minutes: u32,
    /// The anchor of the section to read first, on any of the chapter's pages.
    pub section: String,
    /// The task's instructions.
    pub asks: String,
    /// The hints, ranging from a nudge to nearly the whole solution.
    pub hints: Vec<String>,
    /// What must hold for a correct answer.
    pub claims: Vec<Claim>,
    /// Answers that the tests must reject.
    #[serde(default)]
    pub wrong: Vec<Wrong>,
}

/// A task of a chapter, or a stage of the course.
#[derive(Clone, Debug)]
pub struct Task {
    /// The name of its folder, its module and its test file.
    pub name: String,
    /// The number of its chapter.
    pub chapter: u32,
    /// The folder of its chapter, relative to the repository's root.
    pub folder: PathBuf,
    /// The package that it belongs to.
    pub package: String,
    /// The page with the section to read first, relative to the repository's root.
    pub page: PathBuf,
    /// Its description.
    pub about: About,
}

impl Task {
    /// Whether this is a stage of the course.
    pub fn is_stage(&self) -> bool {
        self.chapter == NO_CHAPTER
    }

    /// The task's number, such as `01.2` or `raft.3`.
    pub fn id(&self) -> String {
        if self.is_stage() {
            return format!("{COURSE}.{}", self.about.number);
        }
        format!("{:02}.{}", self.chapter, self.about.number)
    }

    /// An identifier that stays the same when tasks are reordered: `01.ready_loop`.
    pub fn key(&self) -> String {
        if self.is_stage() {
            return self.id();
        }
        format!("{:02}.{}", self.chapter, self.name)
    }

    /// The student's file, relative to the repository's root.
    pub fn file(&self) -> PathBuf {
        self.folder.join("src").join(format!("{}.rs", self.name))
    }

    /// The file with the task's tests.
    pub fn tests(&self) -> PathBuf {
        self.folder.join("tests").join(format!("{}.rs", self.name))
    }

    /// The file that the task begins with. A stage begins with the solution to the one before.
    pub fn starter(&self) -> PathBuf {
        match self.about.number {
            _ if !self.is_stage() => self.task_folder().join("starter.rs"),
            1 => self.folder.join("starter.rs"),
            number => stage_folder(number - 1).join("solution.rs"),
        }
    }

    /// The file with the solution.
    pub fn solution(&self) -> PathBuf {
        self.task_folder().join("solution.rs")
    }

    /// The file of a wrong answer that is not an edit of the solution.
    pub fn wrong(&self, wrong: &Wrong) -> PathBuf {
        self.task_folder()
            .join("wrong")
            .join(format!("{}.rs", wrong.name))
    }

    /// The file with the typical mistakes and the harmless edits of a stage.
    pub fn mistakes(&self) -> PathBuf {
        let file = format!("grader/mistakes/{}.toml", self.about.number);
        self.folder.join(file)
    }

    /// The folder that contains `task.toml`.
    pub fn task_folder(&self) -> PathBuf {
        if self.is_stage() {
            return stage_folder(self.about.number);
        }
        self.folder.join("tasks").join(&self.name)
    }

    /// Returns the heading of the section to read first. `page` is the text of the task's page.
    pub fn section<'a>(&self, page: &'a str) -> Option<&'a str> {
        let headings = page.lines().filter_map(|line| line.strip_prefix("##"));
        headings
            .map(|heading| text_and_anchor(heading.trim_start_matches('#').trim()))
            .find(|(_, anchor)| *anchor == self.about.section)
            .map(|(words, _)| words)
    }

    /// Formats the task's heading: `01.2 · Turn the loop (Moderate, write, 20 minutes)`.
    pub fn heading(&self) -> String {
        let About {
            title,
            level,
            kind,
            minutes,
            ..
        } = &self.about;
        format!(
            "{} · {title} ({level}, {kind}, {minutes} minutes)",
            self.id()
        )
    }
}
