//! The commands for the course, in a copy of the real one. `cargo exercise verify` tests the
//! grader's verdicts.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::sync::{Mutex, MutexGuard, PoisonError};

use serde_json::Value;
use toolkit::copy::{Files, gather, read_bytes, workspace, write};

use crate::assert_says;

const FILE: &str = "exercises/raft/src/raft.rs";

/// The copy. All tests use one folder, one at a time, so that they share its builds.
struct Course {
    root: PathBuf,
    environment: Vec<(&'static str, String)>,
    _turn: MutexGuard<'static, ()>,
}

impl Course {
    /// A copy that uses the repository's build of the grader, if a shell script can stand for cargo.
    fn new() -> Self {
        let mut course = Course::with_own_grader();
        if cfg!(unix) {
            let script = concat!(
                env!("CARGO_MANIFEST_DIR"),
                "/tests/commands/cargo-in-repository"
            );
            course.environment = vec![
                ("CARGO", script.into()),
                ("REAL_CARGO", env!("CARGO").into()),
            ];
        }
        course
    }

    /// A copy that compiles its own sources of the grader.
    fn with_own_grader() -> Self {
        static TURN: Mutex<()> = Mutex::new(());
        let turn = TURN.lock().unwrap_or_else(PoisonError::into_inner);
        let real = Path::new(env!("CARGO_MANIFEST_DIR")).join("../..");
        let mut files = Files::new();
        for folder in [
            "exercises/raft",
            "tools/lib/bank-judge",
            "tools/lib/catalogue",
            "tools/lib/diagram",
            "tools/exercise",
            "tools/test/harness",
            "tools/start",
            "tools/lib/testbed",
            "tools/lib/toolkit",
        ] {
            gather(&real, Path::new(folder), &mut files).unwrap();
        }
        for name in [
            "Cargo.lock",
            "book/theme/diagram.css",
            "book/theme/stepper.js",
        ] {
            files.insert(name.into(), read_bytes(&real.join(name)).unwrap());
        }
        let manifest = workspace(&real, &["exercises/raft/grader"])
            .unwrap()
            .to_string();
        let starter = files[Path::new("exercises/raft/starter.rs")].clone();
        files.extend([
            ("Cargo.toml".into(), manifest.into_bytes()),
            (FILE.into(), starter),
            // The tool expects a chapter.
            (
                "exercises/01-none/Cargo.toml".into(),
                b"[package]\nname = 'none'".into(),
            ),
            ("exercises/01-none/tasks/none".into(), Vec::new()),
            ("book/src/01-none.md".into(), b"# None".into()),
        ]);
        let root = Path::new(env!("CARGO_TARGET_TMPDIR")).join("course");
        write(&root, &files).unwrap();
        // It exists only after an earlier test.
        let _ = fs::remove_dir_all(root.join("exercises/.progress"));
        Course {
            environment: vec![(
                "CARGO_TARGET_DIR",
                root.join("target").display().to_string(),
            )],
            root,
            _turn: turn,
        }
    }

    fn read(&self, name: &str) -> String {
        fs::read_to_string(self.root.join(name)).unwrap()
    }

    fn write(&self, name: &str, text: &str) {
        let path = self.root.join(name);
        fs::create_dir_all(path.parent().unwrap()).unwrap();
        fs::write(path, text).unwrap();
    }

    fn solution(&self, stage: u32) -> String {
        self.read(&format!("exercises/raft/stages/{stage}/solution.rs"))
    }

    /// Runs the command, checks its exit code and its output, and returns the output.
    fn expect(&self, words: &str, code: i32, pieces: &[&str]) -> String {
        let mut command = Command::new(env!("CARGO_BIN_EXE_exercise-tool"));
        command
            .args(words.split_whitespace())
            .current_dir(&self.root)
            .stdin(Stdio::null());
        let output = command.envs(self.environment.clone()).output().unwrap();
        let said = String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned();
        assert_eq!(output.status.code(), Some(code), "{words}:\n{said}");
        assert_says(&said, pieces);
        said
    }
}

#[test]
fn hints_and_solutions_are_in_rust_unless_another_language_is_chosen() {
    let course = Course::new();
    course.expect("hint raft.2", 0, &["and a Vec begins"]);
    let next = "cargo exercise hint raft.2 2 --language go";
    course.expect("hint raft.2 --language go", 0, &["a slice begins", next]);
    course.expect("hint raft.2 2 --language go", 0, &["nextIndex[peer]"]);
    course.expect("solution raft.2 --language python", 0, &["def propose"]);
}

#[test]
fn a_reader_goes_from_stage_to_stage_and_never_loses_the_file() {
    let course = Course::new();
    course.expect(
        "check raft",
        1,
        &["raft.1 ·", "FAILS first-election", "The task:"],
    );
    course.expect("hint raft", 0, &["raft.1 ·", "Hint 1 of"]);
    course.write(FILE, "pub struct Raft { oops }");
    course.expect(
        "check raft.1",
        1,
        &["--> exercises/raft/src/raft.rs:1", "does not compile yet"],
    );

    let mine = course.solution(1) + "const MINE: u8 = 1;\n";
    course.write(FILE, &mine);
    course.expect(
        "check raft.1 --seed 7 --full",
        0,
        &["passes seed 7", "(lost)"],
    );
    course.expect("list", 0, &["0 of 6 done"]);
    course.expect(
        "check raft.1",
        0,
        &["Done: raft.1", "cargo exercise check raft.2"],
    );
    course.expect(
        "check raft",
        1,
        &["holds raft.1", "FAILS commands", "The task:"],
    );
    assert!(course.read("target/raft/run.svg").contains("<svg"));

    course.expect("solution raft.2 --yes", 0, &["cargo exercise reset raft.3"]);
    course.expect("reset raft.3", 1, &["the solution to raft.2", "Add --yes"]);
    assert_eq!(course.read(FILE), mine);
    course.expect("reset raft.3 --yes", 0, &["raft.3-1.rs"]);
    assert_eq!(course.read(FILE), course.solution(2));
    assert_eq!(course.read("exercises/.progress/backup/raft.3-1.rs"), mine);
    course.expect(
        "list",
        0,
        &["1 of 6 done", "Next: cargo exercise check raft.2"],
    );

    course.expect(
        "check raft.3 --trace",
        0,
        &["# trace 1", "!: n3 leads term 2"],
    );
    course.expect(
        "check raft.3 --scenario nine",
        1,
        &["no scenario `nine`", "figure-8"],
    );
    course.expect("check raft.7", 2, &["raft.1 to raft.6"]);

    course.expect("reset raft.1 --yes", 0, &["reset to the starter"]);
    course.expect("list", 0, &["0 of 6 done"]);
}

#[test]
fn a_class_gets_partial_credit_for_each_stage_from_secret_seeds() {
    let course = Course::new();
    course.write("class/copied/raft.rs", &course.solution(1));
    let rule = "nodes / 2 + 1";
    assert!(course.solution(2).contains(rule));
    course.write(
        "class/partial/my_raft (2).rs",
        &course.solution(2).replace(rule, "nodes.div_ceil(2)"),
    );
    course.write(
        "class/broken/raft.rs",
        "//! My Raft engine.\npub struct Raft;",
    );
    course.write("class/untouched/raft.rs", &course.read(FILE));
    // The whole folder contains all solutions, of which none must be taken for the answer.
    let mut whole = Files::new();
    gather(&course.root, Path::new("exercises/raft"), &mut whole).unwrap();
    write(&course.root.join("class/whole"), &whole).unwrap();

    let says = [
        "copied: copied from the book's solution: raft.1 ",
        "more than half",
    ];
    course.expect("grade class raft.1 raft.2 --secret spring", 0, &says);
    let scores: Value = serde_json::from_str(&course.read("class/scores.json")).unwrap();
    let [broken, copied, partial, untouched, whole] =
        [0, 1, 2, 3, 4].map(|it| &scores["students"][it]);
    assert_eq!(broken["tasks"][0]["state"], "broken");
    assert_eq!(copied["tasks"][0]["held"], 10);
    assert_eq!(copied["tasks"][1]["held"], 0);
    assert!((1..10).contains(&partial["tasks"][1]["held"].as_u64().unwrap()));
    assert_eq!(untouched["tasks"][0]["state"], "not_begun");
    assert_eq!(whole["tasks"][0]["state"], "not_begun");
    assert_eq!(whole["claims"], 20);

    let why = partial["tasks"][0]["claims"][7]["why"].as_str().unwrap();
    let seed: u64 = why.rsplit_once("--seed ").unwrap().1.parse().unwrap();
    assert!(seed > 300, "{why}");
    let page = course.read("class/feedback/partial_feedback.html");
    assert!(page.contains("<svg") && !page.contains(&seed.to_string()));
    course.write(FILE, &course.read("class/partial/my_raft (2).rs"));
    course.expect(
        &format!("check raft.1 --seed {seed}"),
        1,
        &["A majority elects"],
    );
}

#[test]
fn engines_in_rust_and_python_share_one_table() {
    if harness::needs::program("python3").is_none() {
        return;
    }
    let course = Course::new();
    let python = course.read("exercises/raft/python/solution.py");
    course.write("mixed/anna_1_11_raft-1.rs", &course.solution(1));
    course.write("mixed/ben_2_12_raft-1.py", &python);
    course.write("mixed/chris/raft.rs", "//! My Raft engine.\nfn f() { x }");
    let says = ["anna 8/8", "ben 8/8", "chris !", "cannot find value `x`"];
    course.expect("grade mixed raft.1 --seeds 2", 0, &says);
}

#[test]
fn an_engine_compiles_with_the_new_layout_of_cargo_and_separate_metadata() {
    let mut course = Course::with_own_grader();
    // Optimising the grader does not pay off for one scenario.
    course.write(
        "Cargo.toml",
        &course
            .read("Cargo.toml")
            .replace("opt-level = 1", "opt-level = 0"),
    );
    course.environment = vec![
        ("RUSTC_BOOTSTRAP", "1".into()),
        ("CARGO_UNSTABLE_BUILD_DIR_NEW_LAYOUT", "true".into()),
        ("CARGO_UNSTABLE_NO_EMBED_METADATA", "true".into()),
        ("CARGO_TARGET_DIR", "target/new-layout".into()),
    ];
    course.expect("check raft.1", 1, &["FAILS first-election"]);
}

#[test]
fn a_grader_that_cannot_be_used_is_not_blamed_on_the_engine() {
    let course = Course::with_own_grader();
    course.write("class/one/raft.rs", &course.solution(1));
    // Cargo fails for the first, and only the engine's compiler for the second.
    for library in ["broken", ""] {
        course.write("exercises/raft/grader/src/lib.rs", library);
        for command in ["check raft.1", "grade class raft.1 --out marks"] {
            course.expect(command, 1, &["not a mistake in the engine"]);
        }
        assert!(!course.root.join("marks/scores.csv").exists());
    }
}
