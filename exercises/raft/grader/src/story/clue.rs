//! Finds the lines of a story that explain its failure.
//!
//! The rule: a step is marked only if the run shows that a node went wrong in it. If the mistake is
//! that nothing is sent, the messages around the silence are shown, and none is marked.

use course_api::Millis;

use super::{Kind, Story};
use crate::cluster::Envelope;

/// One end of the message with this place in the run.
#[derive(Clone, Copy, Debug)]
enum Moment {
    Sent(usize),
    /// Its last arrival, if it was duplicated.
    Arrived(usize),
}

/// The messages that explain a failure.
#[derive(Clone, Debug, Default)]
pub(crate) struct Clue {
    /// The places of the messages to show, even if they are lost.
    messages: Vec<usize>,
    /// The step to mark, and what is wrong with it.
    cause: Option<(Moment, String)>,
}

impl Clue {
    /// Shows `messages`, and blames none of them.
    pub(crate) fn showing<'a>(messages: impl IntoIterator<Item = &'a Envelope>) -> Self {
        Clue::default().and(messages)
    }

    /// Blames the step that sent `message`. `fault` continues a sentence about the sender.
    pub(crate) fn sender_of(message: &Envelope, fault: &str) -> Self {
        let words = format!("n{} {fault}", message.origin.from);
        Clue {
            cause: Some((Moment::Sent(message.place), words)),
            ..Clue::showing([message])
        }
    }

    /// Blames the step that handled `message`. `fault` continues a sentence about the receiver.
    pub(crate) fn receiver_of(message: &Envelope, fault: &str) -> Self {
        let words = format!("n{} {fault}", message.to);
        Clue {
            cause: Some((Moment::Arrived(message.place), words)),
            ..Clue::showing([message])
        }
    }

    /// Also shows `messages`.
    pub(crate) fn and<'a>(mut self, messages: impl IntoIterator<Item = &'a Envelope>) -> Self {
        self.messages
            .extend(messages.into_iter().map(|it| it.place));
        self
    }
}

/// The lines that every excerpt must have, by their places.
#[derive(Debug, Default)]
pub(crate) struct Highlights {
    pub(super) lines: Vec<usize>,
    pub(super) marked: Option<usize>,
    /// The time of the marked line and what is wrong with it, unless a violation says so.
    pub(crate) cause: Option<(Millis, String)>,
}

impl Story {
    /// Marks the step that raised the judge's warning number `warning`, or else the cause in the
    /// clue, or else the step that broke a rule.
    pub(crate) fn highlights(&self, warning: Option<usize>) -> Highlights {
        let cause = self.clue.cause.as_ref().filter(|_| warning.is_none());
        let cause = cause.and_then(|(moment, words)| Some((self.line_of(*moment)?, words)));
        let marked = match warning {
            Some(warning) => self.warnings.get(warning).copied().flatten(),
            None => cause.map(|(line, _)| line).or(self.violation),
        };
        let arrows = self.clue.messages.iter().filter_map(|place| {
            let arrival = self.line_of(Moment::Arrived(*place));
            arrival.or_else(|| self.line_of(Moment::Sent(*place)))
        });
        Highlights {
            lines: arrows.chain(marked).collect(),
            marked,
            cause: cause.map(|(line, words)| (self.lines[line].time, words.clone())),
        }
    }

    /// The place of the line in which `message` last arrived.
    pub(crate) fn arrival_of(&self, message: &Envelope) -> Option<usize> {
        self.line_of(Moment::Arrived(message.place))
    }

    fn line_of(&self, moment: Moment) -> Option<usize> {
        match moment {
            Moment::Sent(place) => self
                .lines
                .iter()
                .position(|it| matches!(it.kind, Kind::Sent { message, .. } if message == place)),
            Moment::Arrived(place) => self.delivered.get(&place).copied(),
        }
    }
}
