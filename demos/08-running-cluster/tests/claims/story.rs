//! What the program prints, and its exit codes.

use std::process::{Command, Output, Stdio};

use ch07_detour_change_state_machine::{Paced, Sum};
use ch08_running_cluster::Setting;
use ch08_running_cluster::story::{Detail, tell};

const PROGRAM: &str = env!("CARGO_BIN_EXE_ch08-running-cluster");

harness::the_program_follows_the_common_rules!(PROGRAM);

fn run(args: &[&str]) -> Output {
    Command::new(PROGRAM)
        .env("NO_DEMO_NOTICE", "1")
        .args(args)
        .output()
        .expect("the chapter's program starts")
}

fn text(output: &[u8]) -> String {
    String::from_utf8_lossy(output).into_owned()
}

/// The output of a run with this seed.
fn told(seed: u64, detail: Detail) -> String {
    let mut out = Vec::new();
    let told = tell::<Paced<Sum>>(Setting::usual(seed), detail, &mut out);
    told.unwrap_or_else(|failure| panic!("{failure}"));
    text(&out)
}

#[test]
fn printing_messages_does_not_change_the_run() {
    let brief = told(7, Detail::Events);
    let long = told(7, Detail::Messages);
    let events = long.lines().filter(|line| !line.contains(" → "));
    assert_eq!(
        events.collect::<Vec<_>>(),
        brief.lines().collect::<Vec<_>>()
    );
    assert!(long.lines().count() > 3 * brief.lines().count());
}

#[test]
fn the_default_is_50_proposals_and_a_loss_of_a_quarter() {
    let usual = run(&["--seed", "7"]);
    let named = run(&["--seed", "7", "--drop", "0.25", "--proposals", "50"]);
    assert!(usual.status.success());
    assert_eq!(usual.stdout, named.stdout);
}

#[test]
fn a_run_in_which_all_messages_are_lost_finishes_after_the_faults() {
    let lost = run(&["--drop", "1"]);
    assert_eq!(lost.status.code(), Some(0));
    let told = text(&lost.stdout);
    let count = |name: &str| {
        told.lines()
            .find(|line| line.starts_with(name))
            .map(str::to_owned)
    };
    let in_the_storm = count("  acknowledged during faults").expect("a line of the table");
    assert!(in_the_storm.ends_with("  0"), "{told}");
    assert!(told.contains("all nodes have the same state"), "{told}");
    // No node starts a term until a majority has granted it a pre-vote.
    let leads = told.find("the leader of term 2").expect("a leader");
    let calm = told.find("no more faults").expect("the end of the faults");
    assert!(calm < leads, "{told}");
}

#[test]
fn an_invalid_value_is_named_and_the_exit_code_is_2() {
    for (args, said) in [
        (["--drop", "1.5"], "--drop takes a number from 0 to 1"),
        (["--drop", "-0.5"], "--drop takes a number from 0 to 1"),
        (["--drop", "NaN"], "--drop takes a number from 0 to 1"),
        (["--proposals", "x"], "--proposals takes a whole number"),
        (["--seed", "0.5"], "--seed takes an integer"),
    ] {
        let wrong = run(&args);
        assert_eq!(wrong.status.code(), Some(2), "{args:?}");
        assert!(wrong.stdout.is_empty());
        let stderr = text(&wrong.stderr);
        assert!(stderr.starts_with(&format!("error: {said}")), "{stderr}");
        assert!(stderr.contains("--help"), "{stderr}");
    }
}

#[test]
fn the_program_exits_quietly_when_its_output_is_closed() {
    let mut program = Command::new(PROGRAM)
        .env("NO_DEMO_NOTICE", "1")
        .arg("--messages")
        .stdout(Stdio::piped())
        .stderr(Stdio::piped())
        .spawn()
        .expect("the chapter's program starts");
    drop(program.stdout.take());
    let output = program.wait_with_output().expect("the program exits");
    assert_eq!(output.status.code(), Some(0), "{output:?}");
    assert!(output.stderr.is_empty(), "{output:?}");
}

#[cfg(target_os = "linux")]
#[test]
fn a_full_disk_is_an_error() {
    let full = std::fs::OpenOptions::new()
        .write(true)
        .open("/dev/full")
        .expect("Linux has this device");
    let output = Command::new(PROGRAM)
        .env("NO_DEMO_NOTICE", "1")
        .stdout(full)
        .output()
        .expect("the chapter's program starts");
    assert_eq!(output.status.code(), Some(1), "{output:?}");
    assert!(text(&output.stderr).starts_with("error: "), "{output:?}");
}
