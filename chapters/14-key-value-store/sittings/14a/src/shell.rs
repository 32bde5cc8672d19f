//! Turns a line of text into a read or a transaction.

use std::error::Error;
use std::io::{Write, stdin, stdout};

use bytes::Bytes;
use raft_node::Node;

use crate::store::{Compare, KeyValue, Operation, Store, Txn};

pub(crate) type Result<T> = std::result::Result<T, Box<dyn Error>>;

pub(crate) const HELP: &str = "\
get KEY | put KEY VALUE
if KEY revision REVISION [if ...] OPERATION ... [else OPERATION ...]
An OPERATION is a put or a get.";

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
            ["get", word, rest @ ..] => (Operation::Get { key: bytes(word) }, rest),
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
        ["get", word] => get(node, bytes(word)).await,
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

async fn get(node: &Node<Store>, key: Bytes) -> Result<Vec<String>> {
    let found = node.read(move |store| store.get(&key)).await?;
    Ok(found.iter().map(show).collect())
}
