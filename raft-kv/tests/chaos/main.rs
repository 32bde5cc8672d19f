//! Runs three members as separate processes, and subjects them to `kill -9`, `kill -STOP`, network
//! partitions and disk failures while several kinds of clients use them. To run more rounds:
//!
//! ```text
//! CHAOS_ROUNDS=100 cargo test -p raft-kv --test chaos -- --ignored --nocapture
//! ```
//!
//! `SEED` replays the faults of an earlier run, but not their exact timing.
//!
//! As root on Linux, each member gets its own network namespace (this needs `iproute2`) and its own
//! file system, which can lose power (this also needs `xfsprogs`). Otherwise, or if
//! `CHAOS_NAMESPACES` is `no`, relays cut the links, and a power failure only kills the process.
//! The test then reports these parts as skipped.

mod client;
mod counters;
mod disks;
mod history;
mod locks;
mod members;
mod namespaces;
mod network;
mod plan;
mod registers;
mod relays;
mod shared;
mod watchers;

use std::path::Path;
use std::sync::Arc;
use std::time::{Duration, Instant};

use raft_kv_server::proto::etcdserverpb::StatusRequest;
use raft_kv_server::proto::etcdserverpb::maintenance_client::MaintenanceClient;
use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};
use tokio::sync::watch;
use tokio::task::JoinSet;
use tokio::time::timeout;
use tonic::transport::{Channel, Endpoint};

use client::Client;
use members::Members;
use plan::{ALL_KINDS, Round, plan};
use registers::Registers;
use shared::{Done, Shared, lock};
use watchers::{Change, Seen};

/// How long the cluster may take to recover from faults on a busy machine. An election takes two
/// seconds.
const RECOVERY: Duration = Duration::from_secs(30);

/// How long clients may take to finish.
const TIMEOUT: Duration = Duration::from_secs(60);

/// The number of clients of each kind.
const REGISTERS: u64 = 4;
const COUNTERS: usize = 2;
const LOCKS: u64 = 3;
const WATCHERS: u64 = 3;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "takes long; run it with --ignored"]
async fn histories_are_linearizable_and_complete_whatever_fails() {
    let name = "histories_are_linearizable_and_complete_whatever_fails";
    if let Some(passed) = namespaces::run_inside(name) {
        assert!(passed, "the test failed in its namespaces; see its output");
        return;
    }
    let number = |name: &str| {
        let text = std::env::var(name).ok()?;
        Some(text.parse::<u64>().expect("the variable holds a number"))
    };
    let seed = number("SEED");
    let seed = seed.unwrap_or_else(|| getrandom::u64().expect("there are random numbers"));
    let rounds = number("CHAOS_ROUNDS").map_or(ALL_KINDS, |rounds| {
        rounds.try_into().expect("CHAOS_ROUNDS fits in a `usize`")
    });
    let replay = format!(
        "SEED={seed} CHAOS_ROUNDS={rounds} cargo test -p raft-kv --test chaos -- --ignored --nocapture"
    );
    println!("{replay}");
    let directory = tempfile::Builder::new().prefix("chaos-").tempdir();
    // Keep the files if the test fails.
    let directory = directory.expect("the disk works").keep();
    let mut test = Test::new(&directory, seed)
        .await
        .expect("the cluster starts");
    let result = test.run(&plan(seed, rounds)).await;
    if let Err(why) = result {
        test.save(&directory);
        panic!(
            "{why}\n\nThe histories and the members' logs are in {}. To repeat the faults:\n\n  {replay}\n",
            directory.display()
        );
    }
    drop(test);
    std::fs::remove_dir_all(&directory).expect("the disk works");
}

struct Test {
    members: Members,
    channels: Vec<Channel>,
    random: StdRng,
    shared: Shared,
    registers: Arc<Registers>,
    watched: Vec<Seen>,
    /// Each member's final history.
    histories: Vec<Vec<Change>>,
    /// The last revision, as soon as it is known.
    last: watch::Sender<i64>,
    /// The client tasks. A counter client returns its number of increments.
    clients: JoinSet<Result<i64, String>>,
    watchers: JoinSet<Result<(), String>>,
    slowest: Duration,
}

impl Test {
    /// Starts the members and the clients.
    async fn new(directory: &Path, seed: u64) -> Result<Test, String> {
        let mut members = Members::new(directory).await?;
        let connect = |address: &String| {
            let endpoint = Endpoint::from_shared(format!("http://{address}"));
            endpoint.expect("the URL is valid").connect_lazy()
        };
        let channels: Vec<Channel> = members.clients.iter().map(connect).collect();
        for (id, member) in channels.iter().enumerate() {
            members.start(id)?;
            wait_for(member).await;
        }

        let addresses = members.clients.clone();
        let mut seeds = (1..).map(|client| seed.wrapping_add(client));
        let mut client = || Client::new(&addresses, seeds.next().unwrap_or_default());
        let (shared, registers) = (Shared::new(), Arc::new(Registers::default()));
        let mut clients = JoinSet::new();
        for _ in 0..REGISTERS {
            let work = registers::work(client(), Arc::clone(&registers), shared.clone());
            clients.spawn(async { work.await.map(|()| 0) });
        }
        for id in 0..COUNTERS {
            clients.spawn(counters::work(client(), id, shared.clone()));
        }
        for _ in 0..LOCKS {
            let work = locks::work(client(), shared.clone());
            clients.spawn(async { work.await.map(|()| 0) });
        }
        let (last, mut watchers) = (watch::Sender::new(i64::MAX), JoinSet::new());
        let watched: Vec<Seen> = (0..WATCHERS).map(|_| Seen::default()).collect();
        for watched in &watched {
            let (watched, last) = (Arc::clone(watched), last.subscribe());
            watchers.spawn(watchers::watch(client(), watched, last, shared.clone()));
        }
        Ok(Test {
            members,
            channels,
            random: StdRng::seed_from_u64(seed),
            shared,
            registers,
            watched,
            histories: Vec::new(),
            last,
            clients,
            watchers,
            slowest: Duration::ZERO,
        })
    }

    async fn run(&mut self, plan: &[Round]) -> Result<(), String> {
        self.progress(|_, done| done.locks > 0 && done.writes > 0 && done.increments > 0)
            .await?;
        for (number, round) in (1..).zip(plan) {
            let failed = |why| format!("round {number}, {round:?}: {why}");
            self.disturb(round).await.map_err(failed)?;
        }
        // All kinds of clients must make progress again.
        let all = |before: &Done, done: &Done| {
            done.reads > before.reads
                && done.writes > before.writes
                && done.increments > before.increments
                && done.locks > before.locks
        };
        self.progress(all).await?;
        self.finish().await
    }

    /// Injects a round's faults, heals them, and waits until the cluster recovers.
    async fn disturb(&mut self, round: &Round) -> Result<(), String> {
        self.members.check()?;
        let leader = self.leader().await;
        let member = |place| (leader + place) % 3;
        for (from, to) in &round.cut {
            let network = &mut self.members.network;
            network.cut(member(*from), member(*to), round.link)?;
        }
        for place in &round.paused {
            self.members.signal(member(*place), "STOP");
        }
        for place in &round.full {
            self.members.fill_disk(member(*place))?;
        }
        let unplugged: Vec<usize> = round.unplugged.iter().copied().map(member).collect();
        self.members.cut_power(&unplugged)?;
        for place in &round.killed {
            self.members.kill(member(*place))?;
        }
        let mut done = self.shared.done.subscribe();
        let enough = done.borrow().writes + round.writes;
        let enough = done.wait_for(|done| done.writes >= enough);
        // Without a quorum, nothing is written.
        let _ = timeout(round.at_most, enough).await;
        self.members.heal()?;

        let began = Instant::now();
        let some = |before: &Done, done: &Done| {
            done.writes >= before.writes + 10 && done.reads >= before.reads + 10
        };
        self.progress(some).await?;
        self.slowest = self.slowest.max(began.elapsed());
        Ok(())
    }

    /// Waits until the clients have made enough progress. Fails on timeout, or if a client exits.
    async fn progress(&mut self, is_enough: impl Fn(&Done, &Done) -> bool) -> Result<(), String> {
        let mut done = self.shared.done.subscribe();
        let before = *done.borrow();
        tokio::select! {
            enough = timeout(RECOVERY, done.wait_for(|done| is_enough(&before, done))) => {
                if enough.is_err() {
                    let now = *self.shared.done.borrow();
                    self.members.check()?;
                    return Err(format!(
                        "no progress for {RECOVERY:?}, although there are no faults.\n\
                         before: {before:?}\nnow: {now:?}"
                    ));
                }
                Ok(())
            }
            Some(ended) = self.clients.join_next() => {
                Err(format!("a client has ended: {ended:?}"))
            }
            Some(ended) = self.watchers.join_next() => {
                Err(format!("a watcher has ended: {ended:?}"))
            }
        }
    }

    /// Returns the leader, or member 0 if there is none.
    async fn leader(&self) -> usize {
        for (id, member) in self.channels.iter().enumerate() {
            let mut member = MaintenanceClient::new(member.clone());
            let status = timeout(Duration::from_secs(1), member.status(StatusRequest {})).await;
            if let Ok(Ok(status)) = status {
                let status = status.into_inner();
                if status
                    .header
                    .is_some_and(|own| own.member_id == status.leader)
                {
                    return id;
                }
            }
        }
        0
    }

    /// Stops the clients, and checks everything that they have seen.
    async fn finish(&mut self) -> Result<(), String> {
        self.shared.is_over.send_replace(true);
        let mut additions = 0;
        while let Some(ended) = timeout(TIMEOUT, self.clients.join_next())
            .await
            .map_err(|_| "the clients do not finish")?
        {
            additions += ended.map_err(|panic| panic.to_string())??;
        }
        let mut client = Client::new(&self.members.clients, 0);
        let mut last = 0;
        for _ in 0..100 {
            // Revisions are never 0. Each attempt needs a fresh value, because an earlier one may
            // have taken effect.
            let value = client.random.random::<u64>().to_string();
            last = shared::known(client.put("last", &value).await)?.unwrap_or(0);
            if last > 0 {
                break;
            }
        }
        if last == 0 {
            return Err("the last write is not acknowledged".to_owned());
        }
        self.last.send_replace(last);
        while let Some(ended) = timeout(TIMEOUT, self.watchers.join_next())
            .await
            .map_err(|_| "a watcher does not see the last revision")?
        {
            ended.map_err(|panic| panic.to_string())??;
        }

        for member in &self.channels {
            let history = history::read(member.clone(), last).await?;
            self.histories.push(history);
        }
        let history = &self.histories[0];
        for (id, member) in self.channels.iter().enumerate() {
            history::same(&format!("member {id}"), &self.histories[id], history)?;
            history::check_states(member.clone(), history, &mut self.random).await?;
        }
        for (id, watched) in self.watched.iter().enumerate() {
            let mut watched = lock(watched);
            watched.retain(|change| change.revision <= last);
            history::same(&format!("watcher {id}"), &watched, history)?;
        }
        history::check_writes(history, &self.shared.acknowledged())?;
        let holders = history::check_lock(history)?;
        let counter = client.get(counters::COUNTER).await;
        let counter = shared::known(counter)?.ok_or("a read has no answer")?;
        let counter = registers::number(counter.as_ref())?;
        if i64::try_from(counter) != Ok(additions) {
            return Err(format!(
                "the counter is {counter} after {additions} additions"
            ));
        }
        let registers = self.registers.check()?;
        let done = *self.shared.done.borrow();
        println!(
            "{registers} registers, {holders} holders of the lock, {} changes; {done:?}; slowest \
             recovery {:?}",
            history.len(),
            self.slowest
        );
        Ok(())
    }

    /// Saves everything that the clients have seen to files in `directory`.
    fn save(&self, directory: &Path) {
        let write = |name: &str, text: String| {
            if let Err(error) = std::fs::write(directory.join(name), text) {
                println!("cannot write {name}: {error}");
            }
        };
        write("registers.txt", self.registers.text());
        write(
            "acknowledged.txt",
            format!("{:#?}", self.shared.acknowledged()),
        );
        for (id, watched) in self.watched.iter().enumerate() {
            write(&format!("watcher-{id}.txt"), watchers::text(&lock(watched)));
        }
        for (id, history) in self.histories.iter().enumerate() {
            write(&format!("history-{id}.txt"), watchers::text(history));
        }
    }
}

/// Waits until a member answers.
async fn wait_for(member: &Channel) {
    let mut member = MaintenanceClient::new(member.clone());
    harness::poll::until("a member to start", async || {
        let status = timeout(Duration::from_secs(1), member.status(StatusRequest {})).await;
        status.ok()?.ok()
    })
    .await;
}
