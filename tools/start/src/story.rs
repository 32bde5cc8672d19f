//! Finds the stories that run in their pages, each with the reader's program at that point.

use std::io;
use std::path::Path;

use crate::sources::read_text;
use crate::{Page, Replay, Sources, listing};

const DIRECTIVE: &str = "{{#run ";

/// The only story that is not in `stories.rs`: a beginning for the reader's own.
const BLANK: (&str, &str) = ("my_story", "let mut cluster = Cluster::led_by_node_1()?;");

/// What a `{{#run ID …}}` runs.
#[derive(Debug, Hash)]
#[non_exhaustive]
pub struct Story {
    /// The test's name. If it runs twice in the book, a hyphen and a description follow.
    pub id: String,
    /// The test's statements, without their indentation and the final `Ok(())`.
    pub text: String,
    /// The reader's crate.
    pub sources: Sources,
}

impl Story {
    /// Returns the stories in the order of the book. An error names the page and the line.
    pub fn all(repository: &Path) -> io::Result<Vec<Self>> {
        let mut pages = Vec::new();
        for page in Page::all(repository)? {
            pages.push((read_text(&repository.join(&page.file))?, page));
        }
        // A mistake on a later page is no obstacle.
        while pages.pop_if(|it| !it.0.contains(DIRECTIVE)).is_some() {}

        let mut stories: Vec<Self> = Vec::new();
        let mut replay = Replay::new(repository);
        for (text, page) in pages {
            let mut done = 0;
            for (line, number) in text.lines().zip(1..) {
                let Some(argument) = line.strip_prefix(DIRECTIVE) else {
                    continue;
                };
                let wrong = |why| io::Error::other(format!("{}:{number}: {why}", page.file));
                let id = argument.split([' ', '}']).next().unwrap_or_default();
                if stories.iter().any(|it| it.id == id) {
                    return Err(wrong(format!("another story has the id `{id}`")));
                }
                replay.follow_lines(&page, done..number)?;
                done = number;
                let sources = replay.sources(replay.folder())?;
                let (id, text) = (id.to_owned(), statements(&sources, id).map_err(wrong)?);
                stories.push(Self { id, text, sources });
            }
            replay.follow_lines(&page, done..usize::MAX)?;
        }
        Ok(stories)
    }
}

fn statements(sources: &Sources, id: &str) -> Result<String, String> {
    let name = id.split('-').next().unwrap_or(id);
    if name == BLANK.0 {
        return Ok(BLANK.1.to_owned());
    }
    let file = sources.files.get("src/stories.rs");
    let lines: Vec<&str> = file.ok_or("there are no stories yet")?.lines().collect();
    let range = listing::item(&lines, &format!("fn {name}")).map_err(|it| it.what)?;
    let ["#[test]", _, body @ .., "    Ok(())", "}"] = &lines[range] else {
        return Err(format!("`{name}` must be a test that ends with `Ok(())`"));
    };
    let body = body.iter().map(|it| it.get(4..).unwrap_or_default());
    Ok(body.collect::<Vec<_>>().join("\n"))
}
