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
        ("anna_1001_51_20260001.zip", "PK"),
        ("anna_1001_51_20260001/raft.py", PYTHON),
        ("anna_1001_52_report.pdf", ""),
        ("ben_LATE_1002_53_run.sh", QUITS),
        ("chris_1003_link.html", "<a>"),
    ]);
    let list = "Student,ID,Section,Raft (9)\nPoints Possible,,,20.00\n\
                Anna,1001,A,@\nBen,1002,A,@\nChris,1003,A,\nDora,1004,A,\n";
    let says = ["NOT GRADED: Chris 1003", "not handed in: Dora 1004"];
    fills(&teacher, list, &["20", "0"], 1, &says);
}

#[test]
fn work_without_a_row_of_its_own_makes_grading_fail() {
    let list = "Identifier,Full name,Grade,Maximum grade,Last modified (grade)\n\
                Participant 1,. Anna,@,10.00,-\nParticipant 2,Ben,@,10.00,-\n";
    for (extra, marks, code, says) in [
        ("notes.pdf", ["0", "0"], 0, "2 of 2 rows"),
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
        b"Berg, Anna;Zo\xEB Li\r\n;\r\n",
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

#[test]
fn the_folder_of_a_moodle_group_reaches_its_members_and_no_number_of_theirs_is_on_a_page() {
    let files = [("Team Red_3_assignsubmission_file/run.sh", "exit")];
    for groups in [
        "Team Red,Anna Berg,Zoë Li,Zoe\u{308} Li",
        "Pairs\nName\tGroup\nanna berg\tTeam Red\nZoë Li\tTeam Red\n",
    ] {
        let says = ["2 of 4 rows", "not handed in: Participant 3"];
        let teacher = with_groups(&files, groups.as_bytes(), 0, &says);
        assert_eq!(
            teacher.page("Team Red_3_assignsubmission_file"),
            teacher.page("Zoë Li")
        );
    }
}

#[test]
fn a_mistake_in_the_groups_stops_the_grading() {
    let files = [("Anna Berg/run.sh", "exit"), ("Dora/run.sh", "exit")];
    for (groups, says) in [
        ("Dora\nAna Berg,Zoë Li", "has \"Ana Berg\""),
        ("Anna Berg,Zoë Li\nDora,Zoë Li", "\"Zoë Li\" in two groups"),
        ("a,b", "names nobody"),
    ] {
        with_groups(&files, groups.as_bytes(), 1, &[says]);
    }
}
