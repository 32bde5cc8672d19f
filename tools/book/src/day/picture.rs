//! Describes the cluster in the words of the tour's pictures. Outside the playground, a [`Picture`]
//! can only be built from JSON.

use course_api::{Entry, Index, Message, NodeId, Operation};
use playground::picture::{Card, Picture};
use serde_json::{Value, json};

use super::cluster::{Cluster, Envelope, Machine, Request};
use super::engine::Raft;

/// A longer log shows this many entries, and its last one.
const FIRST_COLUMNS: Index = 4;

/// What is written beside each node.
#[derive(Clone, Copy, PartialEq)]
pub(super) enum Aside {
    Vote,
    /// The next and match index, as the newest leader has them.
    Progress,
    /// The progress of one node only, for logs that leave no room beside them.
    ProgressOf(NodeId),
    Nothing,
}

pub(super) fn of(cluster: &Cluster, aside: Aside) -> Picture {
    let disks = cluster.machines.values().map(|it| &it.disk);
    let ends = disks.map(|it| it.snapshot.last_index + it.log.len() as Index);
    let last = ends.max().unwrap_or(0);
    let is_shown = |index: &Index| *index <= FIRST_COLUMNS || *index == last;
    let indexes: Vec<Index> = (1..=last).filter(is_shown).collect();
    let ids = cluster.machines.keys();
    let nodes: Vec<Value> = ids.map(|id| node(cluster, *id, &indexes, aside)).collect();
    let clients: Vec<Value> = cluster.request.iter().map(client).collect();
    let cards: Vec<Card> = cluster.network.iter().map(card).collect();
    let picture = json!({ "nodes": nodes, "indexes": indexes, "clients": clients, "cards": cards });
    serde_json::from_value(picture).expect("the fields of a picture")
}

fn node(cluster: &Cluster, id: NodeId, indexes: &[Index], aside: Aside) -> Value {
    let machine = &cluster.machines[&id];
    let vote = match machine.disk.voted_for {
        Some(candidate) => format!("voted n{candidate}"),
        None => "not voted".to_owned(),
    };
    let running = cluster.machines.values().filter_map(|it| it.raft.as_ref());
    let leaders = running.filter(|it| it.leader_term().is_some());
    let leader = leaders.max_by_key(|it| it.leader_term());
    let progress = leader.and_then(|it| it.progress(id));
    let shows_progress = aside == Aside::Progress || aside == Aside::ProgressOf(id);
    let cells: Vec<Value> = indexes.iter().map(|index| cell(machine, *index)).collect();
    json!({
        "id": id,
        "role": machine.raft.as_ref().map_or("down".to_owned(), Raft::role_name),
        "term": machine.disk.current_term,
        "value": machine.value.as_ref().map(|value| format!("x = {value}")),
        "vote": (aside == Aside::Vote).then_some((vote, false)),
        "progress": progress.filter(|_| shows_progress),
        "apart": (cluster.cut_off == Some(id)).then_some("cut off"),
        "cells": cells,
    })
}

fn cell(machine: &Machine, index: Index) -> Value {
    let snapshot = &machine.disk.snapshot;
    let commit_index = machine.raft.as_ref().map_or(0, Raft::commit_index);
    let mut log = (snapshot.last_index + 1..).zip(&machine.disk.log);
    let (state, term, text) = match log.find(|(at, _)| *at == index) {
        Some((_, entry)) if index <= commit_index => ("committed", Some(entry.term), label(entry)),
        Some((_, entry)) => ("stored", Some(entry.term), label(entry)),
        None if index <= snapshot.last_index => {
            ("compacted", Some(snapshot.last_term), String::new())
        }
        None => ("empty", None, String::new()),
    };
    json!({ "index": index, "state": state, "term": term, "text": text })
}

fn label(entry: &Entry) -> String {
    match &entry.command {
        Some(command) => assignment(&command.operation, "="),
        None => "no-op".to_owned(),
    }
}

fn assignment(operation: &Operation, sign: &str) -> String {
    let Operation::Put { key, value } = operation else {
        unreachable!("Ada only sets values");
    };
    format!("{key}{sign}{value}")
}

fn client(request: &Request) -> Value {
    let (tone, status) = if request.is_done {
        ("yes", format!("n{}: done ✓", request.node))
    } else {
        ("waiting", format!("waits for n{}", request.node))
    };
    let wish = assignment(&request.command.operation, " = ");
    json!({ "name": "Ada", "bubbles": [{ "tone": tone, "wish": wish, "status": status }] })
}

fn card(envelope: &Envelope) -> Card {
    let (from, to, message) = (envelope.from, envelope.to, &envelope.message);
    let (tone, words) = if envelope.is_lost {
        ("quiet", format!("✗ {} dropped", message.name()))
    } else {
        tone_and_words(message)
    };
    let spoken = words.trim_start_matches(['✓', '✗', ' ']);
    let mut card = Card::default();
    card.description = format!("From n{from} to n{to}, term {}: {spoken}", message.term());
    card.from = from;
    card.to = to;
    card.term = Some(message.term());
    card.tone = tone.into();
    card.name = words;
    card
}

fn tone_and_words(message: &Message) -> (&'static str, String) {
    let request = |details: &str| ("request", format!("{}, {details}", message.name()));
    let stored = |index| ("yes", format!("✓ stored {index}"));
    match message {
        Message::RequestVote(it) => match (it.last_log_index, it.last_log_term) {
            (0, _) => request("no entries"),
            (index, term) => request(&format!("last entry: {index} (t{term})")),
        },
        Message::RequestVoteResponse(it) if it.vote_granted => ("yes", "✓ vote".to_owned()),
        Message::RequestVoteResponse(_) => ("no", "✗ vote refused".to_owned()),
        Message::AppendEntries(it) => {
            let mut details: Vec<String> = it.entries.iter().map(label).collect();
            details.push(match it.prev_log_index {
                0 => "at the start".to_owned(),
                index => format!("after {index} (t{})", it.prev_log_term),
            });
            request(&details.join(", "))
        }
        Message::AppendEntriesResponse(it) if it.success => stored(it.match_index),
        Message::AppendEntriesResponse(it) => ("no", format!("✗ refused, hint {}", it.match_index)),
        Message::InstallSnapshot(it) => {
            let (index, term) = (it.snapshot.last_index, it.snapshot.last_term);
            request(&format!("up to {index} (t{term})"))
        }
        Message::InstallSnapshotResponse(it) => stored(it.match_index),
        Message::ConfirmLeader(_) | Message::ConfirmLeaderResponse(_) => {
            unreachable!("this engine sends reads through the log")
        }
    }
}
