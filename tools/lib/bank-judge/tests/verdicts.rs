//! The judge passes our bank, and catches each mistake in `mistakes.toml`.
//!
//! `RUNS=10` repeats the judging. `ONLY=TEXT` selects the cases whose `PROMISE--NAME` contains the
//! text; the right banks are `ours` and `other`. The executables stay in `target/tmp/bank`.

#![cfg(unix)]

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Instant;
use std::{env, fs};

use bank_judge::{PROMISES, Promise, Verdict, judge};
use start::{MANIFEST, Page, Sources};

const REPOSITORY: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../../..");
const SCRATCH: &str = concat!(env!("CARGO_TARGET_TMPDIR"), "/bank");

/// The old text, and the new one.
type Replacement = (String, String);

/// By promise, and then by name.
fn mistakes() -> BTreeMap<String, BTreeMap<String, Vec<Replacement>>> {
    toml::from_str(include_str!("mistakes.toml")).unwrap()
}

fn read(file: &str) -> String {
    fs::read_to_string(Path::new(REPOSITORY).join(file)).unwrap()
}

fn solution_with(replacements: &[Replacement]) -> Sources {
    let mut sources = start::bank::solution(REPOSITORY.as_ref()).unwrap();
    for (old, new) in replacements {
        let mut places = 0;
        for text in sources.files.values_mut() {
            places += text.matches(old).count();
            *text = text.replace(old, new);
        }
        assert_eq!(places, 1, "`{old}` must occur once in the solution");
    }
    sources
}

/// Reserves the scratch folder, in which all banks share their compiled dependencies.
fn lock() -> fs::File {
    fs::create_dir_all(SCRATCH).unwrap();
    let file = fs::File::create(Path::new(SCRATCH).join("lock")).unwrap();
    file.lock().unwrap();
    file
}

fn build(name: &str, mut sources: Sources) -> PathBuf {
    let manifest = sources.files[MANIFEST].replace("\"../..", &format!("\"{REPOSITORY}"));
    sources.files.extend([
        (MANIFEST.into(), format!("[workspace]\n{manifest}")),
        ("Cargo.lock".into(), read("Cargo.lock")),
    ]);
    let [folder, target, executable] =
        ["crate", "target", name].map(|it| Path::new(SCRATCH).join(it));
    let _ = fs::remove_dir_all(&folder);
    sources.write(&folder).unwrap();
    let built = Command::new(env!("CARGO"))
        .args([
            "build",
            "--config=profile.dev.package.small.incremental=true",
        ])
        .env("CARGO_PROFILE_DEV_DEBUG", "false")
        .env("CARGO_TARGET_DIR", &target)
        .current_dir(folder)
        .output()
        .unwrap();
    let errors = String::from_utf8_lossy(&built.stderr);
    assert!(built.status.success(), "{name}: {errors}");
    fs::copy(target.join("debug/small"), &executable).unwrap();
    executable
}

fn is_selected(case: &str) -> bool {
    case.contains(&env::var("ONLY").unwrap_or_default())
}

/// Judges a bank `RUNS` times, and returns whether each verdict was `expected`.
fn always_gets(expected: &str, executable: &Path, promise: &Promise) -> bool {
    let runs = env::var("RUNS").map_or(1, |it| it.parse().expect("RUNS must be a number"));
    let bank = executable.file_name().unwrap().display();
    let mut is_right = true;
    for _ in 0..runs {
        let began = Instant::now();
        let (verdict, report) = match judge(executable, SCRATCH.as_ref(), promise).unwrap() {
            Verdict::Kept => ("kept", None),
            Verdict::Broken(report) => ("broken", Some(report)),
            Verdict::Undecided(report) => ("undecided", Some(report)),
            other => panic!("unknown verdict: {other:?}"),
        };
        println!(
            "{bank}: {} is {verdict} ({:.1?})",
            promise.name,
            began.elapsed()
        );
        is_right &= verdict == expected;
        let Some(report) = report else { continue };
        println!("{}\n", report.statement);
        if verdict == expected {
            fs::remove_dir_all(report.folder).unwrap();
        } else {
            println!("The files are in {}.", report.folder.display());
        }
    }
    is_right
}

#[test]
#[ignore = "takes minutes; `bash .ci/run bank` runs it"]
fn our_bank_keeps_every_promise() {
    let _lock = lock();
    let bank = build("ours", solution_with(&[]));
    let failed: Vec<&str> = (PROMISES.iter())
        .filter(|it| is_selected(&format!("{}--ours", it.name)) && !always_gets("kept", &bank, it))
        .map(|it| it.name)
        .collect();
    assert!(failed.is_empty(), "not always kept: {failed:#?}");
}

#[test]
#[ignore = "takes minutes; `bash .ci/run bank` runs it"]
fn a_right_bank_with_a_hasty_client_passes_the_scenes_that_pause_clients() {
    let _lock = lock();
    let design: BTreeMap<String, Vec<Replacement>> =
        toml::from_str(include_str!("other-design.toml")).unwrap();
    let bank = build("other", solution_with(&design["replace"]));
    for name in ["done_without_a_majority", "client_gives_up"] {
        let promise = PROMISES.iter().find(|it| it.name == name).expect(name);
        if is_selected(&format!("{name}--other")) {
            assert!(always_gets("kept", &bank, promise), "{name}");
        }
    }
}

#[test]
#[ignore = "takes minutes; `bash .ci/run bank` runs it"]
fn each_mistake_breaks_the_promise_that_teaches_it() {
    let _lock = lock();
    let mut missed = Vec::new();
    for promise in &PROMISES {
        for (name, replacements) in &mistakes()[promise.name] {
            let case = format!("{}--{name}", promise.name);
            if !is_selected(&case) {
                continue;
            }
            let bank = build(&case, solution_with(replacements));
            if !always_gets("broken", &bank, promise) {
                missed.push(case);
            }
        }
    }
    assert!(missed.is_empty(), "not always caught: {missed:#?}");
}

#[test]
fn all_promises_have_mistakes_that_fit_the_solution() {
    let mut mistakes = mistakes();
    for promise in &PROMISES {
        let own = mistakes.remove(promise.name).unwrap_or_default();
        assert!(!own.is_empty(), "{} has no mistake", promise.name);
        for replacements in own.values() {
            solution_with(replacements);
        }
    }
    assert!(mistakes.is_empty(), "not promises: {:?}", mistakes.keys());
}

#[test]
fn all_promises_name_a_heading_of_the_book() {
    let pages = Page::all(REPOSITORY.as_ref()).unwrap();
    let exists = |help: &str| {
        let (name, heading) = help.split_once(", ").expect(help);
        let file = match name {
            "the tour" => "book/src/tour/clients.md",
            _ => &pages.iter().find(|it| it.name == name).expect(help).file,
        };
        read(file)
            .lines()
            .filter_map(|line| line.strip_prefix('#')?.split(" {#").next())
            .any(|title| title.trim_start_matches(['#', ' ']) == heading.trim_matches('"'))
    };
    let helps = PROMISES.iter().map(|it| it.help);
    let missing: Vec<&str> = helps.filter(|it| !exists(it)).collect();
    assert!(missing.is_empty(), "no such headings: {missing:#?}");
}
