//! The page's program opens directories of version 1, with commands such as `Add(5)`.
//!
//! In each directory, the numbers 1 to 10 were added, each with itself as the key. `log` has only a
//! log, and `snapshot` has a snapshot too.

#[allow(unreachable_pub)]
#[path = "../../src/calculator.rs"]
mod calculator;
#[path = "../../../11-persistence-shutdown/tests/checks/data.rs"]
mod data;

use calculator::{Calculator, Command};
use raft_node::Node;
use raft_node::once::{Key, Keyed, Once};

#[tokio::test]
async fn an_old_directory_keeps_its_value_and_its_keys() -> lesson::Result {
    let data = data::Data::new()?;
    if !harness::unpack("tests/checks/version-1.tar.gz", &data.0) {
        return Ok(());
    }
    for directory in ["log", "snapshot"] {
        // The first start raises the version, and the second reads what that has stored.
        for _ in 0..2 {
            let node = Node::<Once<Calculator>>::open(data.0.join(directory))
                .start()
                .await?;
            harness::poll::until("version 2", async || {
                (node.cluster_version() == 2).then_some(())
            })
            .await;
            let retry = Keyed::new(Command::Add { number: 2 }, Key::new("2").ok());
            assert_eq!(node.propose(retry).await??, Ok(3));
            assert_eq!(node.read(|once| once.machine().value()).await?, 55);
            node.stop().await;
        }
    }
    Ok(())
}
