//! The simulation finds each deliberate defect in `broken-nodes.csv`.

use ch08_running_cluster::Setting;
use ch08_running_cluster::broken::ALL;

/// Checks that the first seed listed in each row of `broken-nodes.csv` finds that row's defect.
#[test]
fn the_first_seeds_in_the_table_find_their_defects() {
    let table = include_str!("../../broken-nodes.csv");
    let lines = table.lines().filter(|line| !line.starts_with('#'));
    let rows: Vec<Vec<_>> = lines.skip(1).map(|row| row.split(',').collect()).collect();
    for (what, run) in ALL {
        let row = rows.iter().find(|row| row[0] == what);
        let row = row.unwrap_or_else(|| panic!("no row for `{what}`: {HOW_TO_WRITE}"));
        let seed = row[3].parse().expect("a seed");
        let failure = run(Setting::usual(seed)).expect_err(HOW_TO_WRITE);
        let property = failure.violation.property.to_string();
        assert!(row[2].contains(&property), "{failure}\n{HOW_TO_WRITE}");
    }
    assert_eq!(rows.len(), ALL.len(), "{HOW_TO_WRITE}");
}

const HOW_TO_WRITE: &str =
    "if this is intended, write the tables again: bash demos/08-running-cluster/count";
