//! Adds Python and Go to a page of the course, which is written for Rust.
//!
//! `{{#languages}}` becomes the switch. On such a page, commands and the code in [`NAMES`] get a
//! translation, and `{{#types …}}` shows definitions from the two libraries. The stylesheet shows an
//! element only if its `data-language` has the chosen language. Translations stay out of the search
//! index, where a preview would say everything three times.

use std::collections::BTreeMap;
use std::fmt::Write;
use std::fs;
use std::sync::LazyLock;

use pulldown_cmark::Event;
use regex::{Captures, Regex};

use super::Edit;
use super::listing::escape;
use crate::finding::Problem;
use crate::page;
use crate::workspace::Workspace;

const NAMES: &str = "book/data/course-names.toml";
const SCRIPT: &str = "book/theme/languages.js";

struct Language {
    name: &'static str,
    /// The command that starts a student's engine.
    run: &'static str,
    /// The library's path in a student's folder.
    library: &'static str,
    /// What the language's formatter puts between two definitions.
    separator: &'static str,
}

const LANGUAGES: [Language; 2] = [
    Language {
        name: "python",
        run: "python3 raft.py",
        library: "course.py",
        separator: "\n\n\n",
    },
    Language {
        name: "go",
        run: "go run .",
        library: "course/course.go",
        separator: "\n\n",
    },
];

/// For a piece of Rust, its translations by the name of their language.
type Names = BTreeMap<String, BTreeMap<String, String>>;

/// Returns the switch. Its script is inline, so that it runs before the text below is drawn.
pub(super) fn switch(workspace: &Workspace) -> Result<String, Problem> {
    let script = read(SCRIPT, workspace)?;
    Ok(format!(
        r#"<form class="languages" autocomplete="off"><fieldset><legend>Language</legend>
<label><input type="radio" name="language" value="rust" checked>Rust</label>
<label><input type="radio" name="language" value="python">Python</label>
<label><input type="radio" name="language" value="go">Go</label>
</fieldset></form>

<script>{script}</script>"#
    ))
}

/// Returns a block of Markdown that is shown for only one language.
pub(super) fn only_for(language: &str, block: &str) -> String {
    format!("<div data-language=\"{language}\">\n\n{block}\n\n</div>\n")
}

/// Translates the command in a diagram's caption.
pub(super) fn translate_caption(diagram: &str) -> String {
    static COMMAND: LazyLock<Regex> =
        LazyLock::new(|| pattern("<code>(cargo exercise [^<]*)</code>"));
    let translate = |found: &Captures<'_>| {
        let versions = LANGUAGES.map(|it| (it.name, it.translate(&found[1], &Names::new())));
        inline_versions(&found[0], &versions)
    };
    COMMAND.replace_all(diagram, translate).into_owned()
}

/// Returns inline code for each language. `rust` is already marked up as code.
fn inline_versions(rust: &str, versions: &[(&str, String)]) -> String {
    let span = |name: &str, html: &str| format!("<span data-language=\"{name}\">{html}</span>");
    let mut text = span("rust", rust);
    for (name, code) in versions {
        // Between inline tags, Markdown still applies: it would show `__init__` as a bold "init".
        let mut html = escape(code);
        for mark in ['\\', '`', '*', '_', '[', '~'] {
            html = html.replace(mark, &format!("&#{};", u32::from(mark)));
        }
        text += &span(name, &format!("<code>{html}</code>"));
    }
    text
}

/// Returns the edits that translate a page's inline code, and its `sh` and `console` blocks.
pub(super) fn translations(text: &str, workspace: &Workspace) -> Result<Vec<Edit>, Problem> {
    let names: Names = toml::from_str(&read(NAMES, workspace)?).map_err(|error| {
        let how = r#"write each line as "RUST" = { python = "…", go = "…" }"#;
        Problem::new(format!("{NAMES} is invalid: {error}"), how)
    })?;
    let translate = |code: &str| {
        let versions = LANGUAGES.map(|it| (it.name, it.translate(code, &names)));
        let differs = versions.iter().any(|(_, version)| version != code);
        differs.then_some(versions)
    };
    let mut edits = Vec::new();
    for (event, range) in page::parse(text) {
        if let Event::Code(code) = event
            && let Some(versions) = translate(&code)
        {
            let text = inline_versions(&text[range.clone()], &versions);
            edits.push(Edit { range, text });
        }
    }
    for fence in page::fences(text) {
        if matches!(fence.language(), "sh" | "console")
            && let Some(versions) = translate(&fence.body)
        {
            let range = fence.range.clone();
            let mut text = only_for("rust", &text[range.clone()]);
            for (name, code) in versions {
                text += &only_for(name, &code_block(fence.language(), &code));
            }
            edits.push(Edit { range, text });
        }
    }
    Ok(edits)
}

/// Returns a listing for each library. `argument` names the types: `A B`, or `A B / C` if Python's
/// and Go's differ.
pub(super) fn types(argument: &str, workspace: &Workspace) -> Result<String, Problem> {
    let (python, go) = argument.split_once('/').unwrap_or((argument, argument));
    let mut listings = String::new();
    for (language, types) in LANGUAGES.iter().zip([python, go]) {
        let code = language.definitions(types, workspace)?;
        if !code.is_empty() {
            // Writing to a String cannot fail.
            let _ = writeln!(
                listings,
                "<figure class=\"listing\" data-language=\"{}\">\
                 <figcaption>{}</figcaption>\n\n{}\n\n</figure>",
                language.name,
                language.library,
                code_block(language.name, &code),
            );
        }
    }
    Ok(listings)
}

impl Language {
    fn translate(&self, code: &str, names: &Names) -> String {
        static CHECK: LazyLock<Regex> =
            LazyLock::new(|| pattern(r"cargo exercise ((?:check|watch) .*?)(?: --file \S+)?$"));
        let check = format!("raft-grader $1 --run \"{}\"", self.run);
        let translate_line = |line| match names.get(line).and_then(|it| it.get(self.name)) {
            Some(translation) => translation.clone(),
            None => CHECK
                .replace(line, &check)
                .replace("cargo exercise ", "raft-grader "),
        };
        let lines: Vec<String> = code.split('\n').map(translate_line).collect();
        lines.join("\n")
    }

    /// Finds types by name. Students receive the libraries, so these have no anchors.
    fn definitions(&self, types: &str, workspace: &Workspace) -> Result<String, Problem> {
        static JSON_TAG: LazyLock<Regex> = LazyLock::new(|| pattern(" +`json:.*`"));
        let path = format!("exercises/raft/{}/{}", self.name, self.library);
        let source = read(&path, workspace)?;
        let mut found = Vec::new();
        for name in types.split_whitespace() {
            let start = pattern(&format!(r"(?m)^(class|type) {}\b", regex::escape(name)));
            let Some(code) = source.split(self.separator).find(|it| start.is_match(it)) else {
                let how = "correct the name; if the libraries differ, write {{#types PYTHON / GO}}";
                return Err(Problem::new(format!("{path} has no type `{name}`"), how));
            };
            found.push(JSON_TAG.replace_all(code, ""));
        }
        Ok(found.join("\n\n"))
    }
}

fn code_block(language: &str, code: &str) -> String {
    let code = escape(code);
    format!("<pre><code class=\"language-{language}\">{code}</code></pre>")
}

fn pattern(text: &str) -> Regex {
    Regex::new(text).expect("a constant or escaped pattern")
}

fn read(path: &str, workspace: &Workspace) -> Result<String, Problem> {
    fs::read_to_string(workspace.root.join(path))
        .map_err(|error| Problem::new(format!("cannot read {path}: {error}"), "restore the file"))
}
