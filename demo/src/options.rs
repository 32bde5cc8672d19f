//! The file `options.json`, which stores a node's options so that a restart needs only the data
//! directory.

use std::collections::BTreeMap;
use std::io;

use raft_kernel::NodeId;
use raft_node::disk::{DataFile, Directory};
use serde::{Deserialize, Serialize};

const NAME: &str = "options.json";
const UNFINISHED: &str = "options.tmp";

/// The options that a node was last started with.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct Options {
    /// The requested id, or `None` if the cluster assigns one.
    pub(crate) id: Option<NodeId>,
    /// The address on which the node listens.
    pub(crate) listen: Option<String>,
    /// The address at which other nodes reach this node, if it differs from `listen`.
    pub(crate) advertise: Option<String>,
    /// Whether the node creates a cluster. Ignored if it is already a member of one.
    pub(crate) bootstrap: bool,
    /// The members through which the node joins a cluster.
    pub(crate) join: BTreeMap<NodeId, String>,
    /// More such members, whose ids are unknown. They have a field of their own so that earlier
    /// releases can still read the file.
    pub(crate) join_addresses: Vec<String>,
    /// Whether the node has left its cluster. If so, the next start removes the node's data files,
    /// but keeps `options.json`.
    pub(crate) has_left: bool,
}

impl Options {
    /// The addresses of all members through which the node joins a cluster.
    pub(crate) fn contacts(&self) -> impl Iterator<Item = &String> {
        self.join.values().chain(&self.join_addresses)
    }

    /// Reads the file, if there is one.
    ///
    /// # Errors
    /// Returns a message that names the file and the problem.
    pub(crate) fn load<D: Directory>(directory: &D) -> Result<Option<Options>, String> {
        let failed = |why: String| format!("cannot read {}: {why}", directory.describe(NAME));
        let Some(bytes) = read(directory, NAME).map_err(|error| failed(error.to_string()))? else {
            return Ok(None);
        };
        let options = serde_json::from_slice(&bytes);
        options.map_err(|error| failed(format!("{error}. Correct the file or delete it")))
    }

    /// Replaces the file, unless it already contains these options. When this returns, they are
    /// durable.
    pub(crate) fn save<D: Directory>(&self, directory: &D) -> Result<(), String> {
        if Options::load(directory)?.as_ref() == Some(self) {
            return Ok(());
        }
        let write = || {
            let file = directory.create(UNFINISHED, 0)?;
            file.write_at(&serde_json::to_vec_pretty(self)?, 0)?;
            file.sync()?;
            directory.rename(UNFINISHED, NAME)?;
            directory.sync_names()
        };
        write().map_err(|error| format!("cannot write {}: {error}", directory.describe(NAME)))
    }
}

/// Reads a whole file. Returns `None` if there is none.
pub(crate) fn read<D: Directory>(directory: &D, name: &str) -> io::Result<Option<Vec<u8>>> {
    let file = match directory.open(name) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(None),
        file => file?,
    };
    let mut bytes = vec![0; usize::try_from(file.length()?).map_err(io::Error::other)?];
    let read = file.read_at(&mut bytes, 0)?;
    bytes.truncate(read);
    Ok(Some(bytes))
}
