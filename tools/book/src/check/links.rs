//! Checks all links and resources on the rendered pages.
//!
//! The rules: a relative address resolves to a file of the site, and its fragment to an id on that
//! page. No id occurs twice on a page. Every image has alt text. Everything that the browser loads
//! with a page comes from the site itself. Links to other hosts use https.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::fs;
use std::path::{Component, Path, PathBuf};
use std::sync::LazyLock;

use anyhow::{Context, Result};
use percent_encoding::percent_decode_str;
use regex::Regex;
use walkdir::WalkDir;

use super::html::{self, Html, Reference, Use, css_addresses};
use super::locate::Sources;
use crate::api;
use crate::finding::{Finding, Problem};
use crate::site::Site;
use crate::workspace::Workspace;

#[derive(Debug, Default)]
pub(crate) struct LinkCheck {
    pub(crate) findings: Vec<Finding>,
    /// The number of links and resources in the pages' own content.
    pub(crate) links: usize,
}

pub(crate) fn check(site: &Site, workspace: &Workspace) -> Result<LinkCheck> {
    let files = Files::read(&site.folder)?;
    let sources = Sources::new(site, workspace);
    let mut check = LinkCheck::default();
    // mdBook duplicates some content: the print page repeats all pages, and `index.html` repeats
    // the first page. Report problems in these copies only if the original pages have none.
    let is_repetition = |path: &Path| {
        path == Path::new("print.html")
            || (path == Path::new("index.html") && !sources.has_own_page(path))
    };
    let (repetitions, originals): (Vec<_>, Vec<_>) = files
        .pages
        .iter()
        .partition(|(path, _)| is_repetition(path));
    for (path, page) in originals {
        check.links += page.references.iter().filter(|it| it.authored).count();
        check.findings.extend(faults(&files, &sources, path, page));
    }
    for (path, page) in repetitions {
        if check.findings.is_empty() {
            check.findings = faults(&files, &sources, path, page);
        }
    }
    for (path, text) in &files.styles {
        for address in css_addresses(text) {
            let fault = check_address(&files, path, &address, Use::Resource).err();
            let located = fault.map(|problem| {
                let line = text.lines().position(|line| line.contains(&address));
                sources.style(path, line.map(|index| index + 1), problem)
            });
            check.findings.extend(located);
        }
    }
    Ok(check)
}

fn faults(files: &Files, sources: &Sources<'_>, path: &Path, page: &Html) -> Vec<Finding> {
    let mut found = Vec::new();
    check_page(files, path, page, &mut found);
    let located = found.into_iter().map(|fault| sources.locate(path, fault));
    located.collect()
}

/// A problem on a rendered page, with the text that locates it in the page's Markdown source.
pub(crate) struct Fault {
    pub(crate) problem: Problem,
    pub(crate) needle: String,
    /// The line in the HTML file.
    pub(crate) line: usize,
    /// Whether the problem is in the page's own content, not in mdBook's template.
    pub(crate) authored: bool,
}

/// The files of the rendered site.
struct Files {
    all: BTreeSet<PathBuf>,
    pages: Vec<(PathBuf, Html)>,
    styles: BTreeMap<PathBuf, String>,
    ids: HashMap<PathBuf, BTreeSet<String>>,
}

impl Files {
    fn read(folder: &Path) -> Result<Self> {
        let mut files = Self {
            all: BTreeSet::new(),
            pages: Vec::new(),
            styles: BTreeMap::new(),
            ids: HashMap::new(),
        };
        for entry in WalkDir::new(folder).sort_by_file_name() {
            let entry = entry.context("cannot read the rendered site")?;
            if !entry.file_type().is_file() {
                continue;
            }
            let path = entry.path().strip_prefix(folder)?.to_path_buf();
            let read = || {
                fs::read_to_string(entry.path())
                    .with_context(|| format!("cannot read {}", entry.path().display()))
            };
            // The book links into rustdoc's pages, but their own links are rustdoc's business.
            let is_ours = !path.starts_with(api::FOLDER);
            match path.extension().and_then(|it| it.to_str()) {
                Some("html") => {
                    let page = html::scan(&read()?);
                    let ids = page.ids.iter().map(|(id, _)| id.clone()).collect();
                    files.ids.insert(path.clone(), ids);
                    if is_ours {
                        files.pages.push((path.clone(), page));
                    }
                }
                Some("css") if is_ours => {
                    files.styles.insert(path.clone(), read()?);
                }
                _ => {}
            }
            files.all.insert(path);
        }
        Ok(files)
    }
}

fn check_page(files: &Files, path: &Path, page: &Html, found: &mut Vec<Fault>) {
    let mut seen = BTreeSet::new();
    for (id, line) in &page.ids {
        if !seen.insert(id) {
            found.push(Fault {
                problem: Problem::new(
                    format!("the id `{id}` occurs twice on the page"),
                    "change one of the two ids: a link reaches only the first element",
                ),
                needle: format!("\"{id}\""),
                line: *line,
                authored: true,
            });
        }
    }
    for (source, line) in &page.images_without_text {
        found.push(Fault {
            problem: Problem::new(
                format!("the image {source} has no alternative text"),
                "describe the image between the brackets: ![what it shows](…)",
            ),
            needle: source.clone(),
            line: *line,
            authored: true,
        });
    }
    let from = if page.has_base {
        Path::new("404.html")
    } else {
        path
    };
    for reference in &page.references {
        if let Err(problem) = check_reference(files, from, page, reference) {
            found.push(Fault {
                problem,
                needle: reference.address.clone(),
                line: reference.line,
                authored: reference.authored,
            });
        }
    }
}

fn check_reference(
    files: &Files,
    from: &Path,
    page: &Html,
    reference: &Reference,
) -> Result<(), Problem> {
    let address = &reference.address;
    if reference.r#use == Use::Id {
        return if page.ids.iter().any(|(id, _)| id == address) {
            Ok(())
        } else {
            Err(Problem::new(
                format!("dead reference: no element of the page has the id `{address}`"),
                "give the element that id, or correct the reference",
            ))
        };
    }
    check_address(files, from, address, reference.r#use)
}

fn check_address(files: &Files, from: &Path, address: &str, r#use: Use) -> Result<(), Problem> {
    let address = address.trim();
    if let Some(scheme) = scheme(address) {
        return check_absolute(address, scheme, r#use);
    }
    if address.starts_with("//") {
        return Err(Problem::new(
            format!("{address} names a host but no scheme"),
            "write https:// before the host of a link; load nothing from other hosts",
        ));
    }
    if address.starts_with('/') {
        return Err(Problem::new(
            format!("{address} is relative to the root of the host"),
            "write a path relative to the page, because the site may be published in a subfolder",
        ));
    }
    let (path, fragment) = match address.split_once('#') {
        Some((path, fragment)) => (path, Some(fragment)),
        None => (address, None),
    };
    let path = path.split('?').next().unwrap_or_default();
    let target = if path.is_empty() {
        from.to_path_buf()
    } else {
        find_file(files, from, path).ok_or_else(|| {
            let fix = if path.ends_with("README.html") {
                "write index.md instead of README.md: mdBook renders it as index.html"
            } else {
                "correct the path, or write the page that it names"
            };
            Problem::new(
                format!("dead link: {address} does not point to a file in the site"),
                fix,
            )
        })?
    };
    let fragment = fragment.unwrap_or_default();
    let id = percent_decode_str(fragment).decode_utf8_lossy();
    let is_top = id.is_empty() || id == "top";
    if id.parse::<sim::Link>().is_ok() {
        // This fragment is not an id. It describes a simulator run for the playground to open.
        return Ok(());
    }
    match files.ids.get(&target) {
        Some(ids) if !is_top && !ids.contains(id.as_ref()) => Err(Problem::new(
            format!(
                "dead fragment: {address}, because {} has no id `{id}`",
                target.display()
            ),
            "use the id of a heading on that page (its text in lower case, with hyphens)",
        )),
        _ => Ok(()),
    }
}

fn check_absolute(address: &str, scheme: &str, r#use: Use) -> Result<(), Problem> {
    match (r#use, scheme) {
        (Use::Link, "https" | "mailto") | (_, "data") => Ok(()),
        (Use::Link, "http") => Err(Problem::new(
            format!("the link {address} is not https"),
            "link to the https:// address",
        )),
        (Use::Link, _) => Err(Problem::new(
            format!("the link {address} has the scheme {scheme}"),
            "link to https:// addresses and to pages of this book only",
        )),
        _ => Err(Problem::new(
            format!("the page loads {address} from another host"),
            "put a copy below book/src or book/theme and load that",
        )),
    }
}

/// Returns the scheme of an address such as `https://…` or `mailto:…`, in lower case. For an
/// unknown scheme, returns `other`.
fn scheme(address: &str) -> Option<&'static str> {
    static SCHEME: LazyLock<Regex> =
        LazyLock::new(|| Regex::new(r"^([A-Za-z][A-Za-z0-9+.-]*):").expect("a constant pattern"));
    let found = SCHEME.captures(address)?;
    let known = ["https", "http", "mailto", "data", "javascript", "file"];
    let name = found[1].to_ascii_lowercase();
    Some(known.into_iter().find(|it| *it == name).unwrap_or("other"))
}

fn find_file(files: &Files, from: &Path, address: &str) -> Option<PathBuf> {
    let decoded = percent_decode_str(address).decode_utf8().ok()?;
    let mut path = from.parent().map_or_default(Path::to_path_buf);
    for part in Path::new(decoded.as_ref()).components() {
        match part {
            Component::Normal(name) => path.push(name),
            Component::ParentDir => {
                // The address leads out of the site.
                if !path.pop() {
                    return None;
                }
            }
            Component::CurDir => {}
            Component::RootDir | Component::Prefix(_) => return None,
        }
    }
    let index = path.join("index.html");
    [path, index]
        .into_iter()
        .find(|candidate| files.all.contains(candidate))
}
