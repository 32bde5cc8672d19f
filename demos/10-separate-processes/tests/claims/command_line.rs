//! Command-line errors.

use std::io::{BufRead, BufReader};
use std::process::Stdio;

use crate::process::run;
use crate::{listening, program};

/// Checks that the program exits with code 2 and this error, and prints nothing to stdout.
fn refuses(arguments: &[&str], why: &str) {
    let (code, output, errors) = run(program(arguments), "");
    assert_eq!(code, Some(2), "{arguments:?}: {errors}");
    assert_eq!(output, "", "{arguments:?}");
    assert!(errors.starts_with("error: "), "{arguments:?}: {errors}");
    assert!(errors.contains(why), "{arguments:?}: {errors}");
}

#[test]
fn errors_name_the_invalid_flag_and_the_problem() {
    let id = |id| vec!["--bootstrap", "--id", id];
    refuses(&[], "--bootstrap to create a new one, or --join");
    refuses(&["--join", "1=127.0.0.1:4001"], "--id N is required");
    refuses(&id("0"), "0 is not in 1..=62");
    refuses(&id("63"), "63 is not in 1..=62");
    refuses(&id("one"), "invalid digit");
    refuses(&["--id", "1", "--sum"], "unexpected argument '--sum'");
    let listen = |address| [id("1"), vec!["--listen", address]].concat();
    refuses(&listen("4001"), "an address is HOST:PORT");
    refuses(&listen("127.0.0.1:65536"), "`65536` is not a port");
    refuses(&listen("0.0.0.0:0"), "--advertise");
    let join = |member| ["--id", "1", "--join", member];
    refuses(&join("127.0.0.1:4001"), "a member is ID=HOST:PORT");
    refuses(&join("0=127.0.0.1:4001"), "`0` is not an id from 1 to 62");
    refuses(&join("2=127.0.0.1:0"), "cannot be reached at port 0");
    refuses(
        &["--id", "1", "--bootstrap", "--advertise", "a:0"],
        "other nodes cannot reach",
    );
    refuses(&["--bench", "0"], "0 is not in 1..=");
}

#[test]
fn flags_that_contradict_each_other_are_refused() {
    refuses(&["--id", "1"], "--bootstrap to create a new one, or --join");
    refuses(
        &["--id", "1", "--bootstrap", "--join", "2=127.0.0.1:4001"],
        "'--bootstrap' cannot be used with '--join",
    );
    refuses(
        &["--id", "1", "--join", "1=127.0.0.1:4001"],
        "names this node itself",
    );
    refuses(
        &[
            "--id",
            "1",
            "--join",
            "2=127.0.0.1:1",
            "--join",
            "2=127.0.0.1:2",
        ],
        "two addresses for node 2",
    );
    refuses(&["--bench", "10", "--id", "1"], "cannot be used with");
}

#[test]
fn the_help_describes_the_flags_and_the_prompt() {
    let (code, output, errors) = run(program(&["--help"]), "");
    assert_eq!((code, errors.as_str()), (Some(0), ""));
    for flag in [
        "--bootstrap",
        "--id",
        "--listen",
        "--join",
        "--bench",
        "RUST_LOG",
        "Ctrl-C",
    ] {
        assert!(output.contains(flag), "{flag}");
    }
    let (_, output, _) = run(program(&["--bootstrap", "--id", "1"]), "help\nq\n");
    for command in ["status", "propose", "peers", "leader", "help", "quit"] {
        assert!(output.contains(command), "{command}");
    }
}

#[test]
fn a_port_in_use_and_an_unknown_host_cause_an_error_of_one_line() {
    let (_node, address) = listening(&["--bootstrap", "--id", "1"]);
    for listen in [address.as_str(), "nosuchhost.invalid:0"] {
        let arguments = ["--bootstrap", "--id", "2", "--listen", listen];
        let (code, output, errors) = run(program(&arguments), "");
        assert_eq!((code, output.as_str()), (Some(1), ""));
        let beginning = format!("error: cannot listen on {listen}: ");
        assert!(errors.starts_with(&beginning), "{errors}");
        assert_eq!(errors.lines().count(), 1, "{errors}");
    }
}

/// As in `--demo | head -1`.
#[test]
fn a_closed_output_is_not_an_error() {
    let mut command = program(&["--demo"]);
    let piped = command.stdout(Stdio::piped()).stderr(Stdio::piped());
    let mut child = piped.spawn().expect("the program starts");
    let mut output = BufReader::new(child.stdout.take().expect("a pipe"));
    let mut line = String::new();
    output.read_line(&mut line).expect("stdout is readable");
    assert!(line.starts_with("node 1 is started"), "{line}");
    drop(output);
    let ended = child.wait_with_output().expect("the program exits");
    assert_eq!(String::from_utf8_lossy(&ended.stderr), "");
    assert_eq!(ended.status.code(), Some(0));
}
