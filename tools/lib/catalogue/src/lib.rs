//! Reads the descriptions of all tasks.
//!
//! Each chapter has a folder `exercises/NN-name` and a page `NN-name.md` in the book. Each of its
//! tasks is described by a file `tasks/TASK/task.toml` in the chapter's folder. Unknown fields in
//! this file are errors, so that a misspelt field is not silently ignored.

mod task;
mod teaching;

use std::fs;
use std::path::{Path, PathBuf};

use serde::Deserialize;
use toolkit::failure::Failure;
use toolkit::text;

pub use task::{About, Claim, Kind, Level, Replacement, Task, Wrong};
pub use teaching::{misconceptions, timetable};

/// The folder with the exercises, below the root of the repository.
pub const FOLDER: &str = "exercises";
/// The folder with the book's pages.
pub const PAGES: &str = "book/src";

/// The folder of the course "Write Raft yourself", below the root of the repository.
pub const COURSE_FOLDER: &str = "exercises/raft";
/// The name of the course on the command line, and of the one file that all its stages share.
pub const COURSE: &str = "raft";
/// The chapter number of the course's stages. No chapter can have it.
const NO_CHAPTER: u32 = u32::MAX;

/// A chapter with its tasks, in order.
#[derive(Clone, Debug)]
pub struct Chapter {
    /// The number that its folder begins with.
    pub number: u32,
    /// The heading of its page.
    pub title: String,
    /// Its first page, relative to the repository's root.
    pub page: PathBuf,
    /// Its tasks, by number. The numbers may have gaps.
    pub tasks: Vec<Task>,
}

impl Chapter {
    /// Its tasks, from easy to hard.
    pub fn tasks_by_level(&self) -> impl Iterator<Item = &Task> {
        let mut tasks: Vec<_> = self.tasks.iter().collect();
        tasks.sort_by_key(|task| task.about.level);
        tasks.into_iter()
    }
}

/// One of a chapter's pages.
pub struct Page {
    /// The number of its chapter.
    pub chapter: u32,
    /// The name of its file: `NN-name.md`.
    pub name: String,
    /// Its Markdown source.
    pub text: String,
}

/// Reads the pages of all chapters, in the order of the table of contents.
pub fn pages(root: &Path) -> Result<Vec<Page>, Failure> {
    let folder = root.join(PAGES);
    let failed = |error: &_| Failure::file("read the folder", &folder, error);
    let mut pages = Vec::new();
    for entry in fs::read_dir(&folder).map_err(|error| failed(&error))? {
        let entry = entry.map_err(|error| failed(&error))?;
        let (path, name) = (
            entry.path(),
            entry.file_name().to_string_lossy().into_owned(),
        );
        if let Some(chapter) = number_of(&name)
            && path.extension().is_some_and(|it| it == "md")
        {
            let text = text::read(&path)?;
            pages.push(Page {
                chapter,
                name,
                text,
            });
        }
    }
    // Without a table of contents, the names decide.
    let summary = text::read(&folder.join("SUMMARY.md")).unwrap_or_default();
    let place = |page: &Page| summary.find(&format!("({})", page.name));
    pages.sort_by_cached_key(|page| (page.chapter, place(page), page.name.clone()));
    Ok(pages)
}

/// Reads all chapters that have exercises, in order.
pub fn read(root: &Path) -> Result<Vec<Chapter>, Failure> {
    let folder = root.join(FOLDER);
    let pages = pages(root)?;
    let mut chapters = Vec::new();
    for name in folders(&folder)? {
        if let Some(number) = number_of(&name) {
            chapters.push(chapter(root, &name, number, &pages)?);
        }
    }
    if chapters.is_empty() {
        let why = format!("{} has no exercises", folder.display());
        return Err(Failure::Failed(why));
    }
    Ok(chapters)
}

fn stage_folder(number: u32) -> PathBuf {
    Path::new(COURSE_FOLDER)
        .join("stages")
        .join(number.to_string())
}

/// The fields of a stage's `task.toml`. `course::translated` prepares `asks` and `hints` for display.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Stage {
    title: String,
    level: Level,
    minutes: u32,
    /// The stage's page, below the folder with the book's pages.
    page: PathBuf,
    asks: String,
    hints: Vec<String>,
}

impl Stage {
    fn into_task(self, number: u32) -> Task {
        Task {
            name: COURSE.to_owned(),
            chapter: NO_CHAPTER,
            folder: COURSE_FOLDER.into(),
            package: "my-raft".to_owned(),
            page: Path::new(PAGES).join(self.page),
            about: About {
                number,
                title: self.title,
                level: self.level,
                kind: Kind::Write,
                minutes: self.minutes,
                section: String::new(),
                asks: self.asks,
                hints: self.hints,
                claims: Vec::new(),
                wrong: Vec::new(),
            },
        }
    }
}

/// Parses the text of a stage's `task.toml`.
pub fn stage(number: u32, text: &str) -> Result<Task, toml::de::Error> {
    toml::from_str(text).map(|stage: Stage| stage.into_task(number))
}

/// Reads the stages of the course, in order. Their claims are left empty: the grader knows them.
pub fn read_course(root: &Path) -> Result<Vec<Task>, Failure> {
    let numbers = (1..).take_while(|number| root.join(stage_folder(*number)).is_dir());
    let read = |number| {
        let stage: Stage = read_toml(&root.join(stage_folder(number)).join("task.toml"))?;
        Ok(stage.into_task(number))
    };
    numbers.map(read).collect()
}

/// The stages that an argument names: `raft` or `raft.3`. Returns `None` for any other argument.
pub fn choose_stages<'a>(
    stages: &'a [Task],
    selector: &str,
) -> Option<Result<Vec<&'a Task>, Failure>> {
    let rest = selector
        .strip_prefix(COURSE)
        .filter(|_| !stages.is_empty())?;
    let number = rest.trim_start_matches(['.', '-', '/']).parse();
    let is_meant = |it: &&Task| rest.is_empty() || number == Ok(it.about.number);
    let found: Vec<_> = stages.iter().filter(is_meant).collect();
    if found.is_empty() {
        let why = format!(
            "`{selector}` is not a stage. The course has {COURSE}.1 to {COURSE}.{}",
            stages.len()
        );
        return Some(Err(Failure::Usage(why)));
    }
    Some(Ok(found))
}

/// A page's heading, without the `{#anchor}` that may follow it.
fn title_of(page: &str) -> Option<&str> {
    let heading = page.lines().find_map(|line| line.strip_prefix("# "))?;
    heading.split(" {#").next()
}

fn chapter(root: &Path, name: &str, number: u32, pages: &[Page]) -> Result<Chapter, Failure> {
    #[derive(Deserialize)]
    struct Manifest {
        package: Package,
    }
    #[derive(Deserialize)]
    struct Package {
        name: String,
    }
    let folder = Path::new(FOLDER).join(name);
    let manifest: Manifest = read_toml(&root.join(&folder).join("Cargo.toml"))?;
    let page = Path::new(PAGES).join(format!("{name}.md"));
    let text = text::read(&root.join(&page))?;
    // The first of a chapter's several pages has a title such as `10a · Title`.
    let title = title_of(&text).map(|it| it.replacen("a · ", " · ", 1));
    let mut tasks = Vec::new();
    for task in folders(&root.join(&folder).join("tasks"))? {
        let about = root
            .join(&folder)
            .join("tasks")
            .join(&task)
            .join("task.toml");
        tasks.push(Task {
            about: read_toml(&about)?,
            name: task,
            chapter: number,
            folder: folder.clone(),
            package: manifest.package.name.clone(),
            page: page.clone(),
        });
    }
    for task in &mut tasks {
        let mut own = pages.iter().filter(|page| page.chapter == number);
        if let Some(page) = own.find(|page| task.section(&page.text).is_some()) {
            task.page = Path::new(PAGES).join(&page.name);
        }
    }
    tasks.sort_by_key(|task| task.about.number);
    Ok(Chapter {
        number,
        title: title.unwrap_or_else(|| name.to_owned()),
        page,
        tasks,
    })
}

/// Splits a heading into its text and its anchor. The anchor is explicit, as in `Run it {#run}`, or
/// derived from the text.
fn text_and_anchor(heading: &str) -> (&str, String) {
    let named = heading.strip_suffix('}').and_then(|it| it.split_once("{#"));
    match named {
        Some((words, anchor)) => (words.trim_end(), anchor.to_owned()),
        None => (heading, anchor(heading)),
    }
}

/// Makes an anchor from the text of a heading, as mdBook does.
fn anchor(heading: &str) -> String {
    let kept = heading.chars().filter_map(|letter| match letter {
        ' ' => Some('-'),
        '-' | '_' => Some(letter),
        letter => letter
            .is_alphanumeric()
            .then(|| letter.to_ascii_lowercase()),
    });
    kept.collect()
}

/// Returns the sorted names of a folder's subfolders.
fn folders(folder: &Path) -> Result<Vec<String>, Failure> {
    let failed = |error: &_| Failure::file("read the folder", folder, error);
    let mut names = Vec::new();
    for entry in fs::read_dir(folder).map_err(|error| failed(&error))? {
        let entry = entry.map_err(|error| failed(&error))?;
        if entry.path().is_dir() {
            names.extend(entry.file_name().into_string());
        }
    }
    names.sort();
    Ok(names)
}

fn number_of(folder: &str) -> Option<u32> {
    folder.split_once('-')?.0.parse().ok()
}

/// Reads a TOML file.
pub fn read_toml<T: for<'de> Deserialize<'de>>(path: &Path) -> Result<T, Failure> {
    let text = text::read(path)?;
    toml::from_str(&text)
        .map_err(|error| Failure::Failed(format!("{} is not valid: {error}", path.display())))
}

/// The tasks that an argument names: `01`, `1`, `01.2`, `01-2`, `01.ready_loop`.
pub fn choose<'a>(chapters: &'a [Chapter], selector: &str) -> Result<Vec<&'a Task>, Failure> {
    let (number, task) = match selector.split_once(['.', '-', '/']) {
        Some((number, task)) => (number, Some(task)),
        None => (selector, None),
    };
    let wrong = || {
        let why = format!(
            "`{selector}` is not a task. Write 01 for a chapter, or 01.2 for one of its tasks"
        );
        Failure::Usage(why)
    };
    let number: u32 = number.parse().map_err(|_| wrong())?;
    let Some(chapter) = chapters.iter().find(|chapter| chapter.number == number) else {
        let known: Vec<_> = chapters
            .iter()
            .map(|it| format!("{:02}", it.number))
            .collect();
        return Err(Failure::Usage(format!(
            "chapter {number:02} has no exercises. These chapters do: {}",
            known.join(", ")
        )));
    };
    let Some(task) = task else {
        return Ok(chapter.tasks_by_level().collect());
    };
    let name = task.replace('-', "_");
    let is_meant = |it: &&Task| it.name == name || task.parse() == Ok(it.about.number);
    let found: Vec<_> = chapter.tasks.iter().filter(is_meant).collect();
    if found.is_empty() {
        let known = chapter
            .tasks_by_level()
            .map(|it| format!("{} ({})", it.id(), it.name));
        return Err(Failure::Usage(format!(
            "chapter {number:02} has no task `{task}`. It has: {}",
            known.collect::<Vec<_>>().join(", ")
        )));
    }
    Ok(found)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn task(number: u32, name: &str) -> Task {
        let about = format!(
            "number = {number}\ntitle = 't'\nlevel = 'easy'\nkind = 'write'\nminutes = 5\n\
             section = 's'\nasks = 'a'\nhints = []\nclaims = []"
        );
        Task {
            name: name.to_owned(),
            chapter: 1,
            folder: PathBuf::from("exercises/01-a"),
            package: "ex01-a".to_owned(),
            page: PathBuf::from("book/src/01-a.md"),
            about: toml::from_str(&about).unwrap(),
        }
    }

    fn chapters() -> Vec<Chapter> {
        vec![Chapter {
            number: 1,
            title: "01 · A".to_owned(),
            page: PathBuf::from("book/src/01-a.md"),
            tasks: vec![task(1, "prediction"), task(2, "ready_loop")],
        }]
    }

    fn chosen(selector: &str) -> Vec<String> {
        let chapters = chapters();
        let tasks = choose(&chapters, selector).unwrap();
        tasks.iter().map(|task| task.id()).collect()
    }

    #[test]
    fn the_anchor_of_a_heading_is_that_of_the_book() {
        assert_eq!(anchor("Run it"), "run-it");
        assert_eq!(anchor("What's `turn`, 2?"), "whats-turn-2");
    }

    #[test]
    fn an_explicit_anchor_is_not_part_of_the_headings_text() {
        let page = "# 01 · A\n\n## Start\n\n### Run the program {#s}\n";
        assert_eq!(task(1, "a").section(page), Some("Run the program"));
    }

    #[test]
    fn a_task_has_a_number_and_a_name_and_both_are_understood() {
        for selector in [
            "01.2",
            "1.2",
            "01-2",
            "01.ready_loop",
            "01-ready-loop",
            "1/ready_loop",
        ] {
            assert_eq!(chosen(selector), ["01.2"], "{selector}");
        }
        assert_eq!(chosen("01"), ["01.1", "01.2"]);
    }

    #[test]
    fn a_chapter_with_several_pages_follows_the_table_of_contents() {
        let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../..");
        let own = pages(&root)
            .unwrap()
            .into_iter()
            .filter(|it| it.chapter == 11);
        let names: Vec<_> = own.map(|page| page.name).collect();
        let expected = [
            "11-persistence-shutdown.md",
            "11-restart.md",
            "11-first-start.md",
            "11-membership.md",
            "11-finale.md",
        ];
        assert_eq!(names, expected);
        let chapters = read(&root).unwrap();
        assert_eq!(chapters[9].title, "10 · Separate processes");
        for (id, name) in [("11.2", expected[0]), ("11.4", expected[3])] {
            assert!(
                choose(&chapters, id).unwrap()[0].page.ends_with(name),
                "{id}"
            );
        }
    }

    #[test]
    fn tasks_are_ordered_by_level_and_keep_their_ids() {
        let mut chapters = chapters();
        chapters[0].tasks[0].about.level = Level::Hard;
        let ids: Vec<_> = chapters[0].tasks_by_level().map(Task::id).collect();
        assert_eq!(ids, ["01.2", "01.1"]);
    }

    #[test]
    fn the_error_for_an_unknown_task_lists_the_known_ones() {
        for (selector, answer) in [
            ("02", "These chapters do: 01"),
            ("01.3", "01.1 (prediction), 01.2 (ready_loop)"),
            ("loop", "Write 01 for a chapter"),
        ] {
            let error = choose(&chapters(), selector).unwrap_err();
            assert!(matches!(error, Failure::Usage(_)), "{error}");
            assert!(error.to_string().contains(answer), "{error}");
        }
    }
}
