//! Explains a failed claim, with the picture of the shortest run if it has one.

use std::fmt::Write as _;

use diagram::frame::escape_content;
use diagram::{Look, Trace};

use super::paths;
use crate::course::{Trial, Verdict};
use crate::failure::Failure;
use crate::grade::GradeOptions;
use crate::grade::scores::Rerun;

/// The maximum size of a picture.
const MAX_BYTES: usize = 512 << 10;
/// How the last line of the grader's explanation begins, and how the trace after it does.
const REPLAY: &str = "\nReplay: ";
const TRACE: &str = "# trace 1\n";
/// The grader's paragraphs have a label in front, and begin in this column.
const INDENT: usize = 10;

/// Text from a compiler or a test, as HTML.
pub(super) fn verbatim(text: &str, options: &GradeOptions) -> String {
    let text = paths::hidden(text.trim_end(), &options.submissions);
    format!("<pre>{}</pre>\n", escape_content(&text))
}

/// A statement of the bank's judge, as HTML. Wrapping its lines would break up its columns.
pub(super) fn statement(text: &str, options: &GradeOptions) -> String {
    verbatim(text, options).replacen("<pre>", "<pre class=\"wide\" tabindex=\"0\">", 1)
}

/// The grader's explanation `why` as HTML. With `rerun`, it is replaced by that of the shortest run.
pub(super) fn of_run(
    why: &str,
    rerun: Option<&Rerun>,
    options: &GradeOptions,
) -> Result<String, Failure> {
    let case = case(why);
    let shortest = match rerun.zip(case) {
        Some((rerun, (option, value))) => shortest(rerun, &format!("{option}={value}"), options)?,
        None => None,
    };
    let mut text = paths::hidden(shortest.as_deref().unwrap_or(why), &options.submissions);
    let is_secret = options.secret.is_some()
        && !options.shows_seeds
        && !matches!(case, Some(("--scenario", _)));
    if is_secret {
        text = without_seeds(&text);
    }
    let (words, rest) = text.rsplit_once(REPLAY).unwrap_or((&text, ""));
    let (replay, trace) = rest.split_once('\n').unwrap_or((rest, ""));
    let (mut html, tables) = fields(words);
    if let Ok(trace) = Trace::parse(trace) {
        html += &figure(&trace);
    }
    for (title, table) in tables.split("\n\n").filter_map(|it| it.split_once('\n')) {
        let (title, table) = (escape_content(title), escape_content(table));
        let _ = writeln!(
            html,
            "<p>{title}</p><pre class=\"wide\" tabindex=\"0\">{table}</pre>"
        );
    }
    if is_secret {
        html += "<p>This run's seed is secret. To find a similar run, check the stage with \
                 <code>--seeds 10000</code>.</p>\n";
    } else if !replay.is_empty() {
        let _ = writeln!(
            html,
            "<p>To repeat this run: <code>{}</code></p>",
            escape_content(replay)
        );
    }
    Ok(html)
}

/// The option that chooses the failed run, and its value.
fn case(why: &str) -> Option<(&str, &str)> {
    let mut words = why
        .rsplit_once(REPLAY)?
        .1
        .split(' ')
        .skip_while(|it| !it.starts_with("--"));
    words.next().zip(words.next())
}

/// Returns `None` if the failure has no run, or does not happen again.
fn shortest(rerun: &Rerun, case: &str, options: &GradeOptions) -> Result<Option<String>, Failure> {
    let trial = Trial {
        only: Some(case),
        ..options.trial()
    };
    match rerun(&trial).map(|mut it| Some(it.checks.pop()?.verdict)) {
        Ok(Some(Verdict::Fails(why))) if why.contains(TRACE) => Ok(Some(why)),
        Ok(_) | Err(Failure::Failed(_)) => Ok(None),
        Err(other) => Err(other),
    }
}

/// The grader names a seed in its first words, and in commands, which the caller leaves out.
fn without_seeds(text: &str) -> String {
    let starts = [("Seed ", "A random run"), ("In seed ", "In a random run")];
    let hidden = starts.iter().find_map(|(old, new)| {
        let rest = text.strip_prefix(old)?.trim_start_matches(char::is_numeric);
        Some(format!("{new}{rest}"))
    });
    hidden.unwrap_or_else(|| text.to_owned())
}

/// Returns the labelled paragraphs as HTML, and the text after them.
fn fields(text: &str) -> (String, String) {
    let mut lines = text.lines().peekable();
    let mut html = String::new();
    while let Some(line) = lines.next_if(|it| !it.starts_with(' ')) {
        if !line.is_empty() {
            let _ = writeln!(html, "<p>{}</p>", escape_content(line));
        }
    }
    let margin = " ".repeat(INDENT);
    while let Some(line) = lines.next_if(|it| !it.is_empty()) {
        let (label, first) = line.split_once(':').unwrap_or(("", line));
        let mut words = first.trim_start().to_owned();
        while let Some(more) = lines.next_if(|it| it.starts_with(&margin)) {
            let _ = write!(words, "\n{}", &more[INDENT..]);
        }
        let (label, words) = (escape_content(label.trim()), escape_content(&words));
        let _ = match &*label {
            "Error" => writeln!(html, "<pre>{words}</pre>"),
            _ => writeln!(html, "<p><b>{label}:</b> {words}</p>"),
        };
    }
    (html, lines.skip(1).collect::<Vec<_>>().join("\n"))
}

fn figure(trace: &Trace) -> String {
    let picture = diagram::svg(trace, &Look::default());
    if picture.len() > MAX_BYTES {
        return "<p>The run is too long to draw here.</p>\n".to_owned();
    }
    format!(
        "<figure><figcaption>The shortest run found. Time passes downwards, and messages that are \
         not shown are lost.</figcaption>\n<div class=\"wide\" tabindex=\"0\">{picture}</div></figure>\n"
    )
}
