//! What the other tests rely on.

use std::collections::BTreeSet;
use std::net::TcpListener;
use std::process::Command;

use harness::{Ports, free_address, needs, run};

#[test]
#[ignore = "started by the other tests"]
fn probe() {
    if std::env::var_os("PROBE").is_some() {
        assert_eq!(needs::variable("NO_SUCH_VARIABLE"), None);
        assert_eq!(needs::program("no-such-program"), None);
    }
}

/// Runs `probe` with these variables set. Returns the exit code, stdout and stderr.
fn run_probe(variables: &[(&str, &str)]) -> (Option<i32>, String, String) {
    let mut command = Command::new(std::env::current_exe().unwrap());
    command.args(["--exact", "probe", "--ignored"]);
    command.env_remove("REQUIRE_ALL_CHECKS");
    command.env_remove("RUST_TEST_NOCAPTURE");
    command.env("PROBE", "1").envs(variables.iter().copied());
    run(command, "")
}

#[test]
fn a_skipped_test_passes_and_says_why_even_if_ci_is_set() {
    let (code, _, stderr) = run_probe(&[("CI", "true")]);
    let notice = "skipped: probe, because NO_SUCH_VARIABLE is not set\n\
                  skipped: probe, because no-such-program is not installed\n";
    assert_eq!((code, &*stderr), (Some(0), notice));
}

#[test]
fn a_skipped_test_fails_if_all_checks_are_required() {
    let (code, stdout, _) =
        run_probe(&[("REQUIRE_ALL_CHECKS", "1"), ("OPTIONAL_VARIABLE", "OTHER")]);
    assert_eq!(code, Some(101));
    let reason = "probe cannot run, because NO_SUCH_VARIABLE is not set";
    assert!(stdout.contains(reason), "{stdout}");
}

#[test]
fn an_optional_variable_is_skipped_while_the_rest_is_still_required() {
    let optional = ("OPTIONAL_VARIABLE", "NO_SUCH_VARIABLE");
    let (code, stdout, stderr) = run_probe(&[("REQUIRE_ALL_CHECKS", "1"), optional]);
    let notice = "skipped: probe, because NO_SUCH_VARIABLE is not set\n";
    assert_eq!((code, &*stderr), (Some(101), notice));
    let reason = "probe cannot run, because no-such-program is not installed";
    assert!(stdout.contains(reason), "{stdout}");
}

#[test]
fn no_address_is_given_out_twice() {
    // Without the reservation, some of this many random blocks would almost certainly be the same.
    let mut blocks: Vec<Ports> = (0..150).map(|_| Ports::reserve()).collect();
    let mut addresses: BTreeSet<String> = (0..50).map(|_| free_address()).collect();
    addresses.extend(blocks.iter_mut().filter_map(Ports::next_address));
    assert_eq!(addresses.len(), 200);
}

#[test]
fn an_address_that_another_program_uses_is_left_out() {
    let mut ports = Ports::reserve();
    let first = ports.next_address().unwrap();
    let port: u16 = first.rsplit_once(':').unwrap().1.parse().unwrap();
    let second = format!("127.0.0.1:{}", port + 1);
    let _other_program = TcpListener::bind(&second);
    assert_ne!(ports.next_address().unwrap(), second);
}

#[cfg(unix)]
#[test]
fn dropping_a_process_ends_it() {
    let pid = harness::Console::start(Command::new("cat")).process.id();
    let exists = |pid| harness::output(Command::new("sh").args(["-c", &format!("kill -0 {pid}")]));
    assert!(exists(std::process::id()).is_ok());
    assert!(exists(pid).is_err());
}
