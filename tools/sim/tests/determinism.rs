//! A seed always produces the same plan, the same run and the same story.

use sim::{Plan, RunOptions, run, trace};

/// Returns everything that is printed about a seed's run.
fn output(seed: u64) -> String {
    let plan = Plan::from_seed(seed);
    let run_options = RunOptions {
        story: true,
        ..RunOptions::default()
    };
    let outcome = run(&plan, run_options);
    let story = outcome.story.unwrap_or_default();
    format!(
        "{plan}{}{}",
        trace(&plan, outcome.violation.as_ref(), &story),
        outcome.tally
    )
}

#[test]
fn the_same_seed_gives_the_same_bytes() {
    for seed in 1..=20 {
        assert_eq!(output(seed), output(seed), "seed {seed}");
    }
    assert_ne!(output(1), output(2));
}

/// The Fowler-Noll-Vo (FNV) hash. It depends only on the bytes.
fn hash(text: &str) -> u64 {
    text.bytes().fold(0xcbf2_9ce4_8422_2325, |hash, byte| {
        (hash ^ u64::from(byte)).wrapping_mul(0x0100_0000_01b3)
    })
}

/// The expected hash comes from another machine. If yours differs, the plans depend on something
/// besides the seed. A change to `generate` gives every seed a new plan; update the hash in that
/// case.
#[test]
fn a_seed_gives_the_plan_that_it_gave_on_another_machine() {
    let plans: String = (1..=200)
        .map(|seed| serde_json::to_string(&Plan::from_seed(seed)).unwrap())
        .collect();
    assert_eq!(hash(&plans), 13_361_747_561_014_527_533);
}

/// The shrinker starts from a plan in which the recorded faults replace the random ones.
#[test]
fn a_plan_with_the_recorded_faults_instead_of_the_weather_leads_to_the_same_run() {
    for seed in 1..=60 {
        let mut plan = Plan::from_seed(seed);
        let usual = run(&plan, RunOptions::default());
        plan.mishaps = usual.happened;
        plan.fixed = true;
        let fixed = run(&plan, RunOptions::default());
        assert_eq!(fixed.tally, usual.tally, "seed {seed}");
    }
}

#[test]
fn a_saved_plan_is_read_unchanged() {
    for seed in 1..=20 {
        let plan = Plan::from_seed(seed);
        plan.validate().unwrap();
        let json = serde_json::to_string(&plan).unwrap();
        assert_eq!(serde_json::from_str::<Plan>(&json).unwrap(), plan);
    }
}
