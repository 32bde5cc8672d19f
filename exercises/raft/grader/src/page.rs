//! A run as one web page that needs no other file.
//!
//! It has the book's diagram and its stepper. `page/panel.js` adds a panel that shows the elements
//! whose `data-from` and `data-until` include the current step. All text from an engine is escaped.

use std::collections::{BTreeMap, VecDeque};
use std::fmt::Write as _;

use course_api::{Index, NodeId, Term};
use diagram::frame::escape;
use diagram::{KeepAlive, Look, Trace};

use crate::Stage;
use crate::judge::{Judge, Position, Role};
use crate::rule::Rule;
use crate::story::{Steps, describe_operation};

/// A log shows at most this many of its last entries.
const MAX_ENTRIES: usize = 16;
/// Where `cargo book` serves the book.
const LOCAL_BOOK: &str = "http://localhost:3000";
/// What the worker cannot know stands in these places. Escaped text has no `<`.
const PRINTED: &str = "<!--printed-->";
const REPLAY: &str = "<!--replay-->";

/// What the judge knows about a node at one moment.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct NodeState {
    pub(crate) node: NodeId,
    /// `None` while it is down.
    role: Option<Role>,
    term: Term,
    vote: Option<NodeId>,
    snapshot: Index,
    /// The last entries, each with its command.
    entries: Vec<(Position, String)>,
    applied: Index,
    /// The first of the entries that a later message shows to be gone.
    pub(crate) deleted_from: Option<Index>,
}

impl NodeState {
    /// The node's disk or, before the stage that has disks, what its messages have shown.
    pub(crate) fn of(node: NodeId, judge: &Judge) -> Self {
        let view = &judge.nodes[node];
        let disk = &view.disk;
        let (term, vote, first, terms) = if judge.stage >= Stage::Persistence {
            let terms = disk.log.iter().map(|entry| entry.term).collect();
            let first = disk.snapshot.last_index.saturating_add(1);
            (disk.current_term, disk.voted_for, first, terms)
        } else {
            let (first, terms) = judge.log_of(node);
            (view.term, judge.vote_of(node), first, terms)
        };
        let entry = |(place, term): (usize, &Term)| {
            let at = Position::new(first.saturating_add(place as Index), *term);
            let saved = disk.log.get(place).map(|entry| entry.command.as_ref());
            let command = saved.unwrap_or_else(|| judge.command_at(at));
            let words = command.map(|it| describe_operation(&it.operation));
            (at, words.unwrap_or_else(|| "no-op".to_owned()))
        };
        let hidden = terms.len().saturating_sub(MAX_ENTRIES);
        NodeState {
            node,
            role: Some(view.role),
            term,
            vote,
            snapshot: disk.snapshot.last_index,
            entries: terms.iter().enumerate().skip(hidden).map(entry).collect(),
            applied: view.applied,
            deleted_from: None,
        }
    }

    pub(crate) fn crashed(self) -> Self {
        NodeState { role: None, ..self }
    }

    /// Whether the node is a follower that has the entry at `index` and accepts requests of `term`.
    pub(crate) fn follows_with(&self, term: Term, index: Index) -> bool {
        let has_entry = self.entries.last().is_some_and(|(at, _)| at.index >= index);
        self.role == Some(Role::Follower) && self.term <= term && has_entry
    }

    fn cells(&self) -> String {
        let mut log = String::new();
        if self.snapshot > 0 {
            let _ = write!(log, "<li>snapshot<br>up to {}</li>", self.snapshot);
        }
        let first = self.entries.first().map(|(at, _)| at.index);
        if first.is_some_and(|first| first > self.snapshot.saturating_add(1)) {
            log += "<li>…</li>";
        }
        for (at, command) in &self.entries {
            if self.deleted_from.is_some_and(|first| at.index >= first) {
                let _ = write!(
                    log,
                    "<li class=\"deleted\"><s>{}: t{}</s><br>deleted</li>",
                    at.index, at.term
                );
                continue;
            }
            let class = if at.index <= self.applied {
                "applied"
            } else {
                ""
            };
            let _ = write!(
                log,
                "<li class=\"{class}\">{}: <b>t{}</b><br>{}</li>",
                at.index,
                at.term,
                escape(command)
            );
        }
        format!(
            "<th scope=\"row\">n{}</th><td>{}</td><td>{}</td><td>{}</td><td><ol>{log}</ol></td>",
            self.node,
            self.role.map_or("down", Role::name),
            self.term,
            self.vote.map_or("none".to_owned(), |it| format!("n{it}")),
        )
    }
}

/// What a page says besides the run.
pub(crate) struct Heading<'a> {
    pub(crate) title: &'a str,
    /// The report's labelled paragraphs. Those of a rule link to its explanation.
    pub(crate) fields: &'a [(&'static str, String, Option<Rule>)],
    /// The engine's stack trace.
    pub(crate) trace: &'a str,
    pub(crate) caption: &'a str,
}

/// A page that lacks only what the engine has printed, and the command that replays it.
#[derive(Clone, Default)]
pub(crate) struct Page {
    pub(crate) html: String,
    /// See [`Steps::calls`].
    pub(crate) calls: Vec<u64>,
}

/// A line that the engine has printed.
#[derive(Clone)]
pub(crate) struct Printed {
    pub(crate) call: u64,
    pub(crate) node: NodeId,
    pub(crate) text: String,
}

impl Page {
    /// `header` has the lines of the trace between its first line and its events.
    pub(crate) fn new(
        heading: &Heading<'_>,
        header: &str,
        steps: &Steps,
        has_disks: bool,
    ) -> Option<Self> {
        let title = escape(heading.title);
        let text = format!(
            "# trace 1\n# title: {}\n{header}{}",
            heading.title, steps.events
        );
        let look = Look {
            // Then each event is one step.
            keep_alive: KeepAlive::Drawn,
            ..Look::default()
        };
        let picture = diagram::svg(&Trace::parse(&text).ok()?, &look);
        let source = if has_disks {
            "The term, the vote and the log on each node's disk"
        } else {
            "What each node's messages have shown. Nothing is stored before stage 4, so a node's \
             real log may differ"
        };
        let html = format!(
            include_str!("page/page.html"),
            title = title,
            diagram_style = diagram::STYLE,
            style = include_str!("page/page.css"),
            fields = fields(heading),
            caption = escape(heading.caption),
            picture = picture,
            source = source,
            rows = rows(&steps.states),
            printed = PRINTED,
            replay = REPLAY,
            stepper = diagram::SCRIPT,
            panel = include_str!("page/panel.js"),
        );
        Some(Page {
            html,
            calls: steps.calls.clone(),
        })
    }

    /// The whole page. A line appears with the first step of the call that printed it, or with the
    /// next step if that call did nothing else.
    pub(crate) fn complete(&self, printed: &VecDeque<Printed>, replay: &str) -> String {
        let mut lines = String::new();
        // A scenario can start over, and shows only its last attempt.
        let first = self.calls.first().copied().unwrap_or_default();
        for line in printed.iter().filter(|it| it.call >= first) {
            let step = self.calls.partition_point(|call| *call < line.call) + 1;
            let _ = writeln!(
                lines,
                "<li data-from=\"{}\">n{}: {}</li>",
                step.min(self.calls.len()),
                line.node,
                escape(&line.text)
            );
        }
        let html = self.html.replacen(PRINTED, lines.trim_end(), 1);
        html.replacen(REPLAY, &escape(replay), 1)
    }
}

/// The address of the book: `BOOK_URL` as it is now, or as it was when the grader was compiled.
fn book() -> Option<String> {
    let now = std::env::var("BOOK_URL").ok();
    let address = now.or(option_env!("BOOK_URL").map(str::to_owned))?;
    (!address.is_empty()).then(|| address.trim_end_matches('/').to_owned())
}

fn fields(heading: &Heading<'_>) -> String {
    let (mut html, book) = (String::new(), book());
    for (label, text, rule) in heading.fields {
        let _ = write!(html, "<dt>{label}</dt><dd>{}", escape(text));
        if let Some(section) = rule.map(Rule::explanation) {
            let address = escape(book.as_deref().unwrap_or(LOCAL_BOOK));
            let _ = write!(
                html,
                " <a href=\"{address}/{section}\">Read why in the book</a>"
            );
            if book.is_none() {
                let _ = write!(
                    html,
                    " if you serve it on this machine, or open <code>{section}</code> in your copy"
                );
            }
            html += ".";
        }
        html += "</dd>\n";
    }
    if !heading.trace.is_empty() {
        let lines: Vec<_> = heading.trace.lines().map(escape).collect();
        let _ = write!(
            html,
            "<dt>Error</dt><dd><pre>{}</pre></dd>",
            lines.join("\n")
        );
    }
    html
}

/// A row for each state of each node. Without a script, only the last ones are shown.
fn rows(states: &[(usize, NodeState)]) -> String {
    // Of several changes in one step, the last counts.
    let latest: BTreeMap<_, _> = states
        .iter()
        .map(|(step, it)| ((it.node, *step), it))
        .collect();
    let (mut html, mut rows) = (String::new(), latest.into_iter().peekable());
    while let Some(((node, from), state)) = rows.next() {
        let until = match rows.peek() {
            Some(((next, until), _)) if *next == node => format!(" data-until=\"{until}\" hidden"),
            _ => String::new(),
        };
        let _ = writeln!(
            html,
            "<tr data-from=\"{from}\"{until}>{}</tr>",
            state.cells()
        );
    }
    html
}
