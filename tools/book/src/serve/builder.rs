//! Builds as little of the book as the browser needs.
//!
//! The whole book takes too long to build after every save. So after a change, each page is
//! rendered when it is requested, as a draft: a site in which the other pages are empty. The
//! print view and the EPUB need a complete build. The search keeps the index of the last one,
//! because waiting for a new index after every save would be worse than missing new words.

use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};
use std::rc::Rc;

use anyhow::{Result, bail};

use crate::api::Api;
use crate::finding;
use crate::site::{self, Audience, RenderedPage};
use crate::workspace::Workspace;

pub(super) struct Builder {
    root: PathBuf,
    api: Api,
    /// The folder of the last complete build.
    complete: PathBuf,
    /// Whether a source has changed since then.
    is_outdated: bool,
    /// The folder and the Markdown files of the last build, if it was a successful draft.
    draft: Option<(PathBuf, Vec<PathBuf>)>,
    pages: Vec<RenderedPage>,
    /// The Markdown file of the page that was requested last.
    open: Option<PathBuf>,
}

impl Builder {
    /// Builds the whole book.
    pub(super) fn start(root: &Path, api: Api) -> Result<Self> {
        let mut builder = Self {
            root: root.to_owned(),
            api,
            complete: PathBuf::new(),
            is_outdated: true,
            draft: None,
            pages: Vec::new(),
            open: None,
        };
        if !builder.build(None)? {
            bail!("the book cannot be served until the problems above are fixed");
        }
        Ok(builder)
    }

    /// Renders the open page, and those that show a changed file, so that their problems are
    /// reported. Returns false if that fails.
    pub(super) fn update(&mut self, changed: BTreeSet<PathBuf>) -> bool {
        // A directive's path is relative, so it may lack `book/`.
        let names: Vec<_> = changed
            .iter()
            .map(|it| it.strip_prefix("book").unwrap_or(it))
            .map(|it| format!("../{}", it.display()).replace('\\', "/"))
            .collect();
        let shows_it = |page: &&PathBuf| {
            fs::read_to_string(self.root.join(page))
                .is_ok_and(|text| names.iter().any(|name| text.contains(name)))
        };
        let pages = self
            .pages
            .iter()
            .map(|page| &page.markdown)
            .filter(shows_it);
        let pages = pages.chain(&self.open).cloned().chain(changed).collect();
        self.is_outdated = true;
        self.try_build(Some(pages))
    }

    /// Builds the file at a URL's decoded `path` if necessary. Returns the folder to serve it from,
    /// or `None` if it cannot be built.
    pub(super) fn folder_for(&mut self, path: &str) -> Option<&Path> {
        let mut file = PathBuf::from(path.trim_start_matches('/'));
        if path.ends_with('/') {
            file.push("index.html");
        }
        let page = self.pages.iter().find(|page| page.html == file);
        let page = page.or(self
            .pages
            .first()
            .filter(|_| file == Path::new("index.html")));
        // `cargo book build` and `check` replace the complete book, and rename its index.
        let is_index = path == "/searchindex.js";
        let needs_all_pages = (is_index && !self.complete.join(&file).exists())
            || path == "/print.html"
            || file.extension().is_some_and(|it| it == "epub");
        if let Some(page) = page.map(|page| page.markdown.clone()) {
            self.open = Some(page.clone());
            let is_drafted = matches!(&self.draft, Some((_, pages)) if pages.contains(&page));
            if self.is_outdated && !is_drafted && !self.try_build(Some(vec![page])) {
                return None;
            }
        } else if needs_all_pages && self.is_outdated {
            eprintln!("Building the whole book for {}", file.display());
            if !self.try_build(None) {
                return None;
            }
        }
        match &self.draft {
            Some((folder, _)) if !is_index => Some(folder),
            _ => Some(&self.complete),
        }
    }

    fn try_build(&mut self, draft: Option<Vec<PathBuf>>) -> bool {
        let built = self.build(draft);
        let written = built
            .inspect_err(|error| eprintln!("error: {error:#}"))
            .unwrap_or(false);
        if !written {
            println!("The book will not update until the problems above are fixed.");
        }
        written
    }

    /// Reports the problems, and returns false if they kept the site from being written.
    fn build(&mut self, draft: Option<Vec<PathBuf>>) -> Result<bool> {
        self.draft = None;
        let workspace = Rc::new(Workspace::load(&self.root)?);
        let audience = draft.as_deref().map_or(Audience::Local, Audience::Draft);
        let site = site::build(&workspace, audience, self.api)?;
        finding::report(site.findings);
        if site.written {
            self.pages = site.pages;
            match draft {
                Some(pages) => self.draft = Some((site.folder, pages)),
                None => (self.complete, self.is_outdated) = (site.folder, false),
            }
        }
        Ok(site.written)
    }
}
