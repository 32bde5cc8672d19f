//! Turns a line of text into a read or a transaction.

use std::error::Error;
use std::io::{Write, stdin, stdout};

use bytes::Bytes;
use raft_node::Node;

use crate::store::{Compare, KeyValue, Keys, Operation, Refusal, Revision, Store, Txn};

pub(crate) type Result<T> = std::result::Result<T, Box<dyn Error>>;

pub(crate) const HELP: &str = "\
get KEYS [at REVISION] | history KEYS [from REVISION] | put KEY VALUE | del KEYS
compact REVISION
if KEY revision REVISION [if ...] OPERATION ... [else OPERATION ...]
KEYS is a key, or a prefix followed by *. An OPERATION is a put, a del or a get.";

/// Answers each line of standard input, until the input ends.
pub(crate) async fn serve(node: &Node<Store>) -> Result<()> {
    // Waiting for a line blocks, so it gets a thread of its own.
    let (sender, mut lines) = tokio::sync::mpsc::channel(1);
    std::thread::spawn(move || stdin().lines().try_for_each(|it| sender.blocking_send(it)));
    while let Some(line) = lines.recv().await {
        let answer = run(node, &line?).await;
        for line in answer.unwrap_or_else(|error| vec![format!("error: {error}")]) {
            writeln!(stdout(), "{line}")?;
        }
    }
    Ok(())
}

fn parse_txn(mut words: &[&str]) -> Result<Txn> {
    let mut txn = Txn::default();
    while let ["if", key, "revision" | "is", revision, rest @ ..] = words {
        let (key, mod_revision) = (bytes(key), revision.parse()?);
        txn.compare.push(Compare { key, mod_revision });
        words = rest;
    }
    let mut branch = &mut txn.success;
    while !words.is_empty() {
        let (operation, rest) = match words {
            ["put", key, value, rest @ ..] => {
                let (key, value) = (bytes(key), bytes(value));
                (Operation::Put { key, value }, rest)
            }
            ["del", word, rest @ ..] => (Operation::Delete(keys(word)), rest),
            ["get", word, rest @ ..] => (Operation::Get(keys(word)), rest),
            ["else", rest @ ..] if !txn.compare.is_empty() => {
                branch = &mut txn.failure;
                words = rest;
                continue;
            }
            _ => return Err(format!("expected one of these:\n{HELP}").into()),
        };
        branch.push(operation);
        words = rest;
    }
    Ok(txn)
}

fn bytes(word: &str) -> Bytes {
    Bytes::copy_from_slice(word.as_bytes())
}

fn keys(word: &str) -> Keys {
    match word.strip_suffix('*') {
        Some(prefix) => Keys::prefix(prefix.as_bytes()),
        None => Keys::one(word.as_bytes()),
    }
}

fn show(state: &KeyValue) -> String {
    let key = String::from_utf8_lossy(&state.key);
    let value = String::from_utf8_lossy(&state.value);
    let (revision, version) = (state.mod_revision, state.version);
    if version == 0 {
        return format!("{key} deleted  (revision {revision})");
    }
    format!("{key} = {value}  (revision {revision}, version {version})")
}

/// Runs one line, and returns the lines of the answer.
pub(crate) async fn run(node: &Node<Store>, line: &str) -> Result<Vec<String>> {
    match line.split_whitespace().collect::<Vec<_>>()[..] {
        [] => Ok(Vec::new()),
        ["get", word] => get(node, keys(word), None).await,
        ["get", word, "at", revision] => get(node, keys(word), Some(revision.parse()?)).await,
        ["history", word] => history(node, keys(word), None).await,
        ["history", word, "from", first] => history(node, keys(word), Some(first.parse()?)).await,
        ["compact", revision] => compact(node, revision.parse()?).await,
        ref words => propose(node, parse_txn(words)?).await,
    }
}

async fn propose(node: &Node<Store>, txn: Txn) -> Result<Vec<String>> {
    let outcome = node.propose(txn).await?;
    let verdict = if outcome.succeeded { "ok" } else { "failed" };
    let mut lines = vec![format!("{verdict}, revision {}", outcome.revision)];
    lines.extend(outcome.found.iter().map(show));
    Ok(lines)
}

async fn get(node: &Node<Store>, keys: Keys, at: Option<Revision>) -> Result<Vec<String>> {
    let read = move |store: &Store| store.range(&keys, at.unwrap_or(store.revision()));
    let found = node.read(read).await?.map_err(explain)?;
    Ok(found.iter().map(show).collect())
}

fn explain(refusal: Refusal) -> &'static str {
    match refusal {
        Refusal::Future => "that is a future revision",
        Refusal::Compacted => "that revision has been compacted",
    }
}

async fn history(node: &Node<Store>, keys: Keys, first: Option<Revision>) -> Result<Vec<String>> {
    let read = move |store: &Store| store.changes(&keys, first.unwrap_or(store.compacted()));
    let changes = node.read(read).await?.map_err(explain)?;
    Ok(changes.iter().map(show).collect())
}

async fn compact(node: &Node<Store>, revision: Revision) -> Result<Vec<String>> {
    let check = move |store: &Store| store.check(revision);
    node.read(check).await?.map_err(explain)?;
    let mut txn = Txn::default();
    txn.success.push(Operation::Compact { revision });
    propose(node, txn).await
}
