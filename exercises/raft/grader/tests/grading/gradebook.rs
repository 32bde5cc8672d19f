//! From a platform's download and class list to the file that it imports.

use std::fs;

use harness::needs;

use super::{PYTHON, QUITS, Teacher};

/// Grades with `list`, and expects each `@` in it to become the next of `marks`. Canvas does not get
/// the rows that end without a mark.
#[track_caller]
fn fills(teacher: &Teacher, list: &str, marks: &[&str], code: i32, says: &[&str]) {
    fs::write(teacher.path("class/list.csv"), list.replace('@', "")).unwrap();
    let grader = teacher.command("class", &["--class-list", "class/list.csv"]);
    teacher.expect(grader, code, says);
    let filled = (marks.iter()).fold(list.to_owned(), |all, it| all.replacen('@', it, 1));
    let rows = filled
        .split_inclusive('\n')
        .filter(|it| !(list.starts_with("Student") && it.ends_with(",\n")));
    assert_eq!(teacher.read("upload.csv"), rows.collect::<String>());
}

#[test]
fn canvas_gets_only_final_marks() {
    if needs::program("python3").is_none() {
        return;
    }
    let teacher = Teacher::of(&[
        ("anna_1001_51_20260001.7z", "PK"),
        ("anna_1001_51_20260001/raft.py", PYTHON),
        ("anna_1001_52_report.pdf", ""),
        ("ben_LATE_1002_53_run.sh", QUITS),
        ("chris_1003_link.html", "<a>"),
    ]);
    let list = "Student,ID,Section,Raft (9)\nPoints Possible,,,20.00\n\
                Anna,1001,A,@\nBen,1002,A,@\nChris,1003,A,\nDora,1004,A,\n";
    let says = [
        "Of 4 students, 3 have work.",
        "not graded: Chris 1003",
        "the group's mark): Dora 1004",
    ];
    fills(&teacher, list, &["20", "0"], 1, &says);
}

#[test]
fn work_without_a_row_of_its_own_makes_grading_fail() {
    let list = "Identifier,Full name,Grade,Maximum grade,Last modified (grade)\n\
                Participant 1,. Anna,@,10.00,-\nParticipant 2,Ben,@,10.00,-\n";
    for (extra, marks, code, says) in [
        ("notes.pdf", ["0", "0"], 0, "2 got a mark"),
        (
            "Dora_3_assignsubmission_file/run.sh",
            ["0", "0"],
            1,
            "matches no row",
        ),
        ("ben/run.sh", ["0", ""], 1, "shares its row"),
    ] {
        let teacher = Teacher::of(&[
            (". Anna_1_assignsubmission_file_run.sh", QUITS),
            ("Monday/Ben_2_assignsubmission_file/run.sh", QUITS),
            (extra, QUITS),
        ]);
        fills(&teacher, list, &marks, code, &[says]);
    }
}

#[test]
fn blackboard_gets_the_best_attempt_of_the_listed_user() {
    if needs::program("python3").is_none() {
        return;
    }
    let teacher = Teacher::of(&[
        ("HW_1_s_lee_attempt_2026-12-01-09-00-00_run.sh", QUITS),
        ("HW_1_s_lee_attempt_2026-12-02-09-00-00_a/b/raft.py", PYTHON),
        ("HW_1_s_lee_attempt_2026-12-03-09-00-00_report.pdf", ""),
    ]);
    let list = "Last Name,First Name,Username,HW_1 [Total Pts: 5 Score] |9\n\
                Lee,A,lee,\nLee,S,s_lee,@\n";
    fills(&teacher, list, &["5"], 0, &["raft.py (8 of 8) counts"]);
}

#[test]
fn a_folder_with_a_students_name_is_theirs_whatever_is_in_it() {
    let teacher = Teacher::of(&[("Anna Lee/try_1002_1_final/run.sh", QUITS)]);
    let list = "Student,ID,Section,Raft (9)\nPoints Possible,,,20\n\
                \"Lee, Anna\",1001,A,@\nBen,1002,A,\n";
    fills(&teacher, list, &["0"], 0, &[]);
}

const MOODLE: &str = "Identifier,Full name,Status,Grade,Maximum grade,Last modified (grade),Feedback comments\n\
                      Participant 1,Anna Berg,,,10,-,\n\
                      Participant 2,Zoë Li,,,10,-,Mine\n\
                      Participant 3,李明,,,10,-,\n\
                      Participant 4,Dora,Draft (not submitted),7,10,-,\n";

#[track_caller]
fn with_groups(files: &[(&str, &str)], groups: &[u8], code: i32, says: &[&str]) -> Teacher {
    let teacher = Teacher::of(&[files, &[("list.csv", MOODLE)]].concat());
    fs::write(teacher.path("class/groups.csv"), groups).unwrap();
    let options = ["--class-list=class/list.csv", "--groups=class/groups.csv"];
    teacher.expect(teacher.command("class", &options), code, says);
    teacher
}

#[test]
fn a_pair_shares_its_mark_and_its_page_and_a_draft_gets_no_mark() {
    if needs::program("python3").is_none() {
        return;
    }
    let files = [
        ("Anna Berg_1_assignsubmission_file/run.sh", "exit"),
        ("Zoë Li_2_assignsubmission_file/raft.py", PYTHON),
        ("Dora_4_assignsubmission_file/run.sh", "exit"),
    ];
    let teacher = with_groups(
        &files,
        "Berg, Anna;Zoë Li\r\n;\r\n".as_bytes(),
        0,
        &["only a draft"],
    );
    let comment = "Checks passed: raft.1 (8 of 8). The feedback file has the details.";
    let expected =
        MOODLE
            .replacen(",,,10", ",,10,10", 2)
            .replacen("-,", &format!("-,{comment}"), 1);
    assert_eq!(teacher.read("upload.csv"), expected);
    let [one, other] =
        ["Anna Berg_1", "Zoë Li_2"].map(|it| teacher.page(&format!("{it}_assignsubmission_file")));
    assert!(one == other && one.contains("10 of 10 points") && !one.contains("Dora"));
}

/// A worksheet in which Anna has submitted, and Ben has this status, date and "Grade can be changed".
fn worksheet(header: &str, submitted: &str, [status, date, may_change]: [&str; 3]) -> String {
    format!(
        "{header}\nP 1,Anna,{submitted},@,20.000,Ja,1 May,-\n\
         P 2,Ben,{status},@,20.000,{may_change},{date},-\n"
    )
}

#[test]
fn every_submission_ends_as_a_mark_or_as_a_named_problem_in_any_language() {
    let english = "Identifier,Full name,Status,Grade,Maximum grade,Grade can be changed,\
                   Last modified (submission),Last modified (grade)";
    let finnish = "Tunniste,Nimi,Tila,Arvosana,Maksimiarvosana,Muutettavissa,\
                   Muokattu (palautus),Muokattu (arvosana)";
    for (header, [submitted, draft, reopened, nothing, no]) in [
        (
            english,
            [
                "Submitted for grading - late",
                "Draft (not submitted)",
                "Reopened",
                "No submission",
                "No",
            ],
        ),
        (
            finnish,
            [
                "Palautettu -  - ",
                "Luonnos (ei palautettu) -  - ",
                "Avattu",
                "Ei palautusta",
                "Ei",
            ],
        ),
    ] {
        let own = "Ben_2_assignsubmission_file/run.sh";
        let report = "Ben_2_assignsubmission_file/report.pdf";
        for (row, files, mark, code, says) in [
            (
                [submitted, "2 May", "Ja"],
                &[own][..],
                "0",
                0,
                "2 of 2 students as submitted. 2 got",
            ),
            (
                [submitted, "2 May", "Ja"],
                &[],
                "",
                1,
                "were not found: P 2 Ben",
            ),
            (
                [submitted, "2 May", "Ja"],
                &[report],
                "",
                1,
                "not graded: P 2 Ben",
            ),
            ([submitted, "2 May", no], &[own], "0", 1, "P 2 Ben"),
            (
                [draft, "2 May", "Ja"],
                &[own],
                "",
                0,
                "only a draft: P 2 Ben",
            ),
            (
                [draft, "2 May", "Ja"],
                &[own, "ben/run.sh"],
                "0",
                0,
                "1 more have work of their own or a partner's. 2 got",
            ),
            (
                [reopened, "2 May", "Ja"],
                &[],
                "",
                0,
                "not handed in: P 2 Ben",
            ),
            ([nothing, "-", "Ja"], &[], "", 0, "not handed in: P 2 Ben"),
            ([nothing, "-", "Ja"], &[own], "", 1, "have not submitted"),
        ] {
            let files = files.iter().chain(&["Anna_1_assignsubmission_file/run.sh"]);
            let teacher = Teacher::of(&files.map(|it| (*it, QUITS)).collect::<Vec<_>>());
            fills(
                &teacher,
                &worksheet(header, submitted, row),
                &["0", mark],
                code,
                &[says],
            );
        }
    }
}

#[test]
fn an_assignment_without_online_submissions_has_no_status() {
    for (header, department) in [
        (
            "Identifier,Full name,Department,Grade,Maximum grade,Last modified (grade)",
            "Physics (BSc)",
        ),
        (
            "Tunniste,Nimi,Osasto,Arvosana,Maksimiarvosana,Muokattu (arvosana)",
            "Fysiikka",
        ),
    ] {
        let list = format!("{header}\nP 1,Anna,{department},@,20,-\nP 2,Ben,{department},,20,-\n");
        let teacher = Teacher::of(&[("Anna/run.sh", QUITS)]);
        fills(&teacher, &list, &["0"], 0, &["no files: P 2 Ben"]);
    }
}

#[test]
fn an_attempt_that_was_reopened_since_the_download_gets_no_mark_in_another_language() {
    let header = "Tunniste,Nimi,Tila,Arvosana,Maksimiarvosana,Muutettavissa,\
                  Muokattu (palautus),Muokattu (arvosana)";
    let list = worksheet(header, "Palautettu", ["Avattu", "2 May", "Ja"]);
    let teacher = Teacher::of(&[
        ("Anna_1_assignsubmission_file/run.sh", QUITS),
        ("Ben_2_assignsubmission_file/run.sh", QUITS),
    ]);
    fills(&teacher, &list, &["", ""], 1, &["differ in their status"]);
}

#[test]
fn blackboard_may_escape_an_assignments_name_but_not_change_its_number() {
    let list = "Last Name,First Name,Username,Raft 11 [Total Pts: 5 Score] |9\nBerg,Anna,anna,@\n";
    let upload = |name| format!("{name}_anna_attempt_2026-12-01-09-00-00_run.sh");
    fills(
        &Teacher::of(&[(&upload("Raft2011"), QUITS)]),
        list,
        &["0"],
        0,
        &[],
    );
    for (other, number) in [
        ("Raft 1.1", "11"),
        ("Raft 11", "1-1"),
        ("Raft 2011", "11"),
        ("Raft 11+", "11"),
    ] {
        let teacher = Teacher::of(&[(&upload(other), QUITS)]);
        fs::write(teacher.path("list.csv"), list.replace("11", number)).unwrap();
        let grader = teacher.command("class", &["--class-list=list.csv"]);
        teacher.expect(grader, 1, &["another assignment"]);
    }
}

#[test]
fn blackboards_download_must_be_complete_and_of_this_assignment() {
    let teacher = Teacher::of(&[("Raft 1_anna_attempt_2026-12-01-09-00-00_run.sh", QUITS)]);
    for (name, cell, code, says) in [
        ("Raft: 1", "In Progress", 0, "not handed in: Cole Ben ben"),
        (
            "Raft 1",
            "Needs Grading(5.00)",
            1,
            "were not found: Cole Ben ben",
        ),
    ] {
        let list = format!(
            "Last Name,First Name,Username,{name} [Total Pts: 5 Score] |9\n\
             Berg,Anna,anna,@\nCole,Ben,ben,{cell}\n"
        );
        fills(&teacher, &list, &["0"], code, &[says]);
        fs::write(teacher.path("list.csv"), list.replace("1 [", "2 [")).unwrap();
        let grader = teacher.command("class", &["--class-list=list.csv"]);
        teacher.expect(grader, 1, &["another assignment"]);
    }
}

#[test]
fn mailed_work_needs_a_whole_name_in_its_order() {
    let list =
        "Last Name,First Name,Username,Raft [Total Pts: 5 Score] |9\nLi,Bo,bo1,@\nLi,Zoë,z,@\n";
    for (folder, mark, code) in [
        ("zoe\u{308}  LI", "0", 0),
        ("Li Zoë", "", 1),
        ("Zoë", "", 1),
        ("Zoe Li", "", 1),
    ] {
        let teacher = Teacher::of(&[("bo1/run.sh", QUITS), (&format!("{folder}/run.sh"), QUITS)]);
        fills(&teacher, list, &["0", mark], code, &[]);
    }
}

#[test]
fn a_list_in_an_older_encoding_is_read_and_keeps_its_bytes() {
    let teacher = Teacher::of(&[("Анна Петрова/run.sh", QUITS)]);
    let list = |mark: &[u8]| {
        let header = b"Last Name,First Name,Username,Raft [Total Pts: 5 Score] |9\r\n";
        [
            header,
            &b"\xCF\xE5\xF2\xF0\xEE\xE2\xE0,\xC0\xED\xED\xE0,anna,"[..],
            mark,
        ]
        .concat()
    };
    fs::write(teacher.path("list.csv"), list(b"")).unwrap();
    teacher.expect(teacher.command("class", &["--class-list=list.csv"]), 0, &[]);
    assert_eq!(fs::read(teacher.path("upload.csv")).unwrap(), list(b"0"));
}
