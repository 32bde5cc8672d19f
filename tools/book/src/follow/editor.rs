//! Changes the files of the reader's crate as the captions say.

use std::fs;
use std::io;
use std::path::{Path, PathBuf};

use start::listing::Action;

use crate::finding::Problem;

#[derive(Default)]
pub(super) struct Editor {
    /// The files with an experiment in them, and their text before it.
    experiments: Vec<(PathBuf, String)>,
}

impl Editor {
    pub(super) fn change(
        &mut self,
        folder: &Path,
        file: &str,
        action: &Action,
        code: &str,
    ) -> Result<(), Problem> {
        if *action != Action::Try {
            self.expect_no_experiment()?;
        }
        let path = folder.join(file);
        let old = fs::read_to_string(&path).ok();
        let new = action.apply(file, old.as_deref(), code)?;
        if let (Action::Try, Some(old)) = (action, old) {
            self.experiments.push((path.clone(), old));
        }
        write(&path, &new)
    }

    pub(super) fn undo_experiments(&mut self) -> Result<(), Problem> {
        while let Some((path, text)) = self.experiments.pop() {
            write(&path, &text)?;
        }
        Ok(())
    }

    pub(super) fn expect_no_experiment(&self) -> Result<(), Problem> {
        if self.experiments.is_empty() {
            return Ok(());
        }
        Err(Problem::new(
            "an experiment was never run",
            "put a terminal block directly after the `try=` block",
        ))
    }
}

fn write(path: &Path, text: &str) -> Result<(), Problem> {
    let write = || -> io::Result<()> {
        fs::create_dir_all(path.parent().unwrap_or(path))?;
        fs::write(path, text)
    };
    write().map_err(|error| {
        Problem::new(
            format!("cannot write {}: {error}", path.display()),
            "correct the path",
        )
    })
}
