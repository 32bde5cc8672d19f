//! Starts a node: from its files if there are any, and otherwise from the command line.

use std::fs::{File, TryLockError};
use std::path::Path;

use raft_node::disk::RealDirectory;
use raft_node::store::{Identity, StableFile};
use raft_node::{Builder, Node, NodeId, import};

use crate::cli::Flags;
use crate::conversion::convert;
use crate::options::Options;
use crate::sum::Sum;

/// The reason why a node cannot start.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum StartError {
    /// The command line is incomplete, or contradicts the files.
    Usage(String),
    /// The directory or a file in it cannot be used.
    Failed(String),
}

impl From<String> for StartError {
    fn from(why: String) -> Self {
        StartError::Failed(why)
    }
}

/// A node that is ready to start.
pub(crate) struct Prepared {
    /// The node.
    pub(crate) node: Builder<Sum>,
    /// The options to save once the node is running.
    pub(crate) options: Options,
    /// Messages for the user, one line each.
    pub(crate) notes: Vec<String>,
}

/// Reads the directory, and decides how the node starts.
pub(crate) fn prepare(flags: &Flags) -> Result<Prepared, StartError> {
    flags.check().map_err(StartError::Usage)?;
    let path = &flags.data_dir;
    if path.join("node").is_file() {
        return Err(StartError::Usage(format!(
            "{} belongs to a chapter's program. Use that program's `restart`, or pass another \
             --data-dir",
            path.display()
        )));
    }
    if !path.exists() {
        // Do not create anything for a node that cannot start.
        check_has_cluster(path, &merge(Options::default(), flags))?;
    }
    let directory = RealDirectory::open(path)
        .map_err(|error| format!("cannot use {}: {error}", path.display()))?;
    // The lock is released when this function returns. The node takes it again when it starts.
    let _lock = lock(path)?;

    let mut notes = Vec::from_iter(convert(&directory)?);
    let mut options = merge(stored_options(&directory)?, flags);
    let known = StableFile::inspect(&directory).map_err(|error| error.to_string())?;
    let known = known.map(|stable| stable.identity);
    match known.filter(|identity| identity.cluster != 0) {
        Some(Identity { cluster, node, .. }) => {
            check_id(path, flags.id, node)?;
            notes.push(format!("found node {node} of cluster {cluster:016x}"));
            if flags.bootstrap {
                notes.push("--bootstrap has no effect: this node has a cluster".to_owned());
            }
            // The node finds the members in its log, so ignore any stored `--join` addresses.
            // `--join` is needed again only if all other members have changed their addresses.
            (options.join, options.join_addresses) = (flags.members(), flags.addresses());
        }
        None => {
            check_has_cluster(path, &options)?;
            // If the node is killed before it has joined, the next start needs these options.
            options.save(&directory)?;
        }
    }
    Ok(Prepared {
        node: configure(path, &options, flags),
        options,
        notes,
    })
}

/// Locks the same file as a running node does.
fn lock(path: &Path) -> Result<File, String> {
    let failed = |error| format!("cannot lock {}: {error}", path.display());
    let file = File::options()
        .append(true)
        .read(true)
        .create(true)
        .open(path.join("lock"));
    let file = file.map_err(failed)?;
    match file.try_lock() {
        Ok(()) => Ok(file),
        Err(TryLockError::WouldBlock) => Err(format!(
            "{} is in use by another process; each node needs its own directory",
            path.display()
        )),
        Err(TryLockError::Error(error)) => Err(failed(error)),
    }
}

/// Returns the options of the last start. If the node has left its cluster, this function also
/// removes the node's data files.
fn stored_options(directory: &RealDirectory) -> Result<Options, String> {
    let mut options = Options::load(directory)?.unwrap_or_default();
    if options.has_left {
        import::remove(directory).map_err(|error| error.to_string())?;
        options.has_left = false;
        options.save(directory)?;
    }
    Ok(options)
}

fn check_has_cluster(path: &Path, options: &Options) -> Result<(), StartError> {
    if options.bootstrap || options.contacts().next().is_some() {
        return Ok(());
    }
    Err(StartError::Usage(format!(
        "{} contains no node yet. Pass --bootstrap to create a new cluster, or --join HOST:PORT to \
         join one",
        path.display()
    )))
}

fn check_id(path: &Path, wanted: Option<NodeId>, found: NodeId) -> Result<(), StartError> {
    match wanted {
        Some(wanted) if wanted != found => Err(StartError::Usage(format!(
            "--id {wanted} contradicts the data: {} contains node {found}. Omit --id, or give each \
             node its own directory",
            path.display()
        ))),
        _ => Ok(()),
    }
}

/// Combines the stored options with those of the command line, which take precedence.
fn merge(mut options: Options, flags: &Flags) -> Options {
    options.id = flags.id.or(options.id);
    if flags.bootstrap || !flags.members().is_empty() || !flags.addresses().is_empty() {
        options.bootstrap = flags.bootstrap;
        (options.join, options.join_addresses) = (flags.members(), flags.addresses());
    }
    if let Some(listen) = &flags.listen {
        // Reset the advertised address, because it was chosen for the old listen address.
        (options.listen, options.advertise) = (Some(listen.clone()), None);
    }
    options.advertise = flags.advertise.clone().or(options.advertise);
    options
}

fn configure(path: &Path, options: &Options, flags: &Flags) -> Builder<Sum> {
    let mut node = Node::<Sum>::open(path).tick(flags.tick());
    if let Some(id) = options.id {
        node = node.id(id);
    }
    if let Some(listen) = &options.listen {
        node = node.listen(listen);
    }
    if let Some(advertise) = &options.advertise {
        node = node.advertise(advertise);
    }
    if let Some(lost) = flags.replace {
        node = node.replace(lost);
    }
    options.contacts().fold(node, Builder::join)
}
