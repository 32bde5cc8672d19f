//! An output block shows what its command prints.

use crate::fixture::Book;

fn with_block(block: &str) -> Book {
    Book::with_page(&format!("# Page\n\n{block}\n"))
}

#[track_caller]
fn passes(block: &str) {
    with_block(block).check().assert_success();
}

#[track_caller]
fn fails(block: &str, line: usize, problem: &str) {
    let place = format!("book/src/page.md:{line}");
    with_block(block).check().finds(&place, problem);
}

#[test]
fn an_output_that_differs_fails_the_check_and_shows_the_difference() {
    fails(
        "```console\n$ cargo run -p ch01-program\none\n2\nthree\nnode\n```",
        4,
        "`cargo run -p ch01-program` prints different output \
         (- is on the page, + was printed):\n      one\n    - 2\n    + two\n      three\n",
    );
}

#[test]
fn elisions_stand_for_lines_and_for_text() {
    passes("```console\n$ cargo run -p ch01-program\n[...]\ntw«o»\n[...]\n```");
    passes("```console\n$ cargo run -p ch01-program -- 'a b'\nargument a «other»\n```");
}

#[test]
fn an_additional_or_missing_line_fails_the_check() {
    for shown in ["one\ntwo\nthree\nnode\nfour", "one\ntwo\nthree"] {
        fails(
            &format!("```console\n$ cargo run -p ch01-program\n{shown}\n```"),
            4,
            "`cargo run -p ch01-program` prints different output",
        );
    }
}

#[test]
fn each_command_of_a_block_is_followed_by_its_own_output() {
    passes(
        "```console\n$ cargo run -p ch01-program -- x\nargument x\n\n\
         $ cargo run -p ch01-program -- y\nargument y\n```",
    );
    fails(
        "```console\n$ cargo run -p ch01-program -- x\nargument x\n\n\
         $ cargo run -p ch01-program -- y\nargument x\n```",
        7,
        "`cargo run -p ch01-program -- y` prints different output",
    );
}

#[test]
fn each_distinct_command_is_run_once() {
    let block = "```console\n$ cargo run -p ch01-program -- x\nargument x\n```\n\n";
    let said = with_block(&block.repeat(3)).check();
    said.assert_success();
    let runs = said.stderr.matches("running cargo run").count();
    assert_eq!(runs, 1, "{said}");
}

#[test]
fn standard_error_is_not_shown() {
    passes("```console\n$ cargo run -p ch01-program -- both\nout\nout again\n```");
}

#[test]
fn an_unexpected_exit_code_fails_the_check() {
    fails(
        "```console\n$ cargo run -p ch01-program -- fail\n[...]\n```",
        4,
        "`cargo run -p ch01-program -- fail` ended with exit code 2; \
         the block expects exit code 0\n",
    );
    passes("```console,exit=2\n$ cargo run -p ch01-program -- fail\n[...]\n```");
}

#[test]
fn a_test_run_is_shown_with_an_elision_for_its_time() {
    passes(
        "```console\n$ cargo test -p ch01-program\n\nrunning 1 test\ntest it_holds ... ok\n\n\
         test result: ok. 1 passed; «0 failed;» finished in «9»s\n```",
    );
}

#[test]
fn a_command_without_output_belongs_in_a_sh_block() {
    fails(
        "```console\n$ cargo run -p ch01-program\n```",
        4,
        "`$ cargo run -p ch01-program` is shown without its output\n",
    );
    passes("```sh\n$ cargo run -p ch01-program\n```");
}

#[test]
fn only_cargo_run_and_cargo_test_are_run() {
    for command in [
        "rm -r target",
        "cargo clean -p ch01-program",
        "RUST_LOG=x cargo run",
    ] {
        fails(
            &format!("```console\n$ {command}\n[...]\n```"),
            4,
            &format!("`{command}` is not `cargo run` or `cargo test`, so it is not run\n"),
        );
    }
}

#[test]
fn commands_do_not_run_in_a_shell() {
    fails(
        "```console\n$ cargo run -p ch01-program | head\n[...]\n```",
        4,
        "`cargo run -p ch01-program | head` needs a shell for `|`, \
         but output blocks run without one\n",
    );
}

#[test]
fn cargo_options_that_lead_elsewhere_are_refused() {
    for option in [
        "--manifest-path=x",
        "--config",
        "--target-dir=x",
        "+nightly",
    ] {
        fails(
            &format!("```console\n$ cargo run -p ch01-program {option}\n[...]\n```"),
            4,
            &format!("`{option}` may not be given to cargo in an output block\n"),
        );
    }
}

#[test]
fn a_command_must_name_a_package_of_the_workspace() {
    fails(
        "```console\n$ cargo run\n[...]\n```",
        4,
        "`cargo run` does not name its package\n",
    );
    fails(
        "```console\n$ cargo run -p other\n[...]\n```",
        4,
        "`other` is not a package of this workspace\n",
    );
}

#[test]
fn a_block_that_does_not_begin_with_a_command_fails_the_check() {
    fails(
        "```console\nout\n```",
        4,
        "a console block that does not begin with a command\n",
    );
}

#[test]
fn an_unknown_attribute_fails_the_check() {
    fails(
        "```console,stdout\n$ cargo run -p ch01-program\n[...]\n```",
        3,
        "unknown attribute `stdout` of a console block\n",
    );
}

#[test]
fn a_program_that_does_not_compile_fails_the_check() {
    let book = with_block("```console\n$ cargo run -p ch01-program\n[...]\n```");
    book.write("chapters/01/src/main.rs", "fn main() { missing() }\n");
    let said = book.check();
    said.finds("book/src/page.md:4", "the program does not compile\n");
    assert!(
        said.stderr.contains("cannot find function `missing`"),
        "{said}"
    );
}

#[test]
fn a_program_that_does_not_end_is_stopped() {
    let book = with_block("```console\n$ cargo run -p ch01-program -- loop\n[...]\n```");
    let said = book.run(&["check", "--time-limit", "1"]);
    said.finds(
        "book/src/page.md:4",
        "the program did not finish within 1 seconds\n",
    );
}

#[test]
fn a_program_that_prints_too_much_fails_the_check() {
    let book = with_block("```console\n$ cargo run -p ch01-program -- file long\n[...]\n```");
    book.write("long", &"x".repeat(2 << 20));
    book.check()
        .finds("book/src/page.md:4", "the program prints more than");
}

#[cfg(unix)]
#[test]
fn ctrl_c_stops_the_check_and_its_program() {
    use harness::poll::blocking::until;
    use rustix::process::{Pid, test_kill_process};

    let book = with_block("```console\n$ cargo run -p ch01-program -- loop\n[...]\n```");
    let mut tool = harness::Process::start(&mut book.command(&["check"])).unwrap();
    let program = until("the program to start", || {
        let id = std::fs::read_to_string(book.path("pid")).ok()?;
        Pid::from_raw(id.parse().ok()?)
    });
    tool.signal("INT");
    assert_eq!(until("the exit", || tool.exit_status()).code(), Some(130));
    assert!(test_kill_process(program).is_err(), "the program survived");
}
