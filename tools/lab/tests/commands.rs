//! Tests `cargo lab` in a tiny repository.

mod tiny;

use std::fs::{self, File};
#[cfg(unix)]
use std::process::{Command, Stdio};
#[cfg(unix)]
use std::time::{Duration, Instant};

#[cfg(unix)]
use tiny::make_executable;
use tiny::{ABOUT, ENGINE, Tiny, VOTES, assert_says, diff, finish};

/// A simulator that reports a missing sync, if the search includes seed 7.
const NODE_SIMULATOR: &str = r##"
fn main() {
    let args: Vec<String> = std::env::args().collect();
    let after = |name: &str| args.iter().position(|it| it == name).map(|at| args[at + 1].clone());
    let seeds = after("--seeds").expect("seeds");
    let (_, end) = seeds.split_once("..").expect("the seeds are a range");
    if raft_node::SYNCS || end.parse::<u32>().expect("a number") <= 7 {
        return;
    }
    let out = after("--short").expect("a folder");
    std::fs::create_dir_all(&out).expect("a folder");
    let trace = "# trace 1\n# property: durable-log\n       0 n1: has forgotten it\n       1 !: that is wrong\n";
    std::fs::write(format!("{out}/seed-7.trace"), trace).expect("a file");
    std::process::exit(1);
}
"##;

#[test]
fn a_lab_shows_its_bug_and_does_not_change_the_engine() {
    let tiny = Tiny::new();
    assert_says(&tiny.run("").1, &["01  Two votes"]);
    let (code, said) = tiny.run("1");
    assert_eq!(code, 0, "{said}");
    let pieces = [
        "One vote a term.",
        "(The paper)",
        "+pub const VOTES: u32 = 2;",
        "violates the property one-vote",
        "n1: has 2 votes",
        "!: that is wrong",
    ];
    assert_says(&said, &pieces);
    assert_eq!(tiny.read(ENGINE), VOTES);
}

#[test]
fn the_change_of_a_reader_is_tried() {
    let tiny = Tiny::new();
    tiny.write("my.diff", &diff("1", "3"));
    let (code, said) = tiny.run("try my.diff");
    assert_eq!(code, 0, "{said}");
    assert_says(&said, &["n1: has 3 votes"]);
    let (code, said) = tiny.run("try my.diff --seeds 1..6");
    assert_eq!(code, 0, "{said}");
    assert_says(&said, &["No failure found with seeds 1..6"]);
    let (code, said) = tiny.run("try no.diff");
    assert_eq!(code, 1, "{said}");
    assert_says(&said, &["cannot read", "no.diff"]);
}

#[test]
fn a_diff_may_have_any_encoding_and_come_from_standard_input() {
    let tiny = Tiny::new();
    let windows = format!("\u{feff}{}", diff("1", "3").replace('\n', "\r\n"));
    let bytes: Vec<u8> = windows.encode_utf16().flat_map(u16::to_le_bytes).collect();
    fs::write(tiny.path("my.diff"), bytes).expect("a file");
    assert_says(&tiny.run("try my.diff").1, &["n1: has 3 votes"]);
    // The diff also changes another file, in a line that is not valid UTF-8.
    let other = b"--- a/notes\n+++ b/notes\n@@ -1 +1 @@\n-caf\xE9\n+tea\n";
    let both = [diff("1", "3").as_bytes(), other].concat();
    fs::write(tiny.path("my.diff"), both).expect("a file");
    let input = File::open(tiny.path("my.diff")).expect("a file");
    let (_, said) = finish(tiny.command("try -").stdin(input));
    assert_says(&said, &["n1: has 3 votes"]);
}

#[test]
fn a_changed_copy_of_the_engine_is_tried() {
    let tiny = Tiny::new();
    tiny.write("mine/Cargo.toml", &tiny.read("raft-kernel/Cargo.toml"));
    tiny.write("mine/src/lib.rs", VOTES);
    let (code, said) = tiny.run("try mine");
    assert_eq!(code, 1, "{said}");
    assert_says(&said, &["the same as raft-kernel/"]);
    tiny.write("mine/src/lib.rs", &VOTES.replace("= 1", "= 3"));
    let (code, said) = tiny.run("try mine");
    assert_eq!(code, 0, "{said}");
    assert_says(
        &said,
        &["Changed: raft-kernel/src/lib.rs", "n1: has 3 votes"],
    );
    let (code, said) = tiny.run("try labs");
    assert_eq!(code, 1, "{said}");
    assert_says(&said, &["no src/lib.rs"]);
}

#[test]
fn a_diff_of_raft_node_is_tried_by_its_own_simulator_and_undone() {
    const LIBRARY: &str = "raft-node/src/lib.rs";
    let tiny = Tiny::new();
    let members =
        "[workspace]\nresolver = '3'\nmembers = ['raft-kernel', 'raft-node', 'tools/sim']\n";
    tiny.write("Cargo.toml", members);
    let package = "[package]\nname = 'raft-node'\nversion = '0.1.0'\nedition = '2024'\n";
    tiny.write("raft-node/Cargo.toml", package);
    tiny.write(LIBRARY, "pub const SYNCS: bool = true;\n");
    tiny.write("raft-node/examples/simulate.rs", NODE_SIMULATOR);
    let change = "-pub const SYNCS: bool = true;\n+pub const SYNCS: bool = false;\n";
    let change = format!("--- a/{LIBRARY}\n+++ b/{LIBRARY}\n@@ -1 +1 @@\n{change}");
    tiny.write("my.diff", &change);
    let (code, said) = tiny.run("try my.diff --seeds 1..7");
    assert_eq!(code, 0, "{said}");
    let pieces = [
        "raft-node violates the property durable-log",
        "n1: has forgotten it",
    ];
    assert_says(&said, &pieces);
    let (code, said) = tiny.run("try my.diff --seeds 1..6");
    assert_eq!(code, 0, "{said}");
    assert_says(&said, &["No failure found", "cargo sim-node"]);

    tiny.write(LIBRARY, "pub const SYNCS: bool = false;\n");
    let (code, said) = tiny.run("try my.diff");
    assert_eq!(code, 1, "{said}");
    assert_says(&said, &["already applied", "`cargo lab undo my.diff`"]);
    assert_eq!(tiny.run("undo my.diff").0, 0);
    assert_eq!(tiny.read(LIBRARY), "pub const SYNCS: bool = true;\n");
}

#[test]
fn a_change_that_is_still_in_the_engine_is_undone_without_git() {
    let tiny = Tiny::new();
    tiny.write("my.diff", &diff("1", "3"));
    tiny.write(ENGINE, &VOTES.replace("= 1", "= 3"));
    let (code, said) = tiny.run("try my.diff");
    assert_eq!(code, 1, "{said}");
    assert_says(&said, &["already applied", "`cargo lab undo my.diff`"]);
    assert_says(
        &tiny.run("try raft-kernel").1,
        &["as it is", "n1: has 3 votes"],
    );
    let (code, said) = tiny.run("undo my.diff");
    assert_eq!(code, 0, "{said}");
    assert_eq!(tiny.read(ENGINE), VOTES);
    let (code, said) = tiny.run("undo my.diff");
    assert_eq!(code, 1, "{said}");
    assert_says(&said, &["does not contain this change"]);
}

#[test]
fn an_endless_loop_is_found_with_its_seed() {
    let tiny = Tiny::new();
    tiny.write("my.diff", &diff("1", "9"));
    let (code, said) = tiny.run("try my.diff");
    assert_eq!(code, 0, "{said}");
    assert_says(&said, &["With seed 3", "loop forever", "--seed 3"]);
}

/// A program that never ends. It starts `sleep`, and writes the process id of `sleep` to the file
/// `running`.
#[cfg(unix)]
const ENDLESS: &str = "#!/bin/sh
sleep 600 &
echo $! > running.tmp
mv running.tmp running
wait
";

/// Makes `cargo lab` run `script` instead of cargo.
#[cfg(unix)]
fn with_cargo<'a>(tiny: &Tiny, script: &str, command: &'a mut Command) -> &'a mut Command {
    tiny.write("cargo", script);
    let path = tiny.path("cargo");
    make_executable(&path);
    command.env("CARGO", path)
}

#[cfg(unix)]
#[test]
fn compiling_has_a_time_limit() {
    let tiny = Tiny::new();
    tiny.write("my.diff", &diff("1", "3"));
    let mut command = tiny.command("try my.diff --minutes 0.01");
    let (code, said) = finish(with_cargo(&tiny, ENDLESS, &mut command));
    assert_eq!(code, 1, "{said}");
    let pieces = ["compiling was stopped after 0.01 minutes", "--minutes"];
    assert_says(&said, &pieces);
}

#[cfg(unix)]
#[test]
fn ctrl_c_ends_everything_that_was_started() {
    const COMPILED: &str = "target/labs/target/release/sim";
    if harness::needs::program("ps").is_none() {
        return;
    }
    for (work, cargo) in [("compiling", ENDLESS), ("searching", "#!/bin/sh\n")] {
        let tiny = Tiny::new();
        tiny.write("my.diff", &diff("1", "3"));
        tiny.write(COMPILED, ENDLESS);
        make_executable(&tiny.path(COMPILED));
        let mut command = tiny.command("try my.diff");
        with_cargo(&tiny, cargo, &mut command);
        command.stdout(Stdio::null()).stderr(Stdio::null());
        let mut lab = command.spawn().expect("`cargo lab` starts");
        let running = wait_for(|| {
            let number = fs::read_to_string(tiny.path("running")).ok()?;
            number.trim().parse::<u32>().ok()
        });
        assert!(is_running(running), "{work}");
        let interrupted = Command::new("kill")
            .args(["-INT", &lab.id().to_string()])
            .status();
        assert!(interrupted.expect("`kill` runs").success());
        assert_eq!(lab.wait().expect("lab exits").code(), Some(130), "{work}");
        wait_for(|| (!is_running(running)).then_some(()));
    }
}

/// Polls `answer` until it returns a value, for at most two minutes.
#[cfg(unix)]
fn wait_for<T>(mut answer: impl FnMut() -> Option<T>) -> T {
    let began = Instant::now();
    loop {
        if let Some(answer) = answer() {
            return answer;
        }
        assert!(
            began.elapsed() < Duration::from_secs(120),
            "nothing happens"
        );
        std::thread::sleep(Duration::from_millis(10));
    }
}

/// Whether the process with this id is still running.
#[cfg(unix)]
fn is_running(pid: u32) -> bool {
    let ps = Command::new("ps")
        .args(["-o", "stat=", "-p", &pid.to_string()])
        .output();
    let state = String::from_utf8(ps.expect("`ps` runs").stdout).expect("text");
    !state.trim().is_empty() && !state.trim().starts_with('Z')
}

/// Each case has a different problem, and `check` must report it.
#[test]
fn every_problem_of_a_lab_fails_the_check() {
    const DIFF: &str = "labs/01-two-votes/change.diff";
    const TOML: &str = "labs/01-two-votes/lab.toml";
    const STORY: &str = "labs/01-two-votes/story.trace";
    const LINK: &str = "labs/01-two-votes/run.link";
    let tiny = Tiny::new();
    let (code, said) = tiny.run("check");
    assert_eq!(code, 1, "{said}");
    assert_says(&said, &["no story.trace yet", "cargo lab record 1"]);

    assert_eq!(tiny.run("record").0, 0);
    assert_eq!(tiny.read(LINK), "p1.2\n");
    let story = tiny.read(STORY);
    assert_says(
        &story,
        &["# title: Two votes\n# command: cargo lab 1\n# seed: 7\n"],
    );
    let (code, said) = tiny.run("check");
    assert_eq!(code, 0, "{said}");
    assert_says(&said, &["ok     01 Two votes: one-vote"]);

    let right = diff("1", "2");
    let not_found = ABOUT.replace("seeds = 9", "seeds = 6");
    let other = story.replace("has 2 votes", "has 5 votes");
    for (file, content, restored, why) in [
        (
            DIFF,
            diff("4", "2"),
            &right,
            &["does not apply to", ENGINE, "Change 1"][..],
        ),
        (
            DIFF,
            diff("1", "many"),
            &right,
            &["does not compile", "many"],
        ),
        (
            DIFF,
            diff("1", "1 + 0"),
            &right,
            &["no seed in 1..9 violates one-vote"],
        ),
        (
            DIFF,
            diff("1", "0"),
            &right,
            &["violate liveness, not one-vote"],
        ),
        (
            TOML,
            not_found,
            &ABOUT.to_owned(),
            &["no seed in 1..6 violates"],
        ),
        (
            STORY,
            other,
            &story,
            &[
                "not the one in story.trace",
                "- ",
                "has 5 votes",
                "+ ",
                "has 2 votes",
            ],
        ),
        (
            LINK,
            "p1.5\n".to_owned(),
            &"p1.2\n".to_owned(),
            &["not the one in run.link", "- p1.5", "+ p1.2"],
        ),
    ] {
        tiny.write(file, &content);
        let (code, said) = tiny.run("check 01");
        assert_eq!(code, 1, "{said}");
        assert_says(&said, &["FAILED 01 Two votes", "1 of 1 labs failed"]);
        assert_says(&said, why);
        tiny.write(file, restored);
    }

    // An engine that fails even without the change proves nothing.
    tiny.write(ENGINE, &VOTES.replace("= 1", "= 2"));
    tiny.write(DIFF, &diff("2", "3"));
    tiny.write(STORY, &story.replace("has 2 votes", "has 3 votes"));
    tiny.write(LINK, "p1.3\n");
    let (code, said) = tiny.run("check 01");
    assert_eq!(code, 1, "{said}");
    assert_says(&said, &["violates one-vote on the same seeds even without"]);
}

#[test]
fn a_bug_that_the_simulator_cannot_see_is_noticed_by_a_test() {
    let tiny = Tiny::new();
    let about = "title = 'T'\nrule = 'R'\nsource = 'S'\nunseen = 'Nobody counts.'\n";
    let about = |test: &str| format!("{about}test = '{test}'\n");
    tiny.write("labs/01-two-votes/lab.toml", &about("voting::once"));
    let test = "#[test]\nfn once() { assert_eq!(raft_kernel::VOTES, 1); }\n#[test]\nfn any() {}\n";
    tiny.write("raft-kernel/tests/claims/main.rs", "mod voting;\n");
    tiny.write("raft-kernel/tests/claims/voting.rs", test);
    let (code, said) = tiny.run("check 01");
    assert_eq!(code, 0, "{said}");
    assert_says(&said, &["found by the test voting::once"]);
    assert_says(
        &tiny.run("1").1,
        &[
            "Nobody counts.",
            "voting::once fails, so it detects the bug",
        ],
    );
    for (test, why) in [
        ("voting::any", "passes despite the bug"),
        ("voting::no", "cannot run the test"),
    ] {
        tiny.write("labs/01-two-votes/lab.toml", &about(test));
        let (code, said) = tiny.run("check 01");
        assert_eq!(code, 1, "{said}");
        assert_says(&said, &[why]);
    }
}

#[test]
fn the_error_for_an_unknown_lab_names_the_command_that_lists_them() {
    let tiny = Tiny::new();
    let (code, said) = tiny.run("2");
    assert_eq!(code, 2, "{said}");
    assert_says(&said, &["no lab `2`", "cargo lab"]);
}
