//! Builds the book for mdBook's own program, which starts `tools/book/backend` as its renderer.
//!
//! mdBook sends the pages and its settings on standard input. Only what its command line decides is
//! taken from there. The rest is read as for `cargo book build`, so both give the same site,
//! whatever mdBook's version.

use std::io;
use std::path::{Path, PathBuf};
use std::rc::Rc;

use anyhow::{Context, Result, bail};
use serde::Deserialize;
use serde_json::Value;

use crate::api::Api;
use crate::playground;
use crate::site::{self, Audience, Site};
use crate::workspace::Workspace;

/// The part of mdBook's `RenderContext` that is the same in versions 0.4 and 0.5.
#[derive(Deserialize)]
struct Request {
    root: PathBuf,
    destination: PathBuf,
    config: Value,
}

impl Request {
    fn setting(&self, pointer: &str) -> Option<&str> {
        self.config.pointer(pointer)?.as_str()
    }

    /// The folder that mdBook will serve or open.
    fn folder(&self) -> PathBuf {
        let build_dir = self.setting("/build/build-dir").unwrap_or("book");
        let build_dir = self.root.join(build_dir);
        // An `[output.html]` table or an `MDBOOK_OUTPUT__HTML__` variable adds mdBook's own renderer.
        // Each renderer then has a subfolder. That one has already run, and its book is broken.
        if self.destination == build_dir {
            build_dir
        } else {
            build_dir.join("html")
        }
    }
}

/// Reads mdBook's request from standard input, and builds the site where it asks.
pub(crate) fn build(workspace: &Rc<Workspace>) -> Result<Site> {
    let request: Request = serde_json::from_reader(io::stdin().lock())
        .context("cannot read what mdBook sent; to build the book, run `cargo book build`")?;
    // Only `mdbook serve` sets this.
    let live_reload = request.setting("/output/html/live-reload-endpoint");
    let audience = live_reload.map_or(Audience::Published, |_| Audience::Local);
    let mut config = site::load_config(&workspace.root, audience)?;
    if let Some(endpoint) = live_reload {
        config.set("output.html.live-reload-endpoint", endpoint)?;
    }
    config.build.build_dir = request.folder();
    let source = site::source_folder(&workspace.root, &config);
    refuse_to_delete(&source, &config.build.build_dir)?;
    playground::add_target(workspace);
    site::build_with(workspace, config, audience, Api::Omitted)
}

/// A build empties its folder first. Most books are built in `book`, which here has the sources.
fn refuse_to_delete(source: &Path, folder: &Path) -> Result<()> {
    if let (Ok(source), Ok(folder)) = (source.canonicalize(), folder.canonicalize())
        && source.starts_with(&folder)
    {
        bail!(
            "building in {} would delete the book's sources; give -d another folder, or leave it out",
            folder.display()
        );
    }
    Ok(())
}
