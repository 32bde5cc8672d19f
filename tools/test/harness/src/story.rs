//! The tests that the demos of chapters 01 to 09 have in common. Each prints a story.
//!
//! [`the_program_follows_the_common_rules`](crate::the_program_follows_the_common_rules) calls
//! these functions.

use std::path::Path;
use std::process::{Command, Output};

/// Defines the tests for the program at this path.
#[macro_export]
macro_rules! the_program_follows_the_common_rules {
    ($program:expr) => {
        $crate::the_demo_names_the_pages_program!();

        #[test]
        fn the_same_seed_prints_the_same_story() {
            $crate::story::the_same_seed_prints_the_same_story($program);
        }

        #[test]
        fn help_is_printed_and_is_no_error() {
            $crate::story::help_is_printed_and_is_no_error($program);
        }

        #[test]
        fn a_wrong_flag_is_named_and_exits_with_2() {
            $crate::story::a_wrong_flag_is_named_and_exits_with_2($program);
        }
    };
}

/// Defines the test of the notice that every chapter's demo begins with.
#[macro_export]
macro_rules! the_demo_names_the_pages_program {
    () => {
        #[test]
        fn the_demo_begins_with_the_command_for_the_pages_program() {
            let demo = env!(concat!("CARGO_BIN_EXE_", env!("CARGO_PKG_NAME")));
            $crate::story::the_notice_names_a_working_command(demo, env!("CARGO_PKG_NAME"));
        }
    };
}

/// Reads the command in a demo's notice, and runs the program that it names.
pub fn the_notice_names_a_working_command(demo: &str, package: &str) {
    let mut help = Command::new(demo);
    help.arg("--help").env_remove("NO_DEMO_NOTICE");
    let (_, _, notice) = crate::run(help, "");
    assert!(notice.starts_with("This is the chapter's demo"), "{notice}");
    let (_, rest) = notice
        .split_once(&format!("cargo run -p {package} --bin "))
        .expect("the notice has a command");
    let mut words = rest.split_whitespace().filter(|word| *word != "--");
    let name = words.next().expect("the command names a program");
    let manifest = std::fs::read_to_string("Cargo.toml").expect("tests run in their package");
    assert!(
        name != package && manifest.contains(&format!("name = \"{name}\"")),
        "{notice}"
    );

    let mut command = Command::new(Path::new(demo).with_file_name(name));
    command.args(words);
    let (code, _, errors) = crate::run(command, "");
    assert_eq!(code, Some(0), "{notice}{errors}");
}

fn run(program: &str, args: &[&str]) -> Output {
    Command::new(program)
        .args(args)
        .env("NO_DEMO_NOTICE", "1")
        .output()
        .expect("the chapter's program starts")
}

/// Runs the program twice with one seed, and compares the output.
pub fn the_same_seed_prints_the_same_story(program: &str) {
    let again = run(program, &["--seed=7"]);
    let one = run(program, &["--seed", "7"]);
    assert!(one.status.success(), "{one:?}");
    assert!(!one.stdout.is_empty());
    assert_eq!(one.stdout, again.stdout);
}

/// Checks the output and the exit code of `--help`.
pub fn help_is_printed_and_is_no_error(program: &str) {
    let help = run(program, &["--help"]);
    assert_eq!(help.status.code(), Some(0));
    assert!(String::from_utf8_lossy(&help.stdout).contains("Usage: cargo run -p ch"));
}

/// Checks the message and the exit code for an unknown flag.
pub fn a_wrong_flag_is_named_and_exits_with_2(program: &str) {
    let wrong = run(program, &["--sede", "7"]);
    assert_eq!(wrong.status.code(), Some(2));
    assert!(wrong.stdout.is_empty());
    let message = String::from_utf8_lossy(&wrong.stderr);
    assert!(
        message.starts_with("error: invalid option '--sede'"),
        "{message}"
    );
}
