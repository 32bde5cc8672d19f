//! Measures the cost of the engine: `cargo bench -p raft-kernel`. Use `-- --help` to list the
//! options.
//!
//! Everything runs in memory on one thread, including `MemoryStorage`; see `tests/cluster`. The
//! rows of a table are measured in interleaved rounds, so that other load on the machine affects
//! all of them equally. Times depend on the machine. Allocation and storage call counts do not, and
//! `tests/claims/allocations.rs` enforces limits on them.

#[path = "../../tests/cluster/mod.rs"]
mod cluster;

mod backlog;
mod changes;
mod commit;
mod length;
mod memory;
mod options;
mod ready;
mod table;

use std::process::ExitCode;

use options::{HELP, Options, Request};

fn main() -> ExitCode {
    match options::parse(std::env::args().skip(1)) {
        Ok(Request::Help) => print!("{HELP}"),
        Ok(Request::Measure(options)) => measure(&options),
        Err(wrong) => {
            eprintln!("error: {wrong}\n\n{HELP}");
            return ExitCode::from(2);
        }
    }
    ExitCode::SUCCESS
}

fn measure(options: &Options) {
    let groups = [
        commit::table,
        ready::table,
        length::table,
        changes::table,
        backlog::table,
    ];
    for group in groups {
        group(options).print(options);
    }
    memory::print(options);
}
