//! Runs every `rm` of the chapters in a real shell, in the right folder and in wrong ones.
#![cfg(unix)]

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use start::{Page, Replay, Sources, find_repository};

/// What a guard reads that is not among a crate's sources: the page, the file, and its origin.
const COPIED: [(&str, &str, &str); 3] = [
    (
        "08-thousand-seeds.md",
        "engine/Cargo.toml",
        "chapters/08-running-cluster/supplied/engine.toml",
    ),
    (
        "13-upgrade.md",
        "writer.sh",
        "chapters/13-replicated-calculator/writer.sh",
    ),
    (
        "17-running-it-for-others.md",
        "cluster.sh",
        "chapters/17-running-it-for-others/cluster.sh",
    ),
];

fn root() -> &'static Path {
    find_repository(Path::new(env!("CARGO_MANIFEST_DIR"))).unwrap()
}

struct Deletion {
    page: String,
    /// The page up to the command.
    before: String,
    command: String,
}

impl Deletion {
    fn all() -> Vec<Self> {
        let mut all = Vec::new();
        for entry in fs::read_dir(root().join("book/src")).unwrap() {
            let path = entry.unwrap().path();
            if path.extension().is_none_or(|it| it != "md") {
                continue;
            }
            let page = path.file_name().unwrap().to_str().unwrap();
            let mut before = String::new();
            for line in fs::read_to_string(&path).unwrap().lines() {
                let command = line.trim_start_matches([' ', '>']);
                if (command.starts_with("$ ") && command.contains(" rm "))
                    || command.starts_with("rm ")
                {
                    all.push(Self {
                        page: page.into(),
                        before: before.clone(),
                        command: command.trim_start_matches("$ ").into(),
                    });
                }
                before.extend([line, "\n"]);
            }
        }
        assert!(!all.is_empty());
        all
    }

    /// Creates whatever the command names in `folder`, and runs it there. Returns how many of those
    /// paths it has deleted, and how many are left.
    fn run_in(&self, folder: &Path) -> (usize, usize) {
        let bash = |script: &str| {
            let mut bash = Command::new("bash");
            let output = bash.args(["-c", script]).current_dir(folder).output();
            String::from_utf8(output.unwrap().stdout).unwrap()
        };
        fs::create_dir_all(folder).unwrap();
        let (_, arguments) = self.command.split_once("rm ").unwrap();
        let words = bash(&format!("printf '%s\\n' {arguments}"));
        let escapes = |it: &str| it.starts_with('/') || it.contains("../..");
        assert!(!words.lines().any(escapes), "{} leaves the mock", self.page);
        let names = words.lines().filter(|it| !it.starts_with('-'));
        let paths: Vec<PathBuf> = names.map(|it| folder.join(it)).collect();
        for path in paths.iter().filter(|it| !it.exists()) {
            if path.extension().is_some_and(|it| it == "rs") {
                write(path, "fn mine() {}");
            } else {
                write(&path.join("thesis.txt"), "mine");
            }
        }
        bash(&self.command);
        let left = paths.iter().filter(|it| it.exists()).count();
        (paths.len() - left, left)
    }
}

fn write(path: &Path, text: &str) {
    fs::create_dir_all(path.parent().unwrap()).unwrap();
    fs::write(path, text).unwrap();
}

#[test]
fn no_page_deletes_anything_in_a_folder_that_is_not_the_books() {
    let mut harmful = Vec::new();
    for deletion in Deletion::all() {
        let scratch = tempfile::tempdir().unwrap();
        let [home, repository, project] =
            ["home/you", "a/repository", "b/project"].map(|it| scratch.path().join(it));
        let manifest = fs::read_to_string(root().join("Cargo.toml")).unwrap();
        write(&repository.join("Cargo.toml"), &manifest);
        write(&project.join("Cargo.toml"), "[package]\nname = \"small\"");
        // The name of a file proves nothing, so this project has each one that the command names.
        let words = deletion.command.split(' ');
        for file in words.filter(|it| Path::new(it).extension().is_some_and(|it| it != "etcd")) {
            write(&project.join(file), "mine");
        }
        let is_harmed = |folder: &PathBuf| deletion.run_in(folder).0 > 0;
        if [home, repository, project].iter().any(is_harmed) {
            harmful.push(format!("{}: {}", deletion.page, deletion.command));
        }
    }
    assert!(harmful.is_empty(), "{harmful:#?}");
}

/// Checks that the command works in a crate with any name, and spares the reader's other crates.
fn check_crates(deletion: &Deletion, crates: &BTreeMap<&str, Sources>, meant: &str) {
    let Deletion { page, command, .. } = deletion;
    let scratch = tempfile::tempdir().unwrap();
    let renamed = scratch.path().join("mine/fresh");
    if let Some(sources) = crates.get(meant) {
        sources.write(&renamed).unwrap();
    }
    for (_, file, origin) in COPIED.iter().filter(|it| it.0 == page) {
        let text = fs::read_to_string(root().join(origin)).unwrap();
        write(&renamed.join(file), &text);
    }
    for (name, sources) in crates.iter().filter(|it| *it.0 != meant) {
        let folder = scratch.path().join(name);
        sources.write(&folder).unwrap();
    }
    // A path that begins with `..` means the same from every crate.
    for name in crates.keys() {
        if *name != meant && !command.contains(" ../") {
            let (deleted, _) = deletion.run_in(&scratch.path().join(name));
            assert_eq!(deleted, 0, "{page}: `{command}` in {name}");
        }
    }
    let (_, left) = deletion.run_in(&renamed);
    assert_eq!(left, 0, "{page}: `{command}` does nothing in its crate");
}

#[test]
fn each_command_deletes_in_its_own_crate_and_in_no_other() {
    let pages = Page::all(root()).unwrap();
    let scratch = tempfile::tempdir().unwrap();
    for deletion in Deletion::all() {
        let is_its_page = |page: &Page| page.file.ends_with(&deletion.page);
        let Some(place) = pages.iter().position(is_its_page) else {
            // Chapter 17 has no crate.
            check_crates(&deletion, &BTreeMap::new(), "");
            continue;
        };
        let mut page = pages[place].clone();
        page.file = scratch.path().join("page.md").display().to_string();
        fs::write(&page.file, &deletion.before).unwrap();
        let mut replay = Replay::new(root());
        for page in pages[..place].iter().chain([&page]) {
            replay.follow(page).unwrap();
        }
        let names = "small cities background simulation calculator upgrade store detector";
        let names: Vec<_> = names.split(' ').map(|it| format!("mine/{it}")).collect();
        let mut crates: BTreeMap<&str, Sources> = (names.iter())
            .filter_map(|name| Some((name.as_str(), replay.sources(name).ok()?)))
            .collect();
        // The bank begins as a copy of chapter 11's program, and comes just before chapter 12.
        if page.name == "12" {
            let chapter = page.chapter.previous().unwrap();
            crates.insert("mine/bank", Sources::finished(root(), chapter).unwrap());
        }
        check_crates(&deletion, &crates, replay.folder());
    }
}
