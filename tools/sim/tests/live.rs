//! Watching a run does not change it.

use sim::{End, Live, Moment, Plan, RunOptions, narrate, run};

/// Runs a plan to its end, advancing by `pause` at a time.
fn watch(plan: &Plan, pause: Moment) -> Live {
    let mut live = Live::new(plan.clone());
    while live.end().is_none() {
        live.run_until(live.now() + pause);
    }
    live
}

#[test]
fn pauses_change_nothing() {
    for seed in 1..=30 {
        let plan = Plan::from_seed(seed);
        let outcome = run(&plan, RunOptions::default());
        let live = watch(&plan, 7_777);
        assert_eq!(live.end(), Some(&End::Recovered), "seed {seed}");
        assert_eq!(live.now(), outcome.at, "seed {seed}");
        let at_once = watch(&plan, u64::from(u32::MAX));
        assert_eq!(live.nodes(), at_once.nodes(), "seed {seed}");
    }
}

#[test]
fn a_viewer_sees_the_failure_that_a_search_has_found() {
    let mut plan = Plan::from_seed(3);
    for node in &mut plan.settings.nodes {
        // Without reads, a cluster cannot recover.
        node.max_pending_reads = 0;
    }
    let outcome = run(&plan, RunOptions::default());
    let violation = outcome.violation.expect("a run without reads should fail");
    let live = watch(&plan, 20_000);
    assert_eq!(live.end(), Some(&End::Violation(violation.clone())));
    assert_eq!(live.now(), outcome.at);
    let (story, told) = narrate(&plan, Moment::MAX);
    assert_eq!(told.as_ref(), Some(&violation));
    assert!(story.contains(&violation.what));
}

#[test]
fn mishaps_of_a_watched_run_lead_to_the_same_run() {
    for seed in 1..=60 {
        let plan = Plan {
            recovery: false,
            ..Plan::from_seed(seed)
        };
        let end = plan.end;
        let mut live = Live::new(plan.clone());
        live.run_until(end);
        let mut fixed = Live::new(Plan {
            mishaps: live.mishaps(),
            fixed: true,
            ..plan
        });
        fixed.run_until(end);
        assert_eq!(fixed.nodes(), live.nodes(), "seed {seed}");
        assert_eq!(fixed.messages(), live.messages(), "seed {seed}");
    }
}
