//! Compiles a crate with a chapter's tests in `target/programs`, and tests each claim.
//!
//! The scratch copy has the sources twice. `src` is unchanged, so it shows whether the crate
//! compiles by itself. The tests include an adapted version.

use std::collections::{BTreeMap, BTreeSet};
use std::fs::{self, File};
use std::path::{MAIN_SEPARATOR, Path, PathBuf};
use std::sync::{Mutex, PoisonError};
use std::time::{Duration, Instant};

use catalogue::Claim;
use start::Chapter;

use super::manifest::{self, Template};
use super::simulation;
use super::sources::{self, Crate, MAIN};
use crate::claims::{self, Outcome};
use crate::compile::{self, Compiled, Place, Reader};
use crate::copy::{self, Files};
use crate::failure::Failure;
use crate::grade::witness::{self, Trial};
use crate::process::Patience;
use crate::{bench, text};

const LESSON: &str = "tests/lesson.rs";
/// The folder with the modules of a chapter's checks, which later chapters include too.
const CHECKS: &str = "checks";
/// Declares the checks that run only under a name such as `06-stories`.
const VERB_CHECKS: &str = "mod verbs;";
/// Lists the modules of our own program. A reader's may differ, so their `main.rs` replaces it.
const PROGRAM_WITHOUT_STORIES: &str = "checks/program.rs";
/// The folder with the adapted sources.
pub(super) const ADAPTED: &str = "adapted-src";
/// Later errors of the compiler often follow from the first ones.
const MAX_ERRORS: usize = 3;

/// A test program whose tests can have any names, so together they are one claim.
pub(super) struct Suite {
    /// The file with the tests, which also identifies the claim.
    pub(super) file: &'static str,
    pub(super) target: &'static str,
    says: &'static str,
}

/// The reader's work in chapter 03.
const STORAGE: Suite = Suite {
    file: "tests/storage.rs",
    target: "storage",
    says: "the tests in tests/storage.rs pass",
};
/// The reader's work from 05b to 09.
pub(super) const STORIES: Suite = Suite {
    file: "src/stories.rs",
    target: "stories",
    says: "the stories in src/stories.rs pass",
};
const CLUSTER: Suite = Suite {
    file: simulation::CLUSTER,
    target: "cluster",
    says: "the program works with real sockets and files",
};
const UNIT_TESTS: Suite = Suite {
    file: MAIN,
    target: "unit-tests",
    says: "your own simulation and unit tests pass",
};

pub(crate) enum Built<T = Tests> {
    Ready(T),
    /// `summary` completes the sentence "The crate …".
    Broken {
        summary: String,
        errors: String,
    },
}

impl<T> Built<T> {
    fn broken(summary: &str, errors: String) -> Self {
        let summary = summary.to_owned();
        Built::Broken { summary, errors }
    }
}

/// Test programs, which are valid until the next build.
pub(crate) struct Tests {
    lesson: PathBuf,
    /// The program of each suite, by its file.
    suites: BTreeMap<&'static str, PathBuf>,
}

pub(crate) struct Runner<'a> {
    root: &'a Path,
    chapter: Chapter,
    folder: PathBuf,
    template: Template,
    pub(crate) book: Crate,
    /// How long compiling may take.
    pub(crate) patience: Patience,
    /// The lines with which checks have said that they do not apply.
    skips: Mutex<Vec<String>>,
    _lock: File,
}

impl<'a> Runner<'a> {
    pub(crate) fn open(
        root: &'a Path,
        chapter: Chapter,
        patience: Patience,
    ) -> Result<Self, Failure> {
        let book = Crate::of_book(root, chapter)?;
        let (folder, lock) = bench::lock_folder(root, "programs")?;
        Ok(Runner {
            template: Template::read(root, &book)?,
            root,
            chapter,
            folder,
            book,
            patience,
            skips: Mutex::default(),
            _lock: lock,
        })
    }

    /// Compiles `program` and the tests. An error means that the program could not be judged.
    pub(crate) fn build(&self, program: &Crate) -> Result<Built, Failure> {
        let mut files = self.with_tests(program)?;
        if let Some(invalid) = self.write_copy(program, &mut files)? {
            return Ok(invalid);
        }
        let mut targets = vec!["--test=lesson"];
        for suite in self.suites() {
            if files.contains_key(Path::new(suite.file)) {
                targets.extend(["--test", suite.target]);
            }
        }
        let compiled = self.compile(&targets)?;
        let test = |name| {
            let found = compiled.programs.iter().find(|it| it.test == name);
            found.map(|it| it.path.clone())
        };
        if let Some(lesson) = test("lesson").filter(|_| compiled.is_success) {
            if self.is_simulated() && !simulates(&lesson)? {
                let advice = format!("{MAIN} must declare the module `sim`, as in chapter 18.");
                return Ok(Built::broken("has no simulation", advice));
            }
            let suites = self.suites().iter();
            let suites = suites
                .filter_map(|it| Some((it.file, test(it.target)?)))
                .collect();
            return Ok(Built::Ready(Tests { lesson, suites }));
        }
        targets[0] = "--bins";
        let alone = self.compile(&targets)?;
        if !alone.is_success {
            return Ok(Built::broken("does not compile", errors(&alone)));
        }
        let summary = format!(
            "compiles, but the tests cannot use it.\nThey need the modules, functions and types \
             that the page has at the end of chapter {}",
            self.chapter
        );
        Ok(Built::broken(&summary, errors(&compiled)))
    }

    /// Compiles `program` without tests. Its executable is valid until the next build.
    pub(crate) fn build_executable(&self, program: &Crate) -> Result<Built<PathBuf>, Failure> {
        if let Some(invalid) = self.write_copy(program, &mut program.files.clone())? {
            return Ok(invalid);
        }
        let mut compiled = self.compile(&["--bins"])?;
        match compiled.executables.pop().filter(|_| compiled.is_success) {
            Some(executable) => Ok(Built::Ready(executable)),
            None => Ok(Built::broken("does not compile", errors(&compiled))),
        }
    }

    /// Writes `files` and a manifest as the scratch copy. Returns a verdict if `program`'s own
    /// manifest is invalid.
    fn write_copy<T>(
        &self,
        program: &Crate,
        files: &mut Files,
    ) -> Result<Option<Built<T>>, Failure> {
        // These are the versions that a class's offline copy has.
        if let Ok(versions) = fs::read(self.root.join("Cargo.lock")) {
            files.insert("Cargo.lock".into(), versions);
        }
        match self.template.fill_in(program) {
            Ok(table) => files.insert(manifest::NAME.into(), table.to_string().into()),
            Err(error) => {
                return Ok(Some(Built::broken(
                    "has an invalid Cargo.toml",
                    error.to_string(),
                )));
            }
        };
        // Changed files get the current time, so cargo never reuses another student's build.
        copy::write(&self.folder.join("copy"), files)?;
        Ok(None)
    }

    /// Empties `CARGO_TARGET_TMPDIR`, where a test that was stopped leaves its files.
    pub(crate) fn scratch(&self) -> Result<PathBuf, Failure> {
        bench::empty_folder(self.folder.join("target/tmp"))
    }

    fn with_tests(&self, program: &Crate) -> Result<Files, Failure> {
        if self.is_simulated() {
            return Ok(simulation::with_tests(program, &self.book));
        }
        let lesson = text::read(&self.book.folder.join(LESSON))?;
        let lesson = lesson.replace(PROGRAM_WITHOUT_STORIES, "../src/main.rs");
        let mut files = program.files.clone();
        for name in program.files.keys() {
            let Ok(inside) = name.strip_prefix("src") else {
                continue;
            };
            // The reader's unit tests are not claims of the chapter.
            let mut code = program.text(name).replace("#[cfg(test)]", "#[cfg(any())]");
            if name == Path::new(MAIN) {
                code = sources::with_public_items(&code);
            }
            if lesson.contains("mod program;") {
                code = sources::inside_module(&code);
            }
            files.insert(Path::new(ADAPTED).join(inside), code.into());
        }
        let mut adapted = lesson.replace("\"../src/", &format!("\"../{ADAPTED}/"));
        if self.chapter.required_stories().is_empty() {
            adapted = adapted.replace(VERB_CHECKS, &format!("#[cfg(any())] {VERB_CHECKS}"));
        }
        let paths = lesson.split("#[path = \"").skip(1);
        let folders = paths.filter_map(|it| Some(it.split('"').next()?.rsplit_once('/')?.0));
        let folders: BTreeSet<_> = folders.filter(|it| it.ends_with(CHECKS)).collect();
        for folder in folders {
            let mut checks = Files::new();
            let original = self.book.folder.join("tests").join(folder);
            copy::gather(&original, Path::new(""), &mut checks)?;
            // Chapters may use the same file names, so each folder gets a copy of its own.
            let copy = folder.replace("../", "");
            adapted = adapted.replace(&format!("\"{folder}/"), &format!("\"{copy}/"));
            for (name, code) in checks {
                files.insert(Path::new("tests").join(&copy).join(name), code);
            }
        }
        files.insert(LESSON.into(), adapted.into());
        Ok(files)
    }

    fn compile(&self, targets: &[&str]) -> Result<Compiled, Failure> {
        let (copy, target) = (self.folder.join("copy"), self.folder.join("target"));
        let place = Place {
            root: self.root,
            copy: Some((&copy, &target)),
            selects_all_packages: false,
        };
        let mut cargo = compile::cargo(place, Reader::Later);
        cargo.args(self.is_simulated().then_some(simulation::OPTIMISE));
        compile::run(cargo.args(targets), self.patience)?.judged()
    }

    fn is_simulated(&self) -> bool {
        simulation::is_in(&self.book)
    }

    fn suites(&self) -> &'static [Suite] {
        if self.is_simulated() {
            &[CLUSTER, UNIT_TESTS]
        } else if Some(self.chapter) == Chapter::new(3) {
            &[STORAGE]
        } else if !self.chapter.required_stories().is_empty() {
            &[STORIES]
        } else {
            &[]
        }
    }

    /// Asks the test program for its claims, because macros generate some of them.
    pub(crate) fn claims(&self, tests: &Tests) -> Result<Vec<Claim>, Failure> {
        let mut names = claims::tests(&tests.lesson)?;
        names.retain(|name| !name.starts_with("program::"));
        if self.is_simulated() {
            names.retain(|name| name.starts_with(simulation::PREFIX));
        }
        if names.is_empty() {
            return Err(Failure::Failed("the test program listed no tests".into()));
        }
        let claims = names.into_iter().map(|test| Claim {
            says: test.rsplit("::").next().unwrap_or(&test).replace('_', " "),
            test,
        });
        let suites = self.suites().iter().map(|suite| Claim {
            test: suite.file.into(),
            says: suite.says.into(),
        });
        Ok(claims.chain(suites).collect())
    }

    /// Tests the claims in parallel, each in its own process.
    pub(crate) fn try_all<'c>(
        &self,
        tests: &Tests,
        claims: &'c [Claim],
        limit: Duration,
    ) -> Result<Vec<Trial<'c>>, Failure> {
        let scratch = self.scratch()?;
        witness::in_parallel(claims, |claim| {
            let began = Instant::now();
            let run = |program, filter: &[&str]| self.run(program, filter, limit, &scratch);
            let test = claim.test.as_str();
            let outcome = match tests.suites.get(test) {
                Some(suite) if test == UNIT_TESTS.file && !simulates(suite)? => {
                    Outcome::Died(format!("your {} has no tests", simulation::FOLDER))
                }
                // The stories of earlier pages must not pass for those of this one.
                Some(suite) if test == STORIES.file => match self.missing_story(suite)? {
                    Some(name) => Outcome::Died(format!("{test} has no story `{name}`")),
                    None => run(suite, &[])?,
                },
                Some(suite) => run(suite, &[])?,
                None if [STORAGE.file, STORIES.file].contains(&test) => {
                    Outcome::Died(format!("{test} is missing"))
                }
                None => run(&tests.lesson, &["--exact", test])?,
            };
            let took = began.elapsed();
            Ok(Trial {
                claim,
                outcome,
                took,
            })
        })
    }

    /// Returns the `skipped:` lines that the tests have printed since the last call.
    pub(crate) fn take_skips(&self) -> Vec<String> {
        std::mem::take(&mut self.skips.lock().unwrap_or_else(PoisonError::into_inner))
    }

    fn missing_story(&self, program: &Path) -> Result<Option<&'static str>, Failure> {
        let tests = claims::tests(program)?;
        let mut required = self.chapter.required_stories().iter().copied();
        Ok(required.find(|name| !tests.iter().any(|it| it.ends_with(name))))
    }

    fn run(
        &self,
        program: &Path,
        filter: &[&str],
        limit: Duration,
        scratch: &Path,
    ) -> Result<Outcome, Failure> {
        let outcome = witness::run(program, filter, "", limit, scratch, |mut ended| {
            if ended.stdout.contains("\ntest result: ok. 0 passed") {
                return Outcome::Died("no test ran".into());
            }
            ended.stderr = with_original_paths(&ended.stderr);
            let skip = ended.stderr.lines().find(|it| it.starts_with("skipped: "));
            let mut skips = self.skips.lock().unwrap_or_else(PoisonError::into_inner);
            skips.extend(skip.map(str::to_owned));
            match witness::outcome("\ntest result: ok.", &ended) {
                Outcome::Fails { .. } if self.is_simulated() => simulation::failure(&ended),
                outcome => outcome,
            }
        })?;
        if let Outcome::Fails { why, printed } = &outcome
            && let Some(why) = why.strip_prefix(claims::NOT_JUDGED)
        {
            let (why, printed) = (why.to_owned(), printed.clone());
            return Ok(Outcome::NotJudged { why, printed });
        }
        Ok(outcome)
    }
}

fn simulates(program: &Path) -> Result<bool, Failure> {
    let names = claims::tests(program)?;
    Ok(names.iter().any(|it| it.starts_with(simulation::PREFIX)))
}

fn errors(compiled: &Compiled) -> String {
    let errors = compiled.errors().take(MAX_ERRORS);
    let errors: String = errors.map(|it| it.rendered.as_str()).collect();
    with_original_paths(errors.trim_end())
}

fn with_original_paths(text: &str) -> String {
    text.replace(&format!("tests{MAIN_SEPARATOR}../{ADAPTED}"), "src")
        .replace(ADAPTED, "src")
}
