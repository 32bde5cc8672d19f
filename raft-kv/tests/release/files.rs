//! A data directory and a backup that each release wrote. The script `fixtures/record` shows the
//! requests whose results these tests expect.

use std::fs;

use pb::auth_client::AuthClient;
use pb::cluster_client::ClusterClient;
use pb::kv_client::KvClient;
use pb::lease_client::LeaseClient;
use pb::maintenance_client::MaintenanceClient;
use raft_kv_server::proto::etcdserverpb as pb;
use tonic::metadata::AsciiMetadataValue;
use tonic::{Code, Request};

use crate::support::{Member, Sandbox, put};

/// Wrote its files at cluster version 1.
const OLDEST: &str = "9407b209.tar.gz";

/// Wrote its files at cluster version 3, so its backup has etcd's format.
const VERSION_3: &str = "e2abddda.tar.gz";

/// Wrote its files at cluster version 4: the store's file 2, senders in headers, `charter`,
/// `cluster-token`, the record `peer-urls`, and a backup with a hash.
const VERSION_4: &str = "796430c9.tar.gz";

/// Wrote its files at cluster version 5: `member`, `address-source.txt`, and the users' private key.
const VERSION_5: &str = "50137591.tar.gz";

/// The directories of two programs that ran this server without TLS, at cluster version 5. The
/// member in `gossip` was started with `--discover`. Each saved the key `color`, and was killed
/// with the key `logged` only in its log.
const WITHOUT_TLS: &str = "without-tls.tar.gz";

/// Has `backup.db` in the stream format, with a hash. A member of 61b1efdc that was held at cluster
/// version 2 wrote it, with one key, after it had lost its majority.
const CUT_OFF_STREAM: &str = "cut-off-stream.tar.gz";

/// The revision at which the recording ended.
const REVISION: i64 = 16;

fn extract(archive: &str) -> Option<Sandbox> {
    let sandbox = Sandbox::new();
    let archive = format!("tests/release/fixtures/{archive}");
    harness::unpack(&archive, sandbox.path("")).then_some(sandbox)
}

/// Unpacks the archive, and returns the hash that the release reported.
fn unpack(archive: &str) -> Option<(Sandbox, u32)> {
    let sandbox = extract(archive)?;
    let hash = fs::read_to_string(sandbox.path("hash")).unwrap();
    Some((sandbox, hash.trim().parse().unwrap()))
}

/// A user who has logged in.
struct User<'a> {
    member: &'a Member,
    token: AsciiMetadataValue,
}

impl<'a> User<'a> {
    async fn log_in(member: &'a Member, name: &str) -> Self {
        let (name, password) = (name.to_owned(), format!("{name}-password"));
        let mut auth = AuthClient::new(member.channel());
        let answer = auth.authenticate(pb::AuthenticateRequest { name, password });
        let token = answer.await.unwrap().into_inner().token.parse().unwrap();
        User { member, token }
    }

    fn signed<T>(&self, message: T) -> Request<T> {
        let mut request = Request::new(message);
        request.metadata_mut().insert("token", self.token.clone());
        request
    }

    async fn range(
        &self,
        keys: [&'static str; 2],
        revision: i64,
    ) -> tonic::Result<pb::RangeResponse> {
        let range = self.signed(pb::RangeRequest {
            key: keys[0].into(),
            range_end: keys[1].into(),
            revision,
            ..pb::RangeRequest::default()
        });
        let answer = KvClient::new(self.member.channel()).range(range).await;
        Ok(answer?.into_inner())
    }
}

async fn has_the_keys_and_their_history(root: &User<'_>, hash: u32) {
    let large = "0".repeat(20_000);
    // The key, its value, the revisions of its creation and last change, and its version.
    let expected = [
        ("last", "value", 16, 16, 1),
        ("logged/color", "blue", 9, 11, 3),
        ("logged/empty", "", 15, 15, 1),
        ("logged/large", &large, 15, 15, 1),
        ("logged/leased", "value", 14, 14, 1),
        ("saved/color", "blue", 2, 4, 3),
        ("saved/empty", "", 8, 8, 1),
        ("saved/large", &large, 8, 8, 1),
        ("saved/leased", "value", 7, 7, 1),
    ];
    let text = |bytes| std::str::from_utf8(bytes).unwrap();
    let all = root.range(["\0", "\0"], REVISION).await.unwrap().kvs;
    let stored = all.iter().map(|kv| {
        (
            text(&kv.key),
            text(&kv.value),
            kv.create_revision,
            kv.mod_revision,
            kv.version,
        )
    });
    assert_eq!(stored.collect::<Vec<_>>(), expected);

    for (key, revision, value) in [
        ("saved/deleted", 5, "value"),
        ("logged/color", 9, "red"),
        ("logged/color", 10, "green"),
        ("logged/deleted", 12, "value"),
    ] {
        let old = root.range([key, ""], revision).await.unwrap();
        assert_eq!(old.kvs[0].value, value);
    }
    let refusal = root.range(["saved/color", ""], 3).await.unwrap_err();
    assert!(refusal.message().contains("compacted"), "{refusal}");

    let mut maintenance = MaintenanceClient::new(root.member.channel());
    let request = root.signed(pb::HashKvRequest { revision: REVISION });
    let answer = maintenance.hash_kv(request).await.unwrap().into_inner();
    assert_eq!((answer.hash, answer.compact_revision), (hash, 4));
}

async fn has_the_leases(root: &User<'_>) {
    let mut leases = LeaseClient::new(root.member.channel());
    let all = leases.lease_leases(root.signed(pb::LeaseLeasesRequest {}));
    assert_eq!(all.await.unwrap().get_ref().leases.len(), 2);
    for (key, granted) in [("saved/leased", 100_000), ("logged/leased", 200_000)] {
        let id = root.range([key, ""], 0).await.unwrap().kvs[0].lease;
        let request = root.signed(pb::LeaseTimeToLiveRequest { id, keys: true });
        let lease = leases
            .lease_time_to_live(request)
            .await
            .unwrap()
            .into_inner();
        assert_eq!((lease.granted_ttl, lease.keys), (granted, vec![key.into()]));
    }
}

async fn has_the_users(root: &User<'_>) {
    let member = root.member;
    let mut auth = AuthClient::new(member.channel());
    let users = auth.user_list(root.signed(pb::AuthUserListRequest {}));
    let users = users.await.unwrap().into_inner().users;
    assert_eq!(users, ["logged", "root", "saved"]);
    let roles = auth.role_list(root.signed(pb::AuthRoleListRequest {}));
    assert_eq!(roles.await.unwrap().get_ref().roles, ["logged", "saved"]);

    assert!(member.all_at(0).await.is_err(), "a token is required");
    for (name, own, other) in [
        ("saved", "saved/color", "logged/color"),
        ("logged", "logged/color", "saved/color"),
    ] {
        let user = User::log_in(member, name).await;
        assert_eq!(user.range([own, ""], 0).await.unwrap().count, 1);
        let refusal = user.range([other, ""], 0).await.unwrap_err();
        assert_eq!(refusal.code(), Code::PermissionDenied);
        let mut kv = KvClient::new(member.channel());
        let refusal = kv.put(user.signed(put(own, ""))).await.unwrap_err();
        assert_eq!(refusal.code(), Code::PermissionDenied);
    }
}

/// Checks the contents of the directory `data`. Checks them again after a crash and after a save,
/// because the member may have migrated its files.
async fn opens_completely(sandbox: &Sandbox, data: &str, hash: u32) {
    let mut member = sandbox.plain("fixture", &format!("--data-dir {data}"));
    for starts in 1..=3 {
        member.start().await;
        let root = User::log_in(&member, "root").await;
        has_the_keys_and_their_history(&root, hash).await;
        has_the_leases(&root).await;
        has_the_users(&root).await;
        let mut kv = KvClient::new(member.channel());
        let written = kv.put(root.signed(put("new", ""))).await.unwrap();
        assert_eq!(
            written.get_ref().header.unwrap().revision,
            REVISION + starts
        );
        if starts == 1 {
            member.kill();
        } else {
            member.stop().await;
        }
    }
    assert!(sandbox.path(data).join("member/snap/db").exists());
}

async fn opens_the_directory(archive: &str) {
    let Some((sandbox, hash)) = unpack(archive) else {
        return;
    };
    opens_completely(&sandbox, "data", hash).await;
}

async fn restores_the_backup(archive: &str) {
    let Some((sandbox, hash)) = unpack(archive) else {
        return;
    };
    let report = sandbox.run("verify backup.db").unwrap();
    let summary = format!("9 keys at revision {REVISION}, hash {hash}");
    assert!(report.contains(&summary), "{report}");
    assert_eq!(report.contains("etcd cannot restore"), archive == OLDEST);
    sandbox
        .run("restore backup.db --data-dir new --bump-revision 0")
        .unwrap();
    opens_completely(&sandbox, "new", hash).await;
}

async fn salvages_the_directory(archive: &str) {
    let Some((sandbox, hash)) = unpack(archive) else {
        return;
    };
    sandbox.run("salvage salvaged.db --data-dir data").unwrap();
    sandbox
        .run("restore salvaged.db --data-dir new --bump-revision 0")
        .unwrap();
    opens_completely(&sandbox, "new", hash).await;
}

#[tokio::test]
async fn a_directory_of_the_oldest_release_opens_and_its_log_is_replayed() {
    opens_the_directory(OLDEST).await;
}

#[tokio::test]
async fn a_backup_of_the_oldest_release_is_verified_and_restored() {
    restores_the_backup(OLDEST).await;
}

#[test]
fn a_backup_in_the_stream_format_keeps_the_mark_of_a_member_that_was_cut_off() {
    let Some(sandbox) = extract(CUT_OFF_STREAM) else {
        return;
    };
    for report in [
        sandbox.run("verify backup.db").unwrap_err(),
        sandbox.run("restore backup.db").unwrap(),
    ] {
        assert!(report.contains("1 key"), "{report}");
        assert!(report.contains("was cut off"), "{report}");
    }
}

#[tokio::test]
async fn a_directory_of_the_oldest_release_is_salvaged() {
    salvages_the_directory(OLDEST).await;
}

#[tokio::test]
async fn a_directory_of_cluster_version_3_opens_and_its_log_is_replayed() {
    opens_the_directory(VERSION_3).await;
}

#[tokio::test]
async fn a_backup_of_cluster_version_3_is_verified_and_restored() {
    restores_the_backup(VERSION_3).await;
}

#[tokio::test]
async fn a_directory_of_cluster_version_3_is_salvaged() {
    salvages_the_directory(VERSION_3).await;
}

#[tokio::test]
async fn the_files_of_cluster_version_4_are_opened_restored_and_salvaged() {
    opens_the_directory(VERSION_4).await;
    restores_the_backup(VERSION_4).await;
    salvages_the_directory(VERSION_4).await;
    keeps_its_peer_urls_and_its_token(VERSION_4).await;
}

#[tokio::test]
async fn a_directory_of_cluster_version_5_opens_and_its_log_is_replayed() {
    opens_the_directory(VERSION_5).await;
}

#[tokio::test]
async fn a_backup_of_cluster_version_5_is_verified_and_restored() {
    restores_the_backup(VERSION_5).await;
}

#[tokio::test]
async fn a_directory_of_cluster_version_5_is_salvaged() {
    salvages_the_directory(VERSION_5).await;
}

#[tokio::test]
async fn a_directory_of_cluster_version_5_keeps_its_peer_urls_and_its_token() {
    keeps_its_peer_urls_and_its_token(VERSION_5).await;
}

#[tokio::test]
async fn the_directories_of_the_programs_without_tls_open() {
    let Some(sandbox) = extract(WITHOUT_TLS) else {
        return;
    };
    for data in ["plain", "gossip"] {
        let mut member = sandbox.plain("fixture", &format!("--data-dir {data}"));
        if data == "gossip" {
            member.add_options(&format!("--zone a --discover {}", member.peer));
        }
        member.start().await;
        for (revision, values) in [(2, &["red"][..]), (0, &["blue", "value"])] {
            let stored = member.all_at(revision).await.unwrap().kvs;
            let stored: Vec<_> = stored.into_iter().map(|kv| kv.value).collect();
            assert_eq!(stored, values, "{data}");
        }
        assert_eq!(member.put("new", "").await, 5);
    }
}

async fn keeps_its_peer_urls_and_its_token(archive: &str) {
    let Some((sandbox, _)) = unpack(archive) else {
        return;
    };
    let url = fs::read_to_string(sandbox.path("peer-url")).unwrap();
    let options = format!("--data-dir data --initial-advertise-peer-urls {url}");
    let mut member = sandbox.plain("fixture", &options);
    member.start().await;
    let root = User::log_in(&member, "root").await;
    let mut cluster = ClusterClient::new(member.channel());
    let list = cluster.member_list(root.signed(pb::MemberListRequest::default()));
    let members = list.await.unwrap().into_inner().members;
    assert_eq!(members[0].peer_ur_ls, [url.trim().replace("http", "https")]);

    let mut stranger = sandbox.plain("x", "--initial-cluster-token other");
    let list = format!("x={},fixture={}", stranger.peer, member.peer);
    stranger.add_options(&format!("--initial-cluster {list}"));
    stranger.spawn();
    stranger.logged("has another token").await;
}
