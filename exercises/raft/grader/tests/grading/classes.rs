//! In a random class, each student gets the right mark, or the exit code is 1.

use std::fs;

use harness::needs;
use rand::rngs::StdRng;
use rand::seq::IndexedRandom as _;
use rand::{RngExt as _, SeedableRng as _};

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

    fn files(&self, random: &mut StdRng) -> Vec<(String, &'static str)> {
        let (mut files, has_copies) = (Vec::new(), random.random_bool(0.3));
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
                Platform::Canvas => format!("student_{id}_500_"),
                Platform::Blackboard => format!("Raft_s_{id}_attempt_2026-12-01-09-30-00_"),
            };
            if matches!(it.state, State::Draft | State::Submitted) && !it.is_lost {
                files.push((file + "raft.py", engine(it.upload)));
            }
            if let Some(points) = it.mail {
                files.push((format!("{}/raft.py", it.called(random)), engine(points)));
            }
        }
        files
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
                let (status, cell) = (
                    words[*state as usize],
                    ["", "In Progress", "", "Needs Grading"],
                );
                match self.platform {
                    Platform::Canvas => format!("\n{name},{id},{mail},A,"),
                    Platform::Blackboard => {
                        format!("\n,{name},s_{id},{mail},{}", cell[*state as usize])
                    }
                    _ => format!("\nP {id},{name},{mail},{status}{end},{group},20.00,Ja,{date},-"),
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

    fn mark_in(&self, upload: &str) -> Option<u8> {
        let mut rows = upload.lines().map(|it| it.split(',').collect::<Vec<_>>());
        let is_grade = |it: &&str| ["Grade", "Βαθμός"].contains(it) || it.starts_with("Raft ");
        let column = rows.next().unwrap().iter().position(is_grade).unwrap();
        let mail = format!("s{}@example.org", self.id);
        rows.find(|it| it.contains(&&*mail))?[column].parse().ok()
    }
}

/// Returns whether the class was accepted.
fn check(seed: u64) -> bool {
    let random = &mut StdRng::seed_from_u64(seed);
    let class = Class::new(random);
    let (files, list, groups) = (
        class.files(random),
        class.list(random),
        class.groups(random),
    );
    let teacher = Teacher::of(&files.iter().map(|it| (&*it.0, it.1)).collect::<Vec<_>>());
    fs::write(teacher.path("list.csv"), &list).unwrap();
    fs::write(teacher.path("groups.csv"), &groups).unwrap();
    let mut grader = teacher.command("class", &["--class-list=list.csv"]);
    if class.has_groups && (class.platform != Platform::MoodleGroups || random.random_bool(0.2)) {
        grader.arg("--groups=groups.csv");
    }
    let output = grader.output().unwrap();
    let story = format!(
        "{list}\n\n{groups}\n\n{:#?}\n{}{}\n\
         To repeat: SEED={seed} cargo test -p course-grader --test grading classes",
        files.iter().map(|it| &it.0).collect::<Vec<_>>(),
        String::from_utf8_lossy(&output.stderr),
        String::from_utf8_lossy(&output.stdout),
    );
    if output.status.code() == Some(1) {
        return false;
    }
    assert!(output.status.success(), "{story}");
    for student in &class.students {
        let mark = student.mark_in(&teacher.read("upload.csv"));
        assert_eq!(mark, class.right_mark(student), "{student:?}\n{story}");
    }
    true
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
    let accepted = (0..count).filter(|it| check(*it)).count();
    // A grader that refuses everything must not pass.
    assert!(3 * accepted as u64 > count, "{accepted} of {count}");
    println!("{accepted} of {count} classes were accepted");
}
