//! The page's program opens directories of version 1, with commands such as `Add(5)`.

#[allow(unreachable_pub)]
#[path = "../../src/calculator.rs"]
mod new;

use ch13_replicated_calculator::calculator as old;
use raft_node::Node;
use raft_node::once::{Key, Keyed, Once};

#[tokio::test]
async fn an_old_directory_keeps_its_value_and_its_keys() -> lesson::Result {
    for entries_per_snapshot in [4, u64::MAX] {
        let data = tempfile::tempdir()?;
        let key = |number: i64| Key::new(number.to_string()).ok();
        let node = Node::<Once<old::Calculator>>::open(data.path());
        let node = node
            .snapshots(entries_per_snapshot, u64::MAX, 0)
            .start()
            .await?;
        for number in 1..=10 {
            node.propose(Keyed::new(old::Command::Add(number), key(number)))
                .await???;
        }
        node.stop().await;

        // The first start raises the version, and the second reads what that has stored.
        for _ in 0..2 {
            let node = Node::<Once<new::Calculator>>::open(data.path())
                .start()
                .await?;
            harness::poll::until("version 2", async || {
                (node.cluster_version() == 2).then_some(())
            })
            .await;
            let retry = Keyed::new(new::Command::Add { number: 2 }, key(2));
            assert_eq!(node.propose(retry).await??, Ok(3));
            assert_eq!(node.read(|once| once.machine().value()).await?, 55);
            node.stop().await;
        }
    }
    Ok(())
}
