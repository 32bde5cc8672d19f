//! A broken rule must never fail a test without a reason.

#[test]
fn a_violation_in_a_story_panics_with_its_reason() {
    let story = std::thread::Builder::new().name("program::stories::a_story".into());
    let story = story.spawn(|| lesson::violation("05a Send", "Persist, then send."));
    let panic = story.unwrap().join().unwrap_err();
    assert_eq!(
        panic.downcast_ref(),
        Some(&"Persist, then send.".to_owned())
    );
}
