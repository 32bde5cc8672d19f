//! Adds the engine's documentation to the site, for `--api`. [`links`] links the chapters to it.
//!
//! The rule: a site has both the documentation and the links, or neither.

pub(crate) mod links;

use std::path::Path;

use anyhow::{Context, Result, ensure};
use toolkit::{copy, process};

use crate::workspace::Workspace;

/// The documentation's folder in the site.
pub(crate) const FOLDER: &str = "api";

const INDEX: &str = r#"<!DOCTYPE html>
<html lang="en">
<title>raft-kernel</title>
<meta http-equiv="refresh" content="0; url=raft_kernel/index.html">
<a href="raft_kernel/index.html">raft-kernel</a>
</html>
"#;

/// Whether a site has the engine's documentation.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Api {
    Included,
    Omitted,
}

/// Runs rustdoc, and copies its pages into the site.
pub(crate) fn write(workspace: &Workspace, site: &Path) -> Result<()> {
    // `target/doc` also contains every other crate that has been documented on this computer.
    let target = workspace.target.join(FOLDER);
    let status = process::cargo()
        .args(["doc", "--quiet", "--no-deps", "--package=raft-kernel"])
        .arg("--target-dir")
        .arg(&target)
        .current_dir(&workspace.root)
        .status()
        .context("cannot run cargo")?;
    ensure!(status.success(), "cannot build the engine's documentation");
    let mut files = copy::Files::from([("index.html".into(), INDEX.into())]);
    copy::gather(&target.join("doc"), Path::new(""), &mut files)?;
    Ok(copy::write(&site.join(FOLDER), &files)?)
}
