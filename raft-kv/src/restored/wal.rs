//! Recognizes the write-ahead log that `etcdutl snapshot restore` writes, and reads its members.
//!
//! That log has the ids of the member and the cluster, one entry of term 1 for each member, and a
//! snapshot of these entries. An etcd that votes or stores an entry appends to it.

use std::collections::BTreeMap;
use std::fs::File;
use std::io::{self, Read};
use std::path::Path;

use prost::Message;
use raft_kv_server::backup::InitialCluster;
use raft_node::address::host_and_port;
use serde_json::Value;

const FIRST_SEGMENT: &str = "0000000000000000-0000000000000000.wal";

/// How much of the log is read, in bytes. A member takes about 150.
const MAX_LENGTH: u64 = 1 << 20;

// The kinds of records.
const METADATA: i64 = 1;
const ENTRY: i64 = 2;
const SNAPSHOT: i64 = 5;

#[derive(Message)]
struct Record {
    #[prost(int64, tag = "1")]
    kind: i64,
    #[prost(bytes, tag = "3")]
    data: Vec<u8>,
}

#[derive(Message)]
struct Metadata {
    #[prost(uint64, tag = "1")]
    member: u64,
    #[prost(uint64, tag = "2")]
    cluster: u64,
}

#[derive(Message)]
struct Entry {
    #[prost(uint64, tag = "2")]
    term: u64,
    #[prost(message, tag = "4")]
    change: Option<ConfChange>,
}

#[derive(Message)]
struct ConfChange {
    /// The member, in JSON.
    #[prost(bytes, tag = "4")]
    context: Vec<u8>,
}

/// The members that `etcdutl` was given.
pub(crate) struct Members {
    pub(super) cluster: InitialCluster,
    pub(crate) count: usize,
    /// The peer address of the member in this directory.
    pub(crate) address: String,
}

/// Returns `None` unless the log in `directory` is as `etcdutl` has left it.
pub(super) fn read(directory: &Path) -> io::Result<Option<Members>> {
    let file = match File::open(directory.join(FIRST_SEGMENT)) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(None),
        file => file?,
    };
    let mut start = Vec::new();
    file.take(MAX_LENGTH).read_to_end(&mut start)?;
    Ok(parse(&start))
}

fn parse(mut log: &[u8]) -> Option<Members> {
    let (mut ids, mut own, mut peers) = (Metadata::default(), None, BTreeMap::new());
    loop {
        let record = next_record(&mut log)?;
        match record.kind {
            METADATA => ids = Metadata::decode(&record.data[..]).ok()?,
            ENTRY => {
                let entry = Entry::decode(&record.data[..])
                    .ok()
                    .filter(|it| it.term == 1)?;
                let member: Value = serde_json::from_slice(&entry.change?.context).ok()?;
                let name = member["name"].as_str()?.to_owned();
                if member["id"] == ids.member {
                    own = Some(name.clone());
                }
                peers.insert(name, host_and_port(member["peerURLs"][0].as_str()?).ok()?);
            }
            // Every log also begins with an empty snapshot.
            SNAPSHOT if !peers.is_empty() => break,
            _ => {}
        }
    }
    let (count, address) = (peers.len(), peers.get(own.as_ref()?)?.clone());
    // etcd derives the cluster's id from the token, among other things.
    let cluster = InitialCluster::new(&own?, peers, &ids.cluster.to_string())?;
    log.iter().all(|byte| *byte == 0).then_some(Members {
        cluster,
        count,
        address,
    })
}

/// A record follows 8 bytes, of which the lower 7 are its length, and is padded to a multiple of 8.
fn next_record(log: &mut &[u8]) -> Option<Record> {
    let (header, rest) = log.split_first_chunk()?;
    let length = usize::try_from(u64::from_le_bytes(*header) & (u64::MAX >> 8)).ok()?;
    let record = rest.get(..length).filter(|record| !record.is_empty())?;
    *log = rest.get(length.next_multiple_of(8)..)?;
    Record::decode(record).ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn frame(kind: i64, data: &impl Message) -> Vec<u8> {
        let data = data.encode_to_vec();
        let record = Record { kind, data }.encode_to_vec();
        let mut frame = [&(record.len() as u64).to_le_bytes()[..], &record].concat();
        frame.resize(frame.len().next_multiple_of(8), 0);
        frame
    }

    fn log(term: u64) -> Vec<u8> {
        let context = br#"{"id":7,"name":"a","peerURLs":["http://localhost:2380"]}"#.to_vec();
        let change = Some(ConfChange { context });
        [
            frame(
                METADATA,
                &Metadata {
                    member: 7,
                    cluster: 9,
                },
            ),
            frame(SNAPSHOT, &()),
            frame(ENTRY, &Entry { term, change }),
            frame(SNAPSHOT, &()),
        ]
        .concat()
    }

    #[test]
    fn only_a_complete_log_without_later_records_is_accepted() {
        let restored = log(1);
        assert!(parse(&[&restored[..], &[0; 64]].concat()).is_some());
        assert!(parse(&[restored.clone(), frame(ENTRY, &())].concat()).is_none());
        assert!(parse(&log(2)).is_none());
        for at in 0..restored.len() {
            assert!(parse(&restored[..at]).is_none(), "{at}");
            for byte in 0..=u8::MAX {
                let mut damaged = restored.clone();
                damaged[at] = byte;
                assert!(parse(&damaged).is_none_or(|members| members.count == 1));
            }
        }
    }
}
