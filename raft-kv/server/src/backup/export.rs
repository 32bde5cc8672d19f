//! Writes the state as a database of etcd.

use std::io::{self, Write};

use prost::Message;
use raft_kv_store::api::KeyValue;
use raft_kv_store::stream::{self, Change, Head};
use raft_node::Image;

use super::bolt::{Meta, Writer};
use super::schema::{self, ChangeKey, Lease};
use crate::formats::{AUTH_RECORD, RECORDS_BUCKET, SOURCE_HASH};
use crate::proto::mvccpb;
use crate::state::access::{self, Access};

/// Writes all pages except the first ones, and returns what those must contain. The bytes depend
/// only on the arguments.
pub(super) fn write_buckets(
    image: Image,
    source_note: &[u8],
    to: &mut dyn Write,
) -> io::Result<Meta> {
    let mut file = Writer::new(to);
    let mut last = 1;
    let mut head = stream::split(image, |change| {
        last = change.kv.mod_revision;
        write_change(&mut file, change)
    })?;
    if last < head.revision {
        // The revision was bumped. etcd's tools take it from the last change, so add an empty
        // change, as `etcdutl snapshot restore --bump-revision` does.
        file.put(ChangeKey::first_of(head.revision).encode(), Vec::new())?;
    }
    file.end_bucket(schema::CHANGES)?;

    if let Some(compacted) = head.compacted {
        for name in schema::COMPACTIONS {
            file.put(name.into(), ChangeKey::first_of(compacted).encode())?;
        }
    }
    file.end_bucket(schema::META)?;

    write_leases(&mut file, &mut head)?;
    super::hide_token_keys(&mut head)?;
    let access = access::decode(head.extras.get(AUTH_RECORD));
    write_access(&mut file, &access.map_err(super::unreadable)?)?;
    for (name, value) in head.extras {
        file.put(name.into(), value.into())?;
    }
    file.end_bucket(RECORDS_BUCKET)?;
    file.put(SOURCE_HASH.into(), source_note.into())?;
    file.end_bucket(SOURCE_HASH)?;
    for name in schema::ABOUT_MEMBERS {
        file.end_bucket(name)?;
    }
    file.finish()
}

fn write_change(file: &mut Writer, change: Change) -> io::Result<()> {
    let KeyValue {
        key,
        create_revision,
        mod_revision,
        version,
        value,
        lease,
    } = change.kv;
    let place = ChangeKey {
        revision: mod_revision,
        position: change.position,
        is_delete: change.is_delete,
    };
    let kv = mvccpb::KeyValue {
        key,
        create_revision,
        // etcd stores only the key of a deletion.
        mod_revision: if change.is_delete { 0 } else { mod_revision },
        version,
        value,
        lease,
    };
    file.put(place.encode(), kv.encode_to_vec())
}

fn write_leases(file: &mut Writer, head: &mut Head) -> io::Result<()> {
    head.leases.sort_unstable_by_key(|(id, _)| id.to_be_bytes());
    for &(id, ttl) in &head.leases {
        file.put(id.to_be_bytes().into(), Lease { id, ttl }.encode_to_vec())?;
    }
    file.end_bucket(schema::LEASES)
}

fn write_access(file: &mut Writer, access: &Access) -> io::Result<()> {
    file.put(schema::AUTH_ENABLED.into(), vec![access.enabled.into()])?;
    let revision = access.revision.to_be_bytes();
    file.put(schema::AUTH_REVISION.into(), revision.into())?;
    file.end_bucket(schema::AUTH)?;
    for user in access.etcd_users() {
        file.put(user.name.to_vec(), user.encode_to_vec())?;
    }
    file.end_bucket(schema::USERS)?;
    for role in access.etcd_roles() {
        file.put(role.name.to_vec(), role.encode_to_vec())?;
    }
    file.end_bucket(schema::ROLES)
}
