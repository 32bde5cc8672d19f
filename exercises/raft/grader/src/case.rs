//! Runs a scenario or a seed, and examines its failure.

use std::fmt;

use crate::Stage;
use crate::cluster::{Action, Cluster, Envelope, Record, Setup};
use crate::engine::Engine;
use crate::judge::{Evidence, Judge, Precautions, SNAPSHOT_RESPONSE, Trigger};
use crate::liveness::{self, SNAPSHOT_ASSUMED, SNAPSHOT_REPEATED};
use crate::report::Report;
use crate::rule::{Rule, Stop, Verdict, Violation};
use crate::scenarios::{SCENARIOS, Scenario};
use crate::shrink::{self, Recording};
use crate::simulation::Simulation;
use crate::story::{Clue, Detail, Story};
use crate::{adversary, chaos};

/// One run of a cluster.
#[derive(Clone, Copy)]
pub(crate) enum Case {
    Scenario(&'static Scenario),
    Seed(Stage, u64),
}

impl Case {
    pub(crate) fn named(name: &str) -> Option<Self> {
        SCENARIOS
            .iter()
            .find(|it| it.name == name)
            .map(Case::Scenario)
    }

    pub(crate) fn stage(self) -> Stage {
        match self {
            Case::Scenario(scenario) => scenario.stage,
            Case::Seed(stage, _) => stage,
        }
    }

    /// The arguments of `cargo exercise check` that choose this case.
    pub(crate) fn arguments(self) -> String {
        format!("raft.{} --{self}", self.stage().number())
    }

    fn setup(self, shared: Setup<'_>) -> Setup<'_> {
        let (size, seed) = match self {
            Case::Scenario(scenario) => (scenario.size, 0),
            Case::Seed(_, seed) => (chaos::size(seed), seed),
        };
        Setup {
            stage: self.stage(),
            size,
            seed,
            ..shared
        }
    }

    fn run(self, setup: Setup<'_>, story: Option<Story>) -> (Simulation<'_>, Verdict) {
        let mut simulation = Simulation::new(Cluster::new(setup));
        simulation.cluster.story = story;
        let all = simulation.all();
        let verdict = simulation.start_all().and_then(|()| match self {
            Case::Scenario(scenario) => {
                (scenario.script)(&mut simulation).and_then(|()| simulation.finish(&all))
            }
            Case::Seed(_, seed) if seed % 7 == 0 => chaos::run(&mut simulation),
            Case::Seed(..) => adversary::run(&mut simulation),
        });
        (simulation, verdict)
    }
}

impl fmt::Display for Case {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Case::Scenario(scenario) => write!(f, "scenario {}", scenario.name),
            Case::Seed(_, seed) => write!(f, "seed {seed}"),
        }
    }
}

/// How a failure is presented.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Presentation {
    Shrunk,
    /// Without any further run of the engine, which might end the process.
    AsItHappened,
    /// The whole run, even if it passes.
    Full,
    /// The verdict of `Shrunk`, without the time that shrinking takes.
    Unshrunk,
}

pub(crate) struct Examiner<'a> {
    presentation: Presentation,
    /// What all cases share, which is found out by trying the engine.
    setup: Verdict<Setup<'a>>,
}

impl<'a> Examiner<'a> {
    pub(crate) fn new(engine: &'a Engine, presentation: Presentation) -> Self {
        let setup = Setup {
            engine,
            stage: Stage::Elections,
            size: 0,
            seed: 0,
            timeout: 0,
            precautions: Precautions::Enforced,
            evidence: Evidence::Messages,
            diagnosis: None,
            replaces_snapshot_responses: false,
        };
        let setup = liveness::choose_evidence(setup).and_then(|evidence| {
            let setup = Setup { evidence, ..setup };
            let timeout = liveness::measure_timeout(setup)?;
            Ok(Setup { timeout, ..setup })
        });
        Examiner {
            presentation,
            setup,
        }
    }

    /// Runs `case`. Returns a report if it fails, or if the full run is wanted.
    /// `before_telling` is called just before the run that the report shows.
    pub(crate) fn examine(&self, case: Case, before_telling: impl Fn()) -> Option<Report> {
        let mut setup = match &self.setup {
            Ok(shared) => case.setup(*shared),
            Err(stop) => return violation(Err(stop.clone())).map(Report::without_run),
        };
        let tell = |setup, detail, blames_response| {
            before_telling();
            let (mut simulation, verdict) = case.run(setup, Some(Story::default()));
            let found = violation(verdict).map(|it| advise(&mut simulation, it, blames_response));
            Report::new(&simulation, found, detail, None)
        };
        match self.presentation {
            Presentation::Full => {
                let mut blames_response = false;
                // A call that ends the process is avoided only in the first run.
                if setup.engine.fatal.is_none()
                    && let (simulation, Err(Stop::Broken(found))) = case.run(setup, None)
                {
                    setup.diagnosis = diagnose(&simulation.cluster.judge, setup);
                    blames_response = is_due_to_snapshot_response(case, setup, &simulation, &found);
                }
                return Some(tell(setup, Detail::Full, blames_response));
            }
            Presentation::AsItHappened => {
                return Some(tell(setup, Detail::Short, false)).filter(|it| it.violation.is_some());
            }
            Presentation::Shrunk | Presentation::Unshrunk => {}
        }
        let (mut simulation, verdict) = case.run(setup, None);
        let found = violation(verdict);
        // Running everything twice would double the time, and a sample is enough.
        if (found.is_some() || setup.seed % 20 == 0)
            && let Some(difference) = difference(
                &simulation.cluster.records,
                &case.run(setup, None).0.cluster.records,
            )
        {
            return Some(Report::without_run(difference));
        }
        let mut found = found?;
        setup.diagnosis = diagnose(&simulation.cluster.judge, setup);
        if setup.diagnosis.is_some()
            && let (shorter, Err(Stop::Broken(truncation))) = case.run(setup, None)
        {
            (simulation, found) = (shorter, *truncation);
        }
        let blames_response = is_due_to_snapshot_response(case, setup, &simulation, &found);
        // Of all waits, only a recovery can be repeated after a shrunk run.
        let is_scripted_wait = found.rule.is_liveness() && simulation.recovery.is_none();
        if is_scripted_wait || matches!(found.rule, Rule::Flood | Rule::Redirects) {
            return Some(tell(setup, Detail::Short, blames_response));
        }
        if found.rule.is_precaution() {
            // The damage that follows says more than the broken precaution alone.
            let (further, verdict) = case.run(
                Setup {
                    precautions: Precautions::Noted,
                    ..setup
                },
                None,
            );
            if let Some(damage) = violation(verdict).filter(|it| it.rule.is_damage()) {
                (simulation, found) = (further, damage);
            }
        }
        if self.presentation == Presentation::Unshrunk {
            let found = advise(&mut simulation, found, blames_response);
            return Some(Report::new(&simulation, Some(found), Detail::Short, None));
        }
        let (steps, warning) = (
            simulation.cluster.records.len(),
            simulation.cluster.judge.cause_of(&found).cloned(),
        );
        let recording = Recording::of(simulation, &found);
        let shrunk = shrink::shrink(recording, &found, warning.as_ref().map(|(_, it)| it));
        before_telling();
        let (mut simulation, verdict) = shrunk.replay(Some(Story::default()));
        let shown = violation(verdict).map(|it| advise(&mut simulation, it, blames_response));
        Some(match shown {
            Some(found) => Report::new(
                &simulation,
                Some(found),
                Detail::Short,
                shrunk.recovery.is_none().then_some(steps),
            ),
            None => tell(setup, Detail::Short, blames_response).or_violation(found),
        })
    }
}

/// Returns the trigger of the first truncation that `judge` suspects in a failed run, among those
/// that their scenarios confirm. A wrong vote or write leaves the same signs as a truncation, but
/// those scenarios judge neither.
fn diagnose(judge: &Judge, setup: Setup<'_>) -> Option<Trigger> {
    let mut tried = Vec::new();
    for trigger in judge.suspected_triggers() {
        if tried.contains(&trigger) {
            continue;
        }
        tried.push(trigger);
        let case = Case::named(trigger.scenario()).expect("each trigger has a scenario");
        let (simulation, verdict) = case.run(case.setup(setup), None);
        let mut suspected = simulation.cluster.judge.suspected_triggers();
        if violation(verdict).is_some() && suspected.any(|it| it == trigger) {
            return Some(trigger);
        }
    }
    None
}

/// Whether `case`, which has ended with `found`, passes if the leaders get their acknowledgements of
/// snapshots as `AppendEntriesResponse`. A wrong `match_index` shows only later, as a panic or a
/// missing commit, and nothing in that run tells which response it came from.
fn is_due_to_snapshot_response(
    case: Case,
    setup: Setup<'_>,
    simulation: &Simulation<'_>,
    found: &Violation,
) -> bool {
    let is_cured = |case: Case| {
        let setup = Setup {
            replaces_snapshot_responses: true,
            ..case.setup(setup)
        };
        case.run(setup, None).1.is_ok()
    };
    // Any change can steer a seed past a rare failure, so a scenario has to confirm the result.
    let is_confirmed = || {
        let scenario = Case::named("far-behind").expect("the scenario exists");
        violation(scenario.run(scenario.setup(setup), None).1).is_some() && is_cured(scenario)
    };
    matches!(found.rule, Rule::Panic | Rule::Exception | Rule::Progress)
        && last_snapshot_response(&simulation.cluster.sent).is_some()
        && is_cured(case)
        && (matches!(case, Case::Scenario(_)) || is_confirmed())
}

/// Points `found` and its story to the response to a snapshot, unless its advice does so already.
fn advise(simulation: &mut Simulation<'_>, found: Violation, blames_response: bool) -> Violation {
    let is_precise = matches!(found.mistake, Some(SNAPSHOT_REPEATED | SNAPSHOT_ASSUMED));
    let response = last_snapshot_response(&simulation.cluster.sent);
    if !blames_response || is_precise || response.is_none() {
        return found;
    }
    if let Some(story) = &mut simulation.cluster.story {
        story.clue = Clue::showing(response);
    }
    found.mistake(SNAPSHOT_RESPONSE)
}

fn last_snapshot_response(sent: &[Envelope]) -> Option<&Envelope> {
    sent.iter()
        .rfind(|it| it.is_delivered && it.message.as_append_response().is_some())
}

fn violation(verdict: Verdict) -> Option<Violation> {
    match verdict {
        Err(Stop::Broken(violation)) => Some(*violation),
        Ok(()) | Err(Stop::BeyondStage) => None,
    }
}

/// Compares two runs of one case.
fn difference(one: &[Record], other: &[Record]) -> Option<Violation> {
    let (first, _) = one
        .iter()
        .zip(other)
        .find(|(one, other)| one.outputs != other.outputs)?;
    let method = match first.step.action {
        Action::Start | Action::Crash => "start",
        Action::Tick => "tick",
        Action::Deliver(_) => "receive",
        Action::Request(_) => "request",
        Action::Compact => "compact",
    };
    let seen = format!(
        "in two runs with the same inputs, `{method}` of n{} did different things at {} ms",
        first.step.node, first.step.time
    );
    let language = crate::language::Language::of_engine();
    let violation = Rule::Determinism.broken(language.respell(&seen));
    Some(violation.mistake(language.nondeterminism()))
}
