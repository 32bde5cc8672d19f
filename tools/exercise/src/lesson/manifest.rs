//! The `Cargo.toml` of the scratch copy: the reader's dependencies, and those of the tests.

use std::path::Path;

use catalogue::read_toml;
use toml::{Table, Value, toml};

use super::runner::{ADAPTED, STORIES};
use super::{Crate, MAIN, simulation};
use crate::bench;
use crate::failure::Failure;

pub(super) const NAME: &str = "Cargo.toml";
pub(super) const PACKAGE: &str = "readers-program";
const SECTIONS: [&str; 3] = ["dependencies", "build-dependencies", "dev-dependencies"];

/// What the manifests for one chapter have in common.
pub(super) struct Template {
    /// The repository's settings, with absolute paths.
    workspace: Table,
    /// The chapter's manifest, which names the program and the crates that its tests use.
    chapter: Table,
    /// The manifest that the pages show.
    shown: String,
    is_simulated: bool,
}

impl Template {
    pub(super) fn read(root: &Path, book: &Crate) -> Result<Self, Failure> {
        Ok(Template {
            workspace: bench::manifest(root, &[])?,
            chapter: read_toml(&book.folder.join(NAME))?,
            shown: book.text(NAME).into_owned(),
            is_simulated: simulation::is_in(book),
        })
    }

    /// The manifest for `program`. One without a manifest gets the dependencies of the book's.
    pub(super) fn fill_in(&self, program: &Crate) -> Result<Table, toml::de::Error> {
        let shown: Table = self.shown.parse()?;
        let own: Table = program.text(NAME).parse()?;
        let own = if own.is_empty() { &shown } else { &own };
        let package = |key| own.get("package")?.get(key)?.as_str();
        let edition = package("edition").unwrap_or("2024");
        let binary = self.binary().unwrap_or(PACKAGE);
        let mut manifest = self.workspace.clone();
        manifest.extend(toml! {
            [package]
            name = PACKAGE
            version = "0.1.0"
            edition = edition
            autobins = false

            [[bin]]
            name = binary
            path = MAIN
        });
        if self.is_simulated {
            let adapted = format!("{ADAPTED}/main.rs");
            manifest.extend(toml! {
                [[test]]
                name = "lesson"
                path = adapted

                [[test]]
                name = "unit-tests"
                path = MAIN
            });
        } else if program.files.contains_key(Path::new(STORIES.file)) {
            let name = STORIES.target;
            manifest.extend(toml! {
                [[test]]
                name = name
                path = MAIN
            });
        }
        if program.files.contains_key(Path::new("src/lib.rs")) {
            let name = package("name").unwrap_or(binary).replace('-', "_");
            manifest.insert("lib".into(), toml! { name = name }.into());
        }
        for key in ["features", "target"] {
            manifest.extend(own.get(key).map(|it| (key.to_owned(), it.clone())));
        }
        let [normal, build, mut dev] = SECTIONS.map(|name| section(own, name));
        let [for_program, _, for_tests] = SECTIONS.map(|name| section(&shown, name));
        let mut tools = section(&self.chapter, "dev-dependencies");
        tools.retain(|name, _| name == "harness" || name.starts_with("lesson"));
        let tools = tools
            .into_iter()
            .map(|(name, _)| (name, toml! { workspace = true }.into()));
        for (name, dependency) in for_program.into_iter().chain(for_tests).chain(tools) {
            if !normal.contains_key(&name) {
                dev.entry(name).or_insert(dependency);
            }
        }
        for (key, mut dependencies) in SECTIONS.into_iter().zip([normal, build, dev]) {
            for (name, dependency) in &mut dependencies {
                if let Some(Value::String(path)) = dependency.get_mut("path") {
                    // A submission's path to the repository is valid only on the student's machine.
                    let folder = program.folder.join(self.path_of(name).unwrap_or(path));
                    *path = folder.display().to_string();
                }
            }
            manifest.insert(key.into(), dependencies.into());
        }
        Ok(manifest)
    }

    /// The name under which the tests start the program.
    fn binary(&self) -> Option<&str> {
        let mut all = self.chapter.get("bin")?.as_array()?.iter();
        let main = all.find(|it| it.get("path").and_then(Value::as_str) == Some(MAIN))?;
        main.get("name")?.as_str()
    }

    /// The absolute path of one of the repository's crates.
    fn path_of(&self, name: &str) -> Option<&str> {
        let dependencies = self.workspace.get("workspace")?.get("dependencies")?;
        dependencies.get(name)?.get("path")?.as_str()
    }
}

fn section(manifest: &Table, name: &str) -> Table {
    let section = manifest.get(name).and_then(Value::as_table);
    section.cloned().unwrap_or_default()
}
