//! A mark that is in doubt stays open, or is reported.

use std::fs;
use std::process::Command;

use harness::needs;

use super::{GO, PYTHON, QUITS, STARTER, Teacher, right, wrong};

fn printed(program: &str, arguments: &[&str]) -> String {
    let output = Command::new(program).args(arguments).output().unwrap();
    String::from_utf8(output.stdout).unwrap().trim().to_owned()
}

#[test]
fn code_that_may_need_a_newer_python_replaces_no_mark() {
    if needs::program("python3").is_none() {
        return;
    }
    let newer = format!("future syntax <img>\n{PYTHON}");
    let late = PYTHON.replace(
        "self.voted_for in (None, sender)",
        "__import__('math').future()",
    );
    let teacher = Teacher::of(&[
        ("anna/raft.py", &newer),
        ("ben/raft.py", &late),
        ("ben/run.sh", "# Not node.\ncd . && exec python3 raft.py"),
        ("chris/raft.py", &format!("{PYTHON}(")),
        ("dora/raft.py", &format!("{STARTER}pass\n")),
        ("dora/old/raft.py", &newer),
        ("emil/raft.py", &newer),
        ("emil/run.sh", "export PATH=bin:$PATH\npython3 raft.py"),
    ]);
    let list = "Student,ID,Section,Raft (9)\nPoints Possible,,,20\n\
                Anna,1,A,17\nBen,2,A,\nChris,3,A,\nDora,4,A,\nEmil,5,A,\n";
    fs::write(teacher.path("list.csv"), list).unwrap();
    let version = printed("python3", &["--version"]);
    let says = [
        "3 NO MARK, not graded: Anna 1 (has 17); Ben 2; Emil 5",
        "2 got a mark",
        &format!("Run with: {version}"),
    ];
    teacher.expect(
        teacher.command("class", &["--class-list=list.csv"]),
        1,
        &says,
    );
    let pages = super::files(&teacher.path("feedback")).into_values();
    let pages: Vec<_> = pages.map(|it| String::from_utf8(it).unwrap()).collect();
    let named: Vec<_> = pages.iter().map(|it| it.contains(&version)).collect();
    assert_eq!(named, [true, true, true, true, false]);
    assert!(pages[0].contains("SyntaxError") && !pages[0].contains("<img"));
    for file in ["scores.json", "junit.xml"] {
        assert!(teacher.read(file).contains(&version), "{file}");
    }
}

#[test]
fn code_that_may_need_a_newer_go_or_node_is_not_a_zero() {
    let go = format!("{GO}\nvar _ = future(1, 2)\n");
    for (tool, argument, files) in [
        ("go", "version", &[("raft.go", &*go)][..]),
        (
            "node",
            "--version",
            &[("run.sh", "node raft.js"), ("raft.js", "[].future()")],
        ),
    ] {
        if needs::program(tool).is_some() {
            let teacher = Teacher::of(files);
            teacher.expect(teacher.command("class", &[]), 1, &["may need a newer"]);
            assert!(
                teacher
                    .read("results.json")
                    .contains(&printed(tool, &[argument]))
            );
        }
    }
}

#[test]
fn an_edited_solution_beside_other_work_earns_no_mark() {
    if needs::program("python3").is_none() {
        return;
    }
    let (edited, idle) = (format!("{PYTHON}print()\n"), format!("{STARTER}pass\n"));
    let teacher = Teacher::of(&[
        ("anna/raft.py", &idle),
        ("anna/solution.py", &edited),
        (
            "anna/main.py",
            "import course, solution\ncourse.serve(solution.Raft)",
        ),
        ("ben/raft.py", &idle),
        ("ben/from-stage-6/raft.py", &right()),
        ("chris/raft.py", STARTER),
        ("chris/ours.py", &edited),
        ("dora/raft.py", &right()),
        ("dora/solution.py", &edited),
    ]);
    let says = [
        "anna ?",
        "ben ?",
        "chris ?",
        "dora 8/8",
        "dora: the graded code has most of the book's solution",
        "ours.py has most of the book's solution",
    ];
    teacher.expect(teacher.command("class", &[]), 1, &says);
}

#[test]
fn the_ranking_has_the_first_failure_of_each_group_and_each_rule_once() {
    if needs::program("python3").is_none() {
        return;
    }
    let forgetful = right().replace("self.voted_for = self.id", "self.voted_for = None");
    let teacher = Teacher::of(&[("anna/raft.py", &wrong()), ("chris/raft.py", &forgetful)]);
    fs::write(teacher.path("groups.csv"), "anna,ben\nchris").unwrap();
    let mut grader = teacher.command("class", &["raft.2", "--groups=groups.csv"]);
    let said = String::from_utf8(grader.output().unwrap().stdout).unwrap();
    let (_, ranking) = said.split_once("Likely misconceptions").unwrap();
    assert_eq!(ranking.matches("  raft.").count(), 1, "{said}");
    assert!(ranking.contains("2  raft.1  One vote per term"), "{said}");
}

#[test]
fn a_crash_is_reported_with_the_version() {
    if needs::program("python3").is_some() {
        let teacher = Teacher::of(&[("run.sh", &format!("{QUITS}read l; python3 -c 'future()'"))]);
        teacher.expect(teacher.command("class", &[]), 0, &["crashes with Python 3"]);
    }
}

#[test]
fn uncaught_errors_are_reported_and_not_ranked_as_one_misconception() {
    if needs::program("python3").is_none() {
        return;
    }
    let with = |code| PYTHON.replace("self.voted_for in (None, sender)", code);
    let teacher = Teacher::of(&[
        ("anna/raft.py", &with("sender.future()")),
        ("ben/raft.py", &with("[][0]")),
    ]);
    let said = String::from_utf8(teacher.command("class", &[]).output().unwrap().stdout).unwrap();
    assert!(
        said.contains("anna: the engine crashes with Python 3"),
        "{said}"
    );
    assert!(!said.contains("2  raft.1"), "{said}");
}
