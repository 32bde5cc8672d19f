//! Finds the page that gives a line of the reader's program.

use start::{Chapter, Page, Replay, Sources};

/// The pages so far, each with the crate as it stands at its end.
#[derive(Default)]
pub(crate) struct Origins(Vec<(Page, Sources)>);

impl Origins {
    /// Adds the page that `replay` has just followed.
    pub(crate) fn note(&mut self, page: &Page, replay: &Replay<'_>) {
        let sources = replay.sources(page.chapter.crate_folder());
        self.0.push((page.clone(), sources.unwrap_or_default()));
    }

    /// Returns the last page that adds a line with this text to `file` in the chapter's crate.
    pub(crate) fn page_of(&self, chapter: Chapter, file: &str, line: &str) -> Option<&str> {
        let crates = [chapter, chapter.continues().unwrap_or(chapter)].map(Chapter::crate_folder);
        let (mut before, mut origin) = (0, None);
        for (page, sources) in &self.0 {
            if crates.contains(&page.chapter.crate_folder()) {
                let text = sources.files.get(file).map_or("", String::as_str);
                let count = text.lines().filter(|it| *it == line).count();
                if count > before {
                    origin = Some(page.file.as_str());
                }
                before = count;
            }
        }
        origin
    }
}
