//! A simulator for Raft clusters. A seed determines the cluster's settings and all faults. The
//! simulator checks each run. A failing run is shrunk and printed as a short trace, called its
//! *story*.
//!
//! The simulator tries to find bugs in the engine. To make sure that its checks work, it is also
//! tested with engines that contain known bugs.
//!
//! | module | contents |
//! |---|---|
//! | `plan` | the events of a run as data, which can be generated, printed, shrunk and saved |
//! | `world` | executes a plan with simulated nodes, disks, a network and virtual time |
//! | `check` | the properties that must hold, mostly one per file |
//! | `linearizability` | checks whether the client history is linearizable |
//! | `shrink` | reduces a failing plan to a short one |
//! | `story` | a run as text, in the trace format of the `diagram` crate |
//! | `link` | a run encoded in a URL for the book's playground |
//!
//! A seed produces the same output on every machine. The simulator has a single random number
//! generator with a fixed algorithm, uses only integers and no real clock, and never iterates over
//! unordered maps.
//!
//! # Simulating another engine
//!
//! `Cargo.toml` refers to the engine only by its path. So you can copy the repository, modify the
//! engine in the copy, and build the simulator there. `cargo lab` does this for the bugs in
//! `labs/`, which the simulator must find. `cargo lab try FILE` does it for a change of your own.
//! The labs also test the three properties that have no unit test in this crate: `removed-leader`,
//! `protocol` and `keeps-running`.
//!
//! # Lease-based reads
//!
//! Lease-based reads are correct only if all clocks run at the same rate. If the clock rates in a
//! run differ, leaders confirm each read with heartbeats instead.
//!
//! A restarted voter has forgotten its leader and could vote for another node immediately, which
//! would break the lease. In a cluster with leases, a crashed node therefore stays down for at
//! least an election timeout, as the engine's `ReadMode::Lease` requires.

mod check;
#[cfg(feature = "cli")]
mod cli;
mod linearizability;
mod link;
mod plan;
mod random;
mod run;
mod shrink;
mod story;
mod tally;
mod world;

pub use check::{Property, Violation};
#[cfg(feature = "cli")]
pub use cli::main;
pub use linearizability::{Operation, Request, check as check_history};
pub use link::{LONGEST_RUN, Link};
pub use plan::{
    Action, CLIENTS, Event, FOREVER, Harm, KEYS, LATENCY, Lean, MOST_NODES, Mishap, Moment,
    NodeSettings, Plan, Settings, Step, TICK, Target, Way, Weather, WriteFate, standard_node,
};
pub use random::split_mix;
pub use run::{Outcome, RunOptions, run};
pub use shrink::{Shrunk, shrink};
pub use story::trace;
pub use tally::Tally;
pub use world::{
    End, EntryView, Exchange, FollowerView, Live, MessageFields, MessageView, NodeView, Registers,
    RequestView, Told, narrate,
};
