//! Tests `cargo exercise` in a tiny repository.

mod authors;
mod course;
mod grading;
mod lesson;
mod marks;
mod mine;
mod mistakes;
mod offline;
mod teaching;
mod tiny;
#[cfg(unix)]
mod watching;

use tiny::{FILE, RIGHT, Tiny, WRONG};

/// Asserts that the output contains these strings, regardless of line wrapping.
fn assert_says(said: &str, pieces: &[&str]) {
    let in_one_line = said.split_whitespace().collect::<Vec<_>>().join(" ");
    for piece in pieces {
        let is_said = said.contains(piece) || in_one_line.contains(piece);
        assert!(is_said, "nothing about {piece:?} in:\n{said}");
    }
}

#[test]
fn an_untouched_task_shows_how_to_begin() {
    let tiny = Tiny::new();
    let (code, said) = tiny.run("check 01");
    assert_eq!(code, 1);
    assert_says(
        &said,
        &[
            "01.1 · Times 2 (Easy, predict, 5 minutes)",
            "You have not started",
            "1. Read \"The idea\" in chapter 01.",
            "`cargo book` opens the book",
            "2. Open exercises/01-tiny/src/double.rs",
            "3. Run  cargo exercise check 01.1",
            "Multiply by 2.",
            "cargo exercise hint 01.1",
        ],
    );
    assert!(
        !tiny.path("target").exists(),
        "this must not compile anything"
    );
}

#[test]
fn a_failed_claim_is_reported_with_the_reason() {
    let tiny = Tiny::new();
    tiny.write(FILE, WRONG);
    let (code, said) = tiny.run("check 01.1");
    assert_eq!(code, 1);
    assert_says(
        &said,
        &[
            "  holds  zero stays zero\n",
            "  FAILS  ten is multiplied by 2\n",
            "Of 10 you make 10: to multiply is not to add.",
            "Next: edit exercises/01-tiny/src/double.rs,",
            "then run `cargo exercise check 01.1` again",
            "`cargo exercise hint 01.1`",
        ],
    );
    for noise in [
        "panicked",
        "RUST_BACKTRACE",
        "test result",
        "running 1 test",
    ] {
        assert!(
            !said.contains(noise),
            "{noise:?} means nothing to a student:\n{said}"
        );
    }
}

#[test]
fn a_right_answer_is_done_and_the_next_task_is_named() {
    let tiny = Tiny::new();
    tiny.write(FILE, RIGHT);
    let (code, said) = tiny.run("check 1.double");
    assert_eq!(code, 0, "{said}");
    let done = "Done: 01.1 · Times 2";
    assert_says(
        &said,
        &[
            "holds  ten is multiplied",
            done,
            "Next: cargo exercise check 01.2",
        ],
    );

    let (code, said) = tiny.run("check 01");
    assert_eq!(code, 1, "two tasks of the chapter are not begun");
    assert_says(
        &said,
        &[
            "holds  ten is multiplied",
            "01.2 · Times 3",
            "You have not started",
        ],
    );
}

#[test]
fn a_student_who_starts_in_the_middle_continues_from_there() {
    let tiny = Tiny::new();
    for (task, times, next) in [("triple", 3, "01.3"), ("quadruple", 4, "01.1")] {
        let answer = RIGHT.replace("* 2", &format!("* {times}"));
        tiny.write(&FILE.replace("double", task), &answer);
        let (code, said) = tiny.run(&format!("check 1.{task}"));
        assert_eq!(code, 0, "{said}");
        assert_says(&said, &[&format!("Next: cargo exercise check {next}")]);
    }
}

#[test]
fn the_list_shows_the_progress() {
    let tiny = Tiny::new();
    let list = || {
        let (code, said) = tiny.run("list");
        assert_eq!(code, 0, "{said}");
        said
    };
    let said = list();
    assert_says(
        &said,
        &[
            "01 · Tiny",
            "not started",
            "0 of 3 done",
            "cargo exercise check 01.1",
        ],
    );
    tiny.write(FILE, WRONG);
    assert_says(&list(), &["Times 2 (started)"]);
    tiny.write(FILE, RIGHT);
    tiny.run("check 01.1");
    assert_says(
        &list(),
        &["Times 2 (done)", "1 of 3 done", "cargo exercise check 01.2"],
    );
    tiny.write(FILE, WRONG);
    assert_says(
        &list(),
        &["Times 2 (changed since it passed)", "0 of 3 done"],
    );
    tiny.write(FILE, RIGHT);
    assert_says(&list(), &["Times 2 (done)"]);
}

#[test]
fn compiler_errors_name_the_student_s_file() {
    let tiny = Tiny::new();
    tiny.write(
        FILE,
        "//! Mine.\npub fn times(number: u32) -> u32 { numbre * 2 }\n",
    );
    let (code, said) = tiny.run("check 01.1");
    assert_eq!(code, 1);
    assert_says(
        &said,
        &[
            "cannot find value `numbre`",
            "--> exercises/01-tiny/src/double.rs:2:36",
            "exercises/01-tiny/src/double.rs does not compile yet",
        ],
    );

    // A chapter is compiled as a whole, so the error affects its other tasks.
    tiny.write(
        "exercises/01-tiny/src/triple.rs",
        &RIGHT.replace("* 2", "* 3"),
    );
    let (code, said) = tiny.run("check 01.2");
    assert_eq!(code, 1);
    assert_says(
        &said,
        &["It belongs to task 01.1", "cargo exercise reset 01.1"],
    );
}

#[test]
fn a_file_that_the_compiler_cannot_read_is_named() {
    let tiny = Tiny::new();
    let marked = format!("\u{feff}{RIGHT}");
    let utf16: Vec<u8> = marked.encode_utf16().flat_map(u16::to_le_bytes).collect();
    let triple = "exercises/01-tiny/src/triple.rs";
    for (file, content, pieces) in [
        (
            FILE,
            &utf16,
            ["double.rs is saved as UTF-16", "Save the file as UTF-8"],
        ),
        (
            triple,
            &b"// caf\xE9\n".to_vec(),
            ["triple.rs: the byte 0xE9", "Save the file as UTF-8"],
        ),
    ] {
        let before = tiny.read(file);
        std::fs::write(tiny.path(file), content).expect("a file");
        if file != FILE {
            tiny.write(FILE, RIGHT);
        }
        let (code, said) = tiny.run("check 01.1");
        assert_eq!(code, 1, "{said}");
        assert_says(&said, &pieces);
        assert_eq!(
            tiny.run("list").0,
            0,
            "`list` must work in spite of the unreadable file"
        );
        tiny.write(file, &before);
    }
    tiny.write(FILE, &format!("\u{feff}{}", RIGHT.replace('\n', "\r\n")));
    let (code, said) = tiny.run("check 01.1");
    assert_eq!(code, 0, "{said}");
}

#[test]
fn a_lost_file_comes_back_with_reset() {
    let tiny = Tiny::new();
    std::fs::remove_file(tiny.path(FILE)).expect("a file");
    let (code, said) = tiny.run("check 01.1");
    assert_eq!(code, 1);
    assert_says(
        &said,
        &["double.rs is missing", "cargo exercise reset 01.1"],
    );
    let (code, said) = tiny.run("reset 01.1 --yes");
    assert_eq!(code, 0, "{said}");
    assert!(tiny.read(FILE).contains("todo!"));
}

#[test]
fn a_file_without_the_names_that_the_tests_need_causes_a_clear_message() {
    let tiny = Tiny::new();
    tiny.write(FILE, &RIGHT.replace("times", "twice"));
    let (code, said) = tiny.run("check 01.1");
    assert_eq!(code, 1);
    assert_says(
        &said,
        &[
            "Keep the original names and types",
            "cargo exercise reset 01.1",
        ],
    );
}

#[test]
fn a_panic_in_the_student_s_code_says_where() {
    let tiny = Tiny::new();
    tiny.write(
        FILE,
        "//! Mine.\npub fn times(number: u32) -> u32 {\n    println!(\"of {number}\");\n    number - 20\n}\n",
    );
    let (_, said) = tiny.run("check 01.1");
    let place = "your code panicked at exercises/01-tiny/src/double.rs:4:5: attempt to subtract";
    assert_says(&said, &[place, "Your code printed: of 0"]);
}

#[test]
fn an_endless_loop_is_stopped_and_later_claims_are_not_tested() {
    let tiny = Tiny::new();
    tiny.write(
        FILE,
        "//! Mine.\npub fn times(number: u32) -> u32 { loop {} }\n",
    );
    let (code, said) = tiny.run("check 01.1");
    assert_eq!(code, 1);
    assert_says(
        &said,
        &["FAILS  zero stays zero", "Is there an endless loop?"],
    );
    assert_says(&said, &["    ?    ten is multiplied"]);
}

#[test]
fn a_process_that_is_ended_by_the_student_proves_nothing() {
    let tiny = Tiny::new();
    let exits = "//! Mine.\npub fn times(number: u32) -> u32 { std::process::exit(0) }\n";
    tiny.write(FILE, exits);
    let (code, said) = tiny.run("check 01.1");
    assert_eq!(code, 1);
    assert_says(
        &said,
        &["FAILS  zero stays zero", "Does your code exit the process?"],
    );
}

#[test]
fn hints_come_one_by_one_and_stay() {
    let tiny = Tiny::new();
    let hints = |given: usize| {
        let (code, said) = tiny.run("hint 01.1");
        assert_eq!(
            (code, said.matches(" of 3:\n").count()),
            (0, given),
            "{said}"
        );
        said
    };
    assert_says(
        &hints(1),
        &["Hint 1 of 3", "First hint.", "for the next hint"],
    );
    assert_says(&hints(2), &["First hint.", "Second hint."]);
    assert_says(&hints(3), &["Third hint.", "That was the last hint"]);
    assert_says(
        &hints(3),
        &["There are no more hints", "cargo exercise solution 01.1"],
    );
    assert_says(
        &tiny.run("list").1,
        &["Times 2 (not started, 3 of 3 hints used)"],
    );
    assert_says(&tiny.run("hint 01.2").1, &["Hint 1 of 3"]);
}

#[test]
fn a_solution_is_not_shown_by_accident() {
    let tiny = Tiny::new();
    let (code, said) = tiny.run("solution 01.1");
    assert_eq!(code, 1);
    assert_says(&said, &["Cannot ask", "--yes"]);
    assert!(!said.contains("number * 2"), "{said}");

    let (code, said) = tiny.run("solution 01.1 --yes");
    assert_eq!(code, 0);
    assert_says(&said, &["tasks/double/solution.rs", "number * 2"]);
    assert!(
        tiny.read(FILE).contains("todo!"),
        "the student's file stays as it is"
    );

    tiny.write(FILE, RIGHT);
    tiny.run("check 01.1");
    let (code, said) = tiny.run("solution 01.1");
    assert_eq!(code, 0, "a finished task needs no confirmation: {said}");
}

#[test]
fn a_reset_keeps_a_copy_of_the_answer() {
    let tiny = Tiny::new();
    assert_says(&tiny.run("reset 01.1").1, &["already matches the starter"]);
    tiny.write(FILE, RIGHT);
    let (code, said) = tiny.run("reset 01.1");
    assert_eq!(code, 1);
    assert_says(&said, &["Cannot ask", "--yes"]);
    assert_eq!(tiny.read(FILE), RIGHT);

    let backup = "exercises/.progress/backup/01.double-1.rs";
    let (code, said) = tiny.run("reset 01.1 --yes");
    assert_eq!(code, 0);
    assert_says(&said, &["was reset to the starter", backup]);
    assert!(tiny.read(FILE).contains("todo!"));
    assert_eq!(tiny.read(backup), RIGHT);

    tiny.write(FILE, WRONG);
    assert_says(&tiny.run("reset 01.1 --yes").1, &["01.double-2.rs"]);
    assert_eq!(tiny.read(backup), RIGHT, "an older copy stays");
}

#[test]
fn the_error_for_an_unknown_task_lists_the_known_ones() {
    let tiny = Tiny::new();
    for (words, pieces) in [
        (
            "check 02",
            &["chapter 02 has no exercises", "These chapters do: 01"][..],
        ),
        ("check 01.4", &["no task `4`", "01.1 (double)"]),
        ("reset 01", &["name one task", "01.1, 01.2, 01.3"]),
        ("chek 01", &["unknown command `chek`", "--help"]),
    ] {
        let (code, said) = tiny.run(words);
        assert_eq!(code, 2, "{words}: {said}");
        assert_says(&said, pieces);
    }
    let elsewhere = tempfile::tempdir().expect("a folder");
    let there = tiny.command("list").current_dir(elsewhere.path()).output();
    assert_eq!(there.expect("the command runs").status.code(), Some(2));
}

#[test]
fn a_deleted_task_leaves_a_gap_in_the_ids_and_its_progress_still_opens() {
    let tiny = Tiny::new();
    let hints = "exercises/.progress/hints.toml";
    tiny.write(hints, "\"01.triple\" = 2\n");
    tiny.write("exercises/.progress/done/01.triple.rs", RIGHT);
    tiny.write("class/anna/double.rs", RIGHT);
    std::fs::remove_dir_all(tiny.path("exercises/01-tiny/tasks/triple")).expect("a folder");
    for words in ["check 01.2", "hint 01.2", "grade class 01.1 01.2"] {
        let (code, said) = tiny.run(words);
        assert_eq!(code, 2, "{words}: {said}");
        let known = "chapter 01 has no task `2`. It has: 01.1 (double), 01.3 (quadruple)";
        assert_says(&said, &[known]);
    }
    assert_says(&tiny.run("list").1, &["0 of 2 done"]);
    assert_says(&tiny.run("hint 01.3").1, &["First hint."]);
    assert_says(&tiny.read(hints), &["\"01.triple\" = 2"]);
}

#[test]
fn unreadable_progress_is_reported_and_not_deleted() {
    let tiny = Tiny::new();
    tiny.write("exercises/.progress/hints.toml", "what");
    let (code, said) = tiny.run("hint 01.1");
    assert_eq!(code, 1);
    assert_says(&said, &["exercises/.progress/hints.toml is damaged"]);
    assert_eq!(tiny.read("exercises/.progress/hints.toml"), "what");
}
