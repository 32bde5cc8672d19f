//! `cargo sync-chapters`, as authors use it.

use std::fs;

use crate::repository::{Repository, run};

const FIRST_PAGE: &str = "book/src/01-a.md";
const LAST_PAGE: &str = "book/src/18-b.md";
const SITTING: &str = "chapters/10-x/sittings/10b/src/node.rs";
const LAST: &str = "chapters/18-x/src/node.rs";

impl Repository {
    fn committed() -> Self {
        let repository = Self::new();
        repository.sync(&[], 0);
        repository.git("init");
        repository.git("add book chapters");
        repository.git("-c user.name=a -c user.email=a@example.org commit --no-gpg-sign -m a");
        repository
    }

    #[track_caller]
    fn sync(&self, arguments: &[&str], code: i32) -> String {
        let program = env!("CARGO_BIN_EXE_sync-chapters");
        run(program, arguments, &self.path("book"), code).replace('\\', "/")
    }

    fn git(&self, arguments: &str) -> String {
        let arguments: Vec<_> = arguments.split(' ').collect();
        run("git", &arguments, &self.path(""), 0)
    }

    fn edit(&self, name: &str, old: &str, new: &str) {
        self.write(name, &self.read(name).replace(old, new));
    }

    fn append(&self, name: &str, text: &str) {
        self.write(name, &(self.read(name) + text));
    }
}

#[test]
fn one_edit_reaches_every_later_crate_and_can_be_repeated_before_a_commit() {
    let repository = Repository::committed();
    for (old, new) in [("turn", "step"), ("step", "tick")] {
        repository.edit(FIRST_PAGE, old, new);
        assert!(
            repository
                .sync(&["--check"], 1)
                .contains(&format!("{SITTING}:1"))
        );
        assert!(repository.read(SITTING).contains(old));
        repository.sync(&[], 0);
        for file in [SITTING, LAST] {
            assert_eq!(repository.read(file), format!("fn {new}() {{}}\n"));
        }
        repository.sync(&["--check"], 0);
    }
}

#[test]
fn a_later_listing_that_no_longer_applies_is_named_and_nothing_is_written() {
    for action in ["edit", "try"] {
        let repository = Repository::committed();
        let listing = format!("```diff,{action}=src/node.rs\n@@ fn turn\n-fn turn() {{}}\n```\n");
        repository.append(LAST_PAGE, &listing);
        repository.edit(FIRST_PAGE, "turn", "step");
        let said = repository.sync(&["--force"], 1);
        assert!(
            said.contains("book/src/18-b.md:4: a hunk matches nowhere"),
            "{said}"
        );
        assert_eq!(repository.git("status --porcelain chapters"), "");
    }
}

#[test]
fn an_uncommitted_edit_is_discarded_only_by_force() {
    for (file, git) in [
        (LAST, "status"),
        (LAST, "add chapters"),
        ("chapters/18-x/src/new.rs", "status"),
    ] {
        let repository = Repository::committed();
        repository.edit(FIRST_PAGE, "turn", "step");
        repository.write(file, "// work\n");
        repository.git(git);
        assert!(repository.sync(&[], 1).contains(file));
        assert_eq!(repository.read(file), "// work\n");
        assert!(repository.read(SITTING).contains("turn"));
        repository.sync(&["--force"], 0);
        repository.sync(&["--check"], 0);
    }
}

#[test]
fn a_difference_names_the_page_that_gives_the_line() {
    let repository = Repository::committed();
    repository.append(LAST_PAGE, "```rust,append=src/node.rs\nfn tick() {}\n```\n");
    for (name, page) in [("turn", FIRST_PAGE), ("tick", LAST_PAGE)] {
        repository.sync(&["--force"], 0);
        repository.edit(LAST, name, "step");
        let said = repository.sync(&["--check"], 1);
        assert!(said.contains(&format!("; see {page}\n")), "{said}");
    }
}

#[test]
fn only_the_file_with_a_committed_edit_gets_a_warning() {
    let repository = Repository::committed();
    repository.edit(LAST, "turn", "step");
    repository.git("-c user.name=a -c user.email=a@example.org commit --no-gpg-sign -am b");
    let commit = repository.git("rev-parse --short HEAD");
    repository.edit(FIRST_PAGE, "turn", "tick");
    let said = repository.sync(&[], 0);
    let warning = format!("{LAST}\n    warning: commit {}", commit.trim());
    assert!(said.contains(&warning), "{said}");
    assert_eq!(said.matches("warning").count(), 1, "{said}");
}

#[test]
fn a_mistyped_attribute_deletes_no_code() {
    for typo in [",craete=", ",create:", ".create="] {
        let repository = Repository::committed();
        repository.edit(FIRST_PAGE, ",create=", typo);
        assert!(
            repository
                .sync(&[], 1)
                .contains("01-a.md:8: unknown attribute")
        );
    }
}

#[test]
fn a_fresh_clone_on_windows_has_no_edits() {
    let repository = Repository::committed();
    fs::remove_dir_all(repository.path("target")).unwrap();
    repository.edit(FIRST_PAGE, "\n", "\r\n");
    repository.edit(LAST, "\n", "\r\n");
    repository.sync(&["--check"], 0);
    repository.edit(FIRST_PAGE, "turn", "step");
    repository.sync(&[], 0);
}

#[test]
fn commands_copy_move_and_delete_sources_but_the_checks_stay() {
    let repository = Repository::committed();
    for name in [
        "supplied/a.rs",
        "supplied/b.rs",
        "supplied/c.rs",
        "tests/lesson.rs",
    ] {
        repository.write(&format!("chapters/18-x/{name}"), name);
    }
    repository.append(
        LAST_PAGE,
        "> ```console,terminal=2\n> $ cp ../../chapters/18-*/supplied/*.rs src\n\
         > $ rm src/{a,node}.rs && mkdir tests; mv src/b.rs \\\n>   tests\n> ```\n",
    );
    assert_eq!(
        repository.sync(&[], 0).replace("chapters/18-x/", ""),
        "wrote src/c.rs\ndeleted src/node.rs\nwrote tests/b.rs\n"
    );
    assert_eq!(repository.read("chapters/18-x/tests/b.rs"), "supplied/b.rs");
    repository.edit(LAST_PAGE, "supplied", "mistyped");
    assert!(
        repository
            .sync(&[], 1)
            .contains("mistyped/*.rs does not exist")
    );
}

#[test]
fn a_damaged_page_causes_no_panic() {
    let repository = Repository::new();
    let root = repository.path("");
    let pages = start::Page::all(&root).unwrap();
    let whole = repository.read(FIRST_PAGE)
        + "```diff,edit=src/node.rs\n@@ fn turn\n fn turn() {}\n+fn a() {}\n```\n\
           ```rust,append=src/node.rs,after=fn-a\n//\n```\n\
           ```console,terminal=1\n$ cp -R . ../b; mv src/{node,main}.rs ../*/src\n```\n";
    let mut failures = 0;
    for at in 0..whole.len() {
        for junk in ["", "é", "\n", " ", "/../", "*"] {
            repository.write(FIRST_PAGE, &[&whole[..at], junk, &whole[at + 1..]].concat());
            failures += usize::from(start::Replay::new(&root).follow(&pages[0]).is_err());
        }
    }
    assert!(failures > 0);
}
