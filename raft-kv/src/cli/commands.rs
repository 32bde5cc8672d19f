//! The commands for operators: everything except running a member.

mod restore;

use std::io::{self, Write};
use std::path::{Path, PathBuf};
use std::time::Duration;

use tokio::time::{Instant, sleep};
use tracing::level_filters::LevelFilter;

use self::restore::{BackupFile, RestoreArgs, UsageError};
use crate::backup;
use crate::logs::{self, Format};
use crate::system::{say, signal};
use crate::tls::authority::{AUTHORITY_DAYS, Authority, Host, valid_for};

/// How often a long command says that it is still working.
const PROGRESS: Duration = Duration::from_secs(10);

#[derive(Debug, clap::Subcommand)]
pub(super) enum Command {
    /// Create a private authority, and certificates for members and clients
    ///
    /// Run it again with the same directory to add members or to renew certificates.
    Certs {
        /// The directory for the authority and all certificates
        #[arg(long, value_name = "DIR", default_value = "certs")]
        dir: PathBuf,

        /// The number of days until the certificates expire
        #[arg(long, value_name = "N", default_value_t = 365)]
        #[arg(value_parser = clap::value_parser!(u16).range(1..=AUTHORITY_DAYS.into()))]
        days: u16,

        /// One argument per member: its names and IP addresses, separated by commas
        #[arg(value_name = "HOST", default_value = "localhost")]
        hosts: Vec<Host>,
    },
    /// Check that a backup can be restored, and that its member was not cut off
    ///
    /// The backup is unpacked in the system's temporary directory. Set TMPDIR to use another one.
    Verify(BackupFile),
    /// Create a member of a new cluster from a backup, or from a snapshot of etcd
    ///
    /// Either restore one member and let the others join it, or run this command on every host with
    /// the same file and the same --initial-cluster, as with `etcdutl snapshot restore`.
    ///
    /// The backup is unpacked in the system's temporary directory. Set TMPDIR to use another one.
    Restore(RestoreArgs),
    /// Make a backup from the directory of a stopped member, after the majority is lost
    Salvage {
        /// The file to create
        file: PathBuf,

        /// The directory of the member
        #[arg(long, value_name = "DIR")]
        data_dir: PathBuf,
    },
    #[command(flatten)]
    Gossip(raft_kv_gossip::Command),
}

#[derive(Debug, thiserror::Error)]
pub(super) enum CommandError {
    #[error(transparent)]
    Gossip(#[from] raft_kv_gossip::Error),
    #[error(transparent)]
    Usage(#[from] UsageError),
    #[error("cannot create certificates in {0}: {1}")]
    Certificates(PathBuf, Box<dyn std::error::Error + Send + Sync>),
    #[error("cannot {0}: {1}")]
    Failed(String, io::Error),
    #[error("cannot {0}: interrupted")]
    Interrupted(String),
}

impl Command {
    pub(super) async fn run(self) -> Result<(), CommandError> {
        match self {
            Command::Gossip(command) => {
                // A warning about the key may explain why no member answers.
                logs::start(Format::Text, LevelFilter::WARN);
                Ok(command.execute().await.map(|text| say(&text))?)
            }
            Command::Certs { dir, days, hosts } => {
                certs(&dir, days, &hosts).map_err(|error| CommandError::Certificates(dir, error))
            }
            Command::Verify(backup) => {
                let what = format!("verify {}", backup.file.display());
                work(what, &std::env::temp_dir(), move |it| backup.verify(it)).await
            }
            Command::Restore(arguments) => {
                let what = format!("restore {}", arguments.backup.file.display());
                let options = arguments.options()?;
                let restore = move |scratch: &Path| arguments.restore(&options, scratch);
                work(what, &std::env::temp_dir(), restore).await
            }
            Command::Salvage { file, data_dir } => {
                let what = format!("salvage {}", data_dir.display());
                work(what, &file.with_file_name("."), move |scratch| {
                    let (summary, reach) = backup::salvage(&data_dir, &file, scratch)?;
                    Ok(format!(
                        "Saved {summary}.\n\
                         The log ends with entry {} of term {}, and is known to be committed up to entry {}.\n\
                         Writes that reached only the lost members are missing.",
                        reach.last.index, reach.last.term, reach.commit
                    ))
                }).await
            }
        }
    }
}

fn certs(
    directory: &Path,
    days: u16,
    hosts: &[Host],
) -> Result<(), Box<dyn std::error::Error + Send + Sync>> {
    let verb = if Authority::exists(directory) {
        "Using the"
    } else {
        "Created an"
    };
    let authority = Authority::open(directory)?;
    say(&format!(
        "{verb} authority in {}. Keep its ca.key secret; members do not need it.",
        directory.display()
    ));
    let valid = valid_for(days);
    for host in hosts {
        let files = authority.member(host, valid.clone())?;
        say(&format!("  for a member: {}", files.display()));
    }
    say(&format!(
        "  for clients:  {}",
        authority.client(valid.clone())?.display()
    ));
    say(&format!("The certificates expire on {}.", valid.end.date()));
    Ok(())
}

/// Creates a temporary directory in `parent`, passes it to `job`, and prints the job's result. The
/// directory is removed even after Ctrl-C, because it holds a copy of the data.
async fn work(
    what: String,
    parent: &Path,
    job: impl FnOnce(&Path) -> io::Result<String> + Send + 'static,
) -> Result<(), CommandError> {
    let failed = |error: io::Error| CommandError::Failed(what.clone(), error);
    let mut scratch = tempfile::Builder::new();
    #[cfg(unix)]
    scratch.permissions(std::os::unix::fs::PermissionsExt::from_mode(0o700));
    let scratch = scratch
        .prefix("raft-kv-")
        .tempdir_in(parent)
        .map_err(failed)?;
    let path = scratch.path().to_owned();
    let mut job = tokio::task::spawn_blocking(move || job(&path));
    let (start, mut interrupted) = (Instant::now(), std::pin::pin!(signal()));
    loop {
        tokio::select! {
            result = &mut job => {
                say(&result.map_err(|error| failed(error.into()))?.map_err(failed)?);
                return Ok(());
            }
            () = &mut interrupted => return Err(CommandError::Interrupted(what)),
            () = sleep(PROGRESS) => {
                let seconds = start.elapsed().as_secs();
                let _ = writeln!(io::stderr(), "Still working after {seconds} s.");
            }
        }
    }
}
