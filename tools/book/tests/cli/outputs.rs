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
    passes("```console\n$ cargo run -p ch01-program\n[...]\ntw[..]\n[...]\n```");
    passes("```console\n$ cargo run -p ch01-program -- 'a b'\nargument a [..]\n```");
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
fn standard_error_is_shown_only_when_the_block_asks_for_it() {
    passes("```console\n$ cargo run -p ch01-program -- both\nout\nout again\n```");
    passes("```console,stderr\n$ cargo run -p ch01-program -- both\nout\nerr\nout again\n```");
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
         test result: ok. 1 passed; [..] finished in [..]s\n```",
    );
    fails(
        "```console,stderr\n$ cargo test -p ch01-program\n[...]\n```",
        4,
        "`console,stderr` works only with `cargo run`",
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

/// Numbers the commands, to show that one process runs them all.
const SESSION: &str = r#"
fn main() {
    for (number, command) in (1..).zip(std::env::args().skip(1)) {
        println!("$ {command}");
        if command != "silence" {
            println!("command {number}");
        }
    }
}
"#;

#[test]
fn the_session_blocks_of_a_page_are_run_together_by_an_example() {
    let page = |second| {
        let book = with_block(&format!(
            "```console,session=ch01-program\n$ any | thing\ncommand 1\n$ silence\n```\n\n\
             Text.\n\n```console,session=ch01-program\n$ any | thing\n{second}\n```"
        ));
        book.write("chapters/01/examples/session.rs", SESSION);
        book
    };
    page("command 3").check().assert_success();
    page("command 1").check().finds(
        "book/src/page.md:12",
        "`any | thing` prints different output",
    );
}

#[test]
fn a_session_that_fails_is_reported() {
    let book = with_block("```console,session=ch01-program\n$ a\ncommand 1\n```");
    book.write(
        "chapters/01/examples/session.rs",
        "fn main() { eprintln!(\"no such command\"); std::process::exit(1) }\n",
    );
    let said = book.check();
    said.finds(
        "book/src/page.md:4",
        "the session of this page ended with exit code 1\n",
    );
    assert!(said.stderr.contains("no such command"), "{said}");
}

#[test]
fn a_session_that_does_not_echo_a_command_is_reported() {
    let book = with_block("```console,session=ch01-program\n$ a\ncommand 1\n```");
    book.write(
        "chapters/01/examples/session.rs",
        "fn main() { println!(\"command 1\") }\n",
    );
    book.check().finds(
        "book/src/page.md:4",
        "the session of this page did not echo `$ a`\n",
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
