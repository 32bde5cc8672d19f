//! Adds the documentation of the engine and of `raft-node` to the site, for `--api`. [`links`] links
//! the chapters to the engine's.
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
<meta name="viewport" content="width=device-width, initial-scale=1">
<title>API reference</title>
<h1>API reference</h1>
<ul>
<li><a href="raft_kernel/index.html">raft-kernel</a>: the Raft engine</li>
<li><a href="raft_node/index.html">raft-node</a>: a library for a replicated service of your own</li>
</ul>
</html>
"#;

/// The packages, with their options. The engine comes first, because rustdoc links only to crates
/// whose pages exist already.
const PACKAGES: [(&str, &[&str]); 2] = [("raft-kernel", &[]), ("raft-node", &["--features=tls"])];

/// Whether a site has the documentation.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Api {
    Included,
    Omitted,
}

/// Runs rustdoc, and copies its pages into the site.
pub(crate) fn write(workspace: &Workspace, site: &Path) -> Result<()> {
    // `target/doc` also contains every other crate that has been documented on this computer.
    let target = workspace.target.join(FOLDER);
    for (package, options) in PACKAGES {
        let status = process::cargo()
            .args(["doc", "--quiet", "--no-deps", "--package", package])
            .args(options)
            .arg("--target-dir")
            .arg(&target)
            .current_dir(&workspace.root)
            .status()
            .context("cannot run cargo")?;
        ensure!(status.success(), "cannot document {package}");
    }
    let mut files = copy::Files::from([("index.html".into(), INDEX.into())]);
    copy::gather(&target.join("doc"), Path::new(""), &mut files)?;
    Ok(copy::write(&site.join(FOLDER), &files)?)
}
