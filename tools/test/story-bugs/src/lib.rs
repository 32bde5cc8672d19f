//! The programs of chapters 06 to 09, each with a bug for a story to catch.
//!
//! `build.rs` copies them from `chapters/`, so their verbs are those of the pages. The functions
//! here run a student's story with the bug off and on. `cargo test -p story-bugs` runs the pages'
//! own stories with the bugs on, and so checks that all of them miss.

use std::cell::{Cell, RefCell};
use std::collections::{BTreeMap, BTreeSet};
use std::panic::{catch_unwind, resume_unwind};

use raft_kernel::{MemoryStorage, NodeId, RawNode, Role, Snapshot, Term};

include!(concat!(env!("OUT_DIR"), "/chapters.rs"));

/// A student's story, which creates its own cluster.
pub type Story = fn() -> ch06::Result<()>;

thread_local! {
    static HAS_BUG: Cell<bool> = const { Cell::new(cfg!(test)) };
    static LEADERS: RefCell<BTreeMap<Term, BTreeSet<NodeId>>> = RefCell::default();
    static CANDIDATES: RefCell<BTreeSet<NodeId>> = RefCell::default();
    static EVENTS: RefCell<Vec<&'static str>> = RefCell::default();
}

#[derive(Clone, Copy, PartialEq)]
enum Program {
    Correct,
    Buggy,
}

enum Ending {
    Passed,
    Error(String),
    Panic(String),
}

/// Runs a story on the correct program.
///
/// # Panics
/// If the story fails.
#[track_caller]
pub fn assert_passes(story: Story) {
    if let Ending::Error(why) | Ending::Panic(why) = run(story, Program::Correct) {
        panic!(
            "Your story must pass on the correct program, but it fails: {why}{}",
            events()
        );
    }
}

/// Runs a story on the correct program, and then with the bug.
///
/// # Panics
/// Unless the first run passes, and an assertion fails in the second. If both pass, the message
/// includes `advice`.
#[track_caller]
pub fn assert_catches_bug(story: Story, advice: &str) {
    assert_passes(story);
    match run(story, Program::Buggy) {
        Ending::Panic(_) => {}
        Ending::Passed => panic!("Your story also passes with the bug. {advice}{}", events()),
        Ending::Error(why) => panic!(
            "With the bug, your story stops with an error before any assertion fails: {why}\n\
             Let it run to its end, and assert what should be true there.{}",
            events()
        ),
    }
}

/// Returns whether a term had two leaders in this thread's last run. Only chapter 09 records them.
pub fn a_term_had_two_leaders() -> bool {
    LEADERS.with_borrow(|terms| terms.values().any(|leaders| leaders.len() > 1))
}

/// Lists the events of this thread's last run that matter for the bug, as the end of a failure
/// message. The grader tells misconceptions apart by their messages.
pub fn events() -> String {
    let events = EVENTS.with_borrow(|events| events.join("\n- "));
    if events.is_empty() {
        return events;
    }
    format!("\nIn that run, each of these happens at least once:\n- {events}")
}

fn run(story: Story, program: Program) -> Ending {
    match program {
        Program::Correct => println!("\nThe story, on the correct program:"),
        Program::Buggy => println!("\nThe story, with the bug:"),
    }
    HAS_BUG.set(program == Program::Buggy);
    LEADERS.take();
    CANDIDATES.take();
    EVENTS.take();
    match catch_unwind(story) {
        Ok(Ok(())) => Ending::Passed,
        Ok(Err(error)) => Ending::Error(error.to_string()),
        Err(panic) => {
            let text = panic.downcast_ref::<String>().map(String::as_str);
            let text = text.or(panic.downcast_ref::<&str>().copied());
            let text = text.unwrap_or("it panicked").to_owned();
            // `cargo exercise` reports a `todo!` as open work, not as a failure.
            if text.starts_with("not yet implemented") {
                resume_unwind(panic);
            }
            Ending::Panic(text)
        }
    }
}

fn has_bug() -> bool {
    HAS_BUG.get()
}

fn record(event: &'static str) {
    EVENTS.with_borrow_mut(|events| {
        if !events.contains(&event) {
            events.push(event);
        }
    });
}

fn record_restart(snapshot: &Snapshot) {
    record(if snapshot.is_empty() {
        "A node restarts without a snapshot."
    } else if snapshot.conf_state.voters.is_empty() {
        "A node restarts from a snapshot that lists no voters."
    } else {
        "A node restarts from a snapshot that lists the voters."
    });
}

fn record_role(raft: &RawNode<MemoryStorage>) {
    if raft.role() != Role::Follower {
        CANDIDATES.with_borrow_mut(|nodes| nodes.insert(raft.id()));
    }
    if CANDIDATES.with_borrow(BTreeSet::len) > 1 {
        record("A second node stands for election.");
    }
    if raft.role() == Role::Leader {
        LEADERS.with_borrow_mut(|terms| terms.entry(raft.term()).or_default().insert(raft.id()));
    }
    if a_term_had_two_leaders() {
        record("A term has two leaders.");
    }
}
