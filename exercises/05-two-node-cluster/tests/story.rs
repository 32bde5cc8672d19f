//! Tells the student's story on a correct engine, and on one with a bug.

use std::panic::{catch_unwind, resume_unwind};

use ex05_two_node_cluster::stage::{Cluster, Engine};
use ex05_two_node_cluster::story::story;

/// Tells the story, and returns why it failed.
fn failure(engine: Engine) -> Option<String> {
    println!("\nThe story, with {engine:?}:");
    let told = catch_unwind(|| story(&mut Cluster::led_by_node_1(engine)?));
    match told {
        Ok(result) => result.err().map(|error| error.to_string()),
        Err(panic) => {
            let text = panic.downcast_ref::<String>().map(String::as_str);
            let text = text.or(panic.downcast_ref::<&str>().copied());
            let text = text.unwrap_or("it panicked").to_owned();
            if text.starts_with("not yet implemented") {
                resume_unwind(panic);
            }
            Some(text)
        }
    }
}

fn passes_on_the_correct_engine() {
    if let Some(why) = failure(Engine::Correct) {
        panic!("Your story must pass on a correct engine, but it fails: {why}");
    }
}

#[test]
fn the_story_passes_on_a_correct_engine() {
    passes_on_the_correct_engine();
}

#[test]
fn the_story_fails_if_the_longer_log_wins() {
    passes_on_the_correct_engine();
    assert!(
        failure(Engine::LongerLogWins).is_some(),
        "Your story also passes if the longer log wins. It needs a voter that is asked by a \
         candidate with an older last term and a log that is not shorter, and an assertion about \
         the result."
    );
}
