//! The best version counts, and a missing package costs nothing.

use harness::needs;

use super::{GO, PYTHON, QUITS, STARTER, Teacher, right, wrong};

/// Starts, and fails every claim.
fn idle() -> String {
    format!("{STARTER}pass\n")
}

#[test]
fn the_best_version_counts_whatever_it_is_called() {
    if needs::program("python3").is_none() {
        return;
    }
    let teacher = Teacher::of(&[
        ("anna/raft.py", &wrong()),
        ("anna/raft_final.py", &right()),
        ("ben/raft.py", &format!("{}(", right())),
        ("ben/old/raft.py", &right()),
        ("chris/run.sh", "python3 raft.py"),
        (
            "chris/raft.py",
            &right().replace("serve(Raft)", "serve(None)"),
        ),
        ("chris/raft_final.py", &right()),
    ]);
    let says = [
        "anna 8/8",
        "ben 8/8",
        "chris 8/8",
        "chris: in raft.1, raft_final.py (8 of 8) counts, not raft.py (0 of 8)",
    ];
    teacher.expect(teacher.command("class", &[]), 0, &says);
    let scores = teacher.json("scores.json");
    assert_eq!(scores["students"][1]["tasks"][0]["file"], "old/raft.py");
}

#[test]
fn a_spare_copy_of_our_solution_does_not_count() {
    if needs::program("python3").is_none() {
        return;
    }
    let teacher = Teacher::of(&[
        ("anna/work/raft.py", &format!("{PYTHON}(")),
        ("anna/raft.py", PYTHON),
        ("anna/run.sh", "python3 raft.py"),
        (
            "anna/main.py",
            "import course, raft\ncourse.serve(raft.Raft)",
        ),
        ("ben/run.sh", "python3 solution.py"),
        ("ben/solution.py", PYTHON),
        ("ben/raft.py", STARTER),
        ("ben/given/raft.py", PYTHON),
        ("ben/stage6.py", PYTHON),
        (
            "ben/stage3.rs",
            include_str!("../../../stages/3/solution.rs"),
        ),
        ("chris/run.sh", "sh raft.js"),
        ("chris/raft.py", PYTHON),
        ("chris/raft.js", &format!("# Reads stdin.\n{QUITS}")),
        ("dora/raft.py", PYTHON),
        ("dora/raft_old.py", &format!("{PYTHON}(")),
    ]);
    let says = [
        "anna !",
        "ben .",
        "chris 0/8",
        "dora 8/8",
        "anna: raft.py does not count",
    ];
    teacher.expect(teacher.command("class", &[]), 0, &says);
}

#[test]
fn the_teachers_command_starts_each_version() {
    let teacher = Teacher::of(&[
        ("anna/raft.js", "exit"),
        ("anna/raft_final.js", &format!("# Reads stdin.\n{QUITS}")),
    ]);
    let grader = teacher.command("class", &["--run", "sh raft.js"]);
    teacher.expect(grader, 0, &["raft_final.js (0 of 8) counts"]);
}

#[test]
fn the_rust_code_that_a_script_builds_is_not_another_version() {
    let teacher = Teacher::of(&[
        ("anna/run.sh", &format!(": cargo run\n{QUITS}")),
        ("anna/src/raft.rs", "fn tick() {}"),
    ]);
    teacher.expect(teacher.command("class", &[]), 0, &["anna 0/8"]);
}

#[test]
fn a_ninth_version_leaves_the_mark_open() {
    let names = [1, 2, 3, 4, 5, 6, 7, 8, 9].map(|it| format!("anna/v{it}/run.sh"));
    let files = names.each_ref().map(|it| (it.as_str(), "exit"));
    for (count, code, says) in [(8, 0, "anna !"), (9, 1, "more than 8 versions")] {
        let teacher = Teacher::of(&files[..count]);
        teacher.expect(teacher.command("class", &[]), code, &[says]);
    }
}

#[test]
fn a_missing_package_is_not_a_zero_but_a_wrong_import_of_the_library_is() {
    if ["python3", "go", "cc"]
        .iter()
        .any(|it| needs::program(it).is_none())
    {
        return;
    }
    let lazy = PYTHON.replace(
        "self.voted_for in (None, sender)",
        "__import__('absent_here')",
    );
    let teacher = Teacher::of(&[
        ("anna/raft.py", &format!("import absent_here\n{PYTHON}")),
        ("anna/old/raft.py", &idle()),
        ("ben/raft.py", &lazy),
        (
            "chris/raft.go",
            &GO.replacen("import (", "import (\n_ \"absent.invalid/here\"", 1),
        ),
        ("dora/run.sh", "cc raft.c && ./a.out"),
        ("dora/raft.c", "#include <absent_here.h>"),
        (
            "emil/raft.py",
            &format!("from course import Absent\n{PYTHON}"),
        ),
    ]);
    let lacks = ["anna", "ben", "chris", "dora"]
        .map(|it| format!("{it}: not graded in raft.1: this machine lacks a package"));
    let says: Vec<_> = lacks.iter().map(String::as_str).chain(["emil !"]).collect();
    teacher.expect(teacher.command("class", &[]), 1, &says);
}
