//! Runs the decisions about alarms and compactions on a simulated cluster, in virtual time.
//!
//! The members decide at random moments, even while they replay their logs. A real member catches
//! up first, but its proposal can be delayed just as long.

use std::collections::{BTreeMap, BTreeSet};
use std::error::Error;
use std::time::Duration;

use raft_kv_store::api;
use raft_node::testing::SteppedCluster;
use rand::prelude::*;
use tokio::time::Instant;

use super::alarm;
use super::space::{Disk, Situation, Usage};
use crate::formats::DISK_PREFIX;
use crate::member::compactor::Retention;
use crate::state::{Command, Records, State};

type Checked<T = ()> = Result<T, Box<dyn Error>>;

const IDS: [u64; 3] = [1, 2, 3];
const KEPT: Duration = Duration::from_secs(100);
const QUOTA: u64 = 1000;

struct World {
    cluster: SteppedCluster<State>,
    now: Instant,
    /// What the running members have in memory.
    tasks: BTreeMap<u64, (Disk, Retention)>,
    full: BTreeSet<u64>,
    over_quota: Option<u64>,
    /// When each revision was first applied.
    written: BTreeMap<i64, Instant>,
}

impl World {
    fn records(&self, id: u64) -> Checked<Records> {
        let records = self.cluster.machine(id)?.records();
        Ok(Records::clone(&records.borrow()))
    }

    fn decide(&mut self, id: u64) -> Checked {
        let situation = Situation {
            id,
            // A deposed leader may still believe that it leads.
            is_leader: true,
            voters: IDS.into(),
            reachable: self.cluster.ids(),
            records: self.records(id)?.into(),
            usage: Usage {
                size: 2 * QUOTA,
                used: QUOTA + u64::from(self.over_quota == Some(id)),
                free: if self.full.contains(&id) { 0 } else { 1 << 30 },
                capacity: 1 << 30,
            },
            quota: Some(QUOTA),
            version: 2,
        };
        let view = self.cluster.machine(id)?.reader().view()?;
        let new = || (Disk::default(), Retention::new(KEPT, self.now));
        let (disk, retention) = self.tasks.entry(id).or_insert_with(new);
        let space = situation.decide(disk).map(|it| Command::Extra(it.update));
        for command in space.into_iter().chain(retention.decide(&view, self.now)) {
            self.cluster.propose(id, &command)?;
        }
        Ok(())
    }

    fn kill(&mut self, id: u64) -> Checked {
        self.tasks.remove(&id);
        Ok(self.cluster.kill(id)?)
    }

    /// Checks that no revision was compacted too early, and advances the time.
    fn pass(&mut self, time: Duration) -> Checked {
        for id in self.cluster.ids() {
            let view = self.cluster.machine(id)?.reader().view()?;
            for revision in 1..=view.revision() {
                self.written.entry(revision).or_insert(self.now);
            }
            let age = view.compacted().map(|it| self.now - self.written[&it]);
            require(age.is_none_or(|it| it >= KEPT), "young revisions are kept")?;
        }
        self.now += time;
        Ok(())
    }

    fn disturb(&mut self, random: &mut StdRng) -> Checked {
        for _ in 0..200 {
            let id = random.random_range(1..=3);
            let is_down = !self.cluster.ids().contains(&id);
            match random.random_range(0..20) {
                0..5 if is_down => self.cluster.restart(id)?,
                _ if is_down => {}
                0 => self.kill(id)?,
                1 => self.cluster.lose(),
                2..4 => self.full = &self.full ^ &BTreeSet::from([id]),
                4 => {
                    let put = api::Put {
                        key: "a".into(),
                        ..api::Put::default()
                    };
                    self.cluster.propose(id, &api::Command::Put(put).into())?;
                }
                5..8 => self.cluster.run(random.random_range(1..15))?,
                8..10 => self.cluster.apply(id)?,
                10..13 => drop(self.cluster.deliver()?),
                _ => self.decide(id)?,
            }
            self.pass(KEPT / 100)?;
        }
        Ok(())
    }

    /// Lets all members work for half a retention period. Returns those that have an alarm.
    fn recover(&mut self) -> Checked<Vec<u64>> {
        for id in IDS {
            if !self.cluster.ids().contains(&id) {
                self.cluster.restart(id)?;
            }
        }
        self.cluster.elect()?;
        self.cluster.run(50)?;
        for _ in 0..5 {
            for id in IDS.repeat(2) {
                self.decide(id)?;
                self.cluster.run(1)?;
            }
            self.pass(KEPT / 10)?;
        }
        let alarms = alarm::alarms(&self.records(1)?);
        Ok(alarms.iter().map(|alarm| alarm.member_id).collect())
    }
}

fn require(holds: bool, claim: &str) -> Checked {
    holds.then_some(()).ok_or_else(|| claim.into())
}

fn run(seed: u64) -> Checked {
    let random = &mut StdRng::seed_from_u64(seed);
    let mut world = World {
        cluster: SteppedCluster::new(3)?,
        now: Instant::now(),
        tasks: BTreeMap::new(),
        full: BTreeSet::new(),
        over_quota: None,
        written: BTreeMap::new(),
    };
    world.disturb(random)?;
    let is_right = world.recover()?.is_empty() == (world.full.len() < 2);
    require(is_right, "the alarm is on unless a majority has room")?;

    world.over_quota = Some(1);
    world.recover()?;
    world.over_quota = None;
    world.disturb(random)?;
    world.full.clear();
    require(world.recover()? == [1], "only the quota's alarm stays")?;
    let mut names = world.records(1)?.into_keys();
    let is_clean = !names.any(|name| name.starts_with(DISK_PREFIX));
    require(is_clean, "a disk with room has no record")?;

    for _ in 0..3 {
        IDS.into_iter().try_for_each(|id| world.kill(id))?;
        world.recover()?;
    }
    let view = world.cluster.machine(1)?.reader().view()?;
    let is_compacted = view.compacted() == Some(view.revision());
    require(is_compacted, "revisions grow old across restarts")
}

#[test]
fn alarms_and_compactions_survive_elections_and_restarts() {
    let seed = std::env::var("SEED").map(|it| it.parse().expect("SEED is a number"));
    for seed in seed.map_or(0..=19, |seed| seed..=seed) {
        if let Err(claim) = run(seed) {
            panic!(
                "violated: {claim}\nreplay: SEED={seed} cargo test -p raft-kv-server --lib \
                 alarms_and_compactions"
            );
        }
    }
}
