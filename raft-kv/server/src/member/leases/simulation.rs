//! Leases in virtual time, with elections, restarts, outages and stalled disks.
//!
//! The states and the leader's task are the real ones. Raft is replaced by a list of entries, in
//! which a former leader's proposals are either lost or arrive late.

use std::cell::RefCell;
use std::collections::{BTreeMap, VecDeque};
use std::rc::Rc;
use std::time::Duration;

use raft_kernel::Term;
use raft_kv_store::api::{self, LeaseId};
use raft_node::Machine;
use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};
use tokio::sync::oneshot;
use tokio::task::{JoinHandle, LocalSet, spawn_local};
use tokio::time::{Instant, sleep, timeout};

use super::expiry::{Cluster, Leader};
use crate::formats::CLUSTER_VERSION;
use crate::limits::REQUEST_TIMEOUT;
use crate::state::clocks::{TICK, Tenure};
use crate::state::entry::Sender;
use crate::state::{Command, LeaseCommand, LeaseOutput, Output, State};

const STEP: Duration = Duration::from_millis(20);
const TTL_SECONDS: i64 = 3;
const TTL: Duration = Duration::from_secs(TTL_SECONDS.unsigned_abs());

type Proposal = (Sender, Command, oneshot::Sender<Output>);

#[derive(Default)]
struct Raft {
    term: Term,
    is_away: bool,
    proposed: VecDeque<Proposal>,
}

impl Raft {
    fn propose(&mut self, sender: Sender, command: Command) -> oneshot::Receiver<Output> {
        let (answer, output) = oneshot::channel();
        self.proposed.push_back((sender, command, answer));
        output
    }
}

impl Cluster for Rc<RefCell<Raft>> {
    async fn confirm(&self, term: Term) -> bool {
        while self.borrow().is_away {
            sleep(STEP).await;
        }
        self.borrow().term == term
    }

    async fn commit(&self, sender: Sender, command: LeaseCommand) -> bool {
        let output = self.borrow_mut().propose(sender, Command::Lease(command));
        let output = timeout(REQUEST_TIMEOUT, output).await;
        output == Ok(Ok(Output::Lease(LeaseOutput::IsCurrent(true))))
    }
}

/// What has happened since a lease's last acknowledged renewal, and since the last attempt.
struct Holder {
    renewed_at: Instant,
    /// The time in which the servers were there, and a tick for each outage.
    available: Duration,
    /// The time since the last attempt in which the servers and their disks worked.
    neglected: Duration,
    /// Whether there has been no fault since the last renewal.
    is_undisturbed: bool,
}

impl Holder {
    fn new() -> Self {
        Holder {
            renewed_at: Instant::now(),
            available: Duration::ZERO,
            neglected: Duration::ZERO,
            is_undisturbed: true,
        }
    }
}

struct World {
    random: StdRng,
    replay: String,
    raft: Rc<RefCell<Raft>>,
    members: [State; 3],
    leader: usize,
    task: Option<JoinHandle<()>>,
    /// Proposals of former leaders that are still on their way.
    delayed: VecDeque<Proposal>,
    is_stalled: bool,
    /// When the last epoch began.
    begun_at: Instant,
    holders: BTreeMap<LeaseId, Holder>,
    last_id: LeaseId,
}

impl World {
    fn new(seed: u64) -> Self {
        let mut members = [(); 3].map(|()| State::new());
        for member in &mut members {
            member.set_cluster_version(CLUSTER_VERSION);
        }
        World {
            random: StdRng::seed_from_u64(seed),
            replay: format!("replay: SEED={seed} cargo test -p raft-kv-server --lib simulation"),
            raft: Rc::default(),
            members,
            leader: 0,
            task: None,
            delayed: VecDeque::new(),
            is_stalled: false,
            begun_at: Instant::now(),
            holders: BTreeMap::new(),
            last_id: 0,
        }
    }

    async fn run(mut self) {
        self.elect().await;
        // In some runs, no leader lasts as long as a lease.
        let longest = if self.random.random() { 60 } else { 400 };
        for _ in 0..30 {
            self.pass(25..longest).await;
            self.disturb();
            match self.random.random_range(0..5) {
                0 => self.raft.borrow_mut().is_away = true,
                1 => self.is_stalled = true,
                _ => {
                    self.elect().await;
                    continue;
                }
            }
            self.pass(30..500).await;
            for _ in 0..self.random.random_range(0..3) {
                self.elect().await;
                self.pass(1..5).await;
            }
            (self.raft.borrow_mut().is_away, self.is_stalled) = (false, false);
        }
    }

    fn disturb(&mut self) {
        for holder in self.holders.values_mut() {
            holder.is_undisturbed = false;
            holder.available += TICK;
        }
    }

    /// Ends the term, restarts some or all members, and starts the next leader's task.
    async fn elect(&mut self) {
        if let Some(task) = self.task.take() {
            task.abort();
            task.await.expect_err("the task runs until its term ends");
        }
        let mut raft = self.raft.borrow_mut();
        let surviving = raft.proposed.drain(..).filter(|_| self.random.random());
        self.delayed.extend(surviving);
        for member in self
            .members
            .iter_mut()
            .filter(|_| self.random.random_ratio(1, 4))
        {
            let mut image = Vec::new();
            member.image().and_then(|write| write(&mut image)).unwrap();
            *member = State::restore(&mut &image[..]).unwrap();
            member.set_cluster_version(CLUSTER_VERSION);
        }
        raft.term += 1;
        self.leader = self.random.random_range(0..3);
        let leader = Leader {
            cluster: Rc::clone(&self.raft),
            clocks: self.members[self.leader].clocks(),
            tenure: Tenure {
                term: raft.term,
                max_gap: 5 * TICK,
            },
        };
        self.task = Some(spawn_local(async move { leader.run().await }));
    }

    async fn pass(&mut self, steps: std::ops::Range<u32>) {
        for _ in 0..self.random.random_range(steps) {
            sleep(STEP).await;
            if self.raft.borrow().is_away {
                continue;
            }
            for holder in self.holders.values_mut() {
                holder.available += STEP;
                holder.neglected += STEP * u32::from(!self.is_stalled);
            }
            self.renew_some();
            if !self.is_stalled {
                self.commit();
            }
            self.check();
        }
    }

    /// A third of the clients renew often, a third at the last moment, and a third never.
    fn renew_some(&mut self) {
        let clocks = self.members[self.leader].clocks();
        if clocks.lock().tenure.is_none() {
            return;
        }
        for (&id, holder) in &mut self.holders {
            let is_due = match id % 3 {
                0 => id < 10 && self.random.random_ratio(1, 30),
                1 => holder.available > TTL && self.random.random_ratio(1, 8),
                _ => false,
            };
            if !is_due {
                continue;
            }
            if clocks.lock().renew_in_memory(id).is_some() {
                *holder = Holder::new();
                holder.is_undisturbed = !self.is_stalled;
                continue;
            }
            assert!(
                holder.renewed_at <= self.begun_at || id % 3 == 1 || holder.available >= TTL,
                "a timely renewal of lease {id} needs the disk; {}",
                self.replay
            );
            holder.neglected = Duration::ZERO;
            let renew = Command::Lease(LeaseCommand::Renew(vec![id]));
            drop(self.raft.borrow_mut().propose(Sender::Member, renew));
        }
    }

    fn commit(&mut self) {
        let mut entries = std::mem::take(&mut self.raft.borrow_mut().proposed);
        if self.random.random_ratio(1, 5) {
            entries.append(&mut self.delayed);
        }
        for (sender, command, answer) in entries {
            let output = self.apply(&sender, &command);
            match command {
                Command::Lease(LeaseCommand::Begin(_)) => {
                    self.begun_at = Instant::now();
                    self.holders
                        .values_mut()
                        .for_each(|it| it.is_undisturbed = false);
                }
                Command::Lease(LeaseCommand::Renew(ids)) if self.is_alive(ids[0]) => {
                    self.holders.insert(ids[0], Holder::new());
                }
                _ => {}
            }
            let _ = answer.send(output);
        }
        if self.random.random_ratio(1, 25) {
            self.last_id += 1;
            self.apply(
                &Sender::Member,
                &api::Command::Grant(self.last_id, TTL_SECONDS).into(),
            );
            self.holders.insert(self.last_id, Holder::new());
        }
    }

    fn apply(&mut self, sender: &Sender, command: &Command) -> Output {
        let [first, second, third] = self.members.each_mut().map(|member| {
            let output = member.apply_from(sender.clone(), command.clone());
            member.end_batch().unwrap();
            (output, member.clocks().lock().count())
        });
        assert!(
            first == second && first == third,
            "the members disagree; {}",
            self.replay
        );
        first.0
    }

    fn is_alive(&self, id: LeaseId) -> bool {
        self.members[0].clocks().lock().left(id).is_some()
    }

    fn check(&mut self) {
        for (id, holder) in std::mem::take(&mut self.holders) {
            let (available, neglected, replay) = (holder.available, holder.neglected, &self.replay);
            if self.is_alive(id) {
                // A lease starts over once, and each short epoch loses its last moments.
                let limit = if holder.is_undisturbed {
                    TTL + 2 * TICK
                } else {
                    3 * TTL
                };
                assert!(
                    neglected <= limit,
                    "lease {id} lives after {neglected:?}; {replay}"
                );
                self.holders.insert(id, holder);
            } else {
                let is_due = holder.renewed_at.elapsed() >= TTL && available >= TTL;
                assert!(
                    is_due,
                    "lease {id} ended after {available:?} of service; {replay}"
                );
            }
        }
    }
}

#[test]
fn a_lease_ends_if_and_only_if_its_client_could_have_renewed_it_and_did_not() {
    let seed = std::env::var("SEED").map(|seed| seed.parse().expect("SEED is a number"));
    for seed in seed.map_or(0..=19, |seed| seed..=seed) {
        let mut runtime = tokio::runtime::Builder::new_current_thread();
        let runtime = runtime.enable_time().start_paused(true).build().unwrap();
        LocalSet::new().block_on(&runtime, async { World::new(seed).run().await });
    }
}

#[tokio::test(start_paused = true)]
async fn a_lease_ends_even_if_every_term_is_shorter_than_a_tick() {
    let elections = async {
        let (mut world, granted_at) = (World::new(0), Instant::now());
        let id = LeaseId::MAX;
        world.apply(&Sender::Member, &api::Command::Grant(id, 1).into());
        while world.is_alive(id) {
            assert!(granted_at.elapsed() < Duration::from_secs(10));
            world.elect().await;
            for _ in 0..4 {
                sleep(TICK / 5).await;
                world.commit();
            }
        }
        assert!(granted_at.elapsed() >= Duration::from_secs(1));
    };
    LocalSet::new().run_until(elections).await;
}
