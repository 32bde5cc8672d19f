//! Creates a plan from a seed.
//!
//! Most bugs need only a few nodes, a few entries and a few faults at about the same time. The
//! generator therefore favours short plans, and rarely leaves long periods without faults.

use raft_kernel::NodeId;

use super::{
    Action, CLIENTS, Event, FOR_GOOD, Harm, KEYS, Lean, Moment, NodeSettings, Plan, Settings, Step,
    TICK, Target, Way, Weather, WriteFate,
};
use crate::random::{Random, Stream};

/// The frequency of each kind of event in a plan, per 1000 events. All remaining events are writes.
struct EventRates {
    reads: u64,
    changes: u64,
    crashes: u64,
    cuts: u64,
    weather: u64,
    ambushes: u64,
    /// The frequency of `Harm::TwoLeaders` faults. Such a fault follows an election, and makes
    /// clients send requests to both the old and the new leader.
    two_leaders: u64,
    /// The frequency of hanging disks.
    hangs: u64,
    compactions: u64,
    transfers: u64,
    /// The combined frequency of `Action::Campaign`, `Action::ForgetLeader` and
    /// `Action::Unreachable`.
    nudges: u64,
    /// Whether to use joint configurations and changes with several steps.
    large_changes: bool,
    /// The percentage of crashes that happen during a write.
    torn_writes: u64,
    /// Whether a crash can remove durable data from a disk. Raft does not claim to be safe in this
    /// case, so this fault is off unless a `Lean` (a set of fixed plan parameters) enables it.
    forgetful_disks: bool,
}

impl Plan {
    /// Generates the plan for a seed. As long as this function does not change, the result is
    /// always the same.
    pub fn from_seed(seed: u64) -> Self {
        Plan::leaning(seed, &Lean::default())
    }

    /// Generates the plan for a seed, using the fixed values in `lean`. If `lean` is empty, a
    /// default `Lean` is chosen from the seed.
    pub fn leaning(seed: u64, lean: &Lean) -> Self {
        let drawn;
        let lean = if *lean == Lean::default() {
            drawn = Lean::drawn(seed);
            &drawn
        } else {
            lean
        };
        let mut random = Random::new(seed, Stream::Plan);
        let settings = settings(&mut random, lean);
        let rates = EventRates {
            reads: lean.or("reads", random.pick(&[0, 100, 250])),
            changes: lean.or("changes", random.pick(&[0, 0, 30, 100, 250])),
            crashes: lean.or("crashes", random.pick(&[0, 20, 60, 150])),
            cuts: lean.or("cuts", random.pick(&[0, 20, 60, 150])),
            weather: lean.or("weather", random.pick(&[0, 20, 60])),
            ambushes: lean.or("ambushes", random.pick(&[0, 0, 30, 100])),
            two_leaders: lean.or("two-leaders", 0),
            hangs: lean.or("hangs", 0),
            compactions: lean.or("compactions", random.pick(&[0, 20, 100])),
            transfers: lean.or("transfers", random.pick(&[0, 0, 20, 60])),
            nudges: lean.or("nudges", random.pick(&[0, 0, 20, 60])),
            large_changes: lean.or_switch("large-changes", random.coin()),
            torn_writes: lean.or("torn-writes", 0),
            forgetful_disks: lean.has("forgetful-disks"),
        };
        let end = lean.or_ticks("length", TICK * random.pick(&[100, 200, 400]));
        let gap = lean.or("gap", random.pick(&[TICK / 5, TICK / 2, TICK * 2]));
        let mut events = Vec::new();
        if settings.bootstraps {
            events.extend(founder_crashes(&mut random, &settings));
        }
        let mut at = random.below(TICK);
        while at < end {
            let action = action(&mut random, &settings, &rates);
            events.push(Event { at, action });
            at += random.between(1, 2 * gap);
        }
        Plan {
            seed,
            settings,
            end,
            events,
            mishaps: Vec::new(),
            fixed: false,
            recovery: true,
            only: None,
        }
    }
}

/// Returns an event that crashes a founding member while it writes the cluster's initial entries.
/// Returns `None` if that member's writes finish too quickly to be interrupted.
fn founder_crashes(random: &mut Random, settings: &Settings) -> Option<Event> {
    let on = 1 + random.below(settings.voters);
    let records = random.between(1, settings.voters);
    let takes = settings.nodes.get(usize::try_from(on - 1).ok()?)?.write;
    (takes > 1).then(|| Event {
        at: 1,
        action: Action::Crash {
            on: Target::Node(on),
            write: WriteFate::Torn(u8::try_from(records).unwrap_or(1)),
            keeps_machine: false,
            down: random.pick(&[1, TICK * 3]),
        },
    })
}

fn settings(random: &mut Random, lean: &Lean) -> Settings {
    let count = lean.or("nodes", random.pick(&[1, 2, 3, 3, 3, 4, 5, 5, 6, 7]));
    let some = random.between(1, count);
    let voters = lean.or(
        "voters",
        random.pick(&[count, count, count, count.min(3), some]),
    );
    let check_quorum = lean.or_switch("check-quorum", random.coin());
    let lease = lean.or_switch(
        "lease",
        check_quorum && random.percent(40) && !lean.has("uneven-clocks"),
    );
    let election_ticks = lean.or_small("election-ticks", random.pick(&[3, 5, 10]));
    let skewed = lean.or_switch("uneven-clocks", !lease && random.percent(40));
    let shared = Shared {
        skewed,
        asynchronous: lean.or("asynchronous", random.pick(&[0, 50, 100])),
        plain: random.percent(30),
        disk: random.pick(&[0, 0, 10, 60]),
    };
    Settings {
        voters: voters.min(count),
        bootstraps: lean.has("bootstrap"),
        check_quorum: check_quorum || lease,
        pre_vote: lean.or_switch("pre-vote", random.coin()),
        step_down_on_removal: lean.or_switch("step-down-on-removal", random.percent(80)),
        lease,
        election_ticks,
        write_timeout: lean.or_small("write-timeout", 5 * election_ticks),
        nodes: (0..count).map(|_| node(random, &shared, lean)).collect(),
    }
}

/// Settings that all nodes of a cluster share.
struct Shared {
    skewed: bool,
    asynchronous: u64,
    /// Whether the limits on bytes and on in-flight messages are too high to matter.
    plain: bool,
    disk: Moment,
}

fn node(random: &mut Random, shared: &Shared, lean: &Lean) -> NodeSettings {
    let limits = |random: &mut Random, tight: &[u64], wide: u64| {
        if shared.plain {
            wide
        } else {
            random.pick(tight)
        }
    };
    let max_message_bytes = limits(random, &[0, 60, 200, 1 << 20], 1 << 20);
    let max_message_bytes = lean.or("message-bytes", max_message_bytes);
    let inflight_bytes = limits(random, &[0, 0, 1, 100], 0);
    let inflight_bytes = lean.or("inflight-bytes", inflight_bytes);
    NodeSettings {
        // Keep only 53 bits, so that every JSON parser reads the number exactly.
        seed: random.number() >> 11,
        tick: if shared.skewed {
            random.between(70, 140)
        } else {
            TICK
        },
        first_tick: random.between(1, TICK),
        asynchronous: random.percent(shared.asynchronous),
        message_per_proposal: random.coin(),
        piggybacked_commits: lean.has("piggybacked-commits"),
        heartbeat_ticks: lean.or_small("heartbeat-ticks", random.pick(&[1, 1, 2])),
        max_message_bytes,
        max_applying_bytes: lean.or("applying-bytes", limits(random, &[0, 60, 1 << 20], 1 << 20)),
        max_uncommitted_bytes: lean.or(
            "uncommitted-bytes",
            limits(random, &[0, 100, 1 << 20], 1 << 20),
        ),
        inflight_messages: lean.or_small(
            "inflight-messages",
            if shared.plain {
                256
            } else {
                random.pick(&[1, 2, 4, 256])
            },
        ),
        inflight_bytes: if inflight_bytes == 0 {
            0
        } else {
            max_message_bytes.max(inflight_bytes)
        },
        max_pending_reads: lean.or_small("pending-reads", random.pick(&[1, 4096])),
        forward_proposals: lean.or_switch("forward-proposals", random.percent(80)),
        latency: lean.or("latency", random.pick(&[0, 0, 5, 30])),
        write: lean.or(
            "write",
            if shared.disk == 0 {
                0
            } else {
                random.below(2 * shared.disk)
            },
        ),
        apply: lean.or("apply", random.pick(&[0, 5, 40])),
        pause: lean.or("pause", random.pick(&[0, 0, 0, 7])),
    }
}

fn action(random: &mut Random, settings: &Settings, rates: &EventRates) -> Action {
    let count = settings.nodes.len() as u64;
    let mut chance = random.below(1000);
    let mut is = |often: u64| {
        let hit = chance < often;
        chance = chance.saturating_sub(often);
        hit
    };
    if is(rates.reads) {
        return Action::Read {
            client: client(random),
            to: asked(random, count),
            key: key(random),
        };
    }
    if is(rates.changes) {
        return change(random, count, rates.large_changes);
    }
    if is(rates.crashes) {
        let usual = crash(random, count);
        return if rates.forgetful_disks {
            forgetful(random, usual)
        } else if rates.torn_writes > 0 && random.percent(rates.torn_writes) {
            in_write(random, usual)
        } else {
            usual
        };
    }
    if is(rates.cuts) {
        return cut(random, count);
    }
    if is(rates.ambushes) {
        return ambush(random);
    }
    if is(rates.two_leaders) {
        return Action::Ambush {
            after: 1,
            harm: Harm::TwoLeaders,
            lasting: TICK * random.pick(&[3, 10, 20]),
        };
    }
    if is(rates.hangs) {
        return Action::Hang {
            on: any(random, count),
            lasting: random.pick(&[TICK, TICK * 10, TICK * 50, FOR_GOOD]),
        };
    }
    if is(rates.weather) {
        return weather(random);
    }
    if is(rates.compactions) {
        return Action::Compact {
            on: any(random, count),
            keep: random.pick(&[0, 0, 2, 5]),
        };
    }
    if is(rates.transfers) {
        return Action::Transfer {
            to: asked(random, count),
            transferee: id(random, count),
        };
    }
    if is(rates.nudges) {
        return nudge(random, count);
    }
    Action::Write {
        client: client(random),
        to: asked(random, count),
        key: key(random),
        filling: random.pick(&[0, 0, 0, 30, 200]),
    }
}

fn id(random: &mut Random, count: u64) -> NodeId {
    1 + random.below(count)
}

/// Chooses a random node. The choice favours the leader, because more can go wrong on a leader.
fn any(random: &mut Random, count: u64) -> Target {
    if random.percent(30) {
        Target::Leader
    } else {
        Target::Node(id(random, count))
    }
}

/// Chooses the node to which a client sends its request. This is usually the leader.
fn asked(random: &mut Random, count: u64) -> Target {
    if random.percent(60) {
        Target::Leader
    } else {
        Target::Node(id(random, count))
    }
}

fn client(random: &mut Random) -> u8 {
    u8::try_from(random.below(u64::from(CLIENTS - 1))).unwrap_or(0)
}

fn key(random: &mut Random) -> u8 {
    u8::try_from(random.below(u64::from(KEYS))).unwrap_or(0)
}

fn change(random: &mut Random, count: u64, large: bool) -> Action {
    let to = asked(random, count);
    let leaves = random.percent(15);
    let steps = match (leaves, large && random.coin()) {
        (true, _) => 0,
        (false, true) => random.between(1, 3),
        (false, false) => 1,
    };
    let way = if large && !leaves {
        random.pick(&[Way::Auto, Way::Auto, Way::JointImplicit, Way::JointExplicit])
    } else {
        Way::Auto
    };
    let steps = (0..steps).map(|_| step(random, count)).collect();
    Action::Change { to, way, steps }
}

fn step(random: &mut Random, count: u64) -> Step {
    let id = id(random, count);
    match random.below(8) {
        0..=2 => Step::AddVoter(id),
        3..=4 => Step::AddLearner(id),
        5..=6 => Step::Remove(id),
        _ => Step::Update(id),
    }
}

fn write_fate(random: &mut Random) -> WriteFate {
    match random.below(4) {
        0 | 1 => WriteFate::Lost,
        2 => WriteFate::Torn(u8::try_from(random.below(4)).unwrap_or(0)),
        _ => WriteFate::Whole,
    }
}

fn crash(random: &mut Random, count: u64) -> Action {
    Action::Crash {
        on: any(random, count),
        write: write_fate(random),
        keeps_machine: random.coin(),
        down: random.pick(&[1, TICK / 2, TICK * 3, TICK * 20]),
    }
}

/// Changes a crash so that it happens during a write. A part of that write may reach the disk.
fn in_write(random: &mut Random, crash: Action) -> Action {
    match crash {
        Action::Crash {
            on,
            write,
            keeps_machine,
            down,
        } => Action::CrashInWrite {
            on,
            write: if random.percent(70) {
                WriteFate::WithoutHardState
            } else {
                write
            },
            keeps_machine,
            down,
        },
        other => other,
    }
}

/// Changes a crash so that the disk loses some durable data.
fn forgetful(random: &mut Random, mut crash: Action) -> Action {
    if let Action::Crash {
        write,
        keeps_machine,
        ..
    } = &mut crash
    {
        *write = WriteFate::Forgotten(u8::try_from(random.between(1, 3)).unwrap_or(1));
        // Discard the state machine, which could otherwise be ahead of the shortened log.
        *keeps_machine = false;
    }
    crash
}

fn cut(random: &mut Random, count: u64) -> Action {
    let mut ways = Vec::new();
    let mut both = |from: NodeId, to: NodeId| ways.extend([(from, to), (to, from)]);
    match random.below(5) {
        // Cut one direction of one connection.
        0 => ways.push((id(random, count), id(random, count))),
        // Cut only the connection between two nodes. The other nodes can still reach both.
        1 => both(id(random, count), id(random, count)),
        // Cut the connections between one node and all others.
        2 | 3 => {
            let alone = id(random, count);
            (1..=count)
                .filter(|other| *other != alone)
                .for_each(|other| both(alone, other));
        }
        // Cut the connections between two groups.
        _ => {
            let side: Vec<bool> = (0..count).map(|_| random.coin()).collect();
            for (from, a) in (1..).zip(&side) {
                for (to, b) in (1..).zip(&side) {
                    if a != b {
                        ways.push((from, to));
                    }
                }
            }
        }
    }
    ways.retain(|(from, to)| from != to);
    Action::Cut {
        ways,
        lasting: TICK * random.pick(&[1, 5, 20, 60]),
    }
}

fn ambush(random: &mut Random) -> Action {
    let harm = match random.below(5) {
        0 | 1 => Harm::Crash(write_fate(random)),
        2 | 3 => Harm::CutOff,
        _ => Harm::Muted,
    };
    Action::Ambush {
        after: random.pick(&[1, 15, 25, 40, 100, 200]),
        harm,
        lasting: TICK * random.pick(&[3, 10, 20, 40]),
    }
}

fn weather(random: &mut Random) -> Action {
    Action::Weather {
        weather: Weather {
            lost: random.pick(&[0, 5, 20, 50]),
            twice: random.pick(&[0, 5, 20]),
            late: random.pick(&[0, 10, 40]),
            latest: random.pick(&[30, TICK, TICK * 10, TICK * 50]),
            slow: random.pick(&[0, 10, 40]),
            slowest: random.pick(&[30, TICK, TICK * 10]),
        },
        lasting: TICK * random.pick(&[5, 20, 80]),
    }
}

fn nudge(random: &mut Random, count: u64) -> Action {
    let on = any(random, count);
    match random.below(3) {
        0 => Action::Campaign { on },
        1 => Action::ForgetLeader { on },
        _ => Action::Unreachable {
            on,
            peer: id(random, count),
        },
    }
}
