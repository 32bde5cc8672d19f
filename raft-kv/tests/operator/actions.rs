//! The operator's actions. Where a member refuses to run, the operator follows the manual.
#![allow(clippy::enum_glob_use)] // It keeps the lists of actions readable.

mod backups;

use std::path::PathBuf;
use std::process::Command;
use std::time::{Duration, Instant};

use raft_kv_server::proto::etcdserverpb::MemberUpdateRequest;
use raft_kv_server::proto::etcdserverpb::cluster_client::ClusterClient;
use rand::rngs::StdRng;
use rand::seq::{IndexedRandom, SliceRandom};
use rand::{RngExt, SeedableRng};

use crate::common::support::{Member, PROGRAM, Sandbox, output, until};
use crate::hosts::Host;
use crate::ledger::{Ledger, Writes};

#[derive(Clone, Copy, Debug)]
enum Action {
    Kill,
    KillAll,
    Restart,
    ChangeOptions,
    Wipe,
    Clone,
    Move,
    MoveAll,
    FillDisk,
    FillAllDisks,
    Compact,
    Defragment,
    BackUp,
    RestoreOnOne,
    RestoreOnAll,
    /// Writes more than a segment of the log, so that a member that is away needs a snapshot.
    Flood,
    Upgrade,
}

/// The actions of every round, after the upgrade.
const EVERY_ROUND: [Action; 16] = {
    use Action::*;
    [
        Kill,
        KillAll,
        Restart,
        ChangeOptions,
        Wipe,
        Clone,
        Move,
        MoveAll,
        FillDisk,
        FillAllDisks,
        Compact,
        Defragment,
        BackUp,
        RestoreOnOne,
        RestoreOnAll,
        Flood,
    ]
};

/// The actions that the previous release is known to survive.
const DURING_THE_UPGRADE: [Action; 5] = {
    use Action::*;
    [Kill, KillAll, Restart, Compact, BackUp]
};

/// Each round repeats this many of these actions. They are quick, and the first two leave a host
/// impaired during the next ones.
const REPEATED: (usize, [Action; 6]) = {
    use Action::*;
    (
        6,
        [Kill, FillDisk, ChangeOptions, Compact, Defragment, BackUp],
    )
};

const OPTIONS: [&str; 6] = [
    "",
    "--snapshot-count 5",
    "--snapshot-count 100 --initial-cluster-state existing",
    "--snapshot-count 30 --auto-compaction-retention 2s",
    "--election-timeout 1500",
    "--snapshot-count 300 --quota-backend-bytes 150000000",
];

/// Makes automatic repair quick.
const GOSSIP: &str = "--gossip-period 300ms --replace-after 2s --remove-after 5s";

/// Three hosts, and the operator's notes.
pub(crate) struct Operator {
    hosts: [Host; 3],
    /// The host that is down or has a full disk. The other two must serve.
    impaired: Option<usize>,
    /// The members at addresses that are no longer used. They keep their ports reserved.
    retired: Vec<Member>,
    /// The backup files, and the writes that were acknowledged before each one began.
    backups: Vec<(String, Writes)>,
    ledger: Ledger,
    random: StdRng,
    seed: u64,
    previous: Option<PathBuf>,
    start: Instant,
    history: Vec<String>,
    sandbox: Sandbox,
}

impl Operator {
    /// Returns `None` if this system has no small disks.
    pub(crate) fn new(seed: u64, previous: Option<PathBuf>) -> Option<Self> {
        let (sandbox, ledger) = (Sandbox::new(), Ledger::default());
        let host = |name| Host::new(&sandbox, name, name, &ledger);
        Some(Operator {
            hosts: [host("a")?, host("b")?, host("c")?],
            impaired: None,
            retired: Vec::new(),
            backups: Vec::new(),
            ledger,
            random: StdRng::seed_from_u64(seed),
            seed,
            previous,
            start: Instant::now(),
            history: Vec::new(),
            sandbox,
        })
    }

    /// Runs one round.
    pub(crate) async fn run(&mut self) {
        for host in &mut self.hosts {
            host.member.program = self.previous.clone().unwrap_or(PROGRAM.into());
        }
        self.note("Start");
        self.create_cluster().await;
        let mut order = [0, 1, 2];
        order.shuffle(&mut self.random);
        self.perform(Action::BackUp, order[0]).await;
        for host in order {
            self.perform(Action::Upgrade, host).await;
            let action = *DURING_THE_UPGRADE.choose(&mut self.random).unwrap();
            let host = self.random.random_range(0..3);
            self.perform(action, host).await;
        }

        let mut actions = EVERY_ROUND.to_vec();
        actions.extend((0..REPEATED.0).map(|_| *REPEATED.1.choose(&mut self.random).unwrap()));
        actions.shuffle(&mut self.random);
        for action in actions {
            let host = self.random.random_range(0..3);
            self.perform(action, host).await;
        }
        self.note("End");
        self.repair().await;
        let (seconds, writes) = (self.start.elapsed().as_secs(), self.ledger.writes().len());
        eprintln!(
            "seed {} passed in {seconds} s, with {writes} keys",
            self.seed
        );
    }

    fn note(&mut self, text: &str) {
        let seconds = self.start.elapsed().as_secs_f64();
        let time = time::OffsetDateTime::now_utc().time().truncate_to_second();
        self.history.push(format!("{time} {seconds:6.1} s  {text}"));
    }

    async fn perform(&mut self, action: Action, at: usize) {
        let impaired = self.impaired.map(|at| self.hosts[at].name);
        self.note(&format!(
            "{action:?} {} (impaired: {impaired:?})",
            self.hosts[at].name
        ));
        match action {
            Action::Kill => {
                self.impair(at).await;
                self.hosts[at].kill().await;
            }
            Action::KillAll => {
                self.kill_all().await;
                self.restart_healthy().await;
            }
            Action::Restart => self.restart(at).await,
            Action::Upgrade => {
                self.impair(at).await;
                self.hosts[at].member.program = PROGRAM.into();
                self.restart(at).await;
            }
            Action::ChangeOptions => {
                let options = OPTIONS.choose(&mut self.random).unwrap();
                self.note(&format!("    to `{options}`"));
                self.hosts[at].options = (*options).into();
                self.restart(at).await;
            }
            Action::Wipe => {
                self.impair(at).await;
                self.hosts[at].wipe().await;
                self.check().await;
                // Nothing else tells the cluster whom an empty member at a new address replaces.
                if !self.uses_gossip() && self.hosts[at].member.log().is_empty() {
                    self.update_peer_url(at).await;
                }
                self.repair().await;
            }
            Action::Clone => self.start_clone(at).await,
            Action::Move => {
                self.impair(at).await;
                self.change_address(at).await;
                self.repair().await;
            }
            Action::MoveAll => {
                for at in 0..3 {
                    self.change_address(at).await;
                }
                self.restart_healthy().await;
            }
            Action::FillDisk => {
                self.impair(at).await;
                self.fill_disk(at).await;
            }
            Action::FillAllDisks => {
                for at in 0..3 {
                    self.fill_disk(at).await;
                }
                self.repair().await;
            }
            Action::Compact => self.compact(self.healthy(at)).await,
            Action::Defragment => self.hosts[self.healthy(at)]
                .client()
                .defragment()
                .await
                .unwrap(),
            Action::BackUp => self.back_up(self.healthy(at)).await,
            Action::RestoreOnOne => self.restore_on_one(at).await,
            Action::RestoreOnAll => self.restore_on_all(at).await,
            Action::Flood => self.flood(self.healthy(at)).await,
        }
        self.check().await;
    }

    /// Checks every host that is not impaired.
    async fn check(&mut self) {
        for at in (0..3).filter(|at| Some(*at) != self.impaired) {
            self.hosts[at].check().await;
        }
    }

    /// The host `at`, or the next one if that is impaired.
    fn healthy(&self, at: usize) -> usize {
        (at + usize::from(self.impaired == Some(at))) % 3
    }

    /// Prepares for trouble on one host. Three members survive only one failure at a time.
    async fn impair(&mut self, at: usize) {
        if self.impaired.is_some_and(|other| other != at) {
            self.repair().await;
        }
        self.impaired = Some(at);
    }

    fn uses_gossip(&self) -> bool {
        self.seed.is_multiple_of(2)
    }

    fn addresses(&self) -> String {
        self.hosts
            .each_ref()
            .map(|host| &*host.member.peer)
            .join(",")
    }

    /// The options with which the members find each other.
    fn peers(&self) -> String {
        if self.uses_gossip() {
            return format!("--discover {} {GOSSIP}", self.addresses());
        }
        let entry = |host: &Host| format!("{}=http://{}", host.name, host.member.peer);
        format!(
            "--initial-cluster {}",
            self.hosts.each_ref().map(entry).join(",")
        )
    }

    /// Starts the first cluster.
    async fn create_cluster(&mut self) {
        self.restart_healthy().await;
        if self.uses_gossip() {
            for host in &self.hosts {
                host.member.logged("no cluster found yet").await;
            }
            let mut init = Command::new(&self.hosts[0].member.program);
            output(init.args(["init", "--discover", &self.addresses()])).unwrap();
        }
        self.repair().await;
    }

    async fn start(&mut self, at: usize) {
        let peers = self.peers();
        self.hosts[at].start(&peers).await;
    }

    async fn kill_all(&mut self) {
        for host in &mut self.hosts {
            host.kill().await;
        }
    }

    async fn restart_healthy(&mut self) {
        for at in 0..3 {
            if Some(at) != self.impaired {
                self.start(at).await;
            }
        }
    }

    async fn restart(&mut self, at: usize) {
        self.repair().await;
        self.hosts[at].stop().await;
        self.start(at).await;
    }

    /// Frees all disks, starts all members, and checks that they become three equal voters.
    async fn repair(&mut self) {
        let full = self
            .hosts
            .each_ref()
            .map(|host| host.disk.free() < 32 << 20);
        for host in &self.hosts {
            host.disk.release();
        }
        self.impaired = None;
        self.restart_healthy().await;
        // A member whose disk was full may have been about to stop.
        let mut may_stop = full;
        let peers = self.peers();
        until("three voters without an alarm", async || {
            for (host, may_stop) in self.hosts.iter_mut().zip(&mut may_stop) {
                if !host.is_running() {
                    assert!(std::mem::take(may_stop), "{} has stopped", host.label);
                    host.start(&peers).await;
                }
            }
            let mut urls = self
                .hosts
                .each_ref()
                .map(|host| format!("http://{}", host.member.peer));
            urls.sort();
            for host in &self.hosts {
                let tolerance = host.member.metric("raft_kv_failure_tolerance").await;
                tolerance.filter(|tolerance| *tolerance > 0.5)?;
            }
            let client = self.hosts[0].client();
            if full.contains(&true) {
                client.disarm().await.ok()?;
            }
            let members = client.members().await.ok()?;
            let mut listed: Vec<_> = members
                .iter()
                .map(|member| member.peer_ur_ls.concat())
                .collect();
            listed.sort();
            (listed == urls && members.iter().all(|member| !member.is_learner)).then_some(())
        })
        .await;
        self.check().await;
        self.compare_hashes().await;
    }

    async fn compare_hashes(&self) {
        let clients = self.hosts.each_ref().map(Host::client);
        let hashes = until("three hashes of the same history", async || {
            let revision = clients[0].list("none", 0).await.ok()?.header?.revision;
            let mut answers = Vec::new();
            for client in &clients {
                client.list("none", 0).await.ok()?;
                answers.push(client.hash(revision).await.ok()?);
            }
            let compacted = answers[0].compact_revision;
            let is_comparable = answers
                .iter()
                .all(|answer| answer.compact_revision == compacted);
            is_comparable.then(|| answers.iter().map(|answer| answer.hash).collect::<Vec<_>>())
        })
        .await;
        assert_eq!(hashes, [hashes[0]; 3], "the members differ");
    }

    async fn change_address(&mut self, at: usize) {
        let host = &mut self.hosts[at];
        host.kill().await;
        host.label += "'";
        let moved = self.sandbox.plain(&host.label, "");
        self.retired
            .push(std::mem::replace(&mut host.member, moved));
    }

    /// Runs `member update` for a host that has not started at its new address yet.
    async fn update_peer_url(&self, at: usize) {
        let (moved, other) = (&self.hosts[at], &self.hosts[self.healthy(at)]);
        until("an updated peer URL", async || {
            let members = other.client().members().await.ok()?;
            let request = MemberUpdateRequest {
                id: members.iter().find(|it| it.name == moved.name)?.id,
                peer_ur_ls: vec![format!("http://{}", moved.member.peer)],
            };
            let mut cluster = ClusterClient::new(other.member.channel());
            cluster.member_update(request).await.ok()
        })
        .await;
    }

    /// Starts a copy of a member's directory on a fourth host, while the original runs.
    async fn start_clone(&mut self, at: usize) {
        self.repair().await;
        let label = format!("clone-{}", self.history.len());
        let mut clone =
            Host::new(&self.sandbox, self.hosts[at].name, &label, &self.ledger).unwrap();
        self.hosts[at].kill().await;
        let mut copy = Command::new("cp");
        output(
            copy.arg("-R")
                .args([&self.hosts[at].directory, &clone.directory]),
        )
        .unwrap();
        self.start(at).await;
        self.check().await;

        let (original, copy) = (&self.hosts[at].member.peer, &clone.member.peer);
        let peers = self.peers().replace(original, copy);
        clone.start(&peers).await;
        assert!(
            !clone.serves_unless_stopped().await,
            "a copy serves next to the original"
        );
        self.repair().await;
    }

    /// Fills a disk, and asks its member for work that needs space. That work may fail.
    async fn fill_disk(&mut self, at: usize) {
        let free = *[0, 64 << 10, 1 << 20, 8 << 20]
            .choose(&mut self.random)
            .unwrap();
        let restarts = self.random.random_bool(0.3);
        self.note(&format!("    {free} bytes free, restart: {restarts}"));
        self.hosts[at].disk.leave_free(free);
        if restarts {
            self.hosts[at].kill().await;
            self.start(at).await;
        }
        let client = self.hosts[at].client();
        let working = async {
            if let Ok(written) = client.put("history/large", &"x".repeat(1 << 20)).await {
                let _ = client.compact(written.revision).await;
            }
            let _ = client.back_up().await;
            let _ = client.defragment().await;
        };
        // The member may have no majority.
        let _ = tokio::time::timeout(Duration::from_secs(5), working).await;
    }

    async fn compact(&self, at: usize) {
        let client = self.hosts[at].client();
        until("a compaction", async || {
            let revision = client.put("history/key", "").await.ok()?.revision;
            client.compact(revision).await.ok()
        })
        .await;
    }

    async fn flood(&self, at: usize) {
        let (client, value) = (self.hosts[at].client(), "x".repeat(1 << 20));
        for _ in 0..4 {
            for _ in 0..18 {
                until("a large write", async || {
                    client.put("history/large", &value).await.ok()
                })
                .await;
            }
            self.compact(at).await;
        }
    }
}

impl Drop for Operator {
    /// If the test has failed, prints the actions. The members then print their logs.
    fn drop(&mut self) {
        if std::thread::panicking() {
            let previous = self.previous.as_ref();
            let previous = previous.map(|path| format!("PREVIOUS_RELEASE={} ", path.display()));
            eprintln!(
                "--- actions\n{}\n--- to replay\n{}SEED={} cargo test -p {} --test operator -- --ignored",
                self.history.join("\n"),
                previous.unwrap_or_default(),
                self.seed,
                env!("CARGO_PKG_NAME")
            );
        }
    }
}
