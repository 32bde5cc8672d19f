//! The demo's options and exit codes, and a test that the reference on the `Ready` loop cites.

mod persist_before_send;

harness::the_program_follows_the_common_rules!(env!("CARGO_BIN_EXE_ch05-two-node-cluster"));
