//! Hints and solutions, for a student whose `PATH` lacks the grader.

use std::os::unix::fs::symlink;
use std::process::Command;

use harness::needs;

use super::Project;

/// A folder with nothing but `./raft-grader`.
fn unpacked() -> Project {
    let project = Project::new("");
    let link = project.folder.path().join("raft-grader");
    symlink(env!("CARGO_BIN_EXE_raft-grader"), link).unwrap();
    project
}

/// Runs a shell's `line`, checks its exit code, and returns the output after `piece`.
fn shell(project: &Project, line: &str, code: i32, piece: &str) -> String {
    let mut shell = Command::new("sh");
    let ended = shell
        .args(["-c", line])
        .current_dir(&project.folder)
        .output()
        .unwrap();
    let output = String::from_utf8([ended.stdout, ended.stderr].concat()).unwrap();
    assert_eq!(ended.status.code(), Some(code), "{line}:\n{output}");
    let Some((_, rest)) = output.split_once(piece) else {
        panic!("{line}: no `{piece}` in:\n{output}");
    };
    rest.to_owned()
}

#[test]
fn the_language_is_that_of_the_option_or_else_of_the_folder() {
    let project = unpacked();
    let expect =
        |words, code, piece| shell(&project, &format!("./raft-grader {words}"), code, piece);
    expect("hint raft.2", 0, "a Vec begins");
    expect("solution raft.2", 2, "no raft.py or raft.go");

    project.write("raft.py", "mine");
    expect("hint raft.2", 0, "a list begins");
    expect("hint raft.2 99", 0, "`./raft-grader solution raft.2`");
    expect("solution raft.2", 0, "def propose");
    expect("solution raft", 2, "name one");
    expect("solution raft.2 --language go", 0, "package main");
    assert_eq!(project.read("raft.py"), "mine");

    project.write("raft.go", "mine");
    expect("hint raft.2", 2, "both raft.py and raft.go");
    expect("solution raft.2", 2, "both raft.py and raft.go");
    expect("hint raft.2 --language go", 0, "raft.2 2 --language go");
}

#[test]
fn the_suggested_commands_work_as_they_are_printed() {
    if needs::program("python3").is_none() {
        return;
    }
    let project = unpacked();
    let check = shell(&project, "./raft-grader new python mine", 0, "To check it:");
    shell(&project, &check, 1, "hint raft.1`");

    let check = "./raft-grader check raft.4 --run 'python3 mine/raft.py'";
    let report = shell(&project, check, 1, "Replay:");
    assert!(report.contains("`__init__`"), "{report}");
    shell(&project, report.lines().next().unwrap(), 1, "FAILS");
    let hint = report.rsplit('`').nth(1).unwrap();
    let next = shell(&project, hint, 0, "For the next hint:");
    shell(&project, &next, 0, "self.io.save_term_and_vote");
}
