//! Nodes crash, a seed decides when, and a checker watches.
//! Watch one story with `cargo test -q --test story NAME -- --nocapture`.

#[allow(dead_code, unreachable_pub)]
#[path = "../src/main.rs"]
mod program;

use program::checker::Checker;
use program::cluster::Cluster;
use program::script::ALL;
use program::{Result, simulation};

#[test]
fn a_crash_costs_the_role_but_not_the_sum() -> Result<()> {
    let mut cluster = Cluster::led_by_node_1()?;
    cluster.propose(1, 10)?;
    cluster.talk(&ALL)?;

    println!("Node 1 crashes, and starts again.");
    cluster.node(1)?.restart()?;
    cluster.talk(&ALL)?;
    assert_eq!(cluster.describe(1)?, "t2 follower [4 t2 -] [5 t2 10]");
    assert_eq!(cluster.node(1)?.state().sum, 10);
    Ok(())
}

#[test]
fn a_seed_is_a_whole_run() -> Result<()> {
    let seven = simulation::run(7)?;
    let eight = simulation::run(8)?;
    println!("Seed 7 ends with {seven:#?}, and seed 8 with {eight:#?}.");
    assert_eq!(simulation::run(7)?, seven);
    assert_ne!(eight, seven);
    Ok(())
}

#[test]
fn the_checker_notices_two_leaders() -> Result<()> {
    // The mistake: each node founds a cluster of its own.
    let mut cluster = Cluster::new(3)?;
    for id in [1, 2] {
        cluster.node(id)?.bootstrap(&[id])?;
        cluster.time_out(id)?;
    }
    cluster.talk(&ALL)?;

    let mut checker = Checker::default();
    checker.check(cluster.node(1)?)?;
    let complaint = checker.check(cluster.node(2)?).unwrap_err();
    println!("The checker says: {complaint}.");
    assert_eq!(complaint.to_string(), "term 2 has two leaders");
    Ok(())
}

#[test]
fn the_program_draws_a_run_on_one_screen() {
    let program = lesson::processes::Program(env!("CARGO_BIN_EXE_ch08-small"));
    let (code, output) = program.run(&[]);
    println!("{output}");
    assert_eq!(code, 0);
    assert!(output.lines().count() <= 24);
    assert!(output.lines().all(|line| line.len() <= 80));
    let rows = output.lines().filter(|line| line.contains("..x"));
    assert_eq!(rows.count(), 3, "each node crashes");

    let (_, help) = program.run(&["--help"]);
    assert!(
        ["threads", "search", "seed"]
            .iter()
            .all(|it| help.contains(it))
    );
}
