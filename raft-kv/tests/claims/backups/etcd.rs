//! Moves data from a real etcd to this store and back.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use harness::{Console, needs};
use raft_kv_server::proto::etcdserverpb::kv_client::KvClient;
use raft_kv_server::proto::etcdserverpb::request_op::Request;
use raft_kv_server::proto::etcdserverpb::{RequestOp, TxnRequest};
use serde_json::Value;

use crate::space::status;
use crate::support::{Member, Sandbox, output, put, start_all, until};

/// An installation of etcd, and a directory to work in.
pub(crate) struct Etcd {
    programs: PathBuf,
    pub(crate) sandbox: Sandbox,
}

impl Etcd {
    /// Uses the etcd in `RECENT_ETCD`, or says that the test is skipped.
    pub(crate) fn recent() -> Option<Etcd> {
        Etcd::at(&needs::variable("RECENT_ETCD")?)
    }

    /// Uses `program` and the tools beside it, or says that the test is skipped.
    fn at(program: &Path) -> Option<Etcd> {
        let programs = program.parent().expect("a program is in a directory");
        if !programs.join("etcdctl").exists() {
            needs::skip(format!("there is no etcdctl beside {}", program.display()));
            return None;
        }
        Some(Etcd {
            programs: programs.to_owned(),
            sandbox: Sandbox::new(),
        })
    }

    fn run(&self, program: &str, arguments: &str) -> Result<String, String> {
        let mut command = Command::new(self.programs.join(program));
        command.current_dir(self.sandbox.path(""));
        output(command.args(arguments.split_whitespace()))
    }

    /// Runs `etcdutl`. Before etcd 3.5, `etcdctl` had its commands.
    fn utl(&self, arguments: &str) -> String {
        let has_utl = self.programs.join("etcdutl").exists();
        let program = if has_utl { "etcdutl" } else { "etcdctl" };
        self.run(program, arguments).unwrap()
    }

    fn try_ctl(&self, member: &Member, arguments: &str) -> Result<String, String> {
        let timeouts = "--dial-timeout 60s --command-timeout 60s";
        let arguments = format!("--endpoints {} {timeouts} {arguments}", member.client);
        self.run("etcdctl", &arguments)
    }

    pub(crate) fn ctl(&self, member: &Member, arguments: &str) -> String {
        let answer = self.try_ctl(member, arguments);
        answer.unwrap_or_else(|why| panic!("etcdctl {arguments}: {why}"))
    }

    pub(crate) fn as_root(&self, member: &Member, arguments: &str) -> String {
        self.ctl(member, &format!("--user root:secret {arguments}"))
    }

    /// Starts etcd, from a snapshot if there is one.
    pub(crate) async fn start(&self, name: &str, snapshot: Option<&str>) -> Member {
        let mut etcd = self.sandbox.plain(name, "");
        let (client, peer) = (&etcd.client, &etcd.peer);
        let identity = format!(
            "--name {name} --data-dir {name}.etcd --initial-cluster {name}=http://{peer} \
             --initial-advertise-peer-urls http://{peer}"
        );
        if let Some(snapshot) = snapshot {
            self.utl(&format!("snapshot restore {snapshot} {identity}"));
        }
        etcd.options = format!(
            "{identity} --listen-peer-urls http://{peer} --listen-client-urls http://{client} \
             --advertise-client-urls http://{client} --bcrypt-cost 4"
        );
        etcd.program = self.programs.join("etcd");
        etcd.metrics = format!("http://{}", etcd.metrics);
        etcd.start().await;
        etcd
    }

    /// Everything that a client can see and that must survive a move.
    fn contents(&self, member: &Member) -> Vec<Value> {
        let json = |command: &str| -> Value {
            let mut answer: Value =
                serde_json::from_str(&self.as_root(member, &format!("{command} -w json"))).unwrap();
            answer["header"] = answer["header"]["revision"].take();
            answer
        };
        let too_old = self.try_ctl(member, "--user root:secret get color --rev 3");
        assert!(too_old.unwrap_err().contains("compacted"));
        let denied = self.try_ctl(member, "--user reader:open get many/0000");
        assert!(denied.unwrap_err().contains("permission denied"));
        let leases = self.as_root(member, "lease list");
        let lease = leases.lines().nth(1).unwrap();
        let lease = self.as_root(member, &format!("lease timetolive {lease} --keys"));
        vec![
            json("get --from-key a"),
            json("get --from-key a --rev 4"),
            json("get --from-key a --rev 7"),
            self.ctl(member, "--user reader:open get color").into(),
            self.as_root(member, "user list").into(),
            self.as_root(member, "user get reader --detail").into(),
            // Leave out the remaining time.
            lease.split(", ").step_by(2).collect(),
        ]
    }

    /// Copies all keys with `make-mirror`, as "Moving to etcd and back" describes.
    async fn mirror(&self, from: &Member, to: &Member) {
        let arrival = async |key: &str| {
            let value = || self.try_ctl(to, &format!("get {key}")).ok();
            until(key, async || value().filter(|value| !value.is_empty())).await;
        };
        let mut command = Command::new(self.programs.join("etcdctl"));
        command.args(["--endpoints", &from.client, "make-mirror", &to.client]);
        let mirror = Console::start(command);
        arrival("address").await;
        // While the mirror runs, a client still uses the old server.
        for command in ["put color green", "del size", "put zz-moved yes"] {
            self.ctl(from, command);
        }
        // Changes arrive in order, so it is enough to wait for the last one.
        arrival("zz-moved").await;
        drop(mirror);
        let keys = |member| self.ctl(member, "get --from-key a");
        assert_eq!(keys(from), keys(to));
    }

    async fn fill(&self, etcd: &Member) {
        let lease = self.ctl(etcd, "lease grant 6000");
        let lease = lease.split_whitespace().nth(1).unwrap();
        for command in [
            "put color red",
            "put gone soon",
            "del gone",
            "put color blue",
            &format!("put leased yes --lease {lease}"),
            "put size 7",
            "del size",
            "compact 4",
        ] {
            self.ctl(etcd, command);
        }
        // These need two levels of branches, and nodes of several pages.
        for batch in 0..10 {
            let operation = |number: usize| {
                let value = "v".repeat(if number == 7 { 200_000 } else { number % 1300 });
                let put = put(&format!("many/{number:04}"), &value);
                RequestOp {
                    request: Some(Request::RequestPut(put)),
                }
            };
            let txn = TxnRequest {
                success: (100 * batch..100 * batch + 100).map(operation).collect(),
                ..TxnRequest::default()
            };
            KvClient::new(etcd.channel()).txn(txn).await.unwrap();
        }
        for command in [
            "role add colors",
            "role grant-permission colors read c d",
            "user add reader:open",
            "user grant-role reader colors",
            "user add certificate --no-password",
            "user add root:secret",
            "auth enable",
        ] {
            self.ctl(etcd, command);
        }
    }

    /// Restores `file` to this store, and starts it.
    async fn move_here(&self, name: &str, file: &str) -> Member {
        let restore = format!("restore {file} --name {name}");
        self.sandbox.run(&restore).unwrap();
        let mut member = self.sandbox.plain(name, "");
        member.start().await;
        member
    }

    async fn round_trip(&self) {
        let mut first = self.start("first", None).await;
        self.fill(&first).await;
        self.as_root(&first, "snapshot save first.db");
        let expected = self.contents(&first);
        first.kill();

        let bare = "verify first.etcd/member/snap/db";
        let why = self.sandbox.run(bare).unwrap_err();
        assert!(why.contains("pass --skip-hash-check"), "{why}");
        let report = self.sandbox.run(&format!("{bare} --skip-hash-check"));
        assert!(report.unwrap().contains("1002 keys at revision 18"));

        let ours = self.move_here("ours", "first.db").await;
        assert!(self.contents(&ours) == expected, "after the move here");
        let long = format!("long:{}", "x".repeat(73));
        for command in ["put color green", "del leased", "user add new:fresh"] {
            self.as_root(&ours, command);
        }
        self.as_root(&ours, &format!("user add {long}"));
        self.as_root(&ours, "snapshot save ours.db");
        let expected = self.contents(&ours);
        let report = self.sandbox.run("verify ours.db").unwrap();
        assert!(report.ends_with("etcd until their password is set again: long.\n"));
        let status = self.utl("snapshot status ours.db -w json");
        assert!(status.contains("\"revision\":20,"), "{status}");

        let second = self.start("second", Some("ours.db")).await;
        assert!(self.contents(&second) == expected, "after the move to etcd");
        self.ctl(&second, "--user new:fresh user get new");
        let log_in = format!("--user {long} user get long");
        let why = self.try_ctl(&second, &log_in).unwrap_err();
        assert!(why.contains("authentication failed"), "{why}");
        // This makes bbolt take apart the tree that this store has built.
        for command in [
            "del --prefix many/",
            "put color black",
            "compact 22 --physical",
            "user delete new",
            "snapshot save second.db",
        ] {
            self.as_root(&second, command);
        }
        self.utl("snapshot status second.db");

        let back = self.move_here("back", "second.db").await;
        let all = self.as_root(&back, "get --from-key a --rev 22");
        assert_eq!(all, "color\nblack\n");
        self.ctl(&back, &log_in);
        assert!(!self.as_root(&back, "user list").contains("new"));
    }
}

#[tokio::test]
async fn data_moves_from_a_recent_etcd_and_back() {
    if let Some(etcd) = Etcd::recent() {
        etcd.round_trip().await;
    }
}

#[tokio::test]
async fn data_moves_from_the_installed_etcd_and_back() {
    if let Some(etcd) = needs::program("etcd").and_then(|it| Etcd::at(&it)) {
        etcd.round_trip().await;
    }
}

#[tokio::test]
async fn make_mirror_moves_keys_to_etcd_and_back_but_no_leases() {
    let Some(etcd) = needs::program("etcd").and_then(|it| Etcd::at(&it)) else {
        return;
    };
    let [mut first, mut last] = ["first", "last"].map(|name| etcd.sandbox.plain(name, ""));
    first.start().await;
    last.start().await;
    let between = etcd.start("between", None).await;

    let granted = etcd.ctl(&first, "lease grant 600");
    let lease = granted.split_whitespace().nth(1).unwrap();
    etcd.ctl(&first, &format!("put --lease={lease} address here"));
    etcd.ctl(&first, "put color blue");
    etcd.ctl(&first, "put size 7");
    etcd.mirror(&first, &between).await;

    etcd.ctl(&between, "put size 8");
    etcd.ctl(&between, "del zz-moved");
    etcd.mirror(&between, &last).await;

    let is_leased = |member| {
        etcd.ctl(member, "get address -w json")
            .contains("\"lease\"")
    };
    assert!(is_leased(&first));
    for member in [&between, &last] {
        assert!(!is_leased(member));
        assert!(!etcd.ctl(member, "lease list").contains(lease));
    }
}

#[tokio::test]
async fn etcd_restores_a_backup_of_cluster_version_1() {
    let Some(etcd) = Etcd::recent() else { return };
    let members = crate::versions::cluster_at(&etcd.sandbox, 1).await;
    members[0].put("key", "value").await;
    etcd.ctl(&members[0], "snapshot save old.db");
    let theirs = etcd.start("theirs", Some("old.db")).await;
    assert_eq!(etcd.ctl(&theirs, "get key"), "key\nvalue\n");
}

#[tokio::test]
async fn large_values_take_no_more_space_than_in_etcd() {
    let Some(etcd) = Etcd::recent() else {
        return;
    };
    let first = etcd.start("first", None).await;
    for (key, length) in (0..200).zip([4200, 17_000, 70_000].into_iter().cycle()) {
        first.put(&key.to_string(), &"v".repeat(length)).await;
    }
    etcd.ctl(&first, "defrag");
    etcd.ctl(&first, "snapshot save first.db");
    let theirs = status(&first).await.db_size;
    let restore = "restore first.db --data-dir new.etcd";
    etcd.sandbox.run(restore).unwrap();
    let ours = status(&etcd.sandbox.member("new", "").await).await.db_size;
    assert!(ours <= theirs * 11 / 10, "{ours} and {theirs} bytes");
}

#[tokio::test]
async fn a_restored_lease_starts_with_its_full_time_to_live() {
    let Some(etcd) = needs::program("etcd").and_then(|it| Etcd::at(&it)) else {
        return;
    };
    let mut first = etcd.sandbox.plain("first", "");
    first.start().await;
    let lease = etcd.ctl(&first, "lease grant 600");
    let id = lease.split_whitespace().nth(1).unwrap();
    let used = |member: &Member| {
        let answer = etcd.ctl(member, &format!("lease timetolive {id} -w json"));
        600 - serde_json::from_str::<Value>(&answer).unwrap()["ttl"]
            .as_u64()
            .unwrap()
    };
    // From an election on, the lease's time is part of the state.
    first.stop().await;
    first.start().await;
    until("the lease to age", async || {
        (used(&first) > 6).then_some(())
    })
    .await;
    etcd.ctl(&first, "snapshot save first.db");
    let began = std::time::Instant::now();
    let used = used(&etcd.move_here("second", "first.db").await);
    assert!(used <= began.elapsed().as_secs() + 1, "{used} seconds");
}

#[tokio::test]
async fn members_start_from_what_etcdutl_has_restored_on_each_host() {
    let Some(etcd) = Etcd::recent() else { return };
    let first = etcd.start("first", None).await;
    etcd.fill(&first).await;
    etcd.as_root(&first, "snapshot save first.db");
    let mut members = etcd.sandbox.listed("");
    for (name, member) in ["a", "b", "c"].iter().zip(&mut members) {
        // A template's loop leaves a comma after the last member.
        member.options.push(',');
        let (_, list) = member.options.rsplit_once(' ').unwrap();
        etcd.utl(&format!(
            "snapshot restore first.db --name {name} --initial-cluster {list} \
             --data-dir {name}.etcd --initial-advertise-peer-urls http://{}",
            member.peer
        ));
    }
    start_all(&mut members).await;
    assert!(etcd.contents(&members[2]) == etcd.contents(&first));
}

#[tokio::test]
async fn a_backup_that_etcdutl_has_restored_reuses_no_revision() {
    let Some(etcd) = Etcd::recent() else { return };
    let mut old = etcd.sandbox.plain("old", "");
    old.start().await;
    old.put("saved", "1").await;
    etcd.ctl(&old, "snapshot save old.db");
    let seen = old.put("lost", "2").await;
    // k3s starts a restored member with the flag.
    for (name, options) in [("new", ""), ("k3s", "--force-new-cluster")] {
        etcd.utl(&format!("snapshot restore old.db --data-dir {name}.etcd"));
        let mut new = etcd.sandbox.plain(name, options);
        new.start().await;
        assert!(new.put("later", "3").await > seen, "{name}");
        assert_eq!(etcd.ctl(&new, "get --from-key a"), "later\n3\nsaved\n1\n");
    }
}

#[tokio::test]
async fn a_restored_subdirectory_replaces_the_member_once() {
    let Some(etcd) = Etcd::recent() else { return };
    let path = |name| etcd.sandbox.path(name);
    fs::create_dir(path("a.etcd")).unwrap();
    fs::write(path("a.etcd/config"), "the installer's").unwrap();
    let mut member = etcd.sandbox.plain("a", "");
    member.start().await;
    member.put("saved", "1").await;
    etcd.ctl(&member, "snapshot save a.db");
    member.put("lost", "2").await;
    member.stop().await;

    etcd.utl("snapshot restore a.db --data-dir default.etcd --bump-revision 1000 --mark-compacted");
    fs::remove_dir_all(path("a.etcd/member")).unwrap();
    fs::rename(path("default.etcd/member"), path("a.etcd/member")).unwrap();
    member.start().await;
    assert!(member.put("later", "3").await > 1003);
    member.kill();
    member.start().await;
    assert_eq!(
        etcd.ctl(&member, "get --from-key a"),
        "later\n3\nsaved\n1\n"
    );
    assert_eq!(
        crate::directory::names(&path("a.etcd")),
        ["config", "member"]
    );
}

#[tokio::test]
async fn a_conversion_keeps_what_the_operator_has_added_to_the_restored_files() {
    let Some(etcd) = Etcd::recent() else { return };
    let first = etcd.start("first", None).await;
    etcd.ctl(&first, "snapshot save first.db");
    etcd.utl("snapshot restore first.db --data-dir a.etcd");
    fs::write(etcd.sandbox.path("a.etcd/member/snap/db.bak"), "").unwrap();
    let mut member = etcd.sandbox.plain("a", "");
    member.start().await;
    assert!(
        etcd.sandbox
            .path("a.etcd/before-restore/snap/db.bak")
            .exists()
    );
}

#[tokio::test]
async fn a_restore_that_cannot_be_used_is_refused_with_its_cause() {
    let Some(etcd) = Etcd::recent() else { return };
    let mut member = etcd.sandbox.plain("a", "");
    member.start().await;
    etcd.ctl(&member, "snapshot save seed.db");
    member.kill();
    crate::directory::flatten(&etcd.sandbox);
    etcd.utl("snapshot restore seed.db --data-dir seed");
    let [from, to] = ["seed/member", "a.etcd/member"].map(|name| etcd.sandbox.path(name));
    fs::rename(from, to).unwrap();
    etcd.utl("snapshot restore seed.db --data-dir b.etcd --wal-dir elsewhere");
    let other = etcd.sandbox.plain("b", "--wal-dir elsewhere");
    for (mut member, cause) in [(member, "contains both"), (other, "had --wal-dir")] {
        member.spawn();
        assert_eq!(member.exited().await.code(), Some(1));
        member.logged(cause).await;
    }
}

#[tokio::test]
async fn a_member_keeps_the_peer_url_that_etcdutl_was_given() {
    let Some(etcd) = Etcd::recent() else { return };
    let first = etcd.start("first", None).await;
    etcd.ctl(&first, "snapshot save first.db");
    let mut member = etcd.sandbox.plain("a", "");
    let url = format!("http://{}", member.peer.replace("127.0.0.1", "localhost"));
    etcd.utl(&format!(
        "snapshot restore first.db --data-dir a.etcd --name a --initial-cluster a={url} \
         --initial-advertise-peer-urls {url}"
    ));
    member.start().await;
    assert_eq!(crate::identity::list(&member).await[0].peer_ur_ls, [url]);
}

#[tokio::test]
async fn a_directory_on_which_etcd_has_run_is_refused_and_not_changed() {
    let Some(etcd) = Etcd::recent() else { return };
    let first = etcd.start("first", None).await;
    etcd.ctl(&first, "snapshot save first.db");
    drop((first, etcd.start("second", Some("first.db")).await));
    for (name, directory, remedy) in [
        ("a", "first.etcd", "raft-kv restore"),
        ("b", "second.etcd", "raft-kv restore"),
        ("c", "second.etcd/..", "such as first.etcd"),
    ] {
        let files = || {
            let mut list = Command::new("ls");
            list.current_dir(etcd.sandbox.path(""));
            output(list.args(["-lR", "first.etcd", "second.etcd"])).unwrap()
        };
        let before = files();
        let options = format!("--data-dir {directory} --force-new-cluster");
        let mut member = etcd.sandbox.plain(name, &options);
        member.spawn();
        assert_eq!(member.exited().await.code(), Some(1));
        member.logged(remedy).await;
        assert_eq!(files(), before);
    }
}
