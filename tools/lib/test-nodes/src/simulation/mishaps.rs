//! Faults that are scheduled as events: partitions and crashes.

use std::ops::RangeInclusive;

use raft_kernel::NodeId;

use super::clients::CHECK_INTERVAL;
use super::{
    Cut, Event, NODES, PACE, STORM, Simulated, Simulation, Slot, Time, Verdict, Weather, failed,
};

/// The time between two partitions, in milliseconds.
const PARTITION_INTERVAL: RangeInclusive<u64> = 1500..=6000;
/// The length of a partition, in milliseconds.
const PARTITION_LENGTH: RangeInclusive<u64> = 500..=4000;
/// How long a node runs before it crashes, in milliseconds.
const UPTIME: RangeInclusive<u64> = 3000..=15_000;
/// How long a node is down after a crash, in milliseconds.
const DOWNTIME: RangeInclusive<u64> = 100..=2500;
/// The number of proposals before the faults end, not counting retries.
const PROPOSALS: u64 = 50;
/// The maximum number of proposals in one burst.
const BURST: u64 = 5;

impl<N: Simulated> Simulation<N> {
    /// Schedules the proposals, the first faults, and the end of the faults.
    pub(super) fn plan_the_storm(&mut self) {
        let lasts = PROPOSALS * STORM;
        let mut left = PROPOSALS;
        while left > 0 {
            let burst = self.random.between(1..=BURST.min(left));
            let when = Time(self.random.between(0..=lasts));
            self.queue.at(when, Event::Propose(burst));
            self.clients.to_come += 1;
            left -= burst;
        }
        let cut_off = Time(self.random.between(PARTITION_INTERVAL));
        self.queue.at(cut_off, Event::CutOff);
        for id in NODES {
            let stop = Time(self.random.between(UPTIME));
            self.queue.at(stop, Event::Stop(id));
        }
        self.queue.at(Time(lasts), Event::CalmDown);
    }

    pub(super) fn cut_off(&mut self) {
        if self.calm_since.is_some() {
            return;
        }
        let id = self.some_node();
        let cut = match self.random.between(0..=3) {
            0 => Cut::Deaf(id),
            1 => Cut::Mute(id),
            2 => Cut::Between(id, id % 3 + 1),
            _ => Cut::Alone(id),
        };
        self.network.cut = Some(cut);
        let heal = self.now + self.random.between(PARTITION_LENGTH);
        self.queue.at(heal, Event::Heal);
    }

    pub(super) fn heal(&mut self) {
        if self.network.cut.take().is_some() {
            let next = self.now + self.random.between(PARTITION_INTERVAL);
            self.queue.at(next, Event::CutOff);
        }
    }

    pub(super) fn stop(&mut self, id: NodeId) {
        if self.calm_since.is_some() {
            return;
        }
        let storage = match self.nodes.remove(&id) {
            Some(Slot::Running(node)) => node.stop(),
            Some(Slot::Stopped(storage)) => storage,
            None => return,
        };
        self.nodes.insert(id, Slot::Stopped(storage));
        self.network.down.insert(id);
        let start = self.now + self.random.between(DOWNTIME);
        self.queue.at(start, Event::Start(id));
        // All unanswered proposals to this node now have an unknown outcome.
        self.hear_answers(id);
    }

    pub(super) fn start(&mut self, id: NodeId) -> Verdict {
        let Some(Slot::Stopped(storage)) = self.nodes.get(&id) else {
            return Ok(());
        };
        let (seed, pace) = (self.random.between(0..=u64::MAX), self.random.between(PACE));
        let node = N::start(id, seed, pace, storage.clone());
        let node = node.map_err(|error| failed(id, &*error))?;
        self.nodes.insert(id, Slot::Running(node));
        self.network.down.remove(&id);
        let stop = self.now + self.random.between(UPTIME);
        self.queue.at(stop, Event::Stop(id));
        self.settle(id)
    }

    /// Ends all faults, and restarts the crashed nodes.
    pub(super) fn calm_down(&mut self) -> Verdict {
        self.calm_since = Some(self.now);
        self.network.weather = Weather::calm();
        self.network.cut = None;
        for id in NODES {
            self.start(id)?;
        }
        self.queue
            .at(self.now + CHECK_INTERVAL, Event::LookForAnswers);
        Ok(())
    }
}
