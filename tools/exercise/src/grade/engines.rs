//! Recognizes the files of an engine that is a program of its own.

use std::path::{Component, Path, PathBuf};

use super::known::{self, Likeness};
use super::{copies, names};
use crate::course::{LANGUAGES, Language, SOURCES};

/// The script that starts an engine in any language.
pub(super) const SCRIPT: &str = "run.sh";

/// How an answer is run.
#[derive(Clone, Debug)]
pub(crate) enum Form {
    /// It is compiled with the tests, or with the course's grader.
    Rust,
    /// An engine in a language that has a starter.
    Source {
        language: &'static Language,
        /// Whether the program begins in this file.
        is_main: bool,
    },
    Script,
    /// A file that `--run` names, with the path that the command expects.
    Named(PathBuf),
}

impl Form {
    /// Of the ways to start one version, the lowest rank that works is graded.
    pub(super) fn rank(&self) -> u8 {
        match self {
            Form::Named(_) => 0,
            Form::Script => 1,
            Form::Rust | Form::Source { .. } => 2,
        }
    }

    pub(super) fn is_code(&self) -> bool {
        !matches!(self, Form::Script)
    }

    pub(super) fn is_main(&self) -> bool {
        !matches!(self, Form::Source { is_main: false, .. })
    }

    pub(super) fn language(&self) -> Option<&'static Language> {
        match self {
            Form::Source { language, .. } => Some(language),
            _ => None,
        }
    }
}

/// The words of a shell command.
pub(super) fn words(command: &str) -> impl Iterator<Item = &str> {
    let is_apart = |it: char| it.is_whitespace() || "\"';&|()<>".contains(it);
    command.split(is_apart).filter(|word| !word.is_empty())
}

/// The words of a command that may be files of a student's project.
pub(super) fn named_files(command: &str) -> Vec<PathBuf> {
    let files = words(command).filter_map(|word| {
        let path = Path::new(word.trim_start_matches("./"));
        let is_inside = (path.components()).all(|it| matches!(it, Component::Normal(_)));
        let is_file = path.extension().is_some() || word.starts_with("./");
        (is_inside && is_file && !word.starts_with('-')).then(|| path.to_owned())
    });
    files.collect()
}

/// Whether a file with this name is source code or a script.
pub(super) fn is_source(name: impl AsRef<Path>) -> bool {
    let extension = name.as_ref().extension().unwrap_or_default();
    let mut known = SOURCES.iter().chain(&["sh"]);
    known.any(|it| extension.eq_ignore_ascii_case(it))
}

/// Whether a starter's library has a file with this name.
pub(super) fn is_library(name: &str) -> bool {
    let mut files = LANGUAGES.iter().flat_map(|it| it.library);
    files.any(|(path, _)| Path::new(path).ends_with(name))
}

/// Whether this code appears to answer the grader's calls, by itself or with a starter's library.
pub(super) fn speaks(text: &str) -> bool {
    let text = text.to_lowercase();
    let pairs = [["serve(", "course"], ["protocol", "stdin"]];
    pairs.iter().any(|it| it.iter().all(|it| text.contains(it)))
}

/// The roles of the file `name` in an engine, given the files that `--run` names.
pub(super) fn recognize(
    path: &Path,
    name: &str,
    text: &str,
    named: &[PathBuf],
) -> (Vec<Form>, Likeness) {
    let plain = names::plain(name);
    let is_called = |it: &Path| {
        let wanted = it.file_name().unwrap_or_default();
        wanted == name || wanted.eq_ignore_ascii_case(&plain)
    };
    let called = named.iter().filter(|it| is_called(it));
    let mut forms: Vec<_> = called.cloned().map(Form::Named).take(1).collect();
    if is_called(Path::new(SCRIPT)) {
        forms.push(Form::Script);
    }
    let extension = Path::new(&plain).extension();
    let is_its = |it: &&Language| Path::new(it.file).extension() == extension;
    let Some(language) = LANGUAGES.iter().find(is_its) else {
        // `raft_final.js` can take the place of `raft.js`, unless it is only a module.
        let is_variant = |it: &&PathBuf| {
            let stem = it.file_stem().unwrap_or_default().to_string_lossy();
            forms.is_empty()
                && it.extension() == extension
                && plain.contains(&*stem)
                && speaks(text)
        };
        let variant = named.iter().find(is_variant);
        forms.extend(variant.cloned().map(Form::Named));
        return (forms, Likeness::Neither);
    };
    let code = |text| copies::essence(language.file, text);
    let likeness = if code(text) == code(language.starter) {
        Likeness::Starter
    } else if copies::stage_of(language, text).is_some() {
        Likeness::Solution
    } else {
        Likeness::Neither
    };
    // The repository has the solution beside the starter, perhaps in another version than ours.
    let is_shipped = path.ancestors().take(2).any(|it| {
        let is_in_crate = || it.with_file_name("..").join("stages").is_dir();
        it.file_stem().is_some_and(|stem| stem == "solution")
            && it.with_file_name(language.file).is_file()
            && is_in_crate()
    });
    if is_shipped {
        forms.retain(|it| matches!(it, Form::Named(named) if path.ends_with(named) && !named.ends_with(language.file)));
        return (forms, Likeness::Solution);
    }
    let title = known::title(language.starter);
    let has_title = text.lines().any(|line| line.trim() == title);
    let is_named = names::before_task(&names::words(name), "raft").is_some();
    if !is_library(&plain) && (is_named || has_title || speaks(text)) {
        let is_main = speaks(text) && text.contains(language.main);
        forms.push(Form::Source { language, is_main });
    }
    (forms, likeness)
}
