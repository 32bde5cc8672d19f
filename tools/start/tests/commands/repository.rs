//! A repository whose pages each leave their own comment in `src/main.rs`.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use tempfile::TempDir;

pub(crate) const MANIFEST: &str = "[package]\nname = \"small\"\nversion = \"0.1.0\"\nedition = \"2024\"\n\n\
    [dependencies]\nengine = { path = \"../../engine\" }\n";

const SMALL: &str = "```console,terminal=1\n$ cargo new -q mine/small\n$ cd mine/small\n```\n\
    ```toml,append=Cargo.toml\nengine = { path = \"../../engine\" }\n```\n\
    ```rust,create=src/node.rs\nfn turn() {}\n```\n";
const COPY: &str = "```console,terminal=1\n$ cp -R . ../background\n$ cd ../background\n```\n";
const STORE: &str =
    "```console,terminal=1,repository\n$ cargo new mine/store; cd mine/store\n```\n";
const EXPERIMENT: &str = "```diff,try=Cargo.toml\n@@ [dependencies]\n-[dependencies]\n```\n\
    ```console,terminal=1\n$ cargo run\n```\n";

/// The name of each page, its first blocks, and its comment.
const PAGES: [(&str, &str, &str); 13] = [
    ("01-a", SMALL, "one"),
    ("02-a", "", "two"),
    ("08-a", EXPERIMENT, "eight"),
    ("09-a", COPY, "nine"),
    ("10-a", "", "a"),
    ("10-b", "", "b"),
    ("10-c", "", "c"),
    ("10-d", "", "ten"),
    ("11-a", "", "eleven"),
    ("12-a", "", "twelve"),
    ("14-a", STORE, "fourteen"),
    ("18-a", "", "calm"),
    ("18-b", "", "storm"),
];

pub(crate) struct Repository {
    parent: TempDir,
}

impl Repository {
    pub(crate) fn new() -> Self {
        let repository = Self {
            parent: tempfile::tempdir().unwrap(),
        };
        for (name, text) in [
            ("book.toml", ""),
            ("Cargo.lock", "version = 4\n"),
            (
                "Cargo.toml",
                "[workspace]\nmembers = [\"engine\"]\nexclude = [\"mine\"]\n",
            ),
            ("engine/Cargo.toml", "[package]\nname = \"engine\"\n"),
            ("engine/src/lib.rs", ""),
        ] {
            repository.write(name, text);
        }
        let mut summary = String::new();
        for (page, before, comment) in PAGES {
            summary.extend(["- [Page](", page, ".md)\n"]);
            let text = format!("{before}```rust,replace=src/main.rs\n// {comment}\n```\n");
            repository.write(&format!("book/src/{page}.md"), &text);
            repository.write(&format!("chapters/{}-x/Cargo.toml", &page[..2]), "");
        }
        for sitting in ["10a", "10b", "10c"] {
            repository.write(&format!("chapters/10-x/sittings/{sitting}/Cargo.toml"), "");
        }
        repository.write("book/src/SUMMARY.md", &summary);
        repository
    }

    pub(crate) fn path(&self, name: &str) -> PathBuf {
        self.parent.path().join("the book").join(name)
    }

    pub(crate) fn write(&self, name: &str, text: &str) {
        fs::create_dir_all(self.path(name).parent().unwrap()).unwrap();
        fs::write(self.path(name), text).unwrap();
    }

    pub(crate) fn read(&self, name: &str) -> String {
        fs::read_to_string(self.path(name)).unwrap()
    }

    /// Asserts the exit code, and returns what was printed.
    #[track_caller]
    pub(crate) fn start(&self, arguments: &[&str], code: i32) -> String {
        run(env!("CARGO_BIN_EXE_start"), arguments, &self.path(""), code)
    }
}

#[track_caller]
pub(crate) fn run(program: &str, arguments: &[&str], folder: &Path, code: i32) -> String {
    let output = Command::new(program)
        .args(arguments)
        .current_dir(folder)
        .output()
        .unwrap();
    let printed = String::from_utf8([output.stdout, output.stderr].concat()).unwrap();
    assert_eq!(output.status.code(), Some(code), "{printed}");
    printed
}
