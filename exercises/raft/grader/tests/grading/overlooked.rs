//! No work is overlooked, and neither is a copy.

use std::fs;

use harness::needs;

use super::{PYTHON, QUITS, STARTER, Teacher};

#[test]
fn an_engine_is_found_anywhere_in_the_repository_and_copies_are_noted() {
    if needs::program("python3").is_none() {
        return;
    }
    let own = PYTHON.replace("votes", "ballots");
    let teacher = Teacher::of(&[
        ("anna/Cargo.toml", ""),
        ("anna/exercises/raft/python/raft.py", STARTER),
        ("anna/my-raft/raft.py", &format!("# Anna\n{PYTHON}")),
        ("ben/Cargo.toml", ""),
        ("ben/exercises/raft/python/raft.py", STARTER),
        ("ben/chapters/my-raft/raft.py", &own),
        (".chris/.work/raft.py", &own.replace("\n\n", "\n# Mine\n")),
        ("dora/raft.py", &format!("# Dora\n{STARTER}")),
        (".idea/workspace.xml", "<a/>"),
    ]);
    let says = [
        "Students: 4",
        "anna 8/8",
        "ben 8/8",
        ".chris 8/8",
        "dora .",
        "anna: copied from the book's solution: raft.1",
        "ben: the engine is identical to that of .chris Written",
    ];
    teacher.expect(teacher.command("class", &[]), 0, &says);
}

#[test]
fn an_engine_in_utf_16_without_a_byte_order_mark_is_told_the_cause() {
    let teacher = Teacher::of(&[("anna/raft.py", "u\0t\0f\0"), ("zoe/run.sh", QUITS)]);
    teacher.expect(teacher.command("class", &[]), 1, &["anna ?", "UTF-16"]);
}

#[test]
fn a_candidate_that_was_passed_over_is_never_a_zero() {
    for files in [
        &[("anna/work.ipynb", "{}")][..],
        &[("anna/run.sh", "exit"), ("anna/work.ipynb", PYTHON)],
        &[
            ("anna/raft.py", STARTER),
            ("anna/see.txt", "https://example.org/anna"),
        ],
        &[
            ("HW_anna_attempt_2026-12-01_run.sh", QUITS),
            ("HW_anna_attempt_2026-12-02_raft.pdf", "%PDF"),
        ],
        &[("anna_1_1001_run.sh", QUITS), ("anna_1_1002_run.sh", QUITS)],
        &[("anna/raft.pdf", "%PDF")],
        &[("anna/raft.py", STARTER), ("anna/answer.txt", PYTHON)],
        &[("anna/report.pdf", ""), ("whose.py", PYTHON)],
        &[("anna/ben/run.sh", QUITS), ("anna/chris/run.sh", QUITS)],
        &[("HW_anna_attempt_2026-12-01.txt", "See my repository.")],
    ] {
        let teacher = Teacher::of(
            &[
                files,
                &[("zoe/my-raft/run.sh", QUITS), ("zoe/spare/run.sh", QUITS)],
            ]
            .concat(),
        );
        teacher.expect(teacher.command("class", &[]), 1, &["anna ?", "zoe 0/8"]);
    }
}

#[test]
fn the_results_of_one_student_do_not_outlive_the_next_run() {
    let teacher = Teacher::of(&[("anna/run.sh", QUITS), ("ben/run.sh", QUITS)]);
    for (path, exists) in [("class/anna", true), ("class", false)] {
        teacher.expect(teacher.command(path, &[]), 0, &[]);
        assert_eq!(fs::exists(teacher.path("results.json")).unwrap(), exists);
    }
}

#[test]
fn a_file_for_each_student_is_not_taken_for_one_submission() {
    for names in [["anna.py", "ben.py"], ["raft_1001.py", "raft_1002.py"]] {
        let teacher = Teacher::of(&names.map(|it| (it, PYTHON)));
        teacher.expect(
            teacher.command("class", &[]),
            1,
            &["is not in a student's folder"],
        );
    }
}
