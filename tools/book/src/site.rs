//! Builds the site: uses mdBook as a library, and runs our preprocessor first.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};
use std::rc::Rc;
use std::sync::LazyLock;

use anyhow::{Context, Result};
use mdbook_driver::MDBook;
use mdbook_driver::book::BookItem;
use mdbook_driver::builtin_preprocessors::{IndexPreprocessor, LinkPreprocessor};
use mdbook_driver::config::Config;
use regex::Regex;
use toml::{Table, Value};

use crate::api::links::ApiLinks;
use crate::api::{self, Api};
use crate::finding::{Finding, Problem};
use crate::playground::Files;
use crate::preprocess::{Directives, Seen};
use crate::publish::{self, Address};
use crate::search;
use crate::summary;
use crate::warnings;
use crate::workspace::{BOOK_TOML, Workspace};

/// The old addresses of sections, and their new ones. A book without this file has none.
const REDIRECTS: &str = "book/data/redirects.toml";

/// Where the site will be served.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Audience<'a> {
    /// At the address that the environment or book.toml gives.
    Published,
    /// At the root of the local server.
    Local,
    /// Like `Local`, but in a separate folder, without the EPUB, and with text only on these pages.
    /// They are Markdown files, relative to the root of the repository.
    Draft(&'a [PathBuf]),
}

/// A rendered page and its Markdown file.
#[derive(Debug, Clone)]
pub(crate) struct RenderedPage {
    /// The page's title in the table of contents.
    pub(crate) title: String,
    /// The title of the page's part in the table of contents.
    pub(crate) part: Option<String>,
    /// The level in the table of contents, from 0.
    pub(crate) level: usize,
    /// The path of the rendered page, relative to the site.
    pub(crate) html: PathBuf,
    /// The path of the Markdown file, relative to the root of the repository.
    pub(crate) markdown: PathBuf,
}

#[derive(Debug)]
pub(crate) struct Site {
    pub(crate) folder: PathBuf,
    pub(crate) pages: Vec<RenderedPage>,
    pub(crate) listings: usize,
    pub(crate) findings: Vec<Finding>,
    /// False if the site was not written because of the findings.
    pub(crate) written: bool,
}

/// Returns the settings of book.toml and the environment, with the changes that this tool needs.
pub(crate) fn load_config(root: &Path, audience: Audience<'_>) -> Result<Config> {
    let mut config = Config::from_disk(root.join(BOOK_TOML)).context("cannot read book.toml")?;
    config
        .update_from_env()
        .context("cannot apply the MDBOOK_ environment variables")?;
    // `output.site` is how mdBook's own program calls this one, which renders only HTML.
    let mut html: Table = config.get("output.site.html")?.unwrap_or_default();
    merge(&mut html, config.get("output.html")?.unwrap_or_default());
    config.set("output", BTreeMap::from([("html", html)]))?;
    if root.join(REDIRECTS).exists() {
        let failed = || format!("cannot read {REDIRECTS}");
        let text = fs::read_to_string(root.join(REDIRECTS)).with_context(failed)?;
        let mut redirects: BTreeMap<String, String> = toml::from_str(&text).with_context(failed)?;
        let in_book_toml: Option<BTreeMap<String, String>> = config.get("output.html.redirect")?;
        redirects.extend(in_book_toml.unwrap_or_default());
        config.set("output.html.redirect", redirects)?;
    }
    // Otherwise, mdBook would create an empty page for a `SUMMARY.md` entry without a file.
    config.build.create_missing = false;
    // mdBook's preprocessors still run, but after ours: see `run_mdbook`.
    config.build.use_default_preprocessors = false;
    // `search` replaces mdBook's index, so leave that empty. The empty path matches every page.
    let no_page = serde_json::json!({ "": { "enable": false } });
    config.set("output.html.search.chapter", no_page)?;
    if let Audience::Draft(_) = audience {
        config.build.build_dir = "target/book-draft".into();
    }
    if audience != Audience::Published {
        // A draft must ask for the same search index as the complete book.
        config.set("output.html.hash-files", false)?;
        config.set("output.html.site-url", "/")?;
    } else if let Some(address) = address(audience)? {
        config.set("output.html.site-url", address.path())?;
    }
    Ok(config)
}

/// Adds `overrides` to `table`, key by key at every depth.
fn merge(table: &mut Table, overrides: Table) {
    for (key, value) in overrides {
        match (table.get_mut(&key), value) {
            (Some(Value::Table(inner)), Value::Table(value)) => merge(inner, value),
            (_, value) => drop(table.insert(key, value)),
        }
    }
}

/// The address of the published site, if it is known.
fn address(audience: Audience<'_>) -> Result<Option<Address>> {
    match audience {
        Audience::Published => Address::from_environment(),
        Audience::Local | Audience::Draft(_) => Ok(None),
    }
}

/// The folder of the pages.
pub(crate) fn source_folder(root: &Path, config: &Config) -> PathBuf {
    root.join(&config.book.src)
}

pub(crate) fn build(workspace: &Rc<Workspace>, audience: Audience<'_>, api: Api) -> Result<Site> {
    let config = load_config(&workspace.root, audience)?;
    build_with(workspace, config, audience, api)
}

/// Builds the site with settings that come from [`load_config`].
pub(crate) fn build_with(
    workspace: &Rc<Workspace>,
    config: Config,
    audience: Audience<'_>,
    api: Api,
) -> Result<Site> {
    let source = source_folder(&workspace.root, &config);
    let mut site = Site {
        folder: workspace.root.join(&config.build.build_dir),
        pages: Vec::new(),
        listings: 0,
        findings: Vec::new(),
        written: false,
    };
    let summary = summary::check(&source, workspace)?;
    let complete = summary.missing.is_empty();
    site.findings.extend(summary.missing);
    site.findings.extend(summary.unlisted);
    if !complete {
        return Ok(site);
    }

    let seen = Rc::new(RefCell::new(Seen::default()));
    let to_finish = config.clone();
    let playground = Rc::new(Files::prepare(workspace)?);
    let wanted = |page: &Path| match audience {
        Audience::Draft(pages) => pages.contains(&workspace.relative(&source.join(page))),
        _ => true,
    };
    let (pages, messages) =
        warnings::collect(|| run_mdbook(workspace, config, api, &playground, &seen, &wanted));
    match pages {
        Ok(pages) => {
            if let Some(files) = playground.as_ref() {
                files.write(&site.folder)?;
            }
            if api == Api::Included {
                api::write(workspace, &site.folder)?;
            }
            let mut to_publish = pages.clone();
            if let Audience::Draft(drafted) = audience {
                to_publish.retain(|page| drafted.contains(&page.markdown));
            }
            site.findings.extend(publish::finish(&publish::Book {
                root: &workspace.root,
                folder: &site.folder,
                config: &to_finish,
                pages: &to_publish,
                has_epub: !matches!(audience, Audience::Draft(_)),
                address: address(audience)?.as_ref(),
            })?);
            site.pages = pages;
            site.written = true;
        }
        Err(error) => site.findings.push(
            Problem::new(
                format!("mdBook cannot build the book: {error:#}"),
                "fix the reported problem, then build again",
            )
            .at(BOOK_TOML, None),
        ),
    }
    let warnings = messages
        .iter()
        .map(|it| from_mdbook(it, &source, workspace));
    site.findings.extend(warnings);
    let seen = seen.take();
    site.listings = seen.listings;
    site.findings.extend(seen.findings);
    Ok(site)
}

/// Renders only some pages into `folder`, and leaves out what takes time but is not their text: the
/// playground, the search index and the EPUB. `wanted` gets a page's path in the source folder.
#[cfg(unix)]
pub(crate) fn render_only(
    workspace: &Rc<Workspace>,
    folder: &Path,
    wanted: &dyn Fn(&Path) -> bool,
) -> Result<(Vec<RenderedPage>, Vec<Finding>)> {
    let mut config = load_config(&workspace.root, Audience::Local)?;
    folder.clone_into(&mut config.build.build_dir);
    config.set("output.html.search.enable", false)?;
    config.set("output.html.print.enable", false)?;
    let source = config.book.src.clone();
    let seen = Rc::new(RefCell::new(Seen::default()));
    let pages = run_mdbook(
        workspace,
        config,
        Api::Omitted,
        &Rc::new(None),
        &seen,
        wanted,
    );
    let mut pages = pages.context("mdBook cannot build the book")?;
    pages.retain(|page| page.markdown.strip_prefix(&source).is_ok_and(wanted));
    Ok((pages, seen.take().findings))
}

fn run_mdbook(
    workspace: &Rc<Workspace>,
    config: Config,
    api: Api,
    playground: &Rc<Option<Files>>,
    seen: &Rc<RefCell<Seen>>,
    wanted: &dyn Fn(&Path) -> bool,
) -> Result<Vec<RenderedPage>> {
    let mut book = MDBook::load_with_config(&workspace.root, config)?;
    book.book.for_each_mut(|item| {
        if let BookItem::Chapter(chapter) = item
            && chapter.source_path.as_deref().is_some_and(|it| !wanted(it))
        {
            chapter.content.clear();
        }
    });
    if api == Api::Included {
        book.with_preprocessor(ApiLinks::read(&workspace.root)?);
    }
    // Preprocessors run in this order. Ours must be first: captions are derived from the include
    // directives, and mdBook's `links` preprocessor replaces those directives.
    let directives = Directives::new(Rc::clone(workspace), Rc::clone(playground), Rc::clone(seen));
    book.with_preprocessor(directives)
        .with_preprocessor(LinkPreprocessor::new())
        .with_preprocessor(IndexPreprocessor::new());
    let source = workspace.relative(&book.source_dir());
    let pages = rendered_pages(&book, &source);
    book.build()?;
    search::write(&workspace.root, &book.build_dir_for("html"), &pages)?;
    Ok(pages)
}

fn rendered_pages(book: &MDBook, source: &Path) -> Vec<RenderedPage> {
    let mut pages = Vec::new();
    let mut part = None;
    for item in book.iter() {
        if let BookItem::PartTitle(title) = item {
            part = Some(title.clone());
        }
        if let BookItem::Chapter(chapter) = item
            && let Some(path) = &chapter.source_path
        {
            // A README becomes `index.html`, because mdBook's `index` preprocessor renames it.
            let is_readme = path
                .file_stem()
                .is_some_and(|stem| stem.eq_ignore_ascii_case("readme"));
            let html = if is_readme {
                path.with_file_name("index.html")
            } else {
                path.with_extension("html")
            };
            pages.push(RenderedPage {
                title: chapter.name.clone(),
                part: part.clone(),
                level: chapter.parent_names.len(),
                html,
                markdown: source.join(path),
            });
        }
    }
    pages
}

/// Converts a warning from mdBook to a finding. Locates the page and the HTML tag that the warning
/// mentions.
fn from_mdbook(message: &str, source: &Path, workspace: &Workspace) -> Finding {
    static PAGE: LazyLock<Regex> =
        LazyLock::new(|| Regex::new(r"`([^`]+\.md)`").expect("a constant pattern"));
    static TAG: LazyLock<Regex> =
        LazyLock::new(|| Regex::new(r"`(</?[A-Za-z][\w-]*)>?`").expect("a constant pattern"));
    let named = PAGE.captures(message).map(|found| source.join(&found[1]));
    let file = named.as_ref().filter(|page| page.is_file());
    let line = file
        .and_then(|page| fs::read_to_string(page).ok())
        .zip(TAG.captures(message))
        .and_then(|(text, found)| text.lines().position(|line| line.contains(&found[1])))
        .map(|index| index + 1);
    let file = file.map_or_else(|| PathBuf::from(BOOK_TOML), |page| workspace.relative(page));
    Problem::new(
        format!("mdBook warns: {message}"),
        "fix the page until mdBook builds it without a warning",
    )
    .at(file, line)
}
