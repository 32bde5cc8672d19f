//! Which failures count against a test's own claim.

use std::thread;

use lesson::{claim, covers, covers_all_before, given};

fn fail() {
    claim("05a Send", || Err("A message is lost.".into()));
}

/// Runs a test that must fail, and returns whether its claim was judged.
fn is_judged(test: fn()) -> bool {
    let panic = thread::spawn(test).join().unwrap_err();
    let message = panic.downcast_ref::<String>().unwrap();
    assert!(message.contains("A message is lost."), "{message}");
    !message.starts_with("This claim was not judged")
}

#[test]
fn only_a_failure_inside_given_leaves_a_claim_without_a_verdict() {
    assert!(!is_judged(|| given(fail)));
    assert!(is_judged(|| {
        given(|| ());
        fail();
    }));
}

#[test]
fn an_outer_claim_keeps_the_verdict_of_an_inner_one() {
    assert!(!is_judged(|| claim("05a By hand", || {
        given(fail);
        Ok(())
    })));
}

#[test]
fn a_claim_fails_for_the_sections_that_it_covers() {
    assert!(is_judged(|| {
        covers(&["05a Send"]);
        given(fail);
    }));
    assert!(is_judged(|| {
        covers_all_before("05b");
        given(fail);
    }));
    assert!(!is_judged(|| {
        covers(&["05a By hand"]);
        covers_all_before("05a");
        given(fail);
    }));
}
