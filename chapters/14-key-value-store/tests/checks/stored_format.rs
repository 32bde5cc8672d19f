//! The snapshots of our copy keep the format that earlier releases read and write.

#[path = "../../src/compaction.rs"]
mod compaction;
#[allow(dead_code, unreachable_pub)]
#[path = "../../src/store.rs"]
mod store;

use std::collections::BTreeMap;

use bytes::Bytes;
use raft_node::StateMachine;
use raft_node::testing::{NodeFailed, SteppedCluster};
use serde::{Deserialize, Serialize};
use store::{KeyValue, Operation, Outcome, Revision, Store, Txn};

#[derive(Default, Serialize, Deserialize)]
struct Released {
    revision: Revision,
    history: BTreeMap<Bytes, Vec<KeyValue>>,
}

impl StateMachine for Released {
    type Command = Txn;
    type Output = Outcome;
    const VERSION: u32 = 2;

    fn apply(&mut self, _: Txn) -> Outcome {
        unreachable!("the snapshot covers every command")
    }
}

#[test]
fn the_last_compaction_is_saved_under_the_empty_key() -> Result<(), NodeFailed> {
    for revision in [0, 1] {
        let mut nodes = SteppedCluster::<Store, Released>::new(1)?;
        let mut txn = Txn::default();
        txn.success.push(Operation::Compact { revision });
        nodes.propose(1, &txn)?;
        nodes.settle()?;
        assert_eq!(nodes.snapshot(1)?.compacted, Some(revision));

        nodes.upgrade(1)?;
        nodes.settle()?;
        let record = KeyValue {
            mod_revision: revision,
            ..KeyValue::default()
        };
        let expected = BTreeMap::from([(Bytes::new(), vec![record])]);
        assert_eq!(nodes.new_machine(1)?.history, expected);
    }
    Ok(())
}
