//! The demo's options and exit codes, and the tests that the reference on the `Ready` loop cites.

mod apply_order;
mod command_line;
mod disks;
mod promises;
mod queues;
mod written;

harness::the_program_follows_the_common_rules!(env!(
    "CARGO_BIN_EXE_ch09-asynchronous-storage-writes"
));

const VOTERS: [raft_kernel::NodeId; 3] = [1, 2, 3];
