use std::process::{Command, Output, Stdio};

use ch03_detour_memory_storage::cli::{Request, answer, parse};
use ch03_detour_memory_storage::names;

fn run(args: &[&str]) -> Output {
    Command::new(env!("CARGO_BIN_EXE_ch03-detour-memory-storage"))
        .env("NO_DEMO_NOTICE", "1")
        .args(args)
        .output()
        .expect("the program starts")
}

fn text(bytes: &[u8]) -> String {
    String::from_utf8_lossy(bytes).into_owned()
}

#[test]
fn every_case_is_printed_with_all_or_without_options() {
    let printed = run(&["--all"]);
    assert_eq!(printed, run(&[]));
    assert!(printed.status.success());
    let printed = text(&printed.stdout);
    for name in names() {
        assert!(printed.contains(&format!("\n{name}\n")), "{name}");
    }
}

#[test]
fn a_case_can_be_selected_with_or_without_an_equals_sign() {
    let one = Request::One("append-with-gap".into());
    assert_eq!(parse(["--case", "append-with-gap"]), Ok(one.clone()));
    assert_eq!(parse(["--case=append-with-gap"]), Ok(one.clone()));
    assert!(answer(&one).starts_with("append-with-gap\n"));
    assert!(!answer(&one).contains("append-nothing\n"));
}

#[test]
fn the_list_names_every_case() {
    let listed = answer(&Request::List);
    for name in names() {
        assert!(listed.contains(name), "{name}");
    }
}

#[test]
fn the_help_lists_every_option() {
    let help = text(&run(&["--help"]).stdout);
    for flag in ["--all", "--list", "--case", "--help"] {
        assert!(help.contains(flag), "{flag}");
    }
}

#[test]
fn an_invalid_command_line_is_explained_and_exits_with_2() {
    for (args, message) in [
        (&["--cases"][..], "invalid option '--cases'"),
        (&["append"], "unexpected argument \"append\""),
        (&["--case"], "missing argument for option '--case'"),
        (
            &["--case", "x"],
            "there is no case 'x'; --list prints the names",
        ),
        (
            &["--list", "--case", "append-nothing"],
            "use either --list or --case, and only once",
        ),
        (&["--all", "--list"], "--all takes no other option"),
        (&["--list", "--all"], "--all takes no other option"),
    ] {
        let printed = run(args);
        assert_eq!(printed.status.code(), Some(2), "{args:?}");
        assert!(printed.stdout.is_empty(), "{args:?}");
        assert_eq!(
            text(&printed.stderr),
            format!("error: {message}\n\nTry: cargo run -p ch03-detour-memory-storage -- --help\n")
        );
    }
}

#[test]
fn a_closed_pipe_is_not_an_error() {
    let (reader, writer) = std::io::pipe().expect("a pipe");
    // The pipe has no reader, so the very first write fails.
    drop(reader);
    let printed = Command::new(env!("CARGO_BIN_EXE_ch03-detour-memory-storage"))
        .env("NO_DEMO_NOTICE", "1")
        .stdout(writer)
        .stderr(Stdio::piped())
        .output()
        .expect("the program starts");
    assert!(printed.status.success(), "{}", printed.status);
    assert_eq!(text(&printed.stderr), "");
}
