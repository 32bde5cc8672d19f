//! The program opens the directories of the book's first release, whose store is `small`.

use std::path::Path;
use std::process::Command;

use ch14_key_value_store::small::{Keys, Operation, Store, Txn};
use harness::poll::blocking::until;
use raft_node::Node;

async fn write(directory: &Path, snapshot_every: u64) -> Node<Store> {
    let builder = Node::open(directory).listen("127.0.0.1:0");
    let builder = builder.snapshots(snapshot_every, u64::MAX, 0);
    let node = builder.start().await.unwrap();
    for (revision, operation) in [
        (0, Operation::Put("a".into(), "1".into())),
        (2, Operation::Delete(Keys::one(b"a"))),
        (0, Operation::Put("a".into(), "2".into())),
    ] {
        let txn = Txn {
            compare: vec![("a".into(), revision)],
            success: vec![operation, Operation::Get(Keys::one(b"a"))],
            failure: Vec::new(),
        };
        node.propose(txn).await.unwrap();
    }
    node
}

fn assert_opens(directory: &Path) {
    let answers = |input| {
        let mut command = Command::new(env!("CARGO_BIN_EXE_small-store"));
        command.arg(directory);
        let (code, output, errors) = harness::run(command, input);
        assert_eq!(code, Some(0), "{errors}");
        output.lines().skip(1).map(String::from).collect::<Vec<_>>()
    };
    let last = "a = 2  (revision 4, version 1)";
    assert_eq!(
        answers("history *\ncompact 4\n"),
        [
            "a = 1  (revision 2, version 1)",
            "a deleted  (revision 3)",
            last,
            "ok, revision 4"
        ]
    );
    assert_eq!(
        answers("get *\nget a at 2\n"),
        [last, "error: that revision has been compacted"]
    );
}

#[tokio::test]
async fn a_log_by_position_opens() {
    let directory = tempfile::tempdir().unwrap();
    write(directory.path(), 1000).await.stop().await;
    assert_opens(directory.path());
}

#[tokio::test(flavor = "multi_thread")]
async fn a_snapshot_by_position_opens() {
    let directory = tempfile::tempdir().unwrap();
    let node = write(directory.path(), 4).await;
    until("a snapshot", || {
        (node.counters().snapshots_taken > 0).then_some(())
    });
    node.stop().await;
    assert_opens(directory.path());
}
