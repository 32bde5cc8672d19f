//! Tables for the teacher's pages of the book, in Markdown.
//!
//! They are generated from the chapters' pages and the descriptions of the tasks, so they are
//! always up to date.

use std::path::Path;

use toolkit::failure::Failure;

use crate::{Chapter, PAGES, Page, Task};

/// The text before the reading time on a page.
const MINUTES: &str = "**Minutes:** ";

/// Returns a table of each page's reading time and exercise time, in minutes.
///
/// # Errors
///
/// Fails if a file cannot be read or a page does not state its reading time. The error names the
/// file.
pub fn timetable(root: &Path) -> Result<String, String> {
    table_of_minutes(root).map_err(why)
}

/// A table of the misconceptions that a chapter's exercises test for. Empty if the chapter has no
/// exercises.
///
/// # Errors
///
/// Fails if a file cannot be read. The error names the file.
pub fn misconceptions(root: &Path, chapter: u32) -> Result<String, String> {
    let names = crate::folders(&root.join(crate::FOLDER)).map_err(why)?;
    let Some(name) = names
        .iter()
        .find(|it| crate::number_of(it) == Some(chapter))
    else {
        return Ok(String::new());
    };
    // The table names no pages, so they need not be read.
    let chapter = crate::chapter(root, name, chapter, &[]).map_err(why)?;
    Ok(table_of_misconceptions(&chapter))
}

fn why(failure: Failure) -> String {
    match failure {
        Failure::Failed(why) | Failure::Usage(why) => why,
        other => other.to_string(),
    }
}

fn table_of_minutes(root: &Path) -> Result<String, Failure> {
    let chapters = crate::read(root)?;
    let mut table = "| chapter | read | exercises | together |\n|---|---:|---:|---:|\n".to_owned();
    let (mut reading, mut working) = (0, 0);
    for Page { name, text, .. } in crate::pages(root)? {
        let title = crate::title_of(&text);
        let read = minutes(&text).ok_or_else(|| {
            Failure::Failed(format!(
                "{PAGES}/{name} does not state its duration in minutes"
            ))
        })?;
        let tasks = chapters.iter().flat_map(Chapter::tasks_by_level);
        // The section that a task builds on may be on an earlier page than the task.
        let tasks = tasks.filter(|task| text.contains(&format!("exercise check {}", task.id())));
        let work = tasks.map(|task| task.about.minutes).sum();
        let title = title.unwrap_or(&name);
        table += &row(&format!("[{title}](../{name})"), read, work);
        reading += read;
        working += work;
    }
    Ok(table + &row("all", reading, working))
}

fn minutes(page: &str) -> Option<u32> {
    let rest = page.split_once(MINUTES)?.1;
    let end = rest.find(|letter: char| !letter.is_ascii_digit())?;
    rest[..end].parse().ok()
}

fn row(title: &str, read: u32, work: u32) -> String {
    format!("| {title} | {read} | {work} | {} |\n", read + work)
}

fn table_of_misconceptions(chapter: &Chapter) -> String {
    let mut table = "| task | misconception | claim that fails |\n|---|---|---|\n".to_owned();
    for task in chapter.tasks_by_level() {
        let rows = task.about.wrong.iter().map(|wrong| {
            let (misconception, fails) =
                (cell(&wrong.misconception), cell(claim(task, &wrong.fails)));
            format!("| {} | {misconception} | {fails} |\n", task.id())
        });
        table.extend(rows);
    }
    table
}

fn claim<'a>(task: &'a Task, test: &'a str) -> &'a str {
    let mut claims = task.about.claims.iter();
    let claim = claims.find(|claim| claim.test == test);
    claim.map_or(test, |claim| &claim.says)
}

/// Escapes text for a cell of a table.
fn cell(text: &str) -> String {
    let text = text.split_whitespace().collect::<Vec<_>>().join(" ");
    text.replace('|', "\\|").replace('<', "&lt;")
}
