//! What a caption tells the reader to do, and in which words.

use std::fmt;

use start::listing::{Action, is_inside_crate};

/// What stands between the parts of a caption.
pub(crate) const SEPARATOR: &str = " · ";

const TERMINAL: &str = "Terminal ";
const IN_REPOSITORY: &str = "first go to the repository's folder";
const BESIDE_FIRST: &str = "in the same folder as terminal 1";
const REPEAT: &str = "repeat until it prints this";
const RUNNING: &str = "leave it running";
const EXIT: &str = "fails with exit code ";

#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Instruction {
    /// Change a file. Its path is relative to the reader's crate.
    File(String, Action),
    Terminal(Run),
}

/// Where and how to run the commands of a block.
#[derive(Debug, Default, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Run {
    pub(crate) terminal: u8,
    pub(crate) folder: Folder,
    /// Whether each command is repeated until it prints what the page shows.
    pub(crate) repeat: bool,
    /// Whether the last command keeps running.
    pub(crate) running: bool,
    /// The exit code of the last command.
    pub(crate) exit: u8,
}

/// The folder that a terminal goes to before it runs a block.
#[derive(Debug, Default, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Folder {
    #[default]
    Unchanged,
    Repository,
    OfFirstTerminal,
}

impl Instruction {
    /// Returns `None` if the caption does not tell the reader to do anything.
    pub(crate) fn of_caption(caption: &str) -> Option<Self> {
        let mut parts = caption.split(SEPARATOR);
        let subject = parts.next()?;
        let Some(number) = subject.strip_prefix(TERMINAL) else {
            let action = Action::of_caption(parts.next()?)?;
            return is_inside_crate(subject).then(|| Self::File(subject.to_owned(), action));
        };
        let mut run = Run {
            terminal: number.parse().ok()?,
            ..Run::default()
        };
        for part in parts {
            match part {
                IN_REPOSITORY => run.folder = Folder::Repository,
                BESIDE_FIRST => run.folder = Folder::OfFirstTerminal,
                REPEAT => run.repeat = true,
                RUNNING => run.running = true,
                _ => run.exit = part.strip_prefix(EXIT)?.parse().ok()?,
            }
        }
        Some(Self::Terminal(run))
    }
}

/// Writes the caption.
impl fmt::Display for Instruction {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let run = match self {
            Self::File(file, action) => return write!(f, "{file}{SEPARATOR}{}", action.caption()),
            Self::Terminal(run) => run,
        };
        write!(f, "{TERMINAL}{}", run.terminal)?;
        let exit = format!("{EXIT}{}", run.exit);
        for (applies, words) in [
            (run.folder == Folder::Repository, IN_REPOSITORY),
            (run.folder == Folder::OfFirstTerminal, BESIDE_FIRST),
            (run.repeat, REPEAT),
            (run.running, RUNNING),
            (run.exit != 0, &exit),
        ] {
            if applies {
                write!(f, "{SEPARATOR}{words}")?;
            }
        }
        Ok(())
    }
}

/// The caption of an excerpt from one of the reader's files.
pub(crate) fn only_to_read(file: &str) -> String {
    format!("{file}{SEPARATOR}nothing to type")
}
