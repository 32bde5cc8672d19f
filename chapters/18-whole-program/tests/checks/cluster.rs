//! Runs the reader's `tests/cluster.rs` unchanged. It expects a program named `small`, but the
//! programs of a workspace need different names.

macro_rules! env {
    ("CARGO_BIN_EXE_small") => {
        std::env!("CARGO_BIN_EXE_ch18-whole-program")
    };
    ("CARGO_TARGET_TMPDIR") => {
        concat!(std::env!("CARGO_TARGET_TMPDIR"), "/ch18")
    };
}

#[path = "../cluster.rs"]
mod readers;
