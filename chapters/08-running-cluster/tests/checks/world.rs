//! The rule and the chart of page 08c. Readers follow that page in a copy of their crate, so these
//! tests are not among their checks.

#[allow(dead_code, unreachable_pub)]
#[path = "../../src/main.rs"]
mod program;
#[allow(dead_code, unreachable_pub)]
#[path = "../../supplied/08c/world.rs"]
mod world;

use program::{Result, cluster};
use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};
use world::City::{self, Frankfurt, London, Oregon, Sydney, Virginia};
use world::{ROUND_TRIPS, World};

#[test]
fn a_write_takes_one_round_trip_to_the_nearest_majority() -> Result<()> {
    let mut random = StdRng::seed_from_u64(1);
    let mut any = || [Frankfurt, London, Virginia, Oregon, Sydney][random.random_range(0..5)];
    for size in (2..=7).cycle().take(36) {
        let cities: Vec<City> = (0..size).map(|_| any()).collect();
        let lost = Some(any()).filter(|&it| it != cities[0]);
        let mut world = World::new(&cities)?;
        if let Some(city) = lost {
            world.lose(city)?;
        }
        let followers = cities[1..].iter().filter(|&&it| Some(it) != lost);
        let from_leader = ROUND_TRIPS[cities[0] as usize];
        let mut trips: Vec<u64> = followers.map(|&it| from_leader[it as usize]).collect();
        trips.sort_unstable();
        let expected = trips.get(size / 2 - 1).copied();
        let latency = world.measure(1)?.latency;
        assert_eq!(latency, expected, "{cities:?} without {lost:?}");
    }
    Ok(())
}

#[test]
fn the_chart_shows_the_runs() -> Result<()> {
    let chart = include_str!("../../../../book/data/08-failover.csv").lines();
    let shown: Vec<&str> = chart
        .filter(|it| it.starts_with(char::is_numeric))
        .collect();
    let mut measured = Vec::new();
    for timeout in [200, 300, 500, 1000, 2000, 3000] {
        let cities = [Frankfurt, London, Sydney];
        let run = |seed| World::with_timeout(&cities, timeout, seed)?.failover();
        let mut times = (0..100).map(run).collect::<Result<Vec<_>>>()?;
        times.sort_unstable();
        if timeout == 200 {
            // This row would flatten the curves, so only the chart's note reports it.
            assert_eq!(times[0], 30_000, "a cluster has recovered");
        } else {
            measured.push(format!("{timeout},{},{}", times[50], times[99]));
        }
    }
    assert_eq!(shown, measured, "update book/data/08-failover.csv");
    Ok(())
}
