//! What a message says: on its card, and in a sentence.

use serde::{Deserialize, Serialize};
use sim::{MessageFields, MessageView, Moment};

use super::{Part, Subject, is_no_op, shorten};
use crate::message::Message;

/// A card has room for this many entries. Its sentence lists all.
const MOST_ENTRIES: usize = 2;

/// A message on its way.
#[derive(Clone, Debug, Default, Deserialize, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct Card {
    /// The message's number in its run.
    pub id: u64,
    /// The sender.
    pub from: u64,
    /// The recipient.
    pub to: u64,
    /// When it was sent.
    pub sent: Moment,
    /// When it arrives.
    pub arrives: Moment,
    /// Whether it will never arrive.
    pub lost: bool,
    /// Whether the reader has set it aside.
    pub held: bool,
    /// `request`, `yes`, `no`, or `quiet` for routine messages.
    pub tone: String,
    /// The heading.
    pub name: String,
    /// The sender's term.
    pub term: Option<u64>,
    /// The first of its entries.
    pub entries: Vec<Payload>,
    /// Further details, in a few words each.
    pub lines: Vec<String>,
    /// The whole message in sentences.
    pub description: String,
}

/// An entry in a message.
#[derive(Clone, Debug, Deserialize, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct Payload {
    /// The entry's term.
    pub term: u64,
    /// The entry's command.
    pub text: String,
}

/// The part of a card that depends on the kind of message.
#[derive(Default)]
struct Words {
    name: String,
    says: String,
    line: Option<String>,
    has_entries: bool,
    is_quiet: bool,
}

impl Words {
    fn new(name: impl Into<String>, says: impl Into<String>) -> Self {
        Words {
            name: name.into(),
            says: says.into(),
            ..Words::default()
        }
    }

    fn with(self, line: impl Into<String>) -> Self {
        let line = Some(line.into());
        Words { line, ..self }
    }

    fn quiet(self) -> Self {
        let is_quiet = true;
        Words { is_quiet, ..self }
    }
}

impl Subject<'_> {
    pub(super) fn card(&self, message: &Message) -> Card {
        let Message { view, fields, held } = message;
        let words = self.words(view, fields);
        // Forwarded requests carry no term.
        let term = (self.only_with(Part::Terms, fields.term)).filter(|term| *term > 0);
        let title = if self.is_plain() {
            "Message"
        } else {
            view.kind
        };
        let description = [
            Some(format!("{title} from n{} to n{}", view.from, view.to)),
            term.map(|term| format!(", term {term}")),
            view.lost.then(|| " (lost)".to_owned()),
            held.then(|| " (held)".to_owned()),
            Some(format!(": {}", words.says)),
        ];
        let tone = match view {
            _ if words.is_quiet => "quiet",
            _ if view.rejects => "no",
            _ if view.kind.ends_with("Response") => "yes",
            _ => "request",
        };
        let card = Card {
            id: view.id,
            from: view.from,
            to: view.to,
            sent: view.sent,
            arrives: view.arrives,
            lost: view.lost,
            held: *held,
            tone: tone.to_owned(),
            name: "✗ dropped".to_owned(),
            description: description.into_iter().flatten().collect(),
            ..Card::default()
        };
        if view.lost {
            return card;
        }
        let entries = if words.has_entries {
            &fields.entries[..]
        } else {
            &[]
        };
        let payloads = entries.iter().take(MOST_ENTRIES).map(|it| Payload {
            term: it.term,
            text: shorten(&it.text),
        });
        let more = entries.len().saturating_sub(MOST_ENTRIES);
        let more = (more > 0).then(|| format!("+{more}"));
        let lines = [more, words.line, held.then(|| "held back".to_owned())];
        Card {
            name: words.name,
            term,
            entries: payloads.collect(),
            lines: lines.into_iter().flatten().collect(),
            ..card
        }
    }

    /// Whether the reader has yet to hear of indexes.
    fn is_plain(&self) -> bool {
        !self.shows(Part::Terms) || !self.shows(Part::Logs)
    }

    fn words(&self, view: &MessageView, fields: &MessageFields) -> Words {
        let (commit, index) = (fields.commit.unwrap_or(0), fields.index.unwrap_or(0));
        match (view.kind, view.rejects) {
            ("AppendEntries", _) => self.append(fields),
            ("AppendEntriesResponse", true) if self.is_plain() => {
                Words::new("✗ behind", "I have missed something.")
            }
            ("AppendEntriesResponse", false) if self.is_plain() => {
                Words::new("✓ got it", "I have it.")
            }
            ("AppendEntriesResponse", true) => {
                Words::new("✗ refused", format!("I do not have your entry {index}."))
                    .with(format!("no match at {index}"))
            }
            ("AppendEntriesResponse", false) => Words::new(
                format!("✓ stored {index}"),
                format!("My log matches yours up to index {index}."),
            ),
            ("RequestVote", _) => self.candidacy(view, fields, "Vote for me."),
            ("RequestPreVote", _) => self.candidacy(view, fields, "Would you vote for me?"),
            ("RequestVoteResponse", true) => {
                Words::new("✗ vote refused", "You do not get my vote.")
            }
            ("RequestVoteResponse", false) => Words::new("✓ vote", "You have my vote."),
            ("RequestPreVoteResponse", true) => Words::new("✗ no pre-vote", &view.text),
            ("RequestPreVoteResponse", false) => Words::new("✓ pre-vote", &view.text),
            ("Heartbeat", _) if self.is_plain() => Words::new("heartbeat", "I still lead.").quiet(),
            ("Heartbeat", _) => {
                let says = format!("I still lead. Commit up to index {commit}.");
                Words::new("heartbeat", says).quiet()
            }
            ("HeartbeatResponse", _) => Words::new("ok", "I hear you.").quiet(),
            ("InstallSnapshot", _) => {
                let (index, term) = fields.compared.unwrap_or_default();
                Words::new(view.kind, &view.text).with(format!("up to {index} (t{term})"))
            }
            _ => Words::new(view.kind, &view.text),
        }
    }

    fn append(&self, fields: &MessageFields) -> Words {
        if self.is_plain() {
            let writes = fields.entries.iter().filter(|it| !is_no_op(it));
            let writes: Vec<&str> = writes.map(|it| it.text.as_str()).collect();
            let all = format!("Store {}.", writes.join(", "));
            return match writes.last() {
                Some(last) => Words::new(format!("store {last}"), all),
                None => Words::new("update", "I lead, and this is how far we have agreed.").quiet(),
            };
        }
        let (index, term) = fields.compared.unwrap_or_default();
        let commit = fields.commit.unwrap_or(0);
        let list = (fields.entries.iter())
            .map(|it| format!("{} as entry {} of term {}", it.text, it.index, it.term));
        let list = list.collect::<Vec<_>>().join(", ");
        let (check, place) = match index {
            _ if !self.shows(Part::Checks) => (String::new(), None),
            0 => (String::new(), Some("at the start".to_owned())),
            _ => (
                format!("Check that you have entry {index} of term {term}. "),
                Some(format!("after {index} (t{term})")),
            ),
        };
        let (news, line) = match (list.as_str(), place) {
            ("", place) => {
                let place = place.map_or_default(|it| it + ", ");
                let line = format!("{place}commit {commit}");
                ("There are no new entries.".to_owned(), Some(line))
            }
            (_, place) => (format!("Store {list}."), place),
        };
        let says = format!("{check}{news} I have committed up to index {commit}.");
        Words {
            line,
            has_entries: true,
            ..Words::new("AppendEntries", says)
        }
    }

    fn candidacy(&self, view: &MessageView, fields: &MessageFields, says: &str) -> Words {
        let name = if self.shows(Part::Terms) {
            view.kind
        } else {
            "elect me"
        };
        match fields.compared.unwrap_or_default() {
            _ if self.is_plain() || !self.shows(Part::LastEntries) => Words::new(name, says),
            (0, _) => Words::new(name, format!("{says} My log has no entries.")).with("no entries"),
            (index, term) => {
                let says = format!("{says} My log ends with entry {index} of term {term}.");
                Words::new(name, says).with(format!("last entry: {index} (t{term})"))
            }
        }
    }
}
