//! The page that a student gets back.

use std::fs;

use harness::needs;

use super::{PYTHON, Teacher};

/// Prints markup and paths, and crashes, when it is asked for a vote.
fn talkative() -> String {
    let crash = "(print(chr(60) + 'img>', __file__, __import__('json').__file__) or 1 / 0)";
    PYTHON.replace("self.voted_for in (None, sender)", crash) + "# </pre><img>\n"
}

#[test]
fn each_failure_has_its_picture_and_a_secret_seed_appears_only_on_request() {
    if needs::program("python3").is_none() {
        return;
    }
    let teacher = Teacher::of(&[("anna/<img>/raft.py", &talkative())]);
    for options in [
        &["--secret=spring"][..],
        &["--secret=spring", "--show-seeds"],
    ] {
        teacher.expect(teacher.command("class", options), 0, &["anna 0/8"]);
        let (page, scores) = (teacher.page("anna"), teacher.json("scores.json"));
        let why = scores["students"][0]["tasks"][0]["claims"][7]["why"].as_str();
        let seed = why.unwrap().split(' ').nth(1).unwrap();
        assert_eq!(page.contains(seed), options.len() == 2, "{seed}");
        assert_eq!(page.matches("<svg").count(), 8);
        for wanted in ["ZeroDivisionError", "&lt;img&gt;/raft.py", "&lt;img&gt; …/"] {
            assert!(page.contains(wanted), "{wanted}");
        }
        for unwanted in ["<img", "spring", "raft-grader-", "/lib/"] {
            assert!(!page.contains(unwanted), "{unwanted}");
        }
    }
}

#[test]
fn a_page_names_nobody_else_and_does_not_outlive_its_submission() {
    let broken = format!("{}(", talkative());
    let teacher = Teacher::of(&[
        ("anna_1_11_raft.py", &broken),
        ("benno_2_12_raft.py", &broken),
        ("chris/report.pdf", ""),
        ("dorothea.py", PYTHON),
    ]);
    teacher.expect(
        teacher.command("class", &[]),
        1,
        &["identical to that of benno"],
    );
    assert!(!teacher.page("anna_1_11").contains("benno"));
    assert!(!teacher.page("chris").contains("dorothea"));

    fs::rename(teacher.path("feedback"), teacher.path("class/feedback")).unwrap();
    fs::remove_file(teacher.path("class/benno_2_12_raft.py")).unwrap();
    fs::write(teacher.path("class/feedback/my_feedback.html"), "Mine.").unwrap();
    teacher.command("class", &["--out=class"]).output().unwrap();
    let pages = super::files(&teacher.path("class/feedback"));
    let names: Vec<_> = pages.keys().map(|it| it.file_stem().unwrap()).collect();
    assert_eq!(
        names,
        ["anna_1_11_feedback", "chris_feedback", "my_feedback"]
    );
}
