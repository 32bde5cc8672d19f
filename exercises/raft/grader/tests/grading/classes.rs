//! In a random class, each student gets the right mark, or the exit code is 1. After an extension, it
//! is graded again, and no mark in the list changes.

use std::collections::BTreeMap;

use harness::needs;
use rand::rngs::StdRng;
use rand::seq::IndexedRandom as _;
use rand::{RngExt as _, SeedableRng as _};

use super::archives::{tar, zip};
use super::{PYTHON, Teacher};

const NAMES: [&str; 10] = [
    "Anna Berg",
    "Anna Berg",
    "Berg Anna",
    "Anna Berg 2",
    "Zoë Li",
    "Zoe Li",
    "李明",
    "O'Neil Bo",
    "Han Solo",
    "Cy (guest)",
];
/// The names of groups, and what Moodle makes of them in a folder's name.
const GROUPS: [(&str, &str); 10] = [
    ("Group 1", "Group 1"),
    ("Group 12", "Group 12"),
    ("Group 1/2", "Group 12"),
    ("R&D", "Ramp;D"),
    ("Anna Berg", "Anna Berg"),
    ("Équipe_A", "#U00c9quipe A"),
    ("Null", "Null"),
    ("Red (A)", "Red (A)"),
    ("Rafters", "Rafters"),
    ("0", "0"),
];
const PLACEHOLDERS: [&str; 5] = ["", "-", "0", "none", "works alone"];
/// Moodle's header, with `@` for the groups, and its states in the order of `State`.
const LANGUAGES: [(&str, &str, [&str; 4]); 2] = [
    (
        "Identifier,Full name,Email address,Status,@Grade,Maximum grade,Grade can be changed,\
         Last modified (submission),Last modified (grade)",
        "Group,",
        [
            "No submission",
            "Reopened",
            "Draft (not submitted)",
            "Submitted for grading",
        ],
    ),
    (
        "Αναγνωριστικό,Όνομα,Διεύθυνση,Κατάσταση,@Βαθμός,Μέγιστος βαθμός,Αλλάζει,\
         Τροποποίηση (υποβολή),Τροποποίηση (βαθμός)",
        "Ομάδα,",
        [
            "Καμία υποβολή",
            "Άνοιξε ξανά",
            "Προσχέδιο (δεν υποβλήθηκε)",
            "Υποβλήθηκε",
        ],
    ),
];

#[derive(Clone, Copy, Debug, PartialEq)]
enum Platform {
    Moodle,
    MoodleGroups,
    Canvas,
    Blackboard,
}

#[derive(Clone, Copy, Debug, PartialEq)]
enum State {
    Nothing,
    Reopened,
    Draft,
    Submitted,
}

#[derive(Clone, Copy, Debug)]
struct Student {
    /// The platform's id. The groups' ids overlap with these.
    id: usize,
    name: &'static str,
    group: usize,
    state: State,
    /// The points that the work on the platform deserves, and those for work that came by mail.
    upload: u8,
    mail: Option<u8>,
    /// Whether the download lacks the upload.
    is_lost: bool,
    /// The mark in the class list.
    entered: Option<u8>,
}

#[derive(Debug)]
struct Class {
    platform: Platform,
    has_groups: bool,
    students: Vec<Student>,
    groups: Vec<(&'static str, &'static str)>,
}

fn engine(points: u8) -> &'static str {
    if points == 0 { "oops = (" } else { PYTHON }
}

impl Class {
    fn new(random: &mut StdRng) -> Self {
        use {Platform::*, State::*};
        let platform = *[Moodle, MoodleGroups, Canvas, Blackboard]
            .choose(random)
            .unwrap();
        let states: &[State] = match platform {
            Canvas => &[Nothing, Submitted],
            Blackboard => &[Nothing, Reopened, Submitted, Submitted],
            _ => &[Nothing, Reopened, Draft, Submitted, Submitted, Submitted],
        };
        let has_groups = platform == MoodleGroups || random.random_bool(0.5);
        let mut students = Vec::<Student>::new();
        for id in 1..random.random_range(3..7) {
            let mut student = Student {
                id,
                name: NAMES.choose(random).unwrap(),
                group: if has_groups {
                    random.random_range(0..4)
                } else {
                    id
                },
                state: *states.choose(random).unwrap(),
                upload: 20 * random.random_range(0..2),
                mail: random
                    .random_bool(0.1)
                    .then(|| 20 * random.random_range(0..2)),
                // Canvas's list does not show who has submitted.
                is_lost: platform != Canvas && random.random_bool(0.1),
                entered: None,
            };
            let partner = students.iter().find(|it| it.group == student.group);
            if let Some(it) = partner.filter(|_| platform == MoodleGroups) {
                (student.state, student.upload, student.is_lost) =
                    (it.state, it.upload, it.is_lost);
            }
            // Mail stands in for a submission, and is not sent on top of one.
            student.mail.take_if(|_| student.state == Submitted);
            students.push(student);
        }
        let groups = GROUPS.sample(random, 4).copied().collect();
        Class {
            platform,
            has_groups,
            students,
            groups,
        }
    }

    fn partners(&self, of: &Student) -> impl Iterator<Item = &Student> {
        self.students.iter().filter(|it| it.group == of.group)
    }

    fn right_mark(&self, student: &Student) -> Option<u8> {
        let work = |it: &Student| {
            (it.state == State::Submitted)
                .then_some(it.upload)
                .or(it.mail)
        };
        self.partners(student).filter_map(work).max()
    }

    /// One student hands in other work, and the teacher enters a mark by hand.
    fn extend(&mut self, random: &mut StdRng) {
        let late = *self.students.choose(random).unwrap();
        let is_shared = self.platform == Platform::MoodleGroups;
        for it in &mut self.students {
            if it.id == late.id || is_shared && it.group == late.group {
                (it.state, it.upload) = (State::Submitted, 20 - late.upload);
                (it.mail, it.is_lost) = (None, false);
            }
        }
        let place = random.random_range(0..self.students.len());
        self.students[place].entered = [0, 14, 20].choose(random).copied();
    }

    /// The platform's uploads, and the work that came by mail.
    fn files(&self, random: &mut StdRng, run: u8) -> [BTreeMap<String, Vec<u8>>; 2] {
        let [mut files, mut mail] = [const { BTreeMap::new() }; 2];
        let has_copies = random.random_bool(0.3);
        for it @ Student { id, name, .. } in &self.students {
            let file = match self.platform {
                Platform::Moodle => {
                    format!("{}_{id}_assignsubmission_file/", name.replace('\'', ""))
                }
                Platform::MoodleGroups if has_copies => {
                    let (group, name) = (self.groups[it.group].1, name.replace('\'', ""));
                    format!("{group}-{name}_{id}_assignsubmission_file_/")
                }
                Platform::MoodleGroups => {
                    format!(
                        "{}_{}_assignsubmission_file/",
                        self.groups[it.group].1,
                        it.group + 1
                    )
                }
                Platform::Canvas => format!("student_{id}_50{run}_"),
                Platform::Blackboard => format!("Raft_s_{id}_attempt_2026-12-0{run}-09-30-00_"),
            };
            if matches!(it.state, State::Draft | State::Submitted) && !it.is_lost {
                let (name, content) = match random.random_range(0..3) {
                    0 => ("raft.zip", zip(&[("raft.py", engine(it.upload))])),
                    1 => ("raft.tar.gz", tar("raft.py", engine(it.upload))),
                    _ => ("raft.py", engine(it.upload).into()),
                };
                files.insert(file + name, content);
            }
            if let Some(points) = it.mail {
                mail.insert(
                    format!("{}/raft.py", it.called(random)),
                    engine(points).into(),
                );
            }
        }
        [files, mail]
    }

    fn list(&self, random: &mut StdRng) -> String {
        let (header, title, words) = LANGUAGES.choose(random).unwrap();
        let has_groups = self.platform == Platform::MoodleGroups;
        let end = ["", " -  - "].choose(random).unwrap();
        let header = match self.platform {
            Platform::Canvas => {
                "Student,ID,SIS Login ID,Section,Raft (9)\nPoints Possible,,,,20".into()
            }
            Platform::Blackboard => {
                "Last Name,First Name,Username,Email,Raft [Total Pts: 20 Score] |9".into()
            }
            _ => header.replace('@', if has_groups { title } else { "" }),
        };
        let rows = self.students.iter().map(
            |it @ Student {
                 id, name, state, ..
             }| {
                let mail = format!("s{id}@example.org");
                let group = if has_groups {
                    format!("{},", self.groups[it.group].0)
                } else {
                    String::new()
                };
                let date = if *state == State::Nothing {
                    "-"
                } else {
                    "1 May 2026"
                };
                let (status, mark) = (
                    words[*state as usize],
                    it.entered.map_or_default(|it| format!("{it}.00")),
                );
                let cell = ["", "In Progress", "", "Needs Grading"][*state as usize];
                match self.platform {
                    Platform::Canvas => format!("\n{name},{id},{mail},A,{mark}"),
                    Platform::Blackboard if cell.is_empty() || mark.is_empty() => {
                        format!("\n,{name},s_{id},{mail},{cell}{mark}")
                    }
                    Platform::Blackboard => format!("\n,{name},s_{id},{mail},{cell}({mark})"),
                    _ => format!(
                        "\nP {id},{name},{mail},{status}{end},{group}{mark},20.00,Ja,{date},-"
                    ),
                }
            },
        );
        rows.fold(header, |all, row| all + &row)
    }

    /// The teacher's file, with a row for each group or for each student.
    fn groups(&self, random: &mut StdRng) -> String {
        let placeholder = PLACEHOLDERS.choose(random).unwrap();
        let has_row_per_group = random.random_bool(0.5);
        let mut file = "Group,Name".to_owned();
        for (number, (label, _)) in self.groups.iter().enumerate() {
            let members: Vec<_> = self
                .students
                .iter()
                .filter(|it| it.group == number)
                .collect();
            for (place, member) in members.iter().enumerate() {
                let label = match random.random_range(0..8) {
                    _ if members.len() == 1 => (*placeholder).to_owned(),
                    0 => label.to_uppercase(),
                    1 => format!("{label}."),
                    _ => (*label).to_owned(),
                };
                if place == 0 || !has_row_per_group {
                    file = file + "\n" + &label;
                }
                // Only Moodle's worksheet can show that a member was forgotten.
                if self.platform != Platform::MoodleGroups || random.random_bool(0.8) {
                    file = file + "," + &member.called(random);
                }
            }
        }
        file
    }
}

impl Student {
    fn called(&self, random: &mut StdRng) -> String {
        match random.random_range(0..4) {
            0 => self.name.to_lowercase().replace('ë', "e\u{308}"),
            _ => format!("s{}@example.org", self.id),
        }
    }

    /// The mark after the import of `upload`.
    fn mark_in(&self, upload: &str) -> Option<u8> {
        let mut rows = upload.lines().map(|it| it.split(',').collect::<Vec<_>>());
        let is_grade = |it: &&str| ["Grade", "Βαθμός"].contains(it) || it.starts_with("Raft ");
        let column = rows.next().unwrap().iter().position(is_grade).unwrap();
        let mail = format!("s{}@example.org", self.id);
        let Some(row) = rows.find(|it| it.contains(&&*mail)) else {
            return self.entered;
        };
        let number = row[column].trim_matches(|it: char| !it.is_numeric());
        number.trim_end_matches(".00").parse().ok()
    }
}

/// Grades the class as it is now, imports the marks, and returns whether the files were accepted.
fn grade(teacher: &Teacher, class: &mut Class, random: &mut StdRng, run: u8, seed: u64) -> bool {
    let ([uploads, mail], list, groups) = (
        class.files(random, run),
        class.list(random),
        class.groups(random),
    );
    teacher.write("list.csv", &list);
    teacher.write("groups.csv", &groups);
    // Some teachers unpack each download into the same folder.
    let source = if seed.is_multiple_of(4) {
        "class"
    } else {
        "all.zip"
    };
    teacher.write("all.zip", zip(&Vec::from_iter(&uploads)));
    for (name, content) in &uploads {
        teacher.write(&format!("class/{name}"), content);
    }
    for (name, content) in &mail {
        teacher.write(&format!("mail{run}/{name}"), content);
    }
    let mut grader = teacher.command(source, &["--class-list=list.csv"]);
    if !mail.is_empty() {
        grader.arg(format!("--add=mail{run}"));
    }
    if class.has_groups && (class.platform != Platform::MoodleGroups || random.random_bool(0.2)) {
        grader.arg("--groups=groups.csv");
    }
    let output = grader.output().unwrap();
    let said = String::from_utf8([output.stderr, output.stdout].concat()).unwrap();
    let story = format!(
        "{list}\n\n{groups}\n\nrun {run} of {source}: {:#?}\n{said}\n\
         To repeat: SEED={seed} cargo test -p course-grader --test grading classes",
        uploads.keys().chain(mail.keys()).collect::<Vec<_>>(),
    );
    assert!(matches!(output.status.code(), Some(0 | 1)), "{story}");
    let said = said.split_whitespace().collect::<Vec<_>>().join(" ");
    let has_problem = ["error:", "NO MARK", "no clear owner"]
        .iter()
        .any(|it| said.contains(it));
    // After a refusal, there is nothing to import.
    let upload = std::fs::read_to_string(teacher.path("upload.csv"));
    let (upload, mut kept) = (upload.unwrap_or(list), 0);
    for student in &class.students {
        let (mark, right) = (student.mark_in(&upload), class.right_mark(student));
        if student.entered.is_some() || !has_problem {
            assert_eq!(mark, student.entered.or(right), "{student:?}\n{story}");
        }
        kept += usize::from(right.is_some() && right != mark);
    }
    assert_eq!(
        output.status.success(),
        !has_problem && kept == 0,
        "{story}"
    );
    assert!(
        has_problem || said.matches(", graded ").count() == kept,
        "{story}"
    );
    for student in &mut class.students {
        student.entered = student.mark_in(&upload);
    }
    !has_problem
}

/// Returns whether the class was accepted, in each run.
fn check(seed: u64) -> [bool; 2] {
    let random = &mut StdRng::seed_from_u64(seed);
    let (teacher, mut class) = (Teacher::of(&[]), Class::new(random));
    let is_accepted = grade(&teacher, &mut class, random, 1, seed);
    class.extend(random);
    [is_accepted, grade(&teacher, &mut class, random, 2, seed)]
}

#[test]
fn each_student_gets_the_right_mark_or_the_exit_code_is_1() {
    if needs::program("python3").is_none() {
        return;
    }
    if let Ok(seed) = std::env::var("SEED") {
        check(seed.parse().unwrap());
        return;
    }
    let count = std::env::var("CLASSES").map_or(100, |it| it.parse().unwrap());
    let runs: Vec<_> = (0..count).map(check).collect();
    let accepted = [0, 1].map(|run| runs.iter().filter(|it| it[run]).count());
    println!("of {count} classes, each run accepted {accepted:?}");
    // A grader that refuses everything must not pass.
    assert!(accepted.iter().all(|it| 3 * it > runs.len()));
}
