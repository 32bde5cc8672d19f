//! Writes a module for each version of the reader's program on which a story runs.

use std::error::Error;
use std::fmt::Write;
use std::path::Path;
use std::{env, fs};

use start::Story;

#[allow(dead_code)]
#[path = "src/verbs.rs"]
mod verbs;

/// The files with the methods of `Cluster`.
const CLUSTER: [&str; 3] = ["cluster", "script", "verbs"];
/// The files that those need.
const OTHERS: [&str; 6] = ["draw", "node", "peers", "show", "state", "words"];

fn main() -> Result<(), Box<dyn Error>> {
    // `cargo book` passes a hash of the programs, so that an edit to the prose compiles nothing.
    println!("cargo::rerun-if-env-changed=STORIES_HASH");
    if env::var_os("STORIES_HASH").is_none() {
        println!("cargo::rerun-if-changed=../../book/src");
        println!("cargo::rerun-if-changed=../../chapters");
    }
    let (mut code, mut list, mut previous, mut count) = (String::new(), String::new(), None, 0);
    for story in Story::all(Path::new("../.."))? {
        let program = program(&story)?;
        if previous.as_ref() != Some(&program) {
            count += 1;
            writeln!(code, "mod version_{count} {{ {program} }}")?;
            previous = Some(program);
        }
        let Story { id, text, .. } = story;
        writeln!(list, "version_{count}::story({id:?}, {text:?}),")?;
    }
    writeln!(code, "pub(crate) const STORIES: &[Story] = &[{list}];")?;
    let file = Path::new(&env::var("OUT_DIR")?).join("programs.rs");
    Ok(fs::write(file, code)?)
}

/// Returns the reader's files, unchanged, and a call of `adapt!` with the verbs that they have.
fn program(story: &Story) -> Result<String, Box<dyn Error>> {
    let file = |name: &str| story.sources.files.get(&format!("src/{name}.rs"));
    // These files are linted in their chapters, where they are public.
    let mut code = "#![allow(dead_code, unreachable_pub, clippy::unnecessary_wraps)]\n".to_owned();
    for name in CLUSTER.into_iter().chain(OTHERS) {
        let text = file(name).map_or("", String::as_str);
        let (module, addition) = match name {
            "node" if text.contains("pub fn next_write(") => ("real_node", "expose_writes!();"),
            "node" => ("real_node", ""),
            "peers" => ("real_peers", ""),
            _ => (name, ""),
        };
        writeln!(code, "mod {module} {{\n{text}{addition}}}")?;
    }
    code += "adapt! { cluster, arguments;\n";
    for verbs::Verb { name, pattern, .. } in verbs::VERBS {
        let mut files = CLUSTER.into_iter().filter_map(file);
        if files.any(|text| text.contains(&format!("pub fn {name}("))) {
            let mut call = pattern.replace("let mut ", "*");
            for (placeholder, _, argument) in verbs::PLACEHOLDERS {
                call = call.replace(placeholder, argument);
            }
            writeln!(code, "{name:?} => {call},")?;
        }
    }
    Ok(code + "}")
}
