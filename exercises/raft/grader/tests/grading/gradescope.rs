//! What students see on Gradescope.

use std::fs;
use std::process::Stdio;

use harness::needs;

use super::{PYTHON, STARTER, Teacher};

#[test]
fn nothing_that_students_see_at_once_names_a_secret_seed() {
    if needs::program("python3").is_none() {
        return;
    }
    let teacher = Teacher::of(&[("raft.py", &format!("{STARTER}pass\n"))]);
    teacher.expect(teacher.command("class", &["--secret=spring"]), 0, &[]);
    let mut results = teacher.json("results.json");
    assert!(results.to_string().contains("--seed "));
    let tests = results["tests"].as_array_mut().unwrap();
    tests.retain(|it| it["visibility"] != "after_published");
    assert_eq!(tests.len(), 7);
    let visible = results.to_string();
    assert!(!visible.contains("seed ") && !visible.contains("of 8"));
}

#[test]
fn running_out_of_time_keeps_the_stages_that_were_judged() {
    if needs::program("python3").is_none() {
        return;
    }
    // The greeting and the checks of stage 1 are nine starts. The tenth does what `timeout` does.
    let script = "echo >>starts\n\
                  [ $(wc -l <starts) -lt 10 ] || { kill $(cat \"$GRADER\"); sleep 600; }\n\
                  python3 raft.py";
    let teacher = Teacher::of(&[("run.sh", script), ("raft.py", PYTHON)]);
    let mut grader = teacher.command("class", &["raft.2"]);
    grader
        .env("GRADER", teacher.path("pid"))
        .stderr(Stdio::null());
    let mut grader = grader.spawn().unwrap();
    fs::write(teacher.path("pid"), grader.id().to_string()).unwrap();
    assert_eq!(grader.wait().unwrap().code(), Some(130));
    let results = teacher.json("results.json");
    assert_eq!(results["score"], 8);
    assert!(
        results["output"]
            .as_str()
            .unwrap()
            .contains("raft.2: grading was stopped")
    );
}
