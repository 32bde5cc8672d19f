//! Reads a reader's crate, and adapts it so that a test can include it as the module `program`.

use std::borrow::Cow;
use std::collections::BTreeSet;
use std::path::{self, Path, PathBuf};

use proc_macro2::{Delimiter, TokenStream, TokenTree};
use start::{Chapter, Sources};
use walkdir::{DirEntry, WalkDir};

use crate::code::{is_copy, is_of_word};
use crate::copy::{Files, read_bytes};
use crate::failure::Failure;
use crate::text;

pub(crate) const MAIN: &str = "src/main.rs";
/// The folders with sources. Others hold compiled code, or the data of the reader's nodes.
const FOLDERS: [&str; 4] = ["examples", "proto", "src", "tests"];
/// A larger file is not a source file.
const MAX_BYTES: u64 = 1 << 20;
/// The first words of the private items that a test may need.
const ITEMS: [&str; 7] = ["async", "const", "enum", "fn", "mod", "struct", "type"];

/// The sources of a program.
pub(crate) struct Crate {
    /// The absolute path that the paths in its manifest are relative to.
    pub(super) folder: PathBuf,
    pub(super) files: Files,
}

impl Crate {
    /// Reads the crate in `folder`, without hidden files and symbolic links.
    pub(crate) fn read(folder: &Path) -> Result<Self, Failure> {
        let failed = |error: std::io::Error| Failure::file("read", folder, &error);
        let is_source = |entry: &DirEntry| {
            let name = entry.file_name().to_string_lossy();
            let is_top_folder = entry.depth() == 1 && entry.file_type().is_dir();
            !name.starts_with('.') && (!is_top_folder || FOLDERS.contains(&&*name))
        };
        let mut files = Files::new();
        for entry in WalkDir::new(folder)
            .min_depth(1)
            .into_iter()
            .filter_entry(is_source)
        {
            let entry = entry.map_err(|error| failed(error.into()))?;
            if entry
                .metadata()
                .is_ok_and(|it| it.is_file() && it.len() <= MAX_BYTES)
                && let Ok(name) = entry.path().strip_prefix(folder)
            {
                let bytes = read_bytes(entry.path())?;
                files.insert(
                    name.into(),
                    text::decode(&bytes).map_or(bytes, String::into_bytes),
                );
            }
        }
        let folder = path::absolute(folder).map_err(failed)?;
        Ok(Crate { folder, files })
    }

    /// The book's program at the end of `chapter`.
    pub(crate) fn of_book(root: &Path, chapter: Chapter) -> Result<Self, Failure> {
        let failed = |error| Failure::Failed(format!("cannot read chapter {chapter}: {error}"));
        let folder = chapter.finished(root).map_err(failed)?;
        let sources = Sources::finished(root, chapter).map_err(failed)?;
        Ok(Self::new(folder, sources))
    }

    /// A crate of the book's, as if it were in `folder`.
    pub(crate) fn new(folder: PathBuf, sources: Sources) -> Self {
        let files = sources.files.into_iter();
        let files = files
            .map(|(name, text)| (name.into(), text.into()))
            .collect();
        Crate { folder, files }
    }

    /// The files in `src`, one after another.
    pub(crate) fn code(&self) -> String {
        let sources = self.files.keys().filter(|it| it.starts_with("src"));
        sources.map(|name| self.text(name) + "\n").collect()
    }

    /// Whether this has the files in `src` of `original`, with their comments.
    pub(crate) fn is_copy_of(&self, original: &Self) -> bool {
        let mut sources = original.files.keys().filter(|it| it.starts_with("src"));
        sources.all(|name| is_copy(&self.text(name), &original.text(name)))
    }

    /// The distinct lines of the files in `src`, without their indentation.
    pub(crate) fn lines(&self) -> BTreeSet<String> {
        let mut lines = BTreeSet::new();
        for name in self.files.keys().filter(|it| it.starts_with("src")) {
            lines.extend(self.text(name).lines().map(|it| it.trim().to_owned()));
        }
        lines
    }

    /// The text of a file, which is empty if the file is missing.
    pub(crate) fn text(&self, name: impl AsRef<Path>) -> Cow<'_, str> {
        String::from_utf8_lossy(self.files.get(name.as_ref()).map_or(&[], Vec::as_slice))
    }
}

/// Makes the private top-level items of a file public. Line numbers stay the same.
pub(super) fn with_public_items(code: &str) -> String {
    let starts = ITEMS.iter().flat_map(|word| occurrences(code, word));
    let mut starts: Vec<_> = starts
        .filter(|at| ends_between_items(&code[..*at]))
        .collect();
    starts.sort_unstable();
    insert(code, &starts, "pub ")
}

/// Redirects the paths that begin with `crate::` to the module `program`.
pub(super) fn inside_module(code: &str) -> String {
    let ends = occurrences(code, "crate").map(|at| at + "crate".len());
    let ends: Vec<_> = ends
        .filter(|at| code[*at..].trim_start().starts_with("::"))
        .collect();
    insert(code, &ends, "::program")
}

fn occurrences(code: &str, word: &str) -> impl Iterator<Item = usize> {
    let starts = code.match_indices(word).map(|(at, _)| at);
    starts.filter(move |&at| {
        !code[..at].ends_with(is_of_word) && !code[at + word.len()..].starts_with(is_of_word)
    })
}

fn ends_between_items(code: &str) -> bool {
    // Code that ends in a block or a string does not lex, and a comment swallows the marker.
    let tokens = format!("{code}@")
        .parse::<TokenStream>()
        .unwrap_or_default();
    let mut tokens: Vec<_> = tokens.into_iter().collect();
    matches!(tokens.pop(), Some(TokenTree::Punct(it)) if it.as_char() == '@')
        && tokens.last().is_none_or(|last| match last {
            TokenTree::Group(it) => it.delimiter() != Delimiter::Parenthesis,
            other => other.to_string() == ";",
        })
}

fn insert(code: &str, sorted_offsets: &[usize], text: &str) -> String {
    let mut code = code.to_owned();
    for at in sorted_offsets.iter().rev() {
        code.insert_str(*at, text);
    }
    code
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_private_top_level_items_become_public() {
        let code = "§mod a; §mod b; // fn\n  #[c] §async fn d() {}\npub(crate) fn e() {}\n\
                    impl F for G {\nfn h() {}\n}\n/// fn\n§const I: &str = \"; fn\"; pub mod j;";
        assert_eq!(
            with_public_items(&code.replace('§', "")),
            code.replace('§', "pub ")
        );
    }

    #[test]
    fn only_paths_from_the_root_are_redirected() {
        let code = "pub(crate) use crate§::a; use my_crate::b;";
        assert_eq!(
            inside_module(&code.replace('§', "")),
            code.replace('§', "::program")
        );
    }
}
