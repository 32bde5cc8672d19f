//! Replaces mdBook's search index with one that `book/theme/search.js` ranks.
//!
//! mdBook indexes all text, including listings and hidden text, and has no setting to exclude an
//! element. This index has only the text that [`passages`] selects, and the settings of
//! [`SETTINGS`]. The script splits the text into words, so that pages and queries are split alike.

mod passages;

use std::collections::BTreeMap;
use std::fs;
use std::hash::{DefaultHasher, Hash, Hasher};
use std::path::Path;

use anyhow::{Context, Result};
use diagram::frame::escape_content as escape;
use serde::Deserialize;
use serde_json::json;
use walkdir::WalkDir;

use crate::publish::quotes;
use crate::site::RenderedPage;

const SETTINGS: &str = "book/data/search.toml";
const RANKING: &str = "book/theme/search.js";
const INDEX: &str = "searchindex";

/// The file explains each setting.
#[derive(Debug, Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
struct Settings {
    filler: String,
    synonyms: Vec<String>,
    definitions: Vec<String>,
    weights: BTreeMap<String, f64>,
}

impl Settings {
    fn read(root: &Path) -> Result<Self> {
        let path = root.join(SETTINGS);
        if !path.exists() {
            return Ok(Self::default());
        }
        toml::from_str(&read(&path)?).with_context(|| format!("cannot read {SETTINGS}"))
    }

    fn weight_of(&self, page: &str) -> f64 {
        // The map is sorted, so the last matching prefix is the longest.
        let found = self.weights.iter().rfind(|it| page.starts_with(it.0));
        found.map_or(1.0, |it| *it.1)
    }
}

/// Writes the index of the rendered `site`, unless search is disabled.
pub(crate) fn write(root: &Path, site: &Path, pages: &[RenderedPage]) -> Result<()> {
    let mut files = fs::read_dir(site)?.filter_map(|it| it.ok()?.file_name().into_string().ok());
    let Some(name) = files.find(|name| name.starts_with(INDEX)) else {
        return Ok(());
    };
    let index = index(site, pages, &Settings::read(root)?)?;
    // mdBook loads the index as soon as an address has a query, which may be before the page's other
    // scripts have run. So the index brings its own ranking.
    let ranking = root.join(RANKING);
    let ranking = ranking.exists().then(|| read(&ranking)).transpose()?;
    let script = ranking.unwrap_or_default() + &format!("Object.assign(window.search, {index});\n");
    fs::write(site.join(&name), &script).context("cannot write the search index")?;
    // mdBook may put a hash into the name, so that browsers do not keep an old index.
    if name.contains('-') {
        let mut hasher = DefaultHasher::new();
        script.hash(&mut hasher);
        rename(site, &name, &format!("{INDEX}-{:x}.js", hasher.finish()))?;
    }
    Ok(())
}

/// Returns what mdBook's `searcher.js` expects. It passes `index` on to our script.
fn index(site: &Path, pages: &[RenderedPage], settings: &Settings) -> Result<serde_json::Value> {
    let (mut addresses, mut all, mut parents) = (Vec::new(), Vec::new(), Vec::new());
    for page in pages {
        parents.truncate(page.level);
        parents.push(page.title.as_str());
        let path = page.html.to_string_lossy().replace('\\', "/");
        let file = site.join(&page.html);
        let mut html = read(&file)?;
        if settings.definitions.contains(&path) {
            html = passages::name_rows(&html);
            fs::write(&file, &html).with_context(|| format!("cannot write {path}"))?;
        }
        for passage in passages::of(&quotes::in_html(&html)) {
            addresses.push(format!("{path}#{}", passage.id));
            let above = quotes::in_text(&parents.join(" » "));
            all.push(json!({
                "breadcrumbs": escape(&format!("{above} » {}", passage.title)),
                "title": passage.title,
                "body": passage.body,
                "weight": settings.weight_of(&path),
            }));
        }
    }
    Ok(json!({
        "doc_urls": addresses,
        "index": { "passages": all, "filler": settings.filler, "synonyms": settings.synonyms },
        "results_options": { "limit_results": 30, "teaser_word_count": 30 },
    }))
}

/// Renames a file in the site's root, and updates the pages and scripts that name it.
fn rename(site: &Path, old: &str, new: &str) -> Result<()> {
    fs::rename(site.join(old), site.join(new)).with_context(|| format!("cannot rename {old}"))?;
    for entry in WalkDir::new(site) {
        let path = entry?.into_path();
        if path
            .extension()
            .is_some_and(|it| it == "html" || it == "js")
        {
            fs::write(&path, read(&path)?.replace(old, new))
                .with_context(|| format!("cannot write {}", path.display()))?;
        }
    }
    Ok(())
}

fn read(path: &Path) -> Result<String> {
    fs::read_to_string(path).with_context(|| format!("cannot read {}", path.display()))
}
