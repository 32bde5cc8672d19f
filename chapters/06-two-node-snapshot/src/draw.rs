//! Draws a log as a row of boxes.

use raft_kernel::{Change, Entry, MemoryStorage, Storage};

use super::Result;

/// Draws an entry: `[3 t2 10]` has index 3, term 2 and the command 10.
pub fn entry(entry: &Entry) -> String {
    let byte = entry.command().and_then(|command| command.first());
    let content = match entry.conf_change().map(|it| it.changes.as_slice()) {
        None => byte.map_or("-".to_owned(), u8::to_string),
        Some([Change::AddVoter(id)]) => format!("+node {id}"),
        Some([Change::AddVoter(a), Change::AddVoter(b)]) => format!("+nodes {a}, {b}"),
        Some([]) => "new list only".to_owned(),
        Some(changes) => format!("{changes:?}"),
    };
    format!("[{} t{} {content}]", entry.index, entry.term)
}

/// Draws a log, without the entries from `bootstrap`. `?` means "not known to be committed".
pub fn log(storage: &MemoryStorage) -> Result<String> {
    let indexes = storage.first_index()?..storage.last_index()? + 1;
    let mut boxes = Vec::new();
    if indexes.start > 1 {
        boxes.push(format!("[snapshot to {}]", indexes.start - 1));
    }
    for stored in &storage.entries(indexes, u64::MAX)? {
        if stored.term > 1 || stored.conf_change().is_none() {
            let is_committed = stored.index <= storage.hard_state().commit;
            boxes.push(entry(stored) + if is_committed { "" } else { "?" });
        }
    }
    Ok(boxes.join(" "))
}
