//! The demo's options and exit codes.

harness::the_program_follows_the_common_rules!(env!("CARGO_BIN_EXE_ch02-single-node-proposals"));
