//! The integration tests of this crate, with one module per topic. They share one binary, because
//! linking one for each module would take longer than running the tests.

#[path = "../chaos/mod.rs"]
mod chaos;
#[path = "../cluster/mod.rs"]
mod cluster;
#[path = "../hostile/mod.rs"]
mod hostile;
#[path = "../network/mod.rs"]
mod network;

mod allocations;
mod bad_input;
mod caller_duties;
mod commit_beyond_log;
mod commit_messages;
mod conformance;
mod dissertation_3_10_transfer;
mod dissertation_4_membership;
mod dissertation_6_2_check_quorum;
mod dissertation_6_4_1_lease;
mod dissertation_6_4_reads;
mod dissertation_9_6_pre_vote;
mod flow_control;
mod hostile_input;
mod memory_storage;
mod old_configurations;
mod paper_5_1_terms;
mod paper_5_2_election;
mod paper_5_3_replication;
mod paper_5_4_safety;
mod paper_7_snapshots;
mod proposals;
mod reads_mixed_up;
mod ready_loop;
mod refused_campaigns;
mod safety_under_chaos;
mod same_timeouts;
mod stalled_state_machine;
mod stalled_storage;
mod storage_errors;
mod traps;
