//! Describes the nodes for the tour's picture. `playground::picture` documents the fields.

use raft_kernel::{AppendWork, Change, Entry, MemoryStorage, RawNode, Status, Storage};
use serde_json::{Value, json};

use crate::Result;

pub(crate) struct NodeView {
    status: Status,
    /// A box for each index, from 1 on.
    cells: Vec<Value>,
}

impl NodeView {
    pub(crate) fn new(raft: &RawNode<MemoryStorage>, writes: &[AppendWork]) -> Result<Self> {
        let storage = raft.storage();
        let indexes = storage.first_index()?..storage.last_index()? + 1;
        let snapshot = |state| json!({ "state": state, "text": "snap" });
        let mut cells = vec![snapshot("compacted"); usize::try_from(indexes.start - 1)?];
        for entry in &storage.entries(indexes, u64::MAX)? {
            let is_committed = entry.index <= storage.hard_state().commit;
            cells.push(cell(
                entry,
                if is_committed { "committed" } else { "stored" },
            ));
        }
        for write in writes {
            if let Some(received) = &write.snapshot {
                cells = vec![snapshot("writing"); usize::try_from(received.index)?];
            }
            for entry in &write.entries {
                cells.truncate(usize::try_from(entry.index - 1)?);
                cells.push(cell(entry, "writing"));
            }
        }
        let status = raft.status();
        Ok(Self { status, cells })
    }
}

fn cell(entry: &Entry, state: &str) -> Value {
    let byte = entry.command().and_then(|command| command.first());
    let text = match entry.conf_change().map(|it| it.changes.as_slice()) {
        Some([Change::AddVoter(id)]) => format!("+n{id}"),
        Some([]) => "new".to_owned(),
        Some(_) => "joint".to_owned(),
        None => byte.map_or("no-op".to_owned(), u8::to_string),
    };
    json!({ "index": entry.index, "state": state, "term": entry.term, "text": text })
}

/// During a conversation, the nodes that are not among the `talkers` are cut off.
pub(crate) fn picture(views: &[NodeView], talkers: Option<&[u64]>) -> Value {
    let columns = views.iter().map(|it| it.cells.len()).fold(1, usize::max);
    let node = |NodeView { status, cells }: &NodeView| {
        let mut cells = cells.clone();
        cells.resize(columns, json!({ "state": "empty", "text": "" }));
        json!({
            "id": status.id,
            "role": status.soft_state.role.to_string(),
            "term": status.hard_state.term,
            "vote": status.hard_state.vote.map(|id| (format!("voted n{id}"), false)),
            "apart": talkers.filter(|it| !it.contains(&status.id)).map(|_| "cut off"),
            "cells": cells,
        })
    };
    let nodes: Vec<Value> = views.iter().map(node).collect();
    let indexes: Vec<usize> = (1..=columns).collect();
    json!({
        "picture": { "nodes": nodes, "indexes": indexes, "clients": [], "cards": [] },
        "nodes": vec![json!({ "timer": [0, 0] }); views.len()],
        "groups": [],
    })
}
