use bytes::Bytes;
use prost::Message;
use raft_kv_store::api::{self, Delete, Keys, Put};
use raft_kv_store::bump_revision;
use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};

use super::schema::ChangeKey;
use super::*;
use crate::formats::{AUTH_RECORD, RECORDS_BUCKET};
use crate::proto::{authpb, mvccpb};
use crate::state::access::{self, Access, Use};
use crate::state::{Command, RecordUpdate};

const ARGON2: &str = "$argon2id$v=19$m=19456,t=2,p=1$c2FsdHNhbHQ$aGFzaA";

/// A state with random history, a compaction, leases, users, and a record of an application.
fn random_state(seed: u64, commands: usize, max_value: usize) -> State {
    let (mut random, mut state) = (StdRng::seed_from_u64(seed), State::new());
    for _ in 0..commands {
        let key = Bytes::from(vec![random.random_range(b'a'..b'k')]);
        let lease = random.random_range(-2..3);
        let command = match random.random_range(0..20) {
            0 | 1 => api::Command::Grant(lease, 60),
            2 => api::Command::Revoke(lease),
            3 => api::Command::Compact(random.random_range(0..60)),
            4 => api::Command::Delete(Delete {
                keys: Keys {
                    key,
                    end: "h".into(),
                },
                prev_kv: false,
            }),
            _ => api::Command::Put(Put {
                key,
                value: vec![random.random(); random.random_range(0..max_value)].into(),
                lease,
                ..Put::default()
            }),
        };
        state.apply(command.into());
    }
    let mut access = Access::default();
    access.add_user("root", Some(ARGON2.into())).unwrap();
    access.grant_role("root", "root").unwrap();
    access.enable([7; 32]).unwrap();
    access.private_key = Some([8; 32]);
    let changes = vec![
        (AUTH_RECORD.into(), access::encode(&access).ok()),
        ("own".into(), Some("record".into())),
    ];
    let expected = Vec::new();
    state.apply(Command::Extra(RecordUpdate { expected, changes }));
    state.end_batch().unwrap();
    state
}

fn snapshot(state: &State) -> Vec<u8> {
    let mut bytes = Vec::new();
    state.image().unwrap()(&mut bytes).unwrap();
    bytes
}

fn backup(state: &State) -> Vec<u8> {
    let (mut measured, mut file) = (Vec::new(), Vec::new());
    let backup = Prepared::new(Source::of(state).unwrap(), &mut measured);
    backup.unwrap().write(&mut file).unwrap();
    assert_eq!(measured.len(), file.len());
    file
}

fn import(file: &[u8]) -> io::Result<(Vec<u8>, Origin)> {
    let database = Database::open(io::Cursor::new(file), file.len() as u64)?;
    let (mut import, origin) = Import::new(database)?;
    let mut snapshot = Vec::new();
    import.read_to_end(&mut snapshot)?;
    Ok((snapshot, origin))
}

type Bucket<'b> = (&'static str, &'b [(&'b [u8], Vec<u8>)]);

fn database(buckets: &[Bucket]) -> Vec<u8> {
    let (mut file, mut body) = (Vec::new(), Vec::new());
    let mut writer = bolt::Writer::new(&mut body);
    for (name, entries) in buckets {
        for (key, value) in *entries {
            writer.put(key.to_vec(), value.clone()).unwrap();
        }
        writer.end_bucket(name).unwrap();
    }
    writer.finish().unwrap().write(&mut file).unwrap();
    [file, body].concat()
}

#[test]
fn a_backup_in_etcds_format_gives_back_every_byte_but_the_token_keys() {
    for seed in 0..20 {
        let mut state = random_state(seed, 10 * usize::try_from(seed).unwrap(), 9000);
        if seed % 4 == 1 {
            let snapshot = snapshot(&state);
            state = State::restore(&mut bump_revision(&snapshot[..], 1000).unwrap()).unwrap();
        }
        let (imported, origin) = import(&backup(&state)).unwrap();
        let restored = State::restore(&mut &imported[..]).unwrap();
        let access = restored.access().get();
        assert!(access.private_key.is_none() && ![[0; 32], [7; 32]].contains(&access.key));
        let expected = Vec::new();
        let changes = vec![(AUTH_RECORD.into(), access::encode(&access).ok())];
        state.apply(Command::Extra(RecordUpdate { expected, changes }));
        state.end_batch().unwrap();
        assert!(snapshot(&restored) == snapshot(&state), "seed {seed}");
        assert_eq!(origin, Origin::RaftKv);
        assert_eq!(users_locked_out_of_etcd(&restored), ["root"]);
    }
}

#[test]
fn a_backup_that_differs_from_its_store_is_refused_despite_its_checksum() -> io::Result<()> {
    let (state, earlier) = (random_state(1, 30, 8), random_state(1, 20, 8));
    let restore_copy_of = |copied| {
        let (mut source, directory) = (Source::of(copied)?, tempfile::tempdir()?);
        source.history = state.history();
        let mut file = tempfile::NamedTempFile::new()?;
        Prepared::new(source, &mut io::sink())?.write(&mut file)?;
        append_hash(file.as_file_mut())?;
        restore(file.path(), directory.path()).map_err(io::Error::other)
    };
    restore_copy_of(&state)?;
    let why = restore_copy_of(&earlier).unwrap_err().to_string();
    assert!(why.contains("the store that it came from"), "{why}");
    Ok(())
}

#[test]
fn what_etcd_has_changed_takes_precedence_over_the_records_that_it_has_kept() {
    let revision = |revision| ChangeKey::first_of(revision).encode();
    let put = |mod_revision| mvccpb::KeyValue {
        key: "a".into(),
        create_revision: 2,
        mod_revision,
        version: mod_revision - 1,
        ..mvccpb::KeyValue::default()
    };
    let user = |name: &'static str, hash: &'static str| authpb::User {
        name: name.into(),
        password: hash.into(),
        roles: vec!["role".into()],
        options: None,
    };
    let permission = |perm_type, key: &'static str| authpb::Permission {
        perm_type,
        key: key.into(),
        range_end: "m".into(),
    };
    let role = authpb::Role {
        name: "role".into(),
        key_permission: vec![permission(2, ""), permission(0, "k"), permission(1, "k")],
    };
    let outdated = access::encode(&Access::default()).unwrap();
    let file = database(&[
        (
            "key",
            &[
                (&revision(2), put(2).encode_to_vec()),
                (&revision(3), put(3).encode_to_vec()),
                (&revision(50), Vec::new()),
            ],
        ),
        (
            "meta",
            &[
                (b"consistent_index", vec![0; 8]),
                (b"finishedCompactRev", revision(2)),
                (b"scheduledCompactRev", revision(50)),
                (b"storageVersion", b"3.7.0".into()),
            ],
        ),
        ("auth", &[(b"authEnabled", vec![1])]),
        (
            "authUsers",
            &[
                (b"back", user("back", ARGON2).encode_to_vec()),
                (b"locked", user("locked", "").encode_to_vec()),
                (b"odd", user("odd", "$1$md5").encode_to_vec()),
            ],
        ),
        ("authRoles", &[(b"role", role.encode_to_vec())]),
        (
            RECORDS_BUCKET,
            &[(b"auth", outdated.into()), (b"own", b"record".into())],
        ),
    ]);
    let (imported, origin) = import(&file).unwrap();
    assert_eq!(origin, Origin::Etcd);
    let state = State::restore(&mut &imported[..]).unwrap();
    let view = state.reader().view().unwrap();
    assert_eq!((view.revision(), view.compacted()), (50, Some(50)));
    assert_eq!(state.records().borrow()["own"], "record");
    assert_eq!(users_locked_out(&state), ["odd"]);
    assert_eq!(users_locked_out_of_etcd(&state), ["back"]);
    let access = state.access().get();
    assert!(access.enabled && access::token::key(&access, 1).is_none());
    let grants = access.grants("back");
    assert!(grants.cover(Use::Read, b"k", b"m") && grants.cover(Use::Write, b"k", b"m"));
    assert!(!grants.cover(Use::Read, b"a", b""));
}

#[test]
fn a_database_of_another_program_or_of_a_newer_etcd_is_refused() {
    let version = [(&b"storageVersion"[..], b"3.8.0".to_vec())];
    for (file, cause) in [
        (database(&[("logs", &[])]), "not one of etcd"),
        (database(&[("key", &[]), ("meta", &version)]), "3.8.0"),
        (database(&[("key", &version), ("meta", &[])]), "damaged"),
    ] {
        let why = import(&file).unwrap_err().to_string();
        assert!(why.contains(cause), "{why}");
    }
}

#[test]
fn no_damage_makes_a_restore_panic() {
    let good = backup(&random_state(1, 30, 8));
    let used: Vec<usize> = (0..good.len()).filter(|at| good[*at] != 0).collect();
    let mut refused = 0;
    for seed in 0..2000 {
        let (mut random, mut file) = (StdRng::seed_from_u64(seed), good.clone());
        let at = used[random.random_range(0..used.len())] - random.random_range(0..2);
        file[at] = random.random();
        let restore = || {
            let (snapshot, _) = import(&file)?;
            // Creating a store takes much longer than the rest.
            if seed % 20 == 0 {
                State::restore(&mut &snapshot[..])?;
            }
            io::Result::Ok(())
        };
        let result = std::panic::catch_unwind(restore).unwrap_or_else(|_| panic!("seed {seed}"));
        refused += usize::from(result.is_err());
    }
    assert!(refused > 200, "only {refused} files were refused");
}
