//! Carries out the pages' listings and file commands in memory, without compiling anything.

use std::collections::BTreeMap;
use std::io;
use std::ops::Range;
use std::path::Path;

use crate::chapter::Chapter;
use crate::listing::{self, Action, Problem};
use crate::page::{self, Block, Page};
use crate::shell::Shell;
use crate::sources::{self, MANIFEST, Sources};

/// A reader's crates and terminals, after some of the pages.
pub struct Replay<'a> {
    repository: &'a Path,
    shell: Shell<'a>,
    /// The chapter of the last page.
    chapter: Option<Chapter>,
    /// The folder of each terminal, relative to the repository.
    terminals: BTreeMap<String, String>,
    /// The files with an experiment in them, and their text before it.
    experiments: BTreeMap<String, String>,
    only_manifests: bool,
}

impl<'a> Replay<'a> {
    /// A reader who has not begun.
    pub fn new(repository: &'a Path) -> Self {
        Self {
            repository,
            shell: Shell::new(repository),
            chapter: None,
            terminals: BTreeMap::new(),
            experiments: BTreeMap::new(),
            only_manifests: false,
        }
    }

    /// Skips all other listings, which is faster, and works while an author is changing them.
    pub(crate) fn of_manifests(repository: &'a Path) -> Self {
        Self {
            only_manifests: true,
            ..Self::new(repository)
        }
    }

    /// Carries out the next page. An error names the page, and the line of the block.
    pub fn follow(&mut self, page: &Page) -> io::Result<()> {
        self.follow_lines(page, 0..usize::MAX)?;
        if page.file.ends_with(page::BEFORE_OLDER_DATA) {
            let mut rest = page.clone();
            rest.file = format!("{}/{}", page::FOLDER, page::OLDER_DATA);
            self.follow(&rest)?;
        }
        Ok(())
    }

    /// Carries out the blocks that begin in these lines of the page.
    pub(crate) fn follow_lines(&mut self, page: &Page, lines: Range<usize>) -> io::Result<()> {
        self.terminals.retain(|terminal, _| terminal == "1");
        if self.chapter.replace(page.chapter) != Some(page.chapter)
            && let Some(earlier) = page.chapter.continues()
        {
            self.terminals
                .insert("1".into(), earlier.crate_folder().into());
        }
        let text = sources::read_text(&self.repository.join(&page.file))?;
        let blocks = page::blocks(&text);
        for block in blocks.iter().filter(|it| lines.contains(&it.line)) {
            self.carry_out(block).map_err(|Problem { what, fix }| {
                let (file, line, what) = (&page.file, block.line, what.replace('\n', "\n    "));
                io::Error::other(format!("{file}:{line}: {what}\n    fix: {fix}"))
            })?;
        }
        self.undo_experiments();
        Ok(())
    }

    /// The folder of terminal 1, such as `mine/small`. The listings' paths are relative to it.
    pub fn folder(&self) -> &str {
        self.terminals.get("1").map_or("", String::as_str)
    }

    /// The crate in `folder`, which is relative to the repository. Fails if there is none.
    pub fn sources(&self, folder: &str) -> io::Result<Sources> {
        let files: BTreeMap<_, _> = (self.shell.files.iter())
            .filter_map(|(path, text)| Some((path.strip_prefix(folder)?.strip_prefix('/')?, text)))
            .filter(|(name, _)| *name == MANIFEST || sources::is_typed(name))
            .map(|(name, text)| (name.to_owned(), text.clone()))
            .collect();
        if !files.contains_key(MANIFEST) {
            return Err(io::Error::other(format!(
                "no page creates a crate in `{folder}`"
            )));
        }
        Ok(Sources { files })
    }

    fn carry_out(&mut self, block: &Block<'_>) -> Result<(), Problem> {
        let words = || listing::words(block.info);
        if let Some(terminal) = words().find_map(|it| it.strip_prefix("terminal=")) {
            let first = self.folder().to_owned();
            let folder = self.terminals.entry(terminal.to_owned()).or_insert(first);
            if words().any(|it| it == "repository") {
                folder.clear();
            }
            let body = block.body.replace("\\\n", "");
            for command in body.lines().filter_map(|line| line.strip_prefix("$ ")) {
                self.shell.run(folder, command)?;
            }
            self.undo_experiments();
        } else if let Some((action, file)) = Action::of_fence(block.info).transpose()? {
            self.change(&action, file, &block.body)?;
        } else if block.info.trim().contains([',', ' ', '='])
            && !block.info.starts_with("console,exit=")
        {
            return Err(Problem::new(
                format!("unknown attribute in `{}`", block.info),
                "write `create=`, `replace=`, `append=`, `edit=`, `try=` or `terminal=`",
            ));
        }
        Ok(())
    }

    fn change(&mut self, action: &Action, file: &str, code: &str) -> Result<(), Problem> {
        if *action != Action::Try {
            self.undo_experiments();
        }
        let path = format!("{}/{file}", self.folder());
        let old = self.shell.files.remove(&path);
        let new = if self.only_manifests && file != MANIFEST {
            String::new()
        } else {
            action.apply(file, old.as_deref(), code)?
        };
        if let (Action::Try, Some(old)) = (action, old) {
            self.experiments.entry(path.clone()).or_insert(old);
        }
        self.shell.files.insert(path, new);
        Ok(())
    }

    fn undo_experiments(&mut self) {
        self.shell.files.append(&mut self.experiments);
    }
}
