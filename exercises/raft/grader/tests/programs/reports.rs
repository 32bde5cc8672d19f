//! What a failure's report and its page contain. `tools/browser` steps through such a page.

mod marks;

use std::fs;
use std::path::Path;

use super::{FIRST, PYTHON, Project, edited, python_leader_does};

#[test]
fn a_stack_trace_keeps_its_lines() {
    let answer = r#"{"outputs":[],"error":"TypeError: no\n    at tick (raft.js:7)\n    at main (raft.js:9)"}"#;
    let run = format!(
        r#"read l; echo '{{"protocol":1}}'; while read l; do printf '%s\n' '{answer}'; done"#
    );
    let output = Project::new(&run).expect(FIRST, 1, &["fails: TypeError: no."]);
    let trace = "  Error:  TypeError: no
              at tick (raft.js:7)
              at main (raft.js:9)
";
    assert!(output.contains(trace), "{output}");
}

#[test]
fn the_page_of_a_crash_has_what_the_fatal_call_printed() {
    let Some(project) = Project::python() else {
        return;
    };
    let code = "print('last <words>'); __import__('os')._exit(3)";
    project.write("raft.py", &python_leader_does(code));
    project.expect(FIRST, 1, &["Page: run.html"]);
    let page = project.read("run.html");
    assert!(page.contains(": last &lt;words&gt;</li>"), "{page}");
}

#[test]
fn the_page_of_a_long_wait_has_the_first_prints() {
    let Some(project) = Project::python() else {
        return;
    };
    let tick = "def tick(self) -> None:";
    let prints = format!("{tick}\n        print('at', self.io.now(), 'ms\\n.')");
    project.write("raft.py", &edited(&project.read("raft.py"), tick, &prints));
    project.expect(FIRST, 1, &["A leader emerges"]);
    assert!(project.read("run.html").contains("n1: at 10 ms"));
}

#[test]
fn a_report_survives_a_page_that_cannot_be_written() {
    let Some(project) = Project::python() else {
        return;
    };
    project.write("run.html/in-the-way", "");
    project.expect(FIRST, 1, &["A leader emerges", "cannot write run.html"]);
}

#[test]
fn a_pass_removes_the_files_of_the_last_failure_but_not_the_users_own() {
    let Some(project) = Project::python() else {
        return;
    };
    let files = ["run.html", "run.svg"];
    let exist = || files.map(|name| project.folder.path().join(name).exists());
    project.expect(FIRST, 1, &[]);
    assert_eq!(exist(), [true; 2]);
    project.write("raft.py", PYTHON);
    project.expect(FIRST, 0, &[]);
    assert_eq!(exist(), [false; 2]);

    for name in files {
        project.write(name, "<svg>Mine.</svg>");
    }
    project.expect(FIRST, 0, &[]);
    assert_eq!(exist(), [true; 2]);
}

#[test]
fn every_rule_links_to_a_section_of_the_book() {
    let texts = include_str!("../../src/rule.rs").split('"');
    let links: Vec<_> = texts.filter_map(|it| it.split_once(".html#")).collect();
    assert!(links.len() >= 20, "{links:?}");
    let book = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../../book/src");
    for (page, section) in links {
        let text = fs::read_to_string(book.join(format!("{page}.md"))).unwrap();
        assert!(
            text.contains(&format!("{{#{section}}}")),
            "{page}#{section}"
        );
    }
}
