//! What a listing does to one of the reader's files.

mod outline;
mod patch;

use std::path::{Component, Path};

pub use outline::item;
use patch::Patch;

/// Names the item after which `append=` adds its code. A hyphen stands for a space.
const AFTER: &str = "after=";

/// A mistake on a page.
#[derive(Debug)]
#[non_exhaustive]
pub struct Problem {
    /// What is wrong. Any further lines are details.
    pub what: String,
    /// What the author can do about it.
    pub fix: String,
}

impl Problem {
    pub(crate) fn new(what: impl Into<String>, fix: impl Into<String>) -> Self {
        Self {
            what: what.into(),
            fix: fix.into(),
        }
    }
}

/// What the reader does with a listing.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub enum Action {
    /// Saves it as a new file.
    Create,
    /// Replaces the whole file with it.
    Replace,
    /// Adds it at the end of the file.
    Append,
    /// Adds it after the item with this name.
    Insert(String),
    /// Applies it as a diff.
    Edit,
    /// Applies it as a diff, and undoes that after the next terminal block.
    Try,
}

impl Action {
    /// Parses the text after an opening fence, such as `rust,create=src/node.rs`, into an action
    /// and a path in the reader's crate. Returns `None` if the block changes no file, and an error
    /// if its attributes do not go together.
    pub fn of_fence(info: &str) -> Option<Result<(Self, &str), Problem>> {
        let words: Vec<&str> = words(info).collect();
        let (action, file) = words.iter().find_map(|it| Self::of_attribute(it))?;
        let action = match (words.iter().find_map(|it| it.strip_prefix(AFTER)), action) {
            (None, action) if words.len() == 2 => Some(action),
            (Some(item), Self::Append) if words.len() == 3 => {
                Some(Self::Insert(item.replace('-', " ")))
            }
            _ => None,
        };
        let is_diff = words[0] == "diff";
        let action = action.filter(|it| is_inside_crate(file) && it.takes_diff() == is_diff);
        Some(action.map(|it| (it, file)).ok_or_else(|| {
            Problem::new(
                format!("`{info}` is not a change to a file of the reader's crate"),
                "write the language and one of `create=PATH`, `replace=PATH` and `append=PATH`, \
                 or `diff` and one of `edit=PATH` and `try=PATH`; only `append=` takes `after=`",
            )
        }))
    }

    fn of_attribute(attribute: &str) -> Option<(Self, &str)> {
        let (name, file) = attribute.split_once('=')?;
        let action = match name {
            "create" => Self::Create,
            "replace" => Self::Replace,
            "append" => Self::Append,
            "edit" => Self::Edit,
            "try" => Self::Try,
            _ => return None,
        };
        Some((action, file))
    }

    /// Parses what [`Action::caption`] returns.
    pub fn of_caption(caption: &str) -> Option<Self> {
        let insert = Self::Insert(caption.trim_start_matches("add after ").to_owned());
        let all = [
            Self::Create,
            Self::Replace,
            Self::Append,
            insert,
            Self::Edit,
            Self::Try,
        ];
        all.into_iter().find(|it| it.caption() == caption)
    }

    /// Tells the reader what to do.
    pub fn caption(&self) -> String {
        match self {
            Self::Create => "create this file".into(),
            Self::Replace => "replace the whole file".into(),
            Self::Append => "add at the end".into(),
            Self::Insert(item) => format!("add after {item}"),
            Self::Edit => "add the + lines, delete the − lines".into(),
            Self::Try => "try this change, and undo it after the next run".into(),
        }
    }

    /// Whether the listing is a diff.
    pub fn takes_diff(&self) -> bool {
        matches!(self, Self::Edit | Self::Try)
    }

    /// Fails if `code` is wrong for this action, whatever the file contains.
    pub fn check(&self, code: &str) -> Result<(), Problem> {
        if code.trim_start().starts_with("{{#include") {
            return Err(Problem::new(
                "a listing that the reader types cannot be included",
                "write the code on the page, or have the reader copy a file from `supplied/`",
            ));
        }
        if self.takes_diff() {
            Patch::parse(code)?.require_headings()?;
        }
        Ok(())
    }

    /// Returns the new text of `file`, whose text is `old` if it exists. Fails if `code` does not
    /// fit that text.
    pub fn apply(&self, file: &str, old: Option<&str>, code: &str) -> Result<String, Problem> {
        self.check(code)?;
        match (self, old) {
            (Self::Create, None) | (Self::Replace, Some(_)) => Ok(code.to_owned()),
            (Self::Create, Some(_)) => Err(Problem::new(
                format!("{file} already exists"),
                "use `replace=`",
            )),
            (_, None) => Err(Problem::new(
                format!("{file} does not exist"),
                "use `create=` first",
            )),
            (Self::Append, Some(old)) => {
                let is_toml = Path::new(file).extension().is_some_and(|it| it == "toml");
                Ok(format!("{old}{}{code}", if is_toml { "" } else { "\n" }))
            }
            (Self::Insert(item), Some(old)) => outline::insert_after(old, item, code),
            (Self::Edit | Self::Try, Some(old)) => Patch::parse(code)?.apply(old),
        }
    }
}

/// Splits the text after an opening fence into the language and the attributes.
pub fn words(info: &str) -> impl Iterator<Item = &str> {
    info.split([',', ' ', '\t']).filter(|word| !word.is_empty())
}

/// Whether the path is relative, and has no `..`.
pub fn is_inside_crate(file: &str) -> bool {
    let mut parts = Path::new(file).components();
    !file.is_empty() && parts.all(|part| matches!(part, Component::Normal(_)))
}
