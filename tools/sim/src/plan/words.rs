//! Formats plans as text.

use std::fmt;

use super::{
    Action, Event, FOR_GOOD, Harm, Mishap, Moment, Plan, Step, TICK, Target, Way, WriteFate,
};

/// A time in ticks, such as `12.30`.
pub(crate) struct Ticks(pub(crate) Moment);

impl fmt::Display for Ticks {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(&format!("{}.{:02}", self.0 / TICK, self.0 % TICK))
    }
}

/// A duration, such as `for 12.30 ticks` or `for good`.
struct Lasting(Moment);

impl fmt::Display for Lasting {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.0 >= FOR_GOOD {
            f.write_str("for good")
        } else {
            write!(f, "for {} ticks", Ticks(self.0))
        }
    }
}

/// Returns the name of a register.
pub(crate) fn register(key: u8) -> char {
    char::from(b'x' + key % super::KEYS)
}

impl fmt::Display for Target {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Target::Node(id) => write!(f, "n{id}"),
            Target::Leader => f.write_str("the leader"),
        }
    }
}

fn describe_step(step: Step) -> String {
    match step {
        Step::AddVoter(id) => format!("n{id} becomes a voter"),
        Step::AddLearner(id) => format!("n{id} becomes a learner"),
        Step::Remove(id) => format!("n{id} is removed"),
        Step::Update(id) => format!("n{id} is updated"),
    }
}

impl fmt::Display for WriteFate {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            WriteFate::Lost => f.write_str("lost"),
            WriteFate::Torn(1) => f.write_str("torn after 1 record"),
            WriteFate::Torn(records) => write!(f, "torn after {records} records"),
            WriteFate::WithoutHardState => f.write_str("complete except for the hard state"),
            WriteFate::Whole => f.write_str("whole"),
            WriteFate::Forgotten(entries) => {
                write!(
                    f,
                    "lost, and the disk has forgotten {entries} entries before it"
                )
            }
        }
    }
}

fn write_ambush(
    f: &mut fmt::Formatter<'_>,
    after: Moment,
    harm: Harm,
    lasting: Moment,
) -> fmt::Result {
    let (after, lasting) = (Ticks(after), Ticks(lasting));
    let what = match harm {
        Harm::Crash(write) => format!("crashes (a write in progress is {write})"),
        Harm::CutOff => "is cut off".to_owned(),
        Harm::Muted => "can no longer send messages".to_owned(),
        Harm::TwoLeaders => {
            return write!(
                f,
                "if a new leader is elected while the old one still leads, the old one is cut off \
                 {after} ticks later, for {lasting} ticks, and clients use both"
            );
        }
    };
    write!(
        f,
        "the next new leader {what} {after} ticks after its election, for {lasting} ticks"
    )
}

fn write_change(f: &mut fmt::Formatter<'_>, to: Target, way: Way, steps: &[Step]) -> fmt::Result {
    let way = match way {
        Way::Auto => "",
        Way::JointImplicit => " through a joint configuration",
        Way::JointExplicit => " through an explicit joint configuration",
    };
    write!(f, "{to} is asked for a configuration change{way}:")?;
    for (place, step) in steps.iter().enumerate() {
        let comma = if place == 0 { "" } else { "," };
        write!(f, "{comma} {}", describe_step(*step))?;
    }
    Ok(())
}

impl fmt::Display for Action {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Action::Write {
                client, to, key, ..
            } => write!(f, "client {client} writes {} at {to}", register(*key)),
            Action::Read { client, to, key } => {
                write!(f, "client {client} reads {} at {to}", register(*key))
            }
            Action::Change { to, steps, .. } if steps.is_empty() => {
                write!(f, "{to} is asked to leave the joint configuration")
            }
            Action::Change { to, way, steps } => write_change(f, *to, *way, steps),
            Action::Transfer { to, transferee } => {
                write!(
                    f,
                    "{to} is asked to transfer its leadership to n{transferee}"
                )
            }
            Action::Compact { on, keep } => {
                write!(
                    f,
                    "{on} takes a snapshot and keeps {keep} of the covered entries"
                )
            }
            Action::Crash {
                on,
                write,
                keeps_machine,
                down,
            } => write!(
                f,
                "{on} crashes {}; a write in progress is {write}, its state machine is {}",
                Lasting(*down),
                if *keeps_machine { "kept" } else { "lost" },
            ),
            Action::Restart { on } => write!(f, "{on} restarts"),
            Action::Isolate { on } => write!(f, "{on} is isolated"),
            Action::Reconnect { on } => write!(f, "{on} is connected again"),
            Action::Slow { on, by: 0 } => write!(f, "{on}'s messages take the usual time again"),
            Action::Slow { on, by } => {
                write!(f, "{on}'s messages take {} ticks longer", Ticks(*by))
            }
            Action::CrashInWrite {
                on,
                write,
                keeps_machine,
                down,
            } => write!(
                f,
                "{on} crashes during its next write and stays down for {} ticks; that write is \
                 {write}, its state machine is {}",
                Ticks(*down),
                if *keeps_machine { "kept" } else { "lost" },
            ),
            Action::Hang { on, lasting } => {
                write!(f, "{on}'s disk hangs {}", Lasting(*lasting))
            }
            Action::Ambush {
                after,
                harm,
                lasting,
            } => write_ambush(f, *after, *harm, *lasting),
            Action::Cut { ways, lasting } => {
                f.write_str("cut:")?;
                for (from, to) in ways {
                    write!(f, " n{from}↛n{to}")?;
                }
                write!(f, ", {}", Lasting(*lasting))
            }
            Action::Weather { weather, lasting } => write!(
                f,
                "for {} ticks {}% of messages are lost, {}% arrive twice, {}% arrive up to {} ticks \
                 late, and {}% of writes take up to {} ticks longer",
                Ticks(*lasting),
                weather.lost,
                weather.twice,
                weather.late,
                Ticks(weather.latest),
                weather.slow,
                Ticks(weather.slowest),
            ),
            Action::Campaign { on } => write!(f, "{on} is told to stand for election"),
            Action::Tick { on } => write!(f, "{on}'s clock ticks"),
            Action::ForgetLeader { on } => write!(f, "{on} is told to forget its leader"),
            Action::Unreachable { on, peer } => {
                write!(f, "{on} is told that n{peer} is unreachable")
            }
        }
    }
}

impl fmt::Display for Event {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:>8} {}", Ticks(self.at), self.action)
    }
}

impl fmt::Display for Mishap {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Mishap::Message {
                from,
                to,
                kind,
                at,
                nth,
                after,
            } => {
                let at = Ticks(*at);
                write!(f, "{at:>8} the {kind} from n{from} to n{to}")?;
                if *nth > 0 {
                    write!(f, " after {nth} others")?;
                }
                match after.as_slice() {
                    [] => f.write_str(" is lost"),
                    [first, rest @ ..] => {
                        write!(f, " arrives after {}", Ticks(*first))?;
                        for more in rest {
                            write!(f, " and again after {}", Ticks(*more))?;
                        }
                        f.write_str(" ticks")
                    }
                }
            }
            Mishap::Write { on, at, nth, takes } => {
                let at = Ticks(*at);
                write!(f, "{at:>8} n{on}'s write")?;
                if *nth > 0 {
                    write!(f, " after {nth} others")?;
                }
                write!(f, " takes {} ticks", Ticks(*takes))
            }
        }
    }
}

impl fmt::Display for Plan {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let settings = &self.settings;
        let on = |what: bool, name: &'static str| if what { name } else { "" };
        writeln!(
            f,
            "{} nodes, of which the first {} vote; election timeout {} ticks{}{}{}{}",
            settings.nodes.len(),
            settings.voters,
            settings.election_ticks,
            on(settings.pre_vote, ", pre-vote"),
            on(settings.check_quorum, ", check-quorum"),
            on(settings.lease, ", lease reads"),
            on(settings.step_down_on_removal, ", removed leaders step down"),
        )?;
        for (node, id) in settings.nodes.iter().zip(1..) {
            writeln!(
                f,
                "n{id}: clock period {} ticks, write time {} ticks, {}{}{}",
                Ticks(node.tick),
                Ticks(node.write),
                if node.asynchronous {
                    "asynchronous"
                } else {
                    "synchronous"
                },
                on(node.message_per_proposal, ", a message for each proposal"),
                on(node.piggybacked_commits, ", piggybacked commits"),
            )?;
        }
        for event in &self.events {
            writeln!(f, "{event}")?;
        }
        for mishap in &self.mishaps {
            writeln!(f, "{mishap}")?;
        }
        Ok(())
    }
}
