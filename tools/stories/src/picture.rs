//! Describes the nodes for the tour's picture. `playground::picture` documents the fields.

use raft_kernel::{Change, Entry, Index};
use serde_json::{Value, json};

use crate::parser::{Action, Expression, Statement};
use crate::view::{NodeView, command};

/// Draws the nodes during a statement. The entries before `first_column` share one column.
pub(crate) fn picture(views: &[NodeView], statement: &Statement, first_column: Index) -> Value {
    let last = views
        .iter()
        .map(NodeView::last_index)
        .fold(first_column, Index::max);
    let shared = first_column.saturating_sub(1);
    let columns = shared.max(1)..=last;
    let node = |view: &NodeView| {
        let cells: Vec<_> = columns.clone().map(|it| cell(view, it, shared)).collect();
        let is_apart = statement.talkers().is_some_and(|it| !it.contains(&view.id));
        json!({
            "id": view.id,
            "role": view.role.to_string(),
            "term": view.hard_state.term,
            "vote": view.hard_state.vote.map(|id| (format!("voted n{id}"), false)),
            "apart": is_apart.then_some("cut off"),
            "cells": cells,
        })
    };
    let nodes: Vec<Value> = views.iter().map(node).collect();
    let heading = |index| match index {
        2.. if index == shared => format!("1–{index}"),
        _ => index.to_string(),
    };
    let indexes: Vec<String> = columns.map(heading).collect();
    json!({
        "picture": { "nodes": nodes, "indexes": indexes, "clients": [], "cards": [] },
        "nodes": vec![json!({ "timer": [0, 0] }); views.len()],
        "groups": [],
        "marks": marks(statement),
    })
}

fn cell(view: &NodeView, index: Index, shared: Index) -> Value {
    let entry = view.entry(index);
    let state = match entry {
        _ if index > view.last_index() => "empty",
        _ if index > view.written => "writing",
        None => "compacted",
        Some(_) if index == shared => "bootstrap",
        Some(_) if index <= view.written_commit => "committed",
        Some(_) => "stored",
    };
    let (term, text) = match entry {
        _ if index > view.last_index() => (None, String::new()),
        _ if index == shared => (None, "…".to_owned()),
        None => (None, "snap".to_owned()),
        Some(entry) => (Some(entry.term), label(entry)),
    };
    json!({ "index": index, "state": state, "term": term, "text": text })
}

/// Returns the text in an entry's box.
pub(crate) fn label(entry: &Entry) -> String {
    match entry.conf_change().map(|it| it.changes.as_slice()) {
        Some([Change::AddVoter(id)]) => format!("+n{id}"),
        Some([]) => "new".to_owned(),
        Some(_) => "joint".to_owned(),
        None => command(entry).map_or("no-op".to_owned(), |it| it.to_string()),
    }
}

/// Points at the nodes that a verb acts on, because many verbs change nothing else in the picture.
fn marks(statement: &Statement) -> Vec<Value> {
    let Action::Evaluate(Expression::Call(verb, arguments)) = &statement.action else {
        return Vec::new();
    };
    let one = std::slice::from_ref(&arguments.node);
    let (nodes, note) = match *verb {
        "time_out" | "give_up_on_leader" => (one, "times out"),
        "tick" => (one, "one tick"),
        "crash" => (one, "crashes"),
        "stall_disks" => (&arguments.group[..], "disk stalls"),
        _ => (one, ""),
    };
    let mark = |node| json!({ "node": node, "index": 0, "note": note });
    nodes.iter().map(mark).collect()
}
