//! The starters for languages other than Rust. They are compiled in, because `raft-grader` has no
//! repository.

use std::path::Path;

use super::program::{Tool, quoted};
use crate::failure::Failure;
use crate::{progress, say};

#[derive(Debug)]
pub(crate) struct Language {
    name: &'static str,
    /// Starts the engine, in its folder.
    pub(crate) command: &'static str,
    /// The name of the student's file.
    pub(crate) file: &'static str,
    pub(crate) starter: &'static str,
    pub(crate) solution: &'static str,
    /// The names and contents of the files that the student leaves alone.
    pub(crate) library: &'static [(&'static str, &'static str)],
    /// How the line with the main function begins, if the language has one.
    pub(crate) main: &'static str,
    /// Whether all files of a folder are compiled together, below a manifest.
    pub(crate) has_modules: bool,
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
    },
];

/// Writes a starter into `folder`. Writes nothing if that would replace a file.
pub(crate) fn write_starter(tool: Tool, name: &str, folder: &Path) -> Result<(), Failure> {
    let Some(language) = LANGUAGES
        .iter()
        .find(|it| it.name.eq_ignore_ascii_case(name))
    else {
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
    say!(
        "Your engine is {}. To check it:\n\n  cd {}\n  {tool} check raft.1 --run {}",
        folder.join(language.file).display(),
        quoted(&folder.to_string_lossy()),
        quoted(language.command)
    );
    Ok(())
}
