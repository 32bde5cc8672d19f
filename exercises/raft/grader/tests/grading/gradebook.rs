//! From a platform's download and class list to the file that it imports.

use std::fs;

use harness::needs;

use super::{PYTHON, QUITS, Teacher};

/// Grades with `list`, and expects each `@` in it to become the next of `marks`.
#[track_caller]
fn fills(teacher: &Teacher, list: &str, marks: &[&str], code: i32, says: &[&str]) {
    fs::write(teacher.path("class/list.csv"), list.replace('@', "")).unwrap();
    let grader = teacher.command("class", &["--class-list", "class/list.csv"]);
    teacher.expect(grader, code, says);
    let filled = (marks.iter()).fold(list.to_owned(), |all, it| all.replacen('@', it, 1));
    assert_eq!(teacher.read("upload.csv"), filled);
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
