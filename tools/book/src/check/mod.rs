//! `cargo book check` checks the book before it is published.
//!
//! First, it builds the site. This finds problems with listings and with SUMMARY.md, and collects
//! mdBook's warnings. Then it checks every link on the rendered pages, verifies that the tests
//! named on the pages exist, that predictions hide their answers and that each link to the engine's
//! documentation still has its place, and runs the command of every output block and every trace.
//! It reports all problems, not only the first one.

mod html;
mod links;
mod locate;
mod named_tests;
mod predictions;

use std::rc::Rc;

use anyhow::Result;

use crate::api::Api;
use crate::api::links::ApiLinks;
use crate::cli::RunOptions;
use crate::finding::{self, Finding, counted};
use crate::output;
use crate::site::{self, Audience};
use crate::workspace::Workspace;

/// Returns whether there were no problems.
pub(crate) fn run(workspace: &Rc<Workspace>, options: &RunOptions, api: Api) -> Result<bool> {
    let site = site::build(workspace, Audience::Published, api)?;
    let mut findings: Vec<Finding> = site.findings.clone();
    let mut links = 0;
    if site.written {
        let check = links::check(&site, workspace)?;
        links = check.links;
        findings.extend(check.findings);
        findings.extend(named_tests::check(&site, workspace)?);
        findings.extend(predictions::check(&site, workspace)?);
    }
    let config = site::load_config(&workspace.root, Audience::Published)?;
    let source = site::source_folder(&workspace.root, &config);
    findings.extend(ApiLinks::read(&workspace.root)?.stale(&source));
    let outputs = output::check(workspace, options)?;
    findings.extend(outputs.findings);

    let problems = finding::report(findings);
    let checked = [
        counted(site.pages.len(), "page"),
        counted(site.listings, "listing"),
        counted(links, "link"),
        counted(outputs.blocks, "output block"),
        counted(outputs.traces, "trace"),
    ]
    .join(", ");
    if problems == 0 {
        println!("The book is sound: checked {checked}.");
    } else {
        eprintln!("{} found in {checked}.", counted(problems, "problem"));
    }
    Ok(problems == 0)
}
