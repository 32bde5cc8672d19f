//! A diagram as SVG: one lane per node, one row per step, with time running downwards.
//!
//! [`layout`] computes the positions, and [`draw`] writes the elements. The rules: text is never
//! smaller than [`layout::TEXT`], no information is conveyed by colour alone, and colours are
//! defined only in [`STYLE`].
//!
//! A script on the page can show the diagram step by step. Each step has a `g` element with the
//! class `event`, its number in `data-step`, and the lower edge of its row in `data-bottom`. The
//! element's `title` is the line of the trace, or a summary of folded heartbeats.

mod crossing;
mod draw;
mod layout;
mod standalone;
mod strip;

use std::fmt::Write as _;

use crate::frame::Frame;
use crate::steps::{KeepAlive, steps};
use crate::trace::{Change, Event, Fate, Role, Trace, What};

/// The stylesheet of all diagrams. Pages with diagrams must include it.
pub const STYLE: &str = include_str!("../../../../../book/theme/diagram.css");

/// The script that lets a reader step through each `figure.stepper` of a page.
pub const SCRIPT: &str = include_str!("../../../../../book/theme/stepper.js");

/// Where a picture is shown.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Place {
    /// On a page that includes [`STYLE`].
    #[default]
    Page,
    /// In its own file, with the light theme of [`STYLE`] as attributes, so that it needs no CSS.
    File,
}

/// How a picture is drawn.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Look {
    /// How heartbeats and their responses are drawn.
    pub keep_alive: KeepAlive,
    /// Where the picture is shown.
    pub place: Place,
}

/// Draws the trace as one `svg` element, which ends with a newline. With [`Place::Page`], the
/// result contains no empty line.
pub fn svg(trace: &Trace, look: &Look) -> String {
    let steps = steps(trace, look.keep_alive);
    let sheet = layout::lay_out(trace, &steps);
    let frame = Frame {
        title: &trace.title(),
        description: &in_words(trace),
        width: sheet.width,
        height: sheet.height,
        class: Some("sequence"),
        properties: Some(&format!("--seq-width: {}px", sheet.width)),
        style: None,
    };
    let markup = draw::draw(trace, &steps, &sheet);
    frame.around(&match look.place {
        Place::Page => markup,
        Place::File => standalone::with_attributes(&markup, sheet.width, sheet.height),
    })
}

/// A short description of the picture for screen readers. The trace has the details.
fn in_words(trace: &Trace) -> String {
    let nodes: Vec<String> = trace.nodes().iter().map(|it| format!("n{it}")).collect();
    let (mut messages, mut lost) = (0, 0);
    let mut told = String::new();
    for event in trace.events() {
        let what = &event.what;
        match what {
            What::Message { fate, .. } => {
                messages += 1;
                lost += usize::from(*fate == Fate::Lost);
            }
            What::Node { node, change, .. } => {
                if let Change::Became {
                    role: Role::Leader,
                    term,
                } = change
                {
                    let time = event.time;
                    // Writing to a string cannot fail.
                    let _ = write!(told, " At {time} n{node} becomes leader of term {term}.");
                }
            }
            What::Broken(words) => {
                let _ = write!(told, " It ends badly: {words}.");
            }
            What::Cluster(_) => {}
        }
    }
    let time = |event: &Event| event.time.to_string();
    let begin = trace.events().first().map(time);
    let end = trace.events().last().map(time);
    let lanes = match &nodes[..] {
        [] => "No lane".to_owned(),
        [only] => format!("One lane, for {only}"),
        several => format!("{} lanes, for {}", several.len(), several.join(", ")),
    };
    let unit = trace.unit();
    format!(
        "A sequence diagram. {lanes}; time runs downwards from {} to {} {unit}; {messages} \
         messages, {lost} of them lost.{told}",
        begin.unwrap_or_default(),
        end.unwrap_or_default()
    )
}
