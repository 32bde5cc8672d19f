//! Commands as text, for trying out a store.

use std::fmt::Write;
use std::io;

use bytes::Bytes;
use raft_kv_store::Store;
use raft_kv_store::api::{
    Answer, Command, Compare, Delete, Error, KeyValue, Keys, Operation, Property, Put, Range,
    Relation, Revision, Txn,
};

/// Describes the commands.
pub(crate) const HELP: &str = "\
Commands:
  put KEY VALUE [--lease LEASE]      write a key, and attach it to a lease
  get [KEY [END]] [--at REVISION]    read a key, the keys from KEY up to END, or all keys
  del KEY [END]                      delete a key, or the keys from KEY up to END
  txn [if COMPARISON [and COMPARISON]...] then COMMAND [; COMMAND]... [else COMMAND...]
                                     run commands in one revision
  history KEY                        list the changes of a key
  grant LEASE SECONDS                create a lease; LEASE is a number of your choice
  revoke LEASE                       end a lease, and delete its keys
  compact REVISION                   forget the states before a revision
  help                               show this list
  quit                               exit the program

A COMPARISON is `value KEY = TEXT`, or a number instead of the value: `version`, `create`, `mod` or
`lease`. The other relations are `!=`, `<` and `>`. Example:
  txn if version lock = 0 then put lock mine else get lock";

/// The approximate number of bytes of the history to read at once.
const CHUNK: usize = 1 << 20;

/// A store with a line-based text interface.
pub(crate) struct Shell {
    store: Store,
}

/// The lines to print, or the reason why the command was refused.
type Reply = Result<String, String>;

impl Shell {
    pub(crate) fn new(store: Store) -> Self {
        Shell { store }
    }

    /// Runs the command in a line. Its changes are durable when this returns. The outer error means
    /// that the file cannot be read or written.
    pub(crate) fn run(&mut self, line: &str) -> io::Result<Reply> {
        let words: Vec<&str> = line.split_whitespace().collect();
        match &words[..] {
            [] => Ok(Ok(String::new())),
            ["help"] => Ok(Ok(format!("{HELP}\n"))),
            ["history", key] => self.history(key),
            ["compact", revision] => match revision.parse() {
                Ok(revision) => self.write(Command::Compact(revision)),
                Err(_) => Ok(Err(format!("`{revision}` is not a revision"))),
            },
            ["grant", lease, seconds] => match (number(lease), number(seconds)) {
                (Ok(lease), Ok(seconds)) => self.write(Command::Grant(lease, seconds)),
                (Err(why), _) | (_, Err(why)) => Ok(Err(why)),
            },
            ["revoke", lease] => match number(lease) {
                Ok(lease) => self.write(Command::Revoke(lease)),
                Err(why) => Ok(Err(why)),
            },
            ["txn", rest @ ..] => match txn(rest) {
                Ok(txn) => self.write(Command::Txn(txn)),
                Err(why) => Ok(Err(why)),
            },
            words => match operation(words) {
                Ok(Operation::Range(range)) => {
                    let found = self.store.reader().view()?.range(&range)?;
                    Ok(found.map(|found| list(&found.kvs)).map_err(explain))
                }
                Ok(Operation::Put(put)) => self.write(Command::Put(put)),
                Ok(Operation::Delete(delete)) => self.write(Command::Delete(delete)),
                Ok(Operation::Txn(txn)) => self.write(Command::Txn(txn)),
                Err(why) => Ok(Err(why)),
            },
        }
    }

    fn write(&mut self, command: Command) -> io::Result<Reply> {
        let before = self.store.revision();
        let outcome = self.store.apply(command);
        self.store.save(b"")?;
        Ok(outcome.result.map_err(explain).map(|answer| {
            let mut text = describe(&answer);
            if outcome.revision != before {
                let _ = writeln!(text, "revision {}", outcome.revision);
            }
            text
        }))
    }

    fn history(&self, key: &str) -> io::Result<Reply> {
        let reader = self.store.reader();
        let mut text = String::new();
        let mut from = reader.view()?.compacted().unwrap_or(1).max(1);
        loop {
            let changes = match reader.events(from, CHUNK)? {
                Ok(changes) => changes,
                Err(error) => return Ok(Err(explain(error))),
            };
            let Some(last) = changes.last() else {
                return Ok(Ok(text));
            };
            from = last.revision + 1;
            let events = changes.iter().flat_map(|changes| &changes.events);
            for event in events.filter(|event| event.kv.key == key) {
                if event.is_delete {
                    let _ = writeln!(text, "revision {}: deleted", event.kv.mod_revision);
                } else {
                    let value = String::from_utf8_lossy(&event.kv.value);
                    let _ = writeln!(text, "revision {}: {value}", event.kv.mod_revision);
                }
            }
        }
    }
}

fn explain(error: Error) -> String {
    error.to_string()
}

fn list(kvs: &[KeyValue]) -> String {
    let mut text = String::new();
    for kv in kvs {
        let (key, value) = (
            String::from_utf8_lossy(&kv.key),
            String::from_utf8_lossy(&kv.value),
        );
        let (revision, version) = (kv.mod_revision, kv.version);
        let _ = writeln!(
            text,
            "{key} = {value}  (revision {revision}, version {version})"
        );
    }
    text
}

fn describe(answer: &Answer) -> String {
    match answer {
        Answer::Range(found) => list(&found.kvs),
        Answer::Put(_) | Answer::Done => String::new(),
        Answer::Delete(1, _) => "1 key deleted\n".to_owned(),
        Answer::Delete(count, _) => format!("{count} keys deleted\n"),
        Answer::Txn(succeeded, answers) => {
            let held = if *succeeded {
                "the comparisons hold\n"
            } else {
                "a comparison fails\n"
            };
            answers
                .iter()
                .fold(held.to_owned(), |text, answer| text + &describe(answer))
        }
    }
}

fn text(word: &str) -> Bytes {
    Bytes::copy_from_slice(word.as_bytes())
}

fn keys(words: &[&str]) -> Result<Keys, String> {
    match words {
        [key] => Ok(Keys::one(text(key))),
        [key, end] => Ok(Keys {
            key: text(key),
            end: text(end),
        }),
        _ => Err("give a key, or the first key and the end of a range".to_owned()),
    }
}

/// Parses a command that can also be part of a transaction.
fn operation(words: &[&str]) -> Result<Operation, String> {
    match words {
        ["put", key, value @ .., "--lease", lease] if !value.is_empty() => {
            Ok(Operation::Put(Put {
                key: text(key),
                value: text(&value.join(" ")),
                lease: number(lease)?,
                ..Put::default()
            }))
        }
        ["put", key, value @ ..] if !value.is_empty() => Ok(Operation::Put(Put {
            key: text(key),
            value: text(&value.join(" ")),
            ..Put::default()
        })),
        ["put", ..] => Err("put needs a key and a value".to_owned()),
        ["get", rest @ ..] => {
            let (rest, revision) = match rest {
                [rest @ .., "--at", revision] => (rest, number(revision)?),
                _ => (rest, 0),
            };
            let keys = match rest {
                [] => Keys::all(),
                _ => keys(rest)?,
            };
            Ok(Operation::Range(Range {
                keys,
                revision,
                ..Range::default()
            }))
        }
        ["del", rest @ ..] => Ok(Operation::Delete(Delete {
            keys: keys(rest)?,
            prev_kv: false,
        })),
        [] => Err("a command is missing".to_owned()),
        [other, ..] => Err(format!("there is no command `{other}`. `help` lists them")),
    }
}

fn number(word: &str) -> Result<Revision, String> {
    word.parse()
        .map_err(|_| format!("`{word}` is not a number"))
}

/// Parses what follows `txn`.
fn txn(words: &[&str]) -> Result<Txn, String> {
    let then = words.iter().position(|word| *word == "then");
    let then = then.ok_or("a transaction needs `then`")?;
    let (conditions, rest) = (&words[..then], &words[then + 1..]);
    let compare = match conditions {
        [] => Vec::new(),
        ["if", conditions @ ..] => {
            let conditions = conditions.split(|word| *word == "and");
            conditions.map(comparison).collect::<Result<_, _>>()?
        }
        [other, ..] => return Err(format!("expected `if` or `then`, not `{other}`")),
    };
    let end = rest.iter().position(|word| *word == "else");
    let success = branch(&rest[..end.unwrap_or(rest.len())])?;
    let failure = end.map_or(Ok(Vec::new()), |end| branch(&rest[end + 1..]))?;
    Ok(Txn {
        compare,
        success,
        failure,
    })
}

fn branch(words: &[&str]) -> Result<Vec<Operation>, String> {
    words.split(|word| *word == ";").map(operation).collect()
}

fn comparison(words: &[&str]) -> Result<Compare, String> {
    let [property, key, relation, value] = words else {
        let given = words.join(" ");
        return Err(format!(
            "`{given}` is not a comparison such as `value KEY = TEXT`"
        ));
    };
    let property = match *property {
        "value" => Property::Value(text(value)),
        "version" => Property::Version(number(value)?),
        "create" => Property::Create(number(value)?),
        "mod" => Property::Mod(number(value)?),
        "lease" => Property::Lease(number(value)?),
        other => return Err(format!("keys have no property `{other}`")),
    };
    let relation = match *relation {
        "=" => Relation::Equal,
        "!=" => Relation::NotEqual,
        "<" => Relation::Less,
        ">" => Relation::Greater,
        other => return Err(format!("`{other}` is not one of =, !=, < and >")),
    };
    Ok(Compare {
        keys: keys(&[key])?,
        relation,
        property,
    })
}
