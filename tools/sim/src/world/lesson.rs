//! Runs for the book's tour. They can do things that a plan cannot express, so they have no link.

use raft_kernel::{ConfState, NodeId};

use super::World;
use super::disk::Disk;
use super::live::{Live, watched};
use super::queue::Happening;
use crate::check::{Violation, place};
use crate::plan::{Moment, Plan};
use crate::run::RunOptions;

impl World<'_> {
    /// The engine has no setting for the spread, so in a lesson our timer overrides its own.
    pub(super) fn spread_timeout(&mut self, id: NodeId) {
        let server = &mut self.servers[place(id)];
        if let (Some(_), Some(node), Some(watch)) = (server.spread, &mut server.node, &self.watch) {
            node.set_election_timeout(watch.timers[place(id)].timeout);
        }
    }
}

impl Live {
    /// Starts a cluster in term 0 with empty logs, so that its numbers are those of the paper. All
    /// nodes are voters, and election timeouts vary by less than `spread` ticks.
    ///
    /// A violated property does not end the run, because a reader should see the harm in the logs.
    /// [`Live::first_violation`] reports it.
    pub fn lesson(plan: Plan, spread: u32) -> Self {
        let mut world = watched(plan, Moment::MAX, RunOptions::default());
        let founders = ConfState::of_voters(world.ids());
        world.checks.begin_lesson(&founders);
        for server in &mut world.servers {
            server.disk = Disk::empty();
            server.founders = founders.clone();
            server.spread = Some(spread);
        }
        Live::boot(world)
    }

    /// Returns the first violation in a [lesson](Live::lesson).
    pub fn first_violation(&self) -> Option<&Violation> {
        self.world.checks.first_violation()
    }

    /// Lets a copy of a message in flight arrive as soon as the run continues, unless it is lost.
    pub fn deliver_copy(&mut self, message: u64) {
        let world = &mut self.world;
        let mut flights = world.watch.iter().flat_map(|watch| &watch.flights);
        if let Some(flight) = flights.find(|it| it.id == message && !it.lost) {
            let (message, sent) = (flight.message.clone(), flight.sent);
            world.on_their_way += 1;
            (world.queue).at(world.now, Happening::Arrives { message, sent });
        }
    }

    /// Stops showing a message. It still arrives if the run lasts until it is due.
    pub fn hide_message(&mut self, message: u64) {
        if let Some(watch) = &mut self.world.watch {
            watch.flights.retain(|flight| flight.id != message);
        }
    }
}
