//! `cargo book follow`: plays the reader.
//!
//! The rule: the reader's crates are built from the captions and the code of the rendered pages,
//! and from nothing else. [`rendered`] reads the blocks, [`stand_in`] is the place to work in,
//! [`editor`] changes files, and [`terminals`] runs commands. At the end of a chapter, [`finished`]
//! compares the crate with the chapter's folder.

mod editor;
mod exchange;
mod finished;
mod processes;
mod rendered;
mod screen;
mod shell;
mod stand_in;
mod terminals;
mod update;

use std::path::PathBuf;
use std::rc::Rc;
use std::time::{Duration, Instant};
use std::{env, fs};

use anyhow::{Context, Result, bail, ensure};
use start::Chapter;

use crate::cli::FollowOptions;
use crate::finding::{self, Finding, Problem, counted};
use crate::output::recording;
use crate::reader::instruction::Instruction;
use crate::reader::is_followed;
use crate::site::{self, Audience};
use crate::summary;
use crate::workspace::Workspace;
use editor::Editor;
use exchange::Mode;
use rendered::Page;
use stand_in::StandIn;
use terminals::Terminals;

pub(crate) use shell::become_shell;

/// Returns whether there were no problems.
pub(crate) fn run(workspace: &Rc<Workspace>, options: &FollowOptions) -> Result<bool> {
    if let Some(folder) = &options.keep {
        ensure!(!folder.exists(), "{} already exists", folder.display());
    }
    let config = site::load_config(&workspace.root, Audience::Local)?;
    let source = site::source_folder(&workspace.root, &config);
    let names: Vec<String> = summary::pages(&source)
        .iter()
        .filter_map(|path| Some(path.strip_prefix(&source).ok()?.to_str()?.to_owned()))
        .filter(|name| is_followed(name))
        .collect();
    for filter in &options.pages {
        let is_known = names.iter().any(|name| name.contains(filter));
        ensure!(
            is_known,
            "no page of chapters 01 to 19 has `{filter}` in its file name"
        );
    }
    let selected = names.iter().filter(|name| selects(options, name));
    let chapters: Vec<_> = selected.map(|it| Chapter::of_name(it)).collect();

    let stand_in = StandIn::new(workspace)?;
    // Every wait checks for Ctrl-C, so the destructors get to stop the reader's programs.
    toolkit::process::stop_on_interrupt()?;
    let (pages, findings) = rendered::read(workspace, &stand_in.site(), &chapters)?;
    let mut reader = Reader {
        workspace,
        options,
        stand_in: &stand_in,
        terminals: Terminals::new(&stand_in),
        completed: None,
        findings,
        pages: 0,
        blocks: 0,
    };
    for pages in pages.chunk_by(|a, b| a.chapter == b.chapter) {
        reader.follow_chapter(pages)?;
        if toolkit::process::was_interrupted() {
            return Ok(false);
        }
    }
    if let Some(folder) = &options.keep {
        stand_in.keep(folder)?;
    }
    let followed = format!(
        "{} on {}",
        counted(reader.blocks, "block"),
        counted(reader.pages, "page")
    );
    let problems = finding::report(reader.findings);
    if problems == 0 {
        println!("The book can be followed: carried out {followed}.");
    } else {
        eprintln!("{} found in {followed}.", counted(problems, "problem"));
    }
    Ok(problems == 0)
}

fn selects(options: &FollowOptions, page: &str) -> bool {
    options.pages.is_empty() || options.pages.iter().any(|filter| page.contains(filter))
}

struct Reader<'a> {
    workspace: &'a Workspace,
    options: &'a FollowOptions,
    stand_in: &'a StandIn,
    terminals: Terminals<'a>,
    /// The chapter that the reader has just finished with the right crate.
    completed: Option<Chapter>,
    findings: Vec<Finding>,
    pages: usize,
    blocks: usize,
}

impl Reader<'_> {
    fn follow_chapter(&mut self, pages: &[Page]) -> Result<()> {
        let Some(last) = pages.iter().rposition(|it| selects(self.options, &it.name)) else {
            return Ok(());
        };
        let (chapter, end) = (pages[last].chapter, &pages[last].markdown);
        let Some(chapter) = chapter else {
            self.stand_in.build_raft_kv()?;
            return self.follow_and_time(&pages[last]).map(drop);
        };
        let completed = self.completed.take();
        if completed.is_none() || completed != chapter.previous() {
            match self.stand_in.skip_to(chapter) {
                Ok(folder) => self.terminals.move_to(folder),
                Err(error) => {
                    let what = format!("cannot begin chapter {chapter}: {error:#}");
                    let problem = Problem::new(what, "add the crate of the chapter before it");
                    self.findings.push(problem.at(end, None));
                    return Ok(());
                }
            }
        }
        let folder = self.stand_in.repository().join(chapter.crate_folder());
        for (index, page) in pages[..=last].iter().enumerate() {
            if !self.follow_and_time(page)? {
                break;
            }
            let whole = (index + 1 == pages.len()).then_some(chapter);
            if let Some(ended) = whole.or(chapter.sitting(index)) {
                let problems = finished::compare(&folder, ended, &self.workspace.root);
                self.completed = whole.filter(|_| problems.is_empty());
                self.findings
                    .extend(problems.into_iter().map(|it| it.at(&page.markdown, None)));
            }
        }
        Ok(())
    }

    /// Follows a page and its sequel, closes its terminals, and prints how long that took.
    fn follow_and_time(&mut self, page: &Page) -> Result<bool> {
        let started = Instant::now();
        let reached_end = self.follow_page(page);
        self.terminals.close();
        eprintln!("{}: {:.1} s", page.name, started.elapsed().as_secs_f32());
        match (reached_end?, &page.sequel) {
            (true, Some(sequel)) => self.follow_and_time(sequel),
            (reached_end, _) => Ok(reached_end),
        }
    }

    /// Returns `false` if a problem kept the reader from reaching the end of the page.
    fn follow_page(&mut self, page: &Page) -> Result<bool> {
        self.pages += 1;
        let updates = self.options.update && selects(self.options, &page.name);
        let mode = Mode {
            limit: Duration::from_secs(self.options.time_limit.into()),
            updates,
        };
        let mut editor = Editor::default();
        let mut transcripts = Vec::new();
        let mut skips = false;
        let mut reached_end = true;
        for block in &page.blocks {
            self.blocks += 1;
            let done = match &block.instruction {
                Instruction::File(file, action) => self
                    .terminals
                    .crate_folder()
                    .and_then(|folder| editor.change(folder, file, action, &block.text)),
                Instruction::Terminal(run) => {
                    skips = skips || skip_if_missing(page, &block.text)?;
                    let ran = if skips {
                        Ok(None)
                    } else {
                        self.terminals.run(*run, &block.text, mode).map(Some)
                    };
                    ran.and_then(|transcript| {
                        transcripts.extend(transcript.map(|it| (block, it)));
                        editor.undo_experiments()
                    })
                }
            };
            if let Err(problem) = done {
                self.findings.push(page.finding(block, problem));
                reached_end = false;
                break;
            }
        }
        if reached_end && let Err(problem) = editor.expect_no_experiment() {
            self.findings.push(problem.at(&page.markdown, None));
            reached_end = false;
        }
        let path = self.workspace.root.join(&page.markdown);
        let source =
            fs::read_to_string(path).with_context(|| format!("cannot read {}", page.name))?;
        let stale = recording::check(&page.markdown, &source);
        let mut differences: Vec<Finding> = (transcripts.iter())
            .filter_map(|(block, it)| Some(page.finding(block, it.difference.clone()?)))
            .chain(stale)
            .collect();
        // Part of a run would contradict the rest of the page.
        if updates && reached_end && !skips && !differences.is_empty() {
            differences = update::find_paths(page, &transcripts, &self.stand_in.local_paths());
            if differences.is_empty() {
                update::write(&self.workspace.root, page, source, &transcripts)?;
            }
        }
        self.findings.extend(differences);
        Ok(reached_end)
    }
}

/// Returns whether the block needs a program that is not installed. Later commands may depend on
/// this block, so the caller skips them too.
fn skip_if_missing(page: &Page, block: &str) -> Result<bool> {
    const OPTIONAL: [&str; 7] = [
        "curl",
        "etcdctl",
        "jq",
        "kube-apiserver",
        "kube-controller-manager",
        "kubectl",
        "truncate",
    ];
    // This script of page 15c starts three of them.
    let block = block.replace("api-server.sh", "kube-apiserver kubectl etcdctl");
    let path: Vec<PathBuf> = env::split_paths(&env::var_os("PATH").unwrap_or_default()).collect();
    let commands = block.lines().filter(|line| line.starts_with("$ "));
    let missing = commands
        .flat_map(|line| line.split([' ', '|', ';', '(']))
        .filter(|word| OPTIONAL.contains(word))
        .find(|program| !path.iter().any(|folder| folder.join(program).is_file()));
    let Some(program) = missing else {
        return Ok(false);
    };
    let what = format!("the remaining commands of {}", page.name);
    if env::var_os("REQUIRE_ALL_CHECKS").is_some_and(|value| value == "1") {
        bail!(
            "REQUIRE_ALL_CHECKS is set, but {what} cannot run, because {program} is not installed"
        );
    }
    eprintln!("skipped: {what}, because {program} is not installed");
    Ok(true)
}
