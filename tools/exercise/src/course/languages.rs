//! The starters for languages other than Rust. They are compiled in, because `raft-grader` has no
//! repository.

use std::path::Path;

use super::program::{Tool, quoted};
use super::wording::{self, Wording};
use crate::failure::Failure;
use crate::{progress, say};

#[derive(Debug)]
pub(crate) struct Language {
    pub(crate) name: &'static str,
    /// Starts the engine, in its folder.
    pub(crate) command: &'static str,
    /// The name of the student's file.
    pub(crate) file: &'static str,
    pub(crate) starter: &'static str,
    /// Solves the last stage, and has the markers for [`Language::solution_up_to`].
    pub(crate) solution: &'static str,
    /// The names and contents of the files that the student leaves alone.
    pub(crate) library: &'static [(&'static str, &'static str)],
    /// How the line with the main function begins, if the language has one.
    pub(crate) main: &'static str,
    /// Whether all files of a folder are compiled together, below a manifest.
    pub(crate) has_modules: bool,
    pub(super) wording: Wording,
}

pub(crate) const LANGUAGES: [Language; 2] = [
    Language {
        name: "python",
        command: if cfg!(windows) {
            "python raft.py"
        } else {
            "python3 raft.py"
        },
        file: "raft.py",
        starter: course_file!("python/raft.py"),
        solution: course_file!("python/solution.py"),
        library: &[("course.py", course_file!("python/course.py"))],
        main: "",
        has_modules: false,
        wording: wording::PYTHON,
    },
    Language {
        name: "go",
        command: "go run .",
        file: "raft.go",
        starter: course_file!("go/raft.go"),
        solution: course_file!("go/solution/raft.go"),
        library: &[
            ("go.mod", course_file!("go/go.mod")),
            ("course/course.go", course_file!("go/course/course.go")),
            ("course/protocol.go", course_file!("go/course/protocol.go")),
        ],
        main: "func main(",
        has_modules: true,
        wording: wording::GO,
    },
];

impl Language {
    pub(crate) fn named(name: &str) -> Option<&'static Self> {
        LANGUAGES
            .iter()
            .find(|it| it.name.eq_ignore_ascii_case(name))
    }

    /// The language of the student's file in the current folder. Fails if there are several.
    pub(crate) fn of_current_folder() -> Result<Option<&'static Self>, Failure> {
        let mut present = LANGUAGES.iter().filter(|it| it.is_present());
        match (present.next(), present.next()) {
            (Some(one), Some(other)) => Err(Failure::Usage(format!(
                "this folder has both {} and {}. Add --language {} or --language {}",
                one.file, other.file, one.name, other.name
            ))),
            (only, _) => Ok(only),
        }
    }

    /// Guesses the language of the engine that `command` starts. A compiled engine's command says
    /// nothing, so the current folder decides.
    pub(super) fn of_command(command: &str) -> Option<&'static Self> {
        let is_named = |it: &&Self| {
            let extension = Path::new(it.file).extension();
            let mut words = command.split([' ', '"', '\'']);
            words.any(|word| word == it.name || Path::new(word).extension() == extension)
        };
        let named = LANGUAGES.iter().find(is_named);
        named.or_else(|| LANGUAGES.iter().rfind(|it| it.is_present()))
    }

    /// What `hint` and `solution` need after them to choose this language in the current folder.
    pub(crate) fn option(&self) -> String {
        match Self::of_current_folder() {
            Ok(Some(found)) if found.name == self.name => String::new(),
            _ => format!(" --language {}", self.name),
        }
    }

    fn is_present(&self) -> bool {
        Path::new(self.file).is_file()
    }
}

/// Writes a starter into `folder`. Writes nothing if that would replace a file.
pub(crate) fn write_starter(tool: Tool, name: &str, folder: &Path) -> Result<(), Failure> {
    let Some(language) = Language::named(name) else {
        return Err(Failure::Usage(format!(
            "there is no starter for `{name}`, only for python and go. The book's page \"The \
             engine protocol\" explains how to write one"
        )));
    };
    let files = [language.library, &[(language.file, language.starter)]].concat();
    if let Some(path) = files
        .iter()
        .rev()
        .map(|it| folder.join(it.0))
        .find(|it| it.exists())
    {
        return Err(Failure::Failed(format!(
            "{} already exists, so nothing was written. Choose another folder",
            path.display()
        )));
    }
    for (name, content) in files {
        progress::write(&folder.join(name), content)?;
    }
    let tool = tool.in_any_folder();
    say!(
        "Your engine is {}. To check it:\n\n  cd {}\n  {tool} check raft.1 --run {}",
        folder.join(language.file).display(),
        quoted(&folder.to_string_lossy()),
        quoted(language.command)
    );
    Ok(())
}
