//! Writes log messages as text or as JSON.

mod json;
mod rotation;

use std::collections::BTreeSet;
use std::fs::File;
use std::io;
use std::path::Path;

use clap::ValueEnum;
use raft_kv_server::member::Member;
use raft_node::Leadership;
use tokio::sync::watch;
use tracing::level_filters::LevelFilter;
use tracing_subscriber::filter::Targets;
use tracing_subscriber::fmt::writer::BoxMakeWriter;
use tracing_subscriber::prelude::*;

pub(crate) use self::rotation::Rotation;

/// The target of the error that ends the program. In JSON, its level is `fatal`, as in etcd.
pub(crate) const FATAL: &str = "raft_kv::fatal";

/// The format of log messages.
#[derive(Clone, Copy, Debug, ValueEnum)]
pub enum Format {
    /// One line of text for each message
    #[value(alias = "console")]
    Text,
    /// One JSON object on each line, with etcd's fields
    Json,
}

impl Format {
    /// The default. A program that is installed in etcd's place feeds etcd's log collectors.
    pub(crate) fn for_program_name() -> Self {
        let program = std::env::args_os().next().unwrap_or_default();
        if Path::new(&program)
            .file_stem()
            .is_some_and(|name| name == "etcd")
        {
            Format::Json
        } else {
            Format::Text
        }
    }
}

/// Why the log cannot be written.
#[derive(Debug, thiserror::Error)]
pub(crate) enum OutputError {
    #[error("cannot open the log file {0}: {1}")]
    Open(String, io::Error),
    #[error("invalid --log-rotation-config-json: {0}")]
    Rotation(serde_json::Error),
}

/// Starts to log the messages of this `level` and above to standard error. Call it once.
pub fn start(format: Format, level: LevelFilter) {
    start_writer(format, level, BoxMakeWriter::new(io::stderr));
}

/// Starts to log like [`start`], to each of the `outputs` of `--log-outputs`.
pub(crate) fn start_with(
    format: Format,
    level: LevelFilter,
    outputs: &[String],
    rotation: Option<&Rotation>,
) -> Result<(), OutputError> {
    let names = outputs.iter().map(|output| match output.trim() {
        // Under systemd, standard error goes to the journal.
        "" | "default" | "systemd/journal" | "/dev/stderr" => "stderr",
        "/dev/stdout" => "stdout",
        other => other,
    });
    let open = |name: &str| match name {
        "stderr" => Ok(BoxMakeWriter::new(io::stderr)),
        "stdout" => Ok(BoxMakeWriter::new(io::stdout)),
        path => match rotation {
            Some(rotation) => rotation.open(Path::new(path)),
            None => append_to(Path::new(path)).map(BoxMakeWriter::new),
        }
        .map_err(|error| OutputError::Open(path.to_owned(), error)),
    };
    let names: BTreeSet<_> = names.collect();
    let writers: Vec<_> = names.into_iter().map(open).collect::<Result<_, _>>()?;
    let all = writers
        .into_iter()
        .reduce(|all, next| BoxMakeWriter::new(all.and(next)));
    start_writer(format, level, all.unwrap_or(BoxMakeWriter::new(io::stderr)));
    for key in rotation.into_iter().flat_map(Rotation::unknown_keys) {
        tracing::warn!("ignoring {key:?} in --log-rotation-config-json: there is no such key");
    }
    Ok(())
}

fn append_to(path: &Path) -> io::Result<File> {
    File::options().append(true).create(true).open(path)
}

fn start_writer(format: Format, level: LevelFilter, writer: BoxMakeWriter) {
    // The debug messages of other libraries may contain HTTP headers, which include the tokens of
    // clients.
    let filter = Targets::new()
        .with_target("raft", level)
        .with_default(level.min(LevelFilter::WARN));
    let logs = tracing_subscriber::registry().with(filter);
    let lines = tracing_subscriber::fmt::layer()
        .with_writer(writer)
        .with_target(false);
    match format {
        Format::Text => logs.with(lines).init(),
        Format::Json => logs.with(lines.event_format(json::EtcdFields)).init(),
    }
}

/// Logs the lines that etcd's scripts wait for, once the member has caught up. Bitnami's image takes
/// the second one as proof that this member has not been removed.
pub(crate) async fn report_readiness(member: &Member) {
    tracing::info!("ready to serve client requests");
    let status = member.node().status().await;
    if let Some(peer) = status
        .iter()
        .flat_map(|it| &it.reachable)
        .find(|id| **id != member.id())
    {
        tracing::info!(
            peer,
            "established TCP streaming connection with remote peer"
        );
    }
}

/// Logs each change of the leader, until the node stops.
pub(crate) async fn report_leaders(mut leadership: watch::Receiver<Leadership>) {
    loop {
        let Leadership { leader, term } = *leadership.borrow_and_update();
        match leader {
            Some(leader) => tracing::info!(leader, term, "the cluster has a leader"),
            None => tracing::info!(term, "the member has no leader"),
        }
        if leadership.changed().await.is_err() {
            return;
        }
    }
}
