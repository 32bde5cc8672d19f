//! The scenes of the book: each plan in `book/data/scenes` ends in the state that its page
//! describes.
//!
//! `NAME.claims` sits next to the plan `NAME.json`. Most of its lines are facts about the cluster,
//! as formatted by [`facts`]. A line that begins with `#` is a comment. A line that begins with `>`
//! is what the reader does next: an action of the playground, or the number of ticks to wait. The
//! facts that follow are what the page claims, and must hold after that step. `> again` returns to
//! the end of the plan.

use std::fs;
use std::path::{Path, PathBuf};

use playground::{Session, answer};
use serde_json::{Value, json};
use sim::{Link, Plan, TICK};

fn book() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("../../book")
}

fn read(path: &Path) -> String {
    fs::read_to_string(path).unwrap_or_else(|error| panic!("{}: {error}", path.display()))
}

/// Returns the files in a folder and its subfolders that have this extension.
fn files(folder: &Path, extension: &str) -> Vec<PathBuf> {
    let mut found = Vec::new();
    for entry in fs::read_dir(folder).expect("a folder of the book") {
        let path = entry.expect("an entry of a folder").path();
        if path.is_dir() {
            found.extend(files(&path, extension));
        } else if path.extension().is_some_and(|it| it == extension) {
            found.push(path);
        }
    }
    found.sort();
    found
}

/// Returns the link that opens a plan at its end, as the book's directive does.
fn link(scene: &Path) -> Link {
    let name = scene.display();
    let plan: Plan =
        serde_json::from_str(&read(scene)).unwrap_or_else(|why| panic!("{name}: {why}"));
    plan.validate()
        .unwrap_or_else(|why| panic!("{name}: {why}"));
    Link { at: plan.end, plan }
}

fn ask(session: &mut Option<Session>, request: &Value) -> Value {
    let answer = answer(session, request.to_string().as_bytes());
    serde_json::from_str(&answer).expect("an answer is JSON")
}

fn list<'a>(value: &'a Value, name: &str) -> impl Iterator<Item = &'a Value> {
    value[name].as_array().into_iter().flatten()
}

/// Formats a JSON string or number without quotes.
fn word(value: &Value) -> String {
    value
        .as_str()
        .map_or_else(|| value.to_string(), str::to_owned)
}

/// Describes a state, one fact per line.
fn facts(state: &Value) -> Vec<String> {
    let mut facts = Vec::new();
    for node in list(state, "nodes") {
        let [id, role, term] = ["id", "role", "term"].map(|name| word(&node[name]));
        facts.push(match role.as_str() {
            "down" => format!("n{id} is down"),
            _ => format!("n{id} is a {role} in term {term}"),
        });
        if node["isolated"] == true {
            facts.push(format!("n{id} is isolated"));
        }
        let [commit, snapshot, x] = [&node["commit"], &node["snapshot"], &node["registers"]["x"]];
        facts.push(format!("n{id} has committed up to entry {commit}"));
        facts.push(format!("n{id} has a snapshot up to entry {snapshot}"));
        facts.push(format!("n{id} has x={x}"));
        let last = list(node, "log").last().map(|entry| &entry["index"]);
        facts.push(format!(
            "n{id}'s log ends with entry {}",
            last.unwrap_or(snapshot)
        ));
        for entry in list(node, "log") {
            let [index, term, text] = ["index", "term", "text"].map(|name| word(&entry[name]));
            let stored = if entry["durable"] == true {
                "stored"
            } else {
                "not stored"
            };
            facts.push(format!(
                "n{id} has entry {index} of term {term} ({text}), {stored}"
            ));
        }
    }
    for node in list(&state["picture"], "nodes") {
        facts.push(format!("n{} shows {}", node["id"], node["role"]));
    }
    for bubble in list(&state["picture"], "clients").flat_map(|it| list(it, "bubbles")) {
        facts.push(format!(
            "{} has the tone {}",
            bubble["wish"], bubble["tone"]
        ));
    }
    let messages: Vec<_> = list(state, "messages").collect();
    facts.push(format!("messages on their way: {}", messages.len()));
    for message in messages {
        let [from, to, kind, text] =
            ["from", "to", "kind", "text"].map(|name| word(&message[name]));
        let lost = if message["lost"] == true {
            " is lost"
        } else {
            ""
        };
        facts.push(format!("n{from} → n{to} {kind}{lost}"));
        facts.push(format!("n{from} → n{to} {kind}{lost} {text}"));
    }
    for request in list(state, "requests") {
        let [text, answer] = ["text", "answer"].map(|name| word(&request[name]));
        facts.push(format!("{text}: {answer}"));
    }
    for sentence in list(state, "told") {
        facts.push(format!("told: {}", word(&sentence["text"])));
    }
    facts
}

/// Performs a reader's action, and returns the resulting state.
fn act(session: &mut Option<Session>, what: &str) -> Value {
    if let Some(ticks) = what.strip_prefix("wait ") {
        let ticks: u64 = ticks.parse().expect("a number of ticks");
        return ask(session, &json!({"advance": ticks * TICK}));
    }
    let action: Value = serde_json::from_str(what).unwrap_or_else(|why| panic!("{what}: {why}"));
    ask(session, &json!({"act": action}))
}

#[test]
fn every_scene_is_in_the_state_that_its_page_describes() {
    let scenes = files(&book().join("data/scenes"), "json");
    assert!(!scenes.is_empty(), "no scene was found");
    for scene in scenes {
        let claims = scene.with_extension("claims");
        let mut session = None;
        let open = json!({"open": link(&scene).to_string()});
        let mut state = ask(&mut session, &open);
        for (line, number) in read(&claims).lines().zip(1..) {
            let place = format!("{}:{number}", claims.display());
            if let Some(what) = line.strip_prefix("> ") {
                state = match what {
                    "again" => ask(&mut session, &open),
                    _ => act(&mut session, what),
                };
                assert_eq!(state.get("error"), None, "{place}: {what}");
            } else if !line.is_empty() && !line.starts_with('#') {
                let facts = facts(&state);
                assert!(
                    facts.iter().any(|fact| fact == line),
                    "{place}: this is not true: {line}\nAt {}, these are the facts:\n{}",
                    state["now"],
                    facts.join("\n"),
                );
            }
            assert_eq!(state["violation"], Value::Null, "{place}");
        }
    }
}

#[test]
fn pages_show_every_scene_and_link_to_no_other_run() {
    let pages = files(&book().join("src"), "md");
    let text: String = pages.iter().map(|page| read(page)).collect();
    let scenes = files(&book().join("data/scenes"), "json");
    let links: Vec<String> = scenes.iter().map(|scene| link(scene).to_string()).collect();
    for (scene, link) in scenes.iter().zip(&links) {
        let name = scene.file_name().unwrap_or_default().to_string_lossy();
        assert!(
            text.contains(&format!("scenes/{name}")) || text.contains(link),
            "no page shows {name}; its link is playground.md#{link}"
        );
    }
    for rest in text.split("playground.md#p").skip(1) {
        let end = rest.find(')').unwrap_or(rest.len());
        let used = format!("p{}", &rest[..end]);
        assert!(
            links.contains(&used),
            "no plan in book/data/scenes has the link {used}"
        );
    }
}
