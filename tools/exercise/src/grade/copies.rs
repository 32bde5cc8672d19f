//! Notices identical code, whatever its layout, and its comments in the style of C or a shell.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use super::engines::Form;
use super::handed_in::Student;
use super::known::{Known, STAGES};
use super::names;
use super::search::{Answer, listed, read_answer};
use crate::code;
use crate::course::{LANGUAGES, Language};

/// Students who write fewer characters of code than this may well write the same ones.
const TELLING: usize = 300;

/// A file's code, without comments and white space. Its `name` tells the language.
pub(super) fn essence(name: &str, text: &str) -> String {
    let plain = names::plain(name);
    let ignored: &[_] = match plain.rsplit('.').next().unwrap_or_default() {
        "rs" => return code::essence(text),
        // Besides comments: docstrings, and the imports that differ between versions of the starter.
        "py" => &[
            ("#", "\n"),
            ("\"\"\"", "\"\"\""),
            ("'''", "'''"),
            ("from course import (", "\n)"),
        ],
        "ex" | "exs" | "rb" | "sh" => &[("#", "\n")],
        _ => &[("/*", "*/"), ("//", "\n")],
    };
    // Comparing every pattern at every letter is slow, because this tool is not optimised.
    let mut may_start = [false; 256];
    for (start, _) in ignored {
        may_start[usize::from(start.as_bytes()[0])] = true;
    }
    let (mut kept, mut rest) = (String::new(), text);
    let (mut quote, mut is_escaped) = (None, false);
    while let Some(letter) = rest.chars().next() {
        if quote.is_none()
            && may_start[usize::from(rest.as_bytes()[0])]
            && let Some((start, end)) = ignored.iter().find(|it| rest.starts_with(it.0))
        {
            match rest[start.len()..].split_once(end) {
                Some((_, after)) => rest = after,
                None if *end == "\n" => break,
                None => return kept + rest,
            }
            continue;
        }
        quote = match quote {
            // An apostrophe need not begin a string, so none lasts beyond its line.
            Some(open) if letter == '\n' || letter == open && !is_escaped => None,
            None if matches!(letter, '"' | '\'' | '`') => Some(letter),
            same => same,
        };
        is_escaped = letter == '\\' && !is_escaped;
        if !letter.is_whitespace() {
            kept.push(letter);
        }
        rest = &rest[letter.len_utf8()..];
    }
    kept
}

/// The stage whose solution this text is a copy of.
pub(super) fn stage_of(language: &Language, text: &str) -> Option<u32> {
    let own = essence(language.file, text);
    (1..=6).rfind(|stage| own == essence(language.file, &language.solution_up_to(*stage)))
}

/// The numbers of the tasks, or stages, for which this answer has most of our solution.
pub(super) fn borrowed(answer: &Answer<'_>, known: &Known<'_>) -> Vec<u32> {
    let text = answer.text.as_deref().unwrap_or_default();
    if !answer.task.is_stage() {
        let comments = |text: &str| {
            text.lines()
                .map(str::trim)
                .filter(|it| it.starts_with("//"))
                .collect()
        };
        let (before, after) = (&known.starter, &known.solution);
        let is_like = has_most(text, [before, after, after], comments)
            || is_telling(after, before)
                && has_most(text, [before, after, after], |it| essence("", it));
        return Vec::from_iter(is_like.then_some(answer.task.about.number));
    }
    let extension = Path::new(&answer.name).extension();
    let language = LANGUAGES
        .iter()
        .find(|it| Path::new(it.file).extension() == extension);
    let ours = |stage: u32| match (language, stage) {
        (Some(it), 0) => it.starter.to_owned(),
        (Some(it), _) => it.solution_up_to(stage),
        (None, 0) => known.starter.clone(),
        (None, _) => STAGES[stage as usize - 1].to_owned(),
    };
    // Rust is read as C, because its lexer rejects a line with an open bracket.
    let code = |text: &str| essence(language.map_or("", |it| it.file), text);
    let has_most = comparison(text, &ours(6), code);
    (1..=6)
        .filter(|it| has_most(&ours(it - 1), &ours(*it)))
        .collect()
}

/// Whether `text` has over three quarters of the lines that `after` adds to `before` and that
/// `last` still has, by their length. Honest work that follows the page can reach half. Only the
/// `part` of each text is compared.
pub(super) fn has_most(
    text: &str,
    [before, after, last]: [&str; 3],
    part: impl Fn(&str) -> String,
) -> bool {
    comparison(text, last, part)(before, after)
}

/// [`has_most`] for several pairs of `before` and `after`, which reads the other two texts only once.
fn comparison<F: Fn(&str) -> String>(
    text: &str,
    last: &str,
    part: F,
) -> impl Fn(&str, &str) -> bool + use<F> {
    let (text, whole) = (part(text), part(last));
    move |before, after| {
        let before = part(before);
        let added = after
            .lines()
            .map(&part)
            .filter(|it| !before.contains(it) && whole.contains(it));
        let (found, absent): (String, String) = added.partition(|it| text.contains(it));
        found.len() > 3 * absent.len()
    }
}

/// Whether an answer in Rust adds so much to its starter that the same code means a copy. All
/// correct answers to a prediction task, for example, have the same code.
pub(super) fn is_telling(answer: &str, starter: &str) -> bool {
    code::essence(answer).len() >= code::essence(starter).len() + TELLING
}

/// Gives a note to the students who have handed in the same code. `is_compared` chooses among the
/// answers to the chapters' tasks.
pub(super) fn note(students: &mut [Student<'_>], is_compared: impl Fn(&Answer<'_>) -> bool) {
    note_same(students, |student| {
        let answers = student.answers();
        let answers = answers.filter(|it| !it.task.is_stage() && is_compared(it));
        let answers = answers.map(|it| (it.task.id(), of_answer(it)));
        let engines = engines(student).into_iter();
        answers
            .chain(engines.map(|it| ("the engine".to_owned(), it)))
            .collect()
    });
}

/// Gives a note to the students who share a piece of `work`, which is a name and its code.
pub(super) fn note_same(
    students: &mut [Student<'_>],
    work: impl Fn(&Student<'_>) -> Vec<(String, String)>,
) {
    let mut owners = BTreeMap::<_, BTreeSet<usize>>::new();
    for (place, student) in students.iter().enumerate() {
        for key in work(student) {
            owners.entry(key).or_default().insert(place);
        }
    }
    for ((what, _), owners) in owners.iter().filter(|it| it.1.len() > 1) {
        for owner in owners {
            let others = owners
                .iter()
                .filter(|it| *it != owner && !students[**it].works_with(&students[*owner]));
            let others: Vec<_> = others.map(|it| students[*it].name.clone()).collect();
            let note = format!("{what} is identical to that of {}", listed(&others));
            students[*owner]
                .notes
                .extend((!others.is_empty()).then_some(note));
        }
    }
}

pub(super) fn is_short(answer: &Answer<'_>) -> bool {
    of_answer(answer).len() < TELLING
}

fn of_answer(answer: &Answer<'_>) -> String {
    let text = answer.text.as_deref().unwrap_or_default();
    match answer.form {
        Form::Rust => code::essence(text),
        _ => essence(&answer.path.to_string_lossy(), text),
    }
}

/// The code of a student's engines: their main files or, if those are short, all the student's code.
fn engines(student: &Student<'_>) -> Vec<String> {
    let own = |it: &&Answer<'_>| it.is_begun() && it.form.is_code();
    let is_long = |it: &String| it.len() >= TELLING;
    let mut mains: Vec<_> = student.engines().filter(own).map(of_answer).collect();
    if !mains.iter().any(is_long) {
        let read = |it: &Path| Some(essence(&it.to_string_lossy(), &read_answer(it).ok()?));
        let mut files: Vec<_> = student.code.iter().filter_map(|it| read(it)).collect();
        files.sort();
        mains.push(files.concat());
    }
    mains.retain(is_long);
    mains
}

#[cfg(test)]
mod tests {
    use super::{STAGES, essence, has_most};

    #[test]
    fn an_independent_engine_is_not_taken_for_an_edited_solution() {
        let own = course_file!("grader/engines/second.rs");
        let earlier = [course_file!("starter.rs")].into_iter().chain(STAGES);
        for (before, after) in earlier.zip(STAGES) {
            let is_like =
                |text: &str| has_most(text, [before, after, STAGES[5]], |it| essence("", it));
            assert!(is_like(&STAGES[5].replace("votes", "ballots")) && !is_like(own));
        }
    }

    #[test]
    fn comments_and_layout_do_not_count_but_strings_do() {
        for (name, text, code) in [
            ("a.py", "# Mine\n'''It's.'''\nx = 4 // 2 # it's\n", "x=4//2"),
            ("a-1.PY", "x = '#\\'#' # no", "x='#\\'#'"),
            (
                "a.go",
                "/* é\n */ f(\"//\\\\\") // \"\ng()",
                "f(\"//\\\\\")g()",
            ),
            ("a.js", "f() /* open", "f()/* open"),
        ] {
            assert_eq!(essence(name, text), code);
        }
    }
}
