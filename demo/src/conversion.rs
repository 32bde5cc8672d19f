//! Converts a directory in which a node has kept everything in the file `node.raft`.
//!
//! The conversion creates the new files beside the old one, with the file `vote` last. Then it
//! renames the old file, and only then does the node start. So after a crash at any point, the next
//! start can continue the conversion. The contents of the old file never change.

mod node_file;

use raft_kernel::{ConfChange, Entry, Payload};
use raft_node::disk::Directory;
use raft_node::import::{self, Data, State};
use raft_node::store::{Identity, Stable, StableFile};

use crate::options::{Options, read};
use crate::sum::Sum;
use node_file::{About, Contents, added_member, decode};

/// The name of the old file.
pub(crate) const OLD: &str = "node.raft";

/// The name of the old file after the conversion. The program no longer needs this file.
pub(crate) const CONVERTED: &str = "node.raft.converted";

/// If the directory contains the old file, converts it and returns a message for the user.
///
/// # Errors
/// Returns an error and changes nothing if the file is damaged, or if the directory also contains
/// another node's data. Also returns an error if a file cannot be written.
pub(crate) fn convert<D: Directory>(directory: &D) -> Result<Option<String>, String> {
    let old = directory.describe(OLD);
    let bytes = read(directory, OLD).map_err(|error| format!("cannot read {old}: {error}"))?;
    let Some(bytes) = bytes else {
        return Ok(None);
    };
    let contents = decode(&bytes).map_err(|damage| {
        format!(
            "cannot convert {old}: {damage}. It was left as it is. If most members are intact, \
             start them, and start a new node in an empty directory with --join and --replace"
        )
    })?;
    let id = contents.head.about.id;
    let options = options(&contents);
    let data = data(contents).map_err(|why| format!("cannot convert {old}: {why}"))?;
    let found = StableFile::inspect(directory).map_err(|error| error.to_string())?;
    match (found, data) {
        (None, data) => {
            options.save(directory)?;
            if let Some(data) = data {
                import::write(directory, data).map_err(|error| error.to_string())?;
            }
        }
        // An earlier start converted everything, but was interrupted before it renamed the old
        // file.
        (Some(found), Some(data)) if found == data.stable => {}
        _ => {
            return Err(format!(
                "{old} is beside the files of another node, or of the same node at a later time. \
                 Move it out of the directory"
            ));
        }
    }
    let renamed = directory.rename(OLD, CONVERTED);
    let renamed = renamed.and_then(|()| directory.sync_names());
    renamed.map_err(|error| format!("cannot rename {old}: {error}"))?;
    Ok(Some(format!(
        "converted node {id}; its old file is kept as {CONVERTED}"
    )))
}

/// Derives the node's options from the old file.
fn options(contents: &Contents) -> Options {
    let About { id, left, .. } = contents.head.about;
    let about = &contents.head.about;
    // If the node has left its cluster, it rejoins through the members that it knew.
    let join = if left {
        let mut members = contents.state.members.clone();
        for change in contents.entries.iter().filter_map(Entry::conf_change) {
            if let (Some(step), Some(member)) = (change.changes.first(), added_member(change)) {
                members.insert(step.node(), member);
            }
        }
        members.remove(&id);
        let members = members.into_iter();
        members.map(|(id, member)| (id, member.address)).collect()
    } else {
        about.seeds.clone()
    };
    Options {
        id: (!left).then_some(id),
        listen: Some(about.listen.clone()),
        advertise: about.advertise.clone(),
        bootstrap: !left && join.is_empty(),
        join,
        join_addresses: Vec::new(),
        has_left: false,
    }
}

/// The data of the node, or `None` if the node is not a member of a cluster.
fn data(contents: Contents) -> Result<Option<Data<Sum>>, String> {
    let Contents {
        head,
        state,
        entries,
    } = contents;
    let (about, hard_state, snapshot) = (head.about, head.hard_state, head.snapshot);
    let Some(cluster) = about.cluster.filter(|_| !about.left) else {
        return Ok(None);
    };
    if head.compacted.index == 0 && entries.is_empty() && about.seeds.is_empty() {
        // The node was killed while it was creating a cluster. Let it create a new one.
        return Ok(None);
    }
    let stable = Stable {
        identity: Identity {
            cluster,
            node: about.id,
            incarnation: about.incarnation,
        },
        term: hard_state.term,
        vote: hard_state.vote,
    };
    let (earlier, later): (Vec<Entry>, Vec<Entry>) = entries
        .into_iter()
        .partition(|entry| entry.index <= snapshot.index);
    let added = earlier.iter().filter_map(Entry::conf_change);
    let added = added.flat_map(|change| change.changes.iter().map(|step| step.node()));
    let ever = state
        .members
        .keys()
        .copied()
        .chain(state.former)
        .chain(added);
    let highest_id = ever.max().unwrap_or(about.id);
    let state = (snapshot.index > 0).then_some(State {
        last: snapshot,
        highest_id,
        conf_state: head.conf_state,
        members: state.members,
        machine: Sum(state.sum),
    });
    let entries = later.iter().map(convert_entry);
    Ok(Some(Data {
        stable,
        state,
        entries: entries.collect::<Result<_, _>>()?,
        commit: hard_state.commit,
    }))
}

/// Converts an entry. The result depends on the entry alone, so it is the same on every node.
fn convert_entry(entry: &Entry) -> Result<Entry, String> {
    let payload = match &entry.payload {
        Payload::Empty => Payload::Empty,
        Payload::Command(bytes) => match <[u8; 8]>::try_from(&bytes[..]) {
            Ok(number) => {
                import::command(&u64::from_le_bytes(number)).map_err(|error| error.to_string())?
            }
            // The old file's writer ignored such commands.
            Err(_) => Payload::Empty,
        },
        Payload::ConfChange(change) => {
            import::conf_change(ConfChange::clone(change), added_member(change).as_ref())
        }
    };
    Ok(Entry {
        payload,
        index: entry.index,
        term: entry.term,
    })
}
