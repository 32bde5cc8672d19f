//! Runs the reader's `tests/cluster.rs` unchanged. It expects a program named `small`, but the
//! programs of a workspace need different names.

macro_rules! env {
    ("CARGO_BIN_EXE_small") => {
        std::env!("CARGO_BIN_EXE_ch10-small")
    };
}

#[path = "../cluster.rs"]
mod readers;
