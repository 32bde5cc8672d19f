//! Compares three members of `raft-kv` with three members of etcd, both with default settings.
//!
//! `cargo bench --profile dist -p raft-kv --bench speed` prints a table, and `-- --help` lists the
//! options. The clusters take turns in each round, so that background load affects them equally. All
//! figures are those that a client sees, or that Linux reports in `/proc`.

mod client;
mod cluster;
mod faults;
mod load;
mod options;
mod process;
mod rows;
mod security;
mod table;
mod upkeep;
mod watchers;

use std::error::Error;
use std::process::ExitCode;

use clap::Parser;

use options::Options;
use table::Table;

type Result<T> = std::result::Result<T, Box<dyn Error + Send + Sync>>;

async fn run(options: &Options) -> Result<()> {
    if !cfg!(target_os = "linux") {
        return Err("the benchmark reads /proc, so it needs Linux".into());
    }
    let programs = options.programs()?;
    let names = programs.iter().map(|program| program.name.clone());
    let mut table = Table::new(names.collect());
    for &keys in &options.keys {
        table.begin_size(keys);
        rows::measure(options, &programs, keys as usize, &mut table).await?;
    }
    let names: Vec<&str> = programs.iter().map(|it| it.name.as_str()).collect();
    println!(
        "# note: Three members of {}, on one disk and {} processors, which the clients share.",
        names.join(", and three of "),
        std::thread::available_parallelism()?,
    );
    println!("# command: {}", options::command_line());
    print!("{table}");
    Ok(())
}

// One thread is enough for the clients, and leaves the other processors to the members.
#[tokio::main(flavor = "current_thread")]
async fn main() -> ExitCode {
    // `cargo test --all-targets` runs benchmarks without arguments. `cargo bench` passes `--bench`.
    if std::env::args_os().len() == 1 {
        eprintln!("to measure, run `cargo bench --profile dist -p raft-kv --bench speed`");
        return ExitCode::SUCCESS;
    }
    let options = Options::parse();
    // Dropping the future kills the members and removes their files.
    let result = tokio::select! {
        result = run(&options) => result,
        _ = tokio::signal::ctrl_c() => Err("interrupted".into()),
    };
    if let Err(error) = result {
        eprintln!("error: {error}");
        return ExitCode::FAILURE;
    }
    ExitCode::SUCCESS
}
