//! Prints what the nodes say to each other.

use raft_kernel::{Message, MessageBody};

/// Prints a message in one line.
pub fn message(message: &Message) {
    let details = match &message.body {
        MessageBody::AppendEntries {
            prev_index,
            commit,
            entries,
            ..
        } => {
            let indexes: Vec<_> = entries.iter().map(|entry| entry.index).collect();
            format!(" {indexes:?} after {prev_index}, commit {commit}")
        }
        MessageBody::AppendEntriesResponse(outcome) => format!(" {outcome:?}"),
        _ => String::new(),
    };
    let (from, to, term) = (message.from, message.to, message.term);
    println!("{from} -> {to} t{term} {}{details}", message.body.name());
}
