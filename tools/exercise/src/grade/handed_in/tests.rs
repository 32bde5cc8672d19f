//! Submissions with the names and folders that students, learning platforms and file managers
//! create.

use std::fs;
use std::path::{Path, PathBuf};

use catalogue::Task;
use tempfile::TempDir;

use super::super::GradeOptions;
use super::super::known::{Known, Likeness};
use super::super::names::PACKED;
use super::{Submissions, read};
use crate::failure::Failure;

/// The first lines of the starters: two chapters have a `prediction`, one has a `ready_loop`.
const TITLES: [(u32, &str, &str); 3] = [
    (1, "prediction", "//! Predict: one."),
    (1, "ready_loop", "//! Write: a loop."),
    (2, "prediction", "//! Predict: two."),
];

/// A repository with exercises, and a folder with the submissions of a class.
struct School {
    folder: TempDir,
    tasks: Vec<Task>,
}

impl School {
    /// Creates a class with these submitted files.
    fn new(files: &[(&str, &str)]) -> Self {
        let school = School {
            folder: tempfile::tempdir().unwrap(),
            tasks: TITLES.map(|(chapter, name, _)| task(chapter, name)).into(),
        };
        for chapter in ["01-one", "02-two"] {
            school.write(&format!("exercises/{chapter}/src/lib.rs"), "");
        }
        for (name, text) in files {
            school.write(&format!("class/{name}"), text);
        }
        school
    }

    fn write(&self, name: &str, content: impl AsRef<[u8]>) {
        let path = self.folder.path().join(name);
        fs::create_dir_all(path.parent().unwrap()).unwrap();
        fs::write(path, content).unwrap();
    }

    fn read(&self) -> Result<Submissions<'_>, Failure> {
        let known = self.tasks.iter().map(|task| Known {
            task,
            is_asked: true,
            starter: starter(task.chapter, &task.name),
            solution: solution(task.chapter, &task.name),
        });
        let root = self.folder.path();
        let options = GradeOptions {
            submissions: root.join("class"),
            ..GradeOptions::default()
        };
        read(Some(root), &known.collect::<Vec<_>>(), &options)
    }

    /// Returns one line per student, with the name and each answer's task and file, followed by the
    /// notes.
    fn told(&self) -> Vec<String> {
        let all = self.read().unwrap();
        let mut lines = Vec::new();
        for student in all.students {
            let answers = student.answers();
            let answers = answers.map(|it| format!(" {}={}", it.task.id(), it.file.display()));
            lines.push(format!("{}:{}", student.name, answers.collect::<String>()));
            lines.extend(student.notes);
            lines.extend(student.crowd);
        }
        lines.extend(all.notes);
        lines.extend(all.problems);
        lines
    }
}

fn task(chapter: u32, name: &str) -> Task {
    let number = if name == "prediction" { 1 } else { 2 };
    let about = format!(
        "number = {number}\ntitle = 't'\nlevel = 'easy'\nkind = 'write'\nminutes = 5\n\
         section = 's'\nasks = 'a'\nhints = []\nclaims = []"
    );
    let folder = ["01-one", "02-two"][chapter as usize - 1];
    Task {
        name: name.to_owned(),
        chapter,
        folder: Path::new("exercises").join(folder),
        package: format!("ex{folder}"),
        page: PathBuf::new(),
        about: toml::from_str(&about).unwrap(),
    }
}

/// Returns the function name that a task's tests require.
fn function(chapter: u32, name: &str) -> String {
    format!("{name}_{chapter}")
}

fn starter(chapter: u32, name: &str) -> String {
    let (.., title) = TITLES[TITLES
        .iter()
        .position(|it| (it.0, it.1) == (chapter, name))
        .unwrap()];
    let function = function(chapter, name);
    format!("{title}\n//!\n//! Do it.\n\npub fn {function}() -> u8 {{\n    todo!(\"do it\")\n}}\n")
}

fn solution(chapter: u32, name: &str) -> String {
    starter(chapter, name).replace("todo!(\"do it\")", "2 // Because.")
}

/// A correct answer that keeps the comments of the starter.
fn answer(chapter: u32, name: &str) -> String {
    starter(chapter, name).replace("todo!(\"do it\")", "2")
}

/// A correct answer without the comments of the starter.
fn bare(chapter: u32, name: &str) -> String {
    let function = function(chapter, name);
    format!("pub fn {function}() -> u8 {{ 2 }}\n")
}

#[test]
fn copies_and_renamed_files_are_recognized() {
    for name in [
        "ready_loop.rs",
        "ready_loop - Copy.rs",
        "ready_loop2.rs",
        "ready_loop (1).rs",
        "ready_loop-1.rs",
        "ready_loop.rs.txt",
        "READY_LOOP.RS",
        "Copy of ready_loop.rs",
        "ready_loop",
        // The next two names do not identify the task, but the file's first line does.
        "homework.rs",
        "Anna.txt",
    ] {
        let school = School::new(&[(&format!("anna/{name}"), &answer(1, "ready_loop"))]);
        assert_eq!(school.told(), [format!("anna: 01.2={name}")]);
    }
    for name in ["ready_loop - Copy.rs", "loop_final/ready_loop.rs.txt"] {
        let school = School::new(&[(&format!("anna/{name}"), &bare(1, "ready_loop"))]);
        assert_eq!(school.told(), [format!("anna: 01.2={name}")]);
    }
}

#[test]
fn the_content_of_a_file_counts_more_than_the_number_of_its_folder() {
    let conflict = "was graded as 01.1 because of its content, although its name or folder suggests \
                    chapter 02";
    for text in [answer(1, "prediction"), bare(1, "prediction")] {
        let school = School::new(&[("ben/2nd try/prediction.rs", &text)]);
        assert_eq!(
            school.told(),
            [
                "ben: 01.1=2nd try/prediction.rs".to_owned(),
                format!("2nd try/prediction.rs {conflict}")
            ]
        );
    }
    // If the content does not identify the task, the chapter number in the path is used.
    let school = School::new(&[("ben/02/prediction.rs", "fn predict() {}\n")]);
    assert_eq!(school.told(), ["ben: 02.1=02/prediction.rs"]);
    let school = School::new(&[("ben/prediction.rs", "fn predict() {}\n")]);
    let unclear = "prediction.rs was not graded, because it could answer any of 01.1, 02.1. Put it \
                   into a folder with the chapter's number, such as 01";
    assert_eq!(school.told(), ["ben:", unclear]);
}

#[test]
fn starters_and_solutions_are_recognized_after_an_editor_has_changed_the_file() {
    let utf16 = |text: &str| -> Vec<u8> {
        let units = "\u{feff}".encode_utf16().chain(text.encode_utf16());
        units.flat_map(u16::to_le_bytes).collect()
    };
    for (text, likeness) in [
        (starter(1, "prediction"), Likeness::Starter),
        (solution(1, "prediction"), Likeness::Solution),
        (answer(1, "prediction"), Likeness::Neither),
    ] {
        for (form, content) in [
            ("as it was", text.clone().into_bytes()),
            ("byte-order mark", format!("\u{feff}{text}").into_bytes()),
            ("CRLF", text.replace('\n', "\r\n").into_bytes()),
            ("UTF-16", utf16(&text.replace('\n', "\r\n"))),
            (
                "a name above it",
                format!("// Anna Berg\n\n{text}").into_bytes(),
            ),
            (
                "a name in its place",
                text.replacen("//! Predict: one.", "// Anna", 1)
                    .into_bytes(),
            ),
        ] {
            let school = School::new(&[]);
            school.write("class/anna/prediction.rs", content);
            let all = school.read().unwrap();
            let answers: Vec<_> = all.students[0].answers().collect();
            assert_eq!(answers.len(), 1, "{form}");
            assert_eq!(
                (answers[0].task.chapter, answers[0].likeness),
                (1, likeness),
                "{form}"
            );
            assert!(all.students[0].notes.is_empty(), "{form}");
        }
    }
}

#[test]
fn the_readme_of_the_exercises_is_not_reported_but_a_student_s_own_is() {
    let school = School::new(&[
        ("anna/work/README.md", "# Exercises"),
        ("anna/work/raft/Cargo.toml", ""),
        ("anna/work/raft/stages/1/task.toml", ""),
        ("ben/README.md", "My answers"),
    ]);
    assert_eq!(
        school.told(),
        ["anna:", "ben:", "not recognized as an answer: README.md"]
    );
}

#[test]
fn every_file_that_is_not_graded_is_named() {
    let school = School::new(&[
        ("anna/all.tar.gz", ""),
        ("chris/essay.docx", "PK"),
        ("dora/report.pdf", "%PDF"),
        ("chris/answers.txt", "I tried to predict it."),
        ("chris/main.rs", "fn main() {}"),
        ("dora/work.7z", ""),
        ("dora/work/ready_loop.rs", &answer(1, "ready_loop")),
        ("emil.rar", ""),
        ("finn.rs", &answer(1, "ready_loop")),
    ]);
    school.write("class/gus/ready_loop.rs", b"// caf\xE9\n");
    assert_eq!(
        school.told(),
        [
            "anna:",
            "anna/all.tar.gz was not unpacked, because it has no files. Ask for it again",
            "chris:",
            "not recognized as an answer: answers.txt, essay.docx, main.rs",
            "dora: 01.2=work/ready_loop.rs",
            "emil:",
            &format!("emil.rar {PACKED}"),
            "gus: 01.2=ready_loop.rs",
            "ready_loop.rs cannot be graded: the byte 0xE9 is not valid UTF-8 (line 1, column 7). \
             Save the file as UTF-8",
            "finn.rs is not in a student's folder. If it is an answer, move it into a folder with \
             the student's name; otherwise remove it",
        ]
    );
}

#[test]
fn files_that_systems_create_are_not_taken_for_students() {
    let school = School::new(&[
        ("anna/ready_loop.rs", &answer(1, "ready_loop")),
        ("anna/._ready_loop.rs", "\0\u{5}"),
        ("anna/__MACOSX/ready_loop.rs", "\0\u{5}"),
        ("anna/.DS_Store", "\0"),
        ("__MACOSX/anna/._ready_loop.rs", "\0\u{5}"),
        (".DS_Store", "\0"),
        ("._anna", "\0"),
        ("Thumbs.db", "\0"),
        ("desktop.ini", ""),
        // The scores of an earlier run.
        ("results/scores.json", "{}"),
        ("results/junit.xml", ""),
        ("scores.json", "{}"),
    ]);
    assert_eq!(school.told(), ["anna: 01.2=ready_loop.rs"]);
}

#[test]
fn downloads_of_learning_platforms_are_sorted_by_student() {
    let [one, two] = [answer(1, "ready_loop"), answer(2, "prediction")];
    let school = School::new(&[
        ("Anna Berg_12_assignsubmission_file_/ready_loop.rs", &one),
        (
            "Anna Berg_12_assignsubmission_onlinetext_/onlinetext.html",
            "<p>Hello</p>",
        ),
        ("Anna Berg_345_assignsubmission_file_prediction.rs", &two),
        ("Ben Li_13_assignsubmission_file_ready_loop.rs", &one),
        ("coxchris_LATE_1234_5678_ready_loop-1.rs", &one),
        ("coxchris_LATE_1234_5679_prediction.rs", &two),
        ("doedora_1235_5680_exercises.rar", "PK"),
        ("fayfinn_1236_5681_all.7z", "PK"),
        ("fayfinn_1236_5681_all/ready_loop.rs", &one),
        (
            "HW 1_emil_attempt_2026-12-01-09-30-00.txt",
            "Comments: none",
        ),
        ("HW 1_emil_attempt_2026-12-01-09-30-00_ready_loop.rs", &one),
    ]);
    assert_eq!(
        school.told(),
        [
            "Anna Berg_12_assignsubmission_file_: 01.2=Anna Berg_12_assignsubmission_file_/ready_loop.rs",
            "not recognized as an answer: Anna Berg_12_assignsubmission_onlinetext_/onlinetext.html",
            "Anna Berg_345: 02.1=Anna Berg_345_assignsubmission_file_prediction.rs",
            "Ben Li: 01.2=Ben Li_13_assignsubmission_file_ready_loop.rs",
            "emil: 01.2=HW 1_emil_attempt_2026-12-01-09-30-00_ready_loop.rs",
            "coxchris: 01.2=coxchris_LATE_1234_5678_ready_loop-1.rs \
             02.1=coxchris_LATE_1234_5679_prediction.rs",
            "doedora:",
            &format!("doedora_1235_5680_exercises.rar {PACKED}"),
            "fayfinn: 01.2=fayfinn_1236_5681_all/ready_loop.rs",
        ]
    );
}

#[test]
fn one_submission_is_told_from_a_class() {
    let loop_ = answer(1, "ready_loop");
    for file in [
        "ready_loop.rs",
        "exercises/01-one/src/ready_loop.rs",
        "src/ready_loop.rs",
    ] {
        let told = School::new(&[(file, &loop_), ("report/text.pdf", "")]).told();
        assert_eq!(told[0], format!("class: 01.2={file}"));
    }
    let school = School::new(&[("ready_loop.rs", &loop_), ("anna/ready_loop.rs", &loop_)]);
    assert_eq!(school.told()[0], "anna: 01.2=ready_loop.rs");
    let school = School::new(&[
        ("class/anna/ready_loop.rs", &loop_),
        ("class/ben/ready_loop.rs", &loop_),
    ]);
    let told = school.told();
    assert!(
        told.last()
            .unwrap()
            .contains("there are answers in anna, ben"),
        "{told:?}"
    );
}
