//! A rolling upgrade, a rollback and a final upgrade, while clients write.
//!
//! `PREVIOUS_RELEASE` is the path of the old binary, which `.ci/previous-release` builds.

use std::cell::Cell;
use std::error::Error;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Duration;

use harness::needs;
use pb::auth_client::AuthClient;
use pb::kv_client::KvClient;
use pb::lease_client::LeaseClient;
use pb::maintenance_client::MaintenanceClient;
use pb::request_op::Request as Operation;
use raft_kv_server::formats::CLUSTER_VERSION;
use raft_kv_server::proto::{authpb, etcdserverpb as pb, mvccpb};

use crate::backups::snapshot;
use crate::support::{Member, PROGRAM, Sandbox, output, put, start_all, until};

/// The newest cluster version of the previous release.
const PREVIOUS_VERSION: u32 = 5;

/// Members save often, so that each version opens files that the other one has written.
const OPTIONS: &str = "--snapshot-count 10";

/// The previous release, and the cluster version at which it is held.
struct Release {
    program: PathBuf,
    version: u32,
}

impl Release {
    fn previous(version: u32) -> Option<Self> {
        let program = needs::variable("PREVIOUS_RELEASE")?;
        Some(Release { program, version })
    }
}

/// The option that makes a member keep to the formats of a cluster version.
fn hold(version: u32) -> String {
    format!(" --max-cluster-version {version}")
}

fn range(key: &str) -> pb::RangeRequest {
    pb::RangeRequest {
        key: key.to_owned().into(),
        ..pb::RangeRequest::default()
    }
}

/// Proposes a put, a deletion, a transaction and a compaction, and checks their outputs.
async fn change_keys(member: &Member) {
    let mut kv = KvClient::new(member.channel());
    let revision = member.put("color", "red").await;
    let deletion = pb::DeleteRangeRequest {
        key: "color".into(),
        prev_kv: true,
        ..pb::DeleteRangeRequest::default()
    };
    let deleted = kv.delete_range(deletion).await.unwrap().into_inner();
    assert_eq!(deleted.prev_kvs[0].value, "red");

    let operation = |operation| pb::RequestOp {
        request: Some(operation),
    };
    let is_missing = pb::Compare {
        key: "color".into(),
        target_union: Some(pb::compare::TargetUnion::Version(0)),
        ..pb::Compare::default()
    };
    let nested = pb::TxnRequest {
        success: vec![operation(Operation::RequestPut(put("color", "blue")))],
        ..pb::TxnRequest::default()
    };
    let success = [
        Operation::RequestTxn(nested),
        Operation::RequestRange(range("color")),
    ];
    let txn = pb::TxnRequest {
        compare: vec![is_missing],
        success: success.map(operation).into(),
        failure: Vec::new(),
    };
    let answer = kv.txn(txn).await.unwrap().into_inner();
    assert!(
        answer.succeeded && answer.responses.len() == 2,
        "{answer:?}"
    );

    let compaction = pb::CompactionRequest {
        revision,
        physical: true,
    };
    kv.compact(compaction).await.unwrap();
    let refusal = kv.compact(compaction).await.unwrap_err();
    assert!(refusal.message().contains("compacted"), "{refusal}");
}

/// Renews and revokes one lease, and leaves another one to expire with the key `expiring`.
async fn use_leases(member: &Member) {
    let mut leases = LeaseClient::new(member.channel());
    let mut kv = KvClient::new(member.channel());
    let mut id = 0;
    for (key, ttl) in [("expiring", 5), ("revoked", 600)] {
        let granted = leases.lease_grant(pb::LeaseGrantRequest { ttl, id: 0 });
        id = granted.await.unwrap().get_ref().id;
        kv.put(pb::PutRequest {
            lease: id,
            ..put(key, "")
        })
        .await
        .unwrap();
    }
    let renewals = tokio_stream::once(pb::LeaseKeepAliveRequest { id });
    let mut renewed = leases
        .lease_keep_alive(renewals)
        .await
        .unwrap()
        .into_inner();
    assert_eq!(renewed.message().await.unwrap().unwrap().ttl, 600);
    leases
        .lease_revoke(pb::LeaseRevokeRequest { id })
        .await
        .unwrap();
    assert_eq!(kv.range(range("revoked")).await.unwrap().get_ref().count, 0);
}

/// Enables authentication through `member`, and uses its token on `other`.
async fn use_authentication(member: &Member, other: &Member) -> tonic::Result<()> {
    let mut auth = AuthClient::new(member.channel());
    let root = || "root".to_owned();
    auth.user_add(pb::AuthUserAddRequest {
        name: root(),
        password: "secret".into(),
        options: Some(authpb::UserAddOptions::default()),
        ..pb::AuthUserAddRequest::default()
    })
    .await?;
    auth.role_add(pb::AuthRoleAddRequest { name: root() })
        .await?;
    auth.user_grant_role(pb::AuthUserGrantRoleRequest {
        user: root(),
        role: root(),
    })
    .await?;
    auth.auth_enable(pb::AuthEnableRequest {}).await?;
    let login = pb::AuthenticateRequest {
        name: root(),
        password: "secret".into(),
    };
    let token = auth.authenticate(login).await?.into_inner().token;

    let mut kv = KvClient::new(other.channel());
    assert!(kv.put(put("anonymous", "")).await.is_err());
    kv.put(signed(put("root", ""), &token)).await?;
    let mut leases = LeaseClient::new(other.channel());
    let grant = signed(pb::LeaseGrantRequest { ttl: 600, id: 0 }, &token);
    let id = leases.lease_grant(grant).await?.get_ref().id;
    leases
        .lease_revoke(signed(pb::LeaseRevokeRequest { id }, &token))
        .await?;

    auth.auth_disable(signed(pb::AuthDisableRequest {}, &token))
        .await?;
    auth.user_delete(pb::AuthUserDeleteRequest { name: root() })
        .await?;
    auth.role_delete(pb::AuthRoleDeleteRequest { role: root() })
        .await?;
    Ok(())
}

fn signed<T>(message: T, token: &str) -> tonic::Request<T> {
    let mut request = tonic::Request::new(message);
    request
        .metadata_mut()
        .insert("token", token.parse().unwrap());
    request
}

/// Raises an alarm through `member`, and clears it through `other`.
async fn use_alarms(member: &Member, other: &Member) {
    use pb::alarm_request::AlarmAction::{Activate, Deactivate};
    for (through, action) in [(member, Activate), (other, Deactivate)] {
        let request = pb::AlarmRequest {
            action: action.into(),
            member_id: 1,
            alarm: pb::AlarmType::Nospace.into(),
        };
        let answer = MaintenanceClient::new(through.channel())
            .alarm(request)
            .await;
        assert_eq!(answer.unwrap().get_ref().alarms.len(), 1);
    }
}

async fn use_everything(member: &Member, other: &Member) {
    change_keys(member).await;
    use_leases(member).await;
    use_alarms(member, other).await;
    use_authentication(member, other).await.unwrap();
}

/// Checks that the members have the same keys and the same hash, and returns the keys.
async fn have_the_same_keys(members: &[&Member]) -> Vec<mvccpb::KeyValue> {
    let all = members[0].all_at(0).await.unwrap();
    let revision = all.header.unwrap().revision;
    let mut hashes = Vec::new();
    for member in members {
        assert_eq!(member.all_at(revision).await.unwrap().kvs, all.kvs);
        let mut maintenance = MaintenanceClient::new(member.channel());
        let answer = maintenance.hash_kv(pb::HashKvRequest { revision }).await;
        hashes.push(answer.unwrap().get_ref().hash);
    }
    assert_eq!(hashes, vec![hashes[0]; members.len()]);
    all.kvs
}

/// Three members, and the number of keys that the background client has written.
struct Cluster {
    members: [Member; 3],
    /// The options that each member has with either program.
    options: [String; 3],
    written: Cell<usize>,
    sandbox: Sandbox,
}

impl Cluster {
    async fn start(old: &Release) -> Self {
        let sandbox = Sandbox::new();
        let mut members = sandbox.listed(OPTIONS);
        let options = members.each_ref().map(|member| member.options.clone());
        for member in &mut members {
            member.program.clone_from(&old.program);
            member.options += &hold(old.version);
        }
        start_all(&mut members).await;
        let written = Cell::new(0);
        Cluster {
            members,
            options,
            written,
            sandbox,
        }
    }

    /// Restarts a member with another program, while a client writes through all members in turn.
    async fn restart(&mut self, index: usize, program: &Path, options: &str) {
        let channels = self.members.each_ref().map(Member::channel);
        let (written, is_done) = (&self.written, Cell::new(false));
        let writing = async {
            while !is_done.get() {
                let request = put(&format!("key {}", written.get()), "");
                // Like etcd's client, try the next member only if the connection fails. `check`
                // would notice if the first one had executed the request.
                for channel in channels.iter().cycle().skip(written.get() % 3) {
                    match KvClient::new(channel.clone()).put(request.clone()).await {
                        Ok(_) => break,
                        Err(status) => assert!(status.source().is_some(), "refused: {status}"),
                    }
                }
                written.set(written.get() + 1);
                tokio::time::sleep(Duration::from_millis(10)).await;
            }
        };
        let member = &mut self.members[index];
        let options = self.options[index].clone() + options;
        let restarting = async {
            member.stop().await;
            let enough = written.get() + 15;
            until("more writes", async || {
                (written.get() > enough).then_some(())
            })
            .await;
            member.program = program.into();
            member.options = options;
            member.start().await;
            member.tolerates(1.0).await;
            is_done.set(true);
        };
        tokio::join!(writing, restarting);

        // The last member runs the other version for as long as any member does.
        let member = &self.members[index];
        let other = &self.members[if index == 2 { 0 } else { 2 }];
        for (member, other) in [(member, other), (other, member)] {
            use_everything(member, other).await;
        }
        self.check().await;
    }

    /// Checks that every member has each key of the background client once, and the same hash.
    async fn check(&self) {
        let all = have_the_same_keys(&self.members.each_ref()).await;
        let numbered = all.iter().filter(|kv| kv.key.starts_with(b"key "));
        let versions: Vec<_> = numbered.map(|kv| kv.version).collect();
        assert_eq!(versions, vec![1; self.written.get()]);
    }

    /// Checks that `program` reads a backup from the first member.
    async fn verify_backup_with(&self, program: &Path) {
        let file = self.sandbox.path("backup");
        fs::write(&file, snapshot(&self.members[0]).await).unwrap();
        output(Command::new(program).arg("verify").arg(file)).unwrap();
    }

    async fn version_of(&self, index: usize) -> Option<f64> {
        self.members[index].metric("raft_kv_cluster_version").await
    }
}

async fn upgrade_and_roll_back(old: &Release) {
    let old_version = Some(old.version.into());
    let new = Path::new(PROGRAM);
    let mut cluster = Cluster::start(old).await;
    until("the old cluster version", async || {
        (cluster.version_of(0).await == old_version).then_some(())
    })
    .await;

    // The new program cannot hold a lower version, but an old member still does.
    let count = if old.version == PREVIOUS_VERSION {
        3
    } else {
        2
    };
    for index in 0..count {
        cluster.restart(index, new, &hold(PREVIOUS_VERSION)).await;
        assert_eq!(cluster.version_of(index).await, old_version);
    }
    cluster.verify_backup_with(&old.program).await;

    for index in 0..count {
        cluster
            .restart(index, &old.program, &hold(old.version))
            .await;
    }
    cluster.verify_backup_with(new).await;

    for index in 0..2 {
        cluster.restart(index, new, "").await;
        assert_eq!(cluster.version_of(index).await, old_version);
    }
    cluster.restart(2, new, "").await;
    for index in 0..3 {
        let has_risen = async || {
            (cluster.version_of(index).await == Some(CLUSTER_VERSION.into())).then_some(())
        };
        until("the newest cluster version", has_risen).await;
    }
    // Now the files and the commands have the new formats.
    cluster.restart(0, new, "").await;
    cluster.verify_backup_with(new).await;

    let mut kv = KvClient::new(cluster.members[0].channel());
    until("the end of the short lease", async || {
        let found = kv.range(range("expiring")).await.unwrap();
        (found.get_ref().count == 0).then_some(())
    })
    .await;
    cluster.check().await;
}

async fn exchange_snapshots(old: &Release) {
    let sandbox = Sandbox::new();
    // The log of a restored cluster lacks the first entries, so a new member needs a snapshot.
    let mut source = sandbox.plain("source", &hold(old.version));
    source.program.clone_from(&old.program);
    source.start().await;
    change_keys(&source).await;
    fs::write(sandbox.path("backup"), snapshot(&source).await).unwrap();
    let mut restore = Command::new(&old.program);
    restore.args(["restore", "backup", "--data-dir", "a.etcd"]);
    output(restore.current_dir(sandbox.path(""))).unwrap();

    let mut a = sandbox.plain("a", &format!("{OPTIONS}{}", hold(old.version)));
    a.program.clone_from(&old.program);
    a.start().await;
    use_leases(&a).await;
    let options = format!("{OPTIONS} --log-level debug --join {}", a.client) + &hold(old.version);
    let mut b = sandbox.plain("b", &options);
    b.start().await;
    have_the_same_keys(&[&a, &b]).await;

    let status = MaintenanceClient::new(b.channel())
        .status(pb::StatusRequest {})
        .await;
    let target_id = status.unwrap().get_ref().header.unwrap().member_id;
    until("the new member to lead", async || {
        let mut maintenance = MaintenanceClient::new(a.channel());
        let _ = maintenance
            .move_leader(pb::MoveLeaderRequest { target_id })
            .await;
        (b.metric("etcd_server_is_leader").await == Some(1.0)).then_some(())
    })
    .await;
    // After a few saves, the new member can no longer pass on the snapshot that it has received.
    for _ in 0..5 {
        change_keys(&b).await;
        use_leases(&b).await;
    }
    let mut c = sandbox.plain("c", &format!("--join {}{}", b.client, hold(old.version)));
    c.program.clone_from(&old.program);
    c.start().await;
    b.logged("took a snapshot").await;
    change_keys(&c).await;
    have_the_same_keys(&[&a, &b, &c]).await;
}

#[tokio::test]
async fn an_upgrade_and_a_rollback_refuse_no_write() {
    if let Some(old) = Release::previous(PREVIOUS_VERSION) {
        upgrade_and_roll_back(&old).await;
    }
}

#[tokio::test]
async fn an_upgrade_that_raises_the_cluster_version_refuses_no_write() {
    if let Some(old) = Release::previous(1) {
        upgrade_and_roll_back(&old).await;
    }
}

#[tokio::test]
async fn old_and_new_members_send_each_other_snapshots() {
    if let Some(old) = Release::previous(PREVIOUS_VERSION) {
        exchange_snapshots(&old).await;
    }
}
