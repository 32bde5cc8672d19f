//! Reads a database of etcd as a snapshot of the state.
//!
//! The result depends only on the file, so that members which restore it separately agree.

use std::collections::BTreeMap;
use std::io::{self, Read, Seek};

use bytes::Bytes;
use prost::Message;
use raft_kv_store::api::{KeyValue, Revision};
use raft_kv_store::stream::{self, Change, Head};

use super::bolt::{Cursor, Database};
use super::schema::{self, ChangeKey, Lease};
use super::{Origin, invalid, unreadable};
use crate::formats::{AUTH_RECORD, LEASES_RECORD, NAMES_RECORD, RECORDS_BUCKET, SOURCE_HASH};
use crate::limits::MAX_RECORD;
use crate::proto::{authpb, mvccpb};
use crate::state::Records;
use crate::state::access::{self, Access};

/// The newest minor version of etcd 3 whose schema is known.
const NEWEST_SCHEMA: u32 = 7;

/// The highest revision that leaves the store room to count on.
const MAX_REVISION: Revision = 1 << 62;

/// The size of a record that leaves room for the keys that sign tokens, in bytes.
const MAX_USERS: usize = MAX_RECORD - 256;

/// The bytes of the snapshot.
pub(super) struct Import<F> {
    database: Database<F>,
    /// `None` once the end marker is in `converted`.
    changes: Option<Cursor>,
    converted: io::Cursor<Vec<u8>>,
}

impl<F: Read + Seek> Import<F> {
    /// Reads everything but the values.
    pub(super) fn new(mut database: Database<F>) -> io::Result<(Self, Origin)> {
        if !database.has_bucket(schema::CHANGES) || !database.has_bucket(schema::META) {
            return Err(invalid("this is a bbolt database, but not one of etcd"));
        }
        let meta = read_bucket(&mut database, schema::META)?;
        check_schema(meta.get(schema::STORAGE_VERSION))?;

        let mut head = Head::default();
        // A compaction that was still running has already deleted some changes.
        for key in schema::COMPACTIONS.iter().filter_map(|it| meta.get(*it)) {
            head.compacted = head.compacted.max(Some(change_key(key)?.revision));
        }
        head.revision = head.compacted.unwrap_or(1).max(1);
        database.for_each(schema::CHANGES, |key, _| {
            head.revision = head.revision.max(change_key(&key)?.revision);
            Ok(())
        })?;
        if head.revision > MAX_REVISION {
            return Err(invalid("the revision of the database is too large"));
        }
        let leases = read_messages::<Lease>(&mut database, schema::LEASES)?;
        head.leases = leases.iter().map(|it| (it.id, it.ttl)).collect();
        for (name, value) in read_bucket(&mut database, RECORDS_BUCKET)? {
            let name = String::from_utf8(name).map_err(|_| damaged("the name of a record"))?;
            head.extras.insert(name, value.into());
        }

        // etcd keeps buckets that it does not know, so ours may have been through it.
        let is_ours =
            database.has_bucket(RECORDS_BUCKET) && !meta.contains_key(schema::APPLIED_INDEX);
        if !is_ours {
            replace_access(&mut head.extras, &read_access(&mut database)?)?;
        }
        let mut converted = Vec::new();
        head.write(&mut converted)?;
        let import = Import {
            changes: Some(database.cursor(schema::CHANGES)?),
            database,
            converted: io::Cursor::new(converted),
        };
        Ok((
            import,
            if is_ours {
                Origin::RaftKv
            } else {
                Origin::Etcd
            },
        ))
    }
}

impl<F: Read + Seek> Read for Import<F> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        while self.converted.position() == self.converted.get_ref().len() as u64
            && let Some(changes) = &mut self.changes
        {
            let mut converted = std::mem::take(self.converted.get_mut());
            converted.clear();
            match changes.next(&mut self.database)? {
                Some((key, value)) => {
                    if let Some(change) = change(&key, value)? {
                        change.write(&mut converted)?;
                    }
                }
                None => {
                    stream::write_end(&mut converted)?;
                    self.changes = None;
                }
            }
            self.converted = io::Cursor::new(converted);
        }
        self.converted.read(buffer)
    }
}

/// The [`SOURCE_HASH`] in a database, unless etcd has used the database since, and so outdated it.
pub(super) fn source_hash(
    database: &mut Database<impl Read + Seek>,
) -> io::Result<Option<Vec<u8>>> {
    if read_bucket(database, schema::META)?.contains_key(schema::APPLIED_INDEX) {
        return Ok(None);
    }
    first_source_hash(database)
}

/// The [`SOURCE_HASH`] of the backup from which a database was once made.
pub(super) fn first_source_hash(
    database: &mut Database<impl Read + Seek>,
) -> io::Result<Option<Vec<u8>>> {
    Ok(read_bucket(database, SOURCE_HASH)?.remove(SOURCE_HASH.as_bytes()))
}

/// Returns `None` for the empty change that marks a bumped revision.
fn change(key: &[u8], value: Vec<u8>) -> io::Result<Option<Change>> {
    let place = change_key(key)?;
    if value.is_empty() {
        return Ok(None);
    }
    let is_valid = |kv: &mvccpb::KeyValue| {
        let is_put = || {
            kv.mod_revision == place.revision
                && (1..=place.revision).contains(&kv.create_revision)
                && (1..=MAX_REVISION).contains(&kv.version)
        };
        place.revision > 0 && !kv.key.is_empty() && (place.is_delete || is_put())
    };
    let kv = mvccpb::KeyValue::decode(Bytes::from(value)).ok();
    let kv = kv.filter(is_valid);
    let kv = kv.ok_or_else(|| damaged(&format!("a change in revision {}", place.revision)))?;
    Ok(Some(Change {
        position: place.position,
        is_delete: place.is_delete,
        kv: KeyValue {
            key: kv.key,
            create_revision: kv.create_revision,
            mod_revision: place.revision,
            version: kv.version,
            value: kv.value,
            lease: kv.lease,
        },
    }))
}

/// Refuses a newer schema, which may hold data that this program would drop.
fn check_schema(version: Option<&Vec<u8>>) -> io::Result<()> {
    let Some(version) = version.filter(|version| !version.is_empty()) else {
        return Ok(());
    };
    let version = String::from_utf8_lossy(version);
    let minor = version
        .strip_prefix("3.")
        .and_then(|it| it.split('.').next());
    match minor.map(str::parse) {
        Some(Ok(..=NEWEST_SCHEMA)) => Ok(()),
        _ => Err(invalid(format!(
            "this database has the storage version {}, and this program knows those up to \
             3.{NEWEST_SCHEMA}. Downgrade etcd first, or use a newer program",
            version.escape_debug()
        ))),
    }
}

fn read_access(database: &mut Database<impl Read + Seek>) -> io::Result<Access> {
    let users = read_messages::<authpb::User>(database, schema::USERS)?;
    let roles = read_messages::<authpb::Role>(database, schema::ROLES)?;
    let auth = read_bucket(database, schema::AUTH)?;
    let revision = match auth.get(schema::AUTH_REVISION) {
        None => Some(1),
        Some(bytes) => bytes[..].try_into().ok().map(Revision::from_be_bytes),
    };
    let revision = revision.filter(|revision| (0..=MAX_REVISION).contains(revision));
    let revision = revision.ok_or_else(|| damaged("the revision of the users"))?;
    let mut access =
        Access::from_etcd(revision.cast_unsigned(), users, &roles).map_err(unreadable)?;
    access.enabled = auth.get(schema::AUTH_ENABLED).is_some_and(|it| it == &[1]);
    Ok(access)
}

/// Replaces the records that etcd may have made obsolete.
fn replace_access(records: &mut Records, access: &Access) -> io::Result<()> {
    for name in [AUTH_RECORD, LEASES_RECORD, NAMES_RECORD] {
        records.remove(name);
    }
    if *access != Access::default() {
        let record = access::encode(access).map_err(unreadable)?;
        if record.len() > MAX_USERS {
            return Err(invalid(format!(
                "the users and roles would take {} bytes, and the limit is {MAX_USERS}. Delete \
                 some in etcd, and take a new snapshot",
                record.len()
            )));
        }
        records.insert(AUTH_RECORD.to_owned(), record);
    }
    let names: Vec<&str> = records.keys().map(String::as_str).collect();
    records.insert(NAMES_RECORD.to_owned(), names.join("\0").into());
    Ok(())
}

fn read_bucket(
    database: &mut Database<impl Read + Seek>,
    bucket: &str,
) -> io::Result<BTreeMap<Vec<u8>, Vec<u8>>> {
    let mut entries = BTreeMap::new();
    database.for_each(bucket, |key, value| {
        entries.insert(key, value);
        Ok(())
    })?;
    Ok(entries)
}

fn read_messages<M: Message + Default>(
    database: &mut Database<impl Read + Seek>,
    bucket: &str,
) -> io::Result<Vec<M>> {
    let mut messages = Vec::new();
    database.for_each(bucket, |_, value| {
        let message = M::decode(&value[..]);
        messages.push(message.map_err(|_| damaged(&format!("an entry in `{bucket}`")))?);
        Ok(())
    })?;
    Ok(messages)
}

fn change_key(bytes: &[u8]) -> io::Result<ChangeKey> {
    ChangeKey::decode(bytes).ok_or_else(|| damaged("a revision"))
}

fn damaged(what: &str) -> io::Error {
    invalid(format!(
        "the database in the file is damaged: {what} is invalid"
    ))
}
