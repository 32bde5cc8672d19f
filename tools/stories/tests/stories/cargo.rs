//! Pastes stories into the reader's crate, and compares `cargo test` with the WebAssembly module.

use std::fmt::Write as _;
use std::fs::{self, File};
use std::path::Path;
use std::process::Command;

use harness::needs;
use rand::prelude::*;
use serde_json::{Value, json};
use start::Story;

use crate::{ask, random};

const ROOT: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../..");
const FOLDER: &str = concat!(env!("CARGO_TARGET_TMPDIR"), "/stories");
const RANDOM_STORIES: usize = 4;

/// `cargo book` builds the module, and `.ci/run` passes its path in `STORIES_WASM`.
#[test]
fn the_page_prints_what_cargo_test_prints() {
    let (Some(module), Some(node)) = (needs::variable("STORIES_WASM"), needs::program("node"))
    else {
        return;
    };
    let seed = std::env::var("SEED").map_or(1, |it| it.parse().unwrap());
    println!("To repeat this run: SEED={seed} cargo test -p stories");
    let mut rng = StdRng::seed_from_u64(seed);
    for story in Story::all(Path::new(ROOT)).unwrap() {
        let id = story.id.clone();
        let request = |text: &String| json!({ "story": id, "text": text });
        let mut texts = vec![story.text.clone()];
        let others = std::iter::repeat_with(|| random::story(&id, &mut rng));
        // `cargo test` has no limits.
        let ends = |text: &String| !ask(&request(text)).to_string().contains("at most");
        texts.extend(others.filter(ends).take(RANDOM_STORIES));
        let output = cargo_test(story, &texts);

        let requests: Vec<_> = texts.iter().map(|it| request(it).to_string()).collect();
        let input = format!("{FOLDER}/requests");
        fs::write(&input, requests.join("\n")).unwrap();
        let mut node = Command::new(&node);
        node.arg(format!("{ROOT}/tools/playground/tests/module.mjs"))
            .arg(&module);
        let answers = node.stdin(File::open(input).unwrap()).output().unwrap();
        let mut answers = str::from_utf8(&answers.stdout).unwrap().lines();
        for (number, text) in texts.iter().enumerate() {
            let answer = serde_json::from_str(answers.next().expect("an answer")).unwrap();
            compare(&answer, &output, number, &format!("in {id}:\n{text}"));
        }
    }
}

fn cargo_test(mut story: Story, texts: &[String]) -> String {
    let files = &mut story.sources.files;
    for (number, text) in texts.iter().enumerate() {
        let file = files.get_mut("src/stories.rs").unwrap();
        writeln!(
            file,
            "#[test] fn pasted_{number}() -> Result<()> {{\n{text}\nOk(()) }}"
        )
        .unwrap();
    }
    let manifest = files.get_mut(start::MANIFEST).unwrap();
    *manifest = manifest.replace("../..", ROOT) + "[workspace]\n";
    let folder = Path::new(FOLDER).join("crate");
    let _ = fs::remove_dir_all(&folder);
    story.sources.write(&folder).unwrap();
    fs::copy(format!("{ROOT}/Cargo.lock"), folder.join("Cargo.lock")).unwrap();
    let output = Command::new(env!("CARGO"))
        .args("test --offline --target-dir ../target --bins pasted -- --show-output".split(' '))
        .env_remove("RUST_TEST_NOCAPTURE")
        .current_dir(folder)
        .output()
        .unwrap();
    assert!(
        !output.stdout.is_empty(),
        "{}",
        String::from_utf8_lossy(&output.stderr)
    );
    String::from_utf8(output.stdout).unwrap()
}

fn compare(answer: &Value, output: &str, number: usize, context: &str) {
    let heading = format!("---- stories::pasted_{number} stdout ----\n");
    let section = output.split_once(&heading).map_or("", |it| it.1);
    let section = section.split("\n---- ").next().unwrap();
    let is_printed = |line: &&str| !line.is_empty() && !line.starts_with("Error: ");
    let expected: Vec<_> = section.lines().take_while(is_printed).collect();

    let steps = answer["steps"].as_array().expect(context);
    let end = steps
        .iter()
        .position(|it| it["failure"].is_string() || it["error"].is_string());
    let steps = &steps[..=end.unwrap_or(steps.len() - 1)];
    let printed = steps
        .iter()
        .flat_map(|it| it["printed"].as_array().unwrap());
    assert_eq!(printed.cloned().collect::<Vec<_>>(), expected, "{context}");
    let has_passed = output.contains(&format!("pasted_{number} ... ok"));
    assert_eq!(end.is_none(), has_passed, "{context}");
    if let Some(values) = steps[steps.len() - 1]["failure"].as_str() {
        let shown = if values.contains("left") {
            values
        } else {
            "states_agree"
        };
        assert!(section.contains(shown), "{values}\n{section}\n{context}");
    }
}
