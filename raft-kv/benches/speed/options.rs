//! The command line, and the programs that it selects.

use std::path::{Path, PathBuf};
use std::process::Command;

use clap::{Parser, ValueEnum, value_parser};

use super::Result;

/// The oldest version of etcd that the figures may be compared with.
const OLDEST_ETCD: [u32; 3] = [3, 5, 30];

/// Compares three members of raft-kv with three members of etcd, and prints a table as CSV.
///
/// A full run takes about 20 minutes, and needs 10 GB of disk space and 8 GB of memory.
#[derive(Parser)]
#[command(bin_name = "cargo bench --profile dist -p raft-kv --bench speed --")]
pub(crate) struct Options {
    /// The rows to measure [default: all except tls, users and upkeep]
    #[arg(long, value_delimiter = ',')]
    rows: Vec<Rows>,
    /// The numbers of keys in the store. Each is measured on new clusters
    #[arg(long, value_delimiter = ',', default_value = "50000,500000")]
    #[arg(value_parser = value_parser!(u32).range(1000..100_000_000))]
    pub(crate) keys: Vec<u32>,
    /// How often each time or rate is measured [default: 3, but 9 for rates, and 5 for
    /// the failover]
    #[arg(long, value_parser = value_parser!(u32).range(1..))]
    pub(crate) rounds: Option<u32>,
    /// A build of raft-kv to measure. Repeat it to compare builds
    #[arg(long, value_name = "PATH", default_value = env!("CARGO_BIN_EXE_raft-kv"))]
    #[arg(hide_default_value = true)]
    program: Vec<PathBuf>,
    /// An additional flag for raft-kv, as in --flag=--election-timeout=500
    #[arg(long, allow_hyphen_values = true)]
    flag: Vec<String>,
    /// The program etcd, version 3.5.30 or later. The rows upkeep need etcdutl beside it
    #[arg(long, value_name = "PATH", env = "RECENT_ETCD", default_value = "etcd")]
    etcd: PathBuf,
    /// Measure only raft-kv
    #[arg(long)]
    no_etcd: bool,
    /// Where the members keep their files. It should be on a disk, not in memory
    #[arg(long, default_value = env!("CARGO_TARGET_TMPDIR"), hide_default_value = true)]
    pub(crate) directory: PathBuf,
    /// Cargo passes this flag to every benchmark.
    #[arg(long = "bench", hide = true)]
    _bench: bool,
}

/// A group of rows of the table.
#[derive(Clone, Copy, PartialEq, Eq, ValueEnum)]
pub(crate) enum Rows {
    /// The pause of writes after the leader is killed
    Failover,
    /// Memory after the keys are loaded, and again after the selected loads
    Memory,
    /// Memory after 20 s of puts to a fifth as many keys, with small values
    SmallKeys,
    /// The time from a restart to the first read
    Restart,
    /// Processor time for a list that is read in pages
    Pages,
    /// The latency of a lease renewal, beside that of a put
    Lease,
    /// Puts per second, and processor time for each
    Puts,
    /// Linearizable reads per second
    Reads,
    /// Puts, transactions, gets, watches and lists with mutual TLS
    Tls,
    /// Puts and gets as a user
    Users,
    /// Compaction, defragmentation, hashkv, backup, restore, a new member, and deleting all keys
    Upkeep,
}

/// A program to measure.
#[derive(Clone)]
pub(crate) struct Program {
    /// Its name in the table.
    pub(crate) name: String,
    pub(crate) path: PathBuf,
    pub(crate) flags: Vec<String>,
    /// The tool for backups, if this is etcd.
    pub(crate) etcdutl: Option<PathBuf>,
}

impl Options {
    pub(crate) fn wants(&self, rows: Rows) -> bool {
        let is_default = !matches!(rows, Rows::Tls | Rows::Users | Rows::Upkeep);
        self.rows.is_empty() && is_default || self.rows.contains(&rows)
    }

    /// Whether any rows other than `rows` are selected.
    pub(crate) fn wants_more_than(&self, rows: &[Rows]) -> bool {
        self.rows.is_empty() || self.rows.iter().any(|other| !rows.contains(other))
    }

    /// The builds of `raft-kv`, followed by etcd.
    pub(crate) fn programs(&self) -> Result<Vec<Program>> {
        let ours = self.program.iter().map(|path| Program {
            name: path.file_name().unwrap_or_default().display().to_string(),
            path: path.clone(),
            flags: self.flag.clone(),
            etcdutl: None,
        });
        let mut programs: Vec<Program> = ours.collect();
        if !self.no_etcd {
            let version = etcd_version(&self.etcd).map_err(|why| {
                let (etcd, [major, minor, patch]) = (self.etcd.display(), OLDEST_ETCD);
                format!(
                    "`{etcd}` {why}. Name etcd {major}.{minor}.{patch} or later with --etcd or \
                     RECENT_ETCD (`.ci/recent-etcd DIRECTORY` downloads it), or pass --no-etcd"
                )
            })?;
            programs.push(Program {
                name: format!("etcd {version}"),
                path: self.etcd.clone(),
                flags: Vec::new(),
                etcdutl: Some(self.etcd.with_file_name("etcdutl")),
            });
        }
        Ok(programs)
    }
}

/// Returns the version of etcd, if it is at least [`OLDEST_ETCD`].
fn etcd_version(program: &Path) -> Result<String> {
    let output = Command::new(program).arg("--version").output();
    let output = output.map_err(|error| format!("cannot be run: {error}"))?;
    let output = String::from_utf8_lossy(&output.stdout);
    let mut lines = output.lines();
    let version = lines.find_map(|line| line.strip_prefix("etcd Version: "));
    let version = version.ok_or("is not etcd")?;
    let numbers = version
        .split(['.', '-'])
        .map_while(|it| it.parse::<u32>().ok());
    if numbers.lt(OLDEST_ETCD) {
        return Err(format!("has version {version}, which is too old").into());
    }
    Ok(version.to_owned())
}

/// The command that repeats this run.
pub(crate) fn command_line() -> String {
    let arguments = std::env::args().skip(1).filter(|it| it != "--bench");
    let arguments = arguments.collect::<Vec<_>>().join(" ");
    let separator = if arguments.is_empty() { "" } else { " -- " };
    // Cargo names the directory of a build after its profile.
    let directory = Path::new(env!("CARGO_BIN_EXE_raft-kv")).parent();
    let profile = directory.and_then(Path::file_name).unwrap_or_default();
    let profile = if profile == "debug" {
        "dev".into()
    } else {
        profile.to_string_lossy()
    };
    format!("cargo bench --profile {profile} -p raft-kv --bench speed{separator}{arguments}")
}
