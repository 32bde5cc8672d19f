//! Explains a run to the engine's author.

use std::fmt::Write as _;

use course_api::Millis;
use diagram::{KeepAlive, Trace};

use crate::Stage;
use crate::case::Case;
use crate::judge::{Evidence, Judge};
use crate::page::{Heading, Page};
use crate::rule::{Rule, Violation};
use crate::simulation::Simulation;
use crate::story::{Detail, Steps, printable};

/// The width of the text, in columns.
const WIDTH: usize = 80;
/// How the table of the logs begins.
pub(crate) const LOGS: &str = "\nThe term of each entry that the nodes have";
/// The table of the logs shows at most this many indexes.
const MAX_INDEXES: u64 = 14;

pub(crate) struct Report {
    pub(crate) violation: Option<Violation>,
    /// The broken precaution that led to the violation.
    cause: Option<(Millis, Violation)>,
    /// What is wrong with the marked step, if it breaks no rule by itself.
    fault: Option<(Millis, String)>,
    /// The line above the diagram.
    title: String,
    run: Option<Run>,
}

/// A run in the forms in which it is shown.
struct Run {
    /// The lines of a trace that name the nodes and the unit.
    header: String,
    events: String,
    steps: Steps,
    detail: Detail,
    has_disks: bool,
    logs: String,
}

impl Report {
    /// `shrunk_from` is the number of steps that the run had before it was shrunk.
    pub(crate) fn new(
        simulation: &Simulation<'_>,
        violation: Option<Violation>,
        detail: Detail,
        shrunk_from: Option<usize>,
    ) -> Self {
        let cluster = &simulation.cluster;
        let ending = violation.as_ref();
        let nodes: Vec<_> = simulation.all().iter().map(u64::to_string).collect();
        let story = cluster.story.as_ref().filter(|_| {
            violation
                .as_ref()
                .is_none_or(|it| it.rule != Rule::Unfinished)
        });
        let cause = ending.and_then(|it| cluster.judge.cause_of(it));
        let warning = cluster
            .judge
            .warnings
            .iter()
            .position(|it| Some(it) == cause);
        let highlights = story
            .filter(|_| ending.is_some())
            .map_or_default(|it| it.highlights(warning));
        Report {
            title: match (detail, shrunk_from) {
                (Detail::Full, _) => "The whole run:".to_owned(),
                (_, Some(steps)) => format!(
                    "The shortest run found, {} of {steps} steps. Messages that are not shown are \
                     lost.",
                    cluster.records.len()
                ),
                (_, None) => "The run. Messages that are not shown are lost.".to_owned(),
            },
            run: story.map(|it| Run {
                header: format!("# nodes: {}\n# unit: ms\n", nodes.join(" ")),
                events: it.events(detail, ending, &highlights),
                steps: it.steps(detail, ending, &highlights),
                detail,
                has_disks: cluster.judge.stage >= Stage::Persistence,
                logs: logs(&cluster.judge),
            }),
            cause: cause.cloned(),
            fault: highlights.cause,
            violation,
        }
    }

    pub(crate) fn without_run(violation: Violation) -> Self {
        Report {
            violation: Some(violation),
            cause: None,
            fault: None,
            title: String::new(),
            run: None,
        }
    }

    /// Makes sure that the report is that of a failure.
    pub(crate) fn or_violation(mut self, violation: Violation) -> Self {
        self.violation.get_or_insert(violation);
        self
    }

    /// The common mistake that the run shows.
    pub(crate) fn mistake(&self) -> Option<&'static str> {
        let cause = self.cause.as_ref().map(|(_, cause)| cause);
        cause.or(self.violation.as_ref())?.mistake
    }

    /// The run as a trace. `command` is the command that prints it.
    pub(crate) fn trace(&self, case: Case, command: &str) -> Option<String> {
        let title = match &self.violation {
            Some(violation) => format!(
                "{}: {}",
                violation.rule.text()[0],
                printable(&violation.seen)
            ),
            None => format!("The run of {case}"),
        };
        let Run { header, events, .. } = self.run.as_ref()?;
        Some(format!(
            "# trace 1\n# title: {title}\n# command: {}\n{header}{events}",
            printable(command)
        ))
    }

    /// The rule, the evidence and the likely mistake.
    pub(crate) fn summary(&self, case: Case) -> String {
        let mut text = match &self.violation {
            Some(it) if it.rule == Rule::Unfinished => return field("To do", &it.seen),
            Some(_) => format!("{}.\n\n", self.verdict(case)),
            None => return format!("{}.\n", self.verdict(case)),
        };
        for (label, words, _) in self.fields() {
            text += &field(label, &words);
        }
        for (place, line) in self.error().lines().enumerate() {
            let label = if place == 0 { "Error:" } else { "" };
            let _ = writeln!(text, "  {label:8}{line}");
        }
        text
    }

    fn verdict(&self, case: Case) -> String {
        if self.violation.is_none() {
            return format!("The engine passes {case}");
        }
        let mut name = case.to_string();
        name[..1].make_ascii_uppercase();
        format!("{name} breaks a rule")
    }

    /// Each paragraph of the summary, with its label, and with its rule if it cites one.
    fn fields(&self) -> Vec<(&'static str, String, Option<Rule>)> {
        let mut fields = Vec::new();
        if let Some(Violation { rule, seen, .. }) = &self.violation {
            fields.push(("Rule", cite(*rule), Some(*rule)));
            fields.push(("Seen", printable(&format!("{seen}.")), None));
        }
        if let Some((time, Violation { rule, seen, .. })) = &self.cause {
            fields.push(("Cause", printable(&format!("At {time} ms, {seen}.")), None));
            fields.push(("Rule", cite(*rule), Some(*rule)));
        }
        let respell = |it| crate::language::Language::of_engine().respell(it);
        if let Some((time, fault)) = &self.fault {
            fields.push(("Cause", format!("At {time} ms, {}.", respell(fault)), None));
        }
        fields.extend(self.mistake().map(|it| ("Likely", respell(it), None)));
        fields
    }

    fn error(&self) -> &str {
        self.violation.as_ref().map_or("", |it| &it.trace)
    }

    /// The diagram and the logs, each after an empty line.
    pub(crate) fn picture(&self, columns: usize) -> String {
        let Some(run) = &self.run else {
            return String::new();
        };
        let events = format!("{}{}", run.header, run.events);
        let diagram = match Trace::parse(&format!("# trace 1\n# title: {}\n{events}", self.title)) {
            Ok(trace) => diagram::text(&trace, columns, KeepAlive::Folded),
            Err(_) => events,
        };
        format!("\n{diagram}{}", run.logs)
    }

    pub(crate) fn page(&self, case: Case) -> Option<Page> {
        let run = self.run.as_ref()?;
        let heading = Heading {
            title: &format!("raft.{} · {}", case.stage().number(), self.verdict(case)),
            fields: &self.fields(),
            trace: self.error(),
            caption: match run.detail {
                Detail::Short => "Messages that are not shown are lost.",
                Detail::Full => "This is the run before it was shortened.",
            },
        };
        Page::new(&heading, &run.header, &run.steps, run.has_disks)
    }
}

fn cite(rule: Rule) -> String {
    let labels = rule
        .labels()
        .map_or(String::new(), |labels| format!("{labels}; "));
    match rule.text() {
        [name, "", demand] => format!("{name}. {demand}"),
        [name, section, demand] => format!("{name} ({labels}Raft paper, {section}). {demand}"),
    }
}

/// A label with a wrapped paragraph beside it.
fn field(label: &str, text: &str) -> String {
    const INDENT: usize = 10;
    let mut lines = vec![format!("  {:1$}", format!("{label}:"), INDENT - 3)];
    for word in printable(text).split_whitespace() {
        let length = lines.last().map_or(0, |line| line.chars().count());
        if length >= INDENT && length + 1 + word.chars().count() > WIDTH {
            lines.push(" ".repeat(INDENT - 1));
        }
        if let Some(line) = lines.last_mut() {
            let _ = write!(line, " {word}");
        }
    }
    lines.join("\n") + "\n"
}

/// A table of the terms of each node's entries, like the paper's figure 7.
fn logs(judge: &Judge) -> String {
    let last = judge
        .nodes
        .iter()
        .map(|(_, view)| view.log.index)
        .max()
        .unwrap_or(0);
    if judge.stage == Stage::Elections || last == 0 {
        return String::new();
    }
    let indexes = (last.saturating_sub(MAX_INDEXES) + 1)..=last;
    let verbs = match judge.evidence {
        Evidence::Messages => "sent or acknowledged",
        Evidence::Writes => "saved",
    };
    let mut text = format!("{LOGS} {verbs}:\n  index");
    for index in indexes.clone() {
        let _ = write!(text, "{index:4}");
    }
    for (node, view) in judge.nodes.iter() {
        let (first, terms) = judge.log_of(node);
        let _ = write!(text, "\n  n{node}   ");
        for index in indexes.clone() {
            let term = terms.get(crate::nodes::offset((index + 1).saturating_sub(first)));
            let _ = write!(text, "{:>4}", term.map_or(String::new(), u64::to_string));
        }
        let _ = write!(text, "    applied {}", view.applied);
    }
    text + "\n"
}
