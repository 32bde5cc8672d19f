//! Four members in one process, with real sockets and files, lose a voter and replace it.

mod store;

use std::error::Error;
use std::path::Path;
use std::time::Duration;

use clap::Parser;
use raft_kv::system::{say, signal};
use raft_kv_gossip::repair::Health;
use raft_kv_gossip::swim::Liveness;
use raft_kv_gossip::{Args, Report};
use raft_kv_server::server::Settings;
use tokio::time::timeout;

use crate::store::Store;

type Result<T> = std::result::Result<T, Box<dyn Error>>;

/// Shorter times than the defaults, so that the example takes a few seconds.
const OPTIONS: [&str; 3] = ["repair", "--gossip-period=200ms", "--replace-after=1s"];

/// How long each step may take.
const STEP_TIMEOUT: Duration = Duration::from_secs(60);

#[tokio::main]
async fn main() -> Result<()> {
    let root = tempfile::tempdir()?;
    let mut stores = Vec::new();
    let result = tokio::select! {
        biased;
        () = signal() => Ok(()),
        result = show(root.path(), &mut stores) => result,
    };
    for store in stores.into_iter().rev() {
        store.stop().await;
    }
    result
}

async fn show(root: &Path, stores: &mut Vec<Store>) -> Result<()> {
    for zone in ["a", "b", "c"] {
        add(root, zone, stores).await?;
    }
    let report = wait(stores, |report| report.voters().len() == 3).await?;
    say(&format!("The voters are {:?}.", report.voters()));
    add(root, "c", stores).await?;
    wait(stores, |report| {
        report
            .members
            .get(&4)
            .is_some_and(|row| row.health == Some(Health::Ready))
    })
    .await?;
    say("Member 4 has caught up, and waits as a learner.");

    stores.remove(2).stop().await;
    say("Member 3 stops.");
    wait(stores, |report| {
        report
            .members
            .get(&3)
            .is_some_and(|row| row.liveness == Some(Liveness::Gone))
    })
    .await?;
    say("Gossip says that member 3 is gone.");
    let report = wait(stores, |report| {
        let mut voters = report.members.values().filter(|row| row.is_voter);
        let is_confirmed = report
            .repairs
            .last()
            .is_some_and(|last| last.contains("learner"));
        let is_replaced = report.voters() == [1, 2, 4];
        is_replaced && is_confirmed && voters.all(|row| row.health == Some(Health::Ready))
    })
    .await?;
    say(&format!(
        "The voters are {:?}.\n\n{report}",
        report.voters()
    ));
    Ok(())
}

/// Starts a member that knows only the address of the previous one.
async fn add(root: &Path, zone: &str, stores: &mut Vec<Store>) -> Result<()> {
    let mut options = [&OPTIONS[..], &["--zone", zone]].concat();
    let mut how = "creates a cluster".to_owned();
    if let Some(previous) = stores.last() {
        options.extend(["--discover", previous.peer_address()]);
        how = format!("finds it through member {}", previous.server.id());
    }
    let args = Args::try_parse_from(options)?;
    let settings = Settings::new(root.join(stores.len().to_string()));
    let store = Box::pin(Store::start(&args, settings)).await?;
    say(&format!(
        "Member {} in zone {zone} {how}.",
        store.server.id()
    ));
    stores.push(store);
    Ok(())
}

/// Waits until the leader's report meets a condition.
async fn wait(stores: &[Store], condition: impl Fn(&Report) -> bool) -> Result<Report> {
    let waiting = async {
        loop {
            let mut reports = stores.iter().map(|store| store.gossip.report());
            if let Some(report) = reports.find(|it| it.leader == Some(it.id) && condition(it)) {
                return report;
            }
            tokio::time::sleep(Duration::from_millis(20)).await;
        }
    };
    let report = timeout(STEP_TIMEOUT, waiting).await;
    report.map_err(|_| "the members have made no progress for a minute".into())
}

#[test]
fn the_lost_voter_is_replaced() -> Result<()> {
    main()
}
