//! Replaces the book's own directives with Markdown and HTML, before mdBook's preprocessors read
//! the page.
//!
//! This module finds the directives. Each kind has its own module: [`listing`] for listings,
//! [`figure`] for drawings, [`storage_case`] for the pictures of a storage, [`curves`] and
//! [`table`] for measurements, [`sequence`] for traces, [`playground`] for live clusters, [`lab`]
//! for labs, and [`teaching`] for the tables for teachers. [`step`] is for the blocks that the
//! reader acts on, [`runner`] runs a story, and [`program`] shows the reader's whole crate.
//! [`languages`] adds Python and Go to the course, and [`typed`] shortens its commands. [`day`]
//! draws the pictures of "The whole algorithm". To add a directive, add a module with a function
//! that returns the replacement, and an arm in [`Page::expand_directive`].

mod anchor;
mod curves;
mod figure;
mod lab;
mod languages;
mod listing;
mod playground;
mod problems;
mod program;
mod runner;
mod sequence;
mod step;
mod storage_case;
mod table;
mod teaching;
mod typed;

use std::cell::RefCell;
use std::collections::BTreeSet;
use std::ops::Range;
use std::path::{Path, PathBuf};
use std::rc::Rc;

use mdbook_driver::book::{Book, BookItem};
use mdbook_driver::errors::Result;
use mdbook_preprocessor::{Preprocessor, PreprocessorContext};

use crate::day;
use crate::finding::{Finding, Problem};
use crate::page::{self, Directive, Fence};
use crate::playground::Files;
use crate::playground::story::Story;
use crate::workspace::Workspace;

/// The problems on all pages, and the total number of listings.
#[derive(Debug, Default)]
pub(crate) struct Seen {
    pub(crate) findings: Vec<Finding>,
    pub(crate) listings: usize,
}

/// The preprocessor that expands the directives. It runs before mdBook's own.
pub(crate) struct Directives {
    workspace: Rc<Workspace>,
    /// The files of the playground, if the book has one.
    playground: Rc<Option<Files>>,
    seen: Rc<RefCell<Seen>>,
}

impl Directives {
    pub(crate) fn new(
        workspace: Rc<Workspace>,
        playground: Rc<Option<Files>>,
        seen: Rc<RefCell<Seen>>,
    ) -> Self {
        Self {
            workspace,
            playground,
            seen,
        }
    }
}

impl Preprocessor for Directives {
    fn name(&self) -> &'static str {
        "directives"
    }

    fn run(&self, context: &PreprocessorContext, mut book: Book) -> Result<Book> {
        let source = context.root.join(&context.config.book.src);
        let mut seen = self.seen.borrow_mut();
        book.for_each_mut(|item| {
            if let BookItem::Chapter(chapter) = item
                && let Some(path) = &chapter.source_path
            {
                let mut page = Page {
                    path: source.join(path),
                    text: &typed::page(&chapter.content),
                    workspace: &self.workspace,
                    playground: self.playground.as_ref().as_ref(),
                    seen: &mut seen,
                    terminals: BTreeSet::new(),
                    story: None,
                };
                chapter.content = page.expand();
            }
        });
        Ok(book)
    }
}

/// A range of the page and its replacement.
struct Edit {
    range: Range<usize>,
    text: String,
}

struct Page<'a> {
    path: PathBuf,
    text: &'a str,
    workspace: &'a Workspace,
    playground: Option<&'a Files>,
    seen: &'a mut Seen,
    /// The terminals that the page has used so far.
    terminals: BTreeSet<u8>,
    story: Option<Story>,
}

impl Page<'_> {
    fn expand(&mut self) -> String {
        let mut edits: Vec<Edit> = page::fences(self.text)
            .iter()
            .filter_map(|fence| self.expand_fence(fence))
            .collect();
        let loose: Vec<Directive> = page::directives(self.text)
            .into_iter()
            .filter(|directive| {
                let inside = |edit: &Edit| edit.range.contains(&directive.range.start);
                !edits.iter().any(inside)
            })
            .collect();
        edits.extend(loose.iter().filter_map(|it| self.expand_directive(it)));
        if let Some(step) = self.story.as_ref().and_then(Story::untold) {
            let problem = playground::invalid(step, "this step of the story has no passage");
            self.found(problem, self.text.lines().count());
        }
        if let Some(switch) = self.language_switch() {
            match languages::translations(self.text, self.workspace) {
                Ok(translations) => edits.extend(translations),
                Err(problem) => self.found(problem, switch.line),
            }
        }
        apply(self.text, edits)
    }

    fn language_switch(&self) -> Option<Directive> {
        let mut directives = page::directives(self.text).into_iter();
        directives.find(|it| it.name == "languages")
    }

    /// Expands a block if it is a listing.
    fn expand_fence(&mut self, fence: &Fence) -> Option<Edit> {
        let expanded = if step::is_step(fence) {
            step::expand(fence, &self.path, &mut self.terminals)
        } else if listing::is_listing(fence) {
            listing::expand(fence, self.folder(), self.workspace)
        } else {
            return None;
        };
        self.seen.listings += 1;
        let block = match expanded {
            Ok(figure) if fence.language() == "rust" && self.language_switch().is_some() => {
                languages::only_for("rust", &figure)
            }
            Ok(figure) => figure,
            Err(problem) => {
                let shown = format!("```text\nThis listing is broken: {}\n```", problem.what);
                self.found(problem, fence.line);
                shown
            }
        };
        let indented = page::indent_lines(&block, &fence.indent);
        Some(Edit {
            range: fence.range.clone(),
            // The page already contains the indentation of the first line.
            text: indented[fence.indent.len()..].to_string(),
        })
    }

    /// Expands a directive outside of a listing. Problems are also shown on the page, to help its
    /// author.
    fn expand_directive(&mut self, directive: &Directive) -> Option<Edit> {
        let argument = &directive.argument;
        // `None` means that mdBook expands the directive.
        let expanded = match directive.name.as_str() {
            "title" => Ok(None),
            "include" => listing::read(argument, self.folder(), self.workspace).map(|_| None),
            "figure" => figure::expand(argument, self.workspace).map(Some),
            "day" => day::expand(argument).map(Some),
            "program" => program::expand(argument, &self.workspace.root).map(Some),
            "problems" => problems::expand(argument, self.playground).map(Some),
            "run" => runner::expand(argument, self.playground).map(Some),
            "storage-case" => storage_case::expand(argument).map(Some),
            "lab" => lab::expand(argument, self.folder(), self.workspace).map(Some),
            "languages" => languages::switch(self.workspace).map(Some),
            "types" => languages::types(argument, self.workspace).map(Some),
            "curves" => curves::expand(argument, self.folder(), self.workspace).map(Some),
            "table" => table::expand(argument, self.folder(), self.workspace).map(Some),
            "diagram" => {
                let mut figure = sequence::expand(argument, self.folder(), self.workspace);
                if self.language_switch().is_some() {
                    figure = figure.map(|it| languages::translate_caption(&it));
                }
                figure.map(|figure| Some(figure + &self.comparison(argument)))
            }
            "playground" => {
                let files = self.playground;
                playground::expand(argument, self.folder(), self.workspace, files).map(Some)
            }
            "story" => playground::story(argument, self.folder(), self.workspace, self.playground)
                .map(|(story, stage)| {
                    self.story = Some(story);
                    Some(stage)
                }),
            "passage" => (self.story.as_mut())
                .ok_or_else(|| "a passage must come after its story".to_owned())
                .and_then(|story| story.passage(argument).map(Some))
                .map_err(|why| playground::invalid(argument, why)),
            "misconceptions" => teaching::misconceptions(argument, self.workspace).map(Some),
            "timetable" => teaching::timetable(self.workspace).map(Some),
            other => Err(Problem::new(
                format!("unknown directive {{{{#{other} …}}}}"),
                "use {{#include …}}; to show a directive as text, write \\{{#…}}",
            )),
        };
        let text = match expanded {
            Ok(text) => text?,
            Err(problem) => {
                let text = format!("(broken directive: {})", problem.what);
                self.found(problem, directive.line);
                text
            }
        };
        Some(Edit {
            range: directive.range.clone(),
            text,
        })
    }

    /// Returns the placeholder for the button that compares a lab's engine with the original, or an
    /// empty string if the diagram does not show a lab's failure.
    fn comparison(&self, trace: &str) -> String {
        let files = self.playground;
        files.map_or_else(String::new, |files| {
            lab::comparison(trace, &self.path, self.workspace, files)
        })
    }

    fn found(&mut self, problem: Problem, line: usize) {
        let file = self.workspace.relative(&self.path);
        self.seen.findings.push(problem.at(file, line));
    }

    fn folder(&self) -> &Path {
        self.path.parent().unwrap_or(&self.path)
    }
}

fn apply(text: &str, mut edits: Vec<Edit>) -> String {
    edits.sort_by_key(|edit| edit.range.start);
    let mut result = String::with_capacity(text.len());
    let mut done = 0;
    for edit in edits {
        result.push_str(&text[done..edit.range.start]);
        result.push_str(&edit.text);
        done = edit.range.end;
    }
    result.push_str(&text[done..]);
    result
}
