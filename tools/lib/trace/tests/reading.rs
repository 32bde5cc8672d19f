//! The `diagram` crate can read what a [`Writer`] writes.

use diagram::{Change, Event, Fate, Log, Role, Time, Trace, What};
use raft_kernel::{
    AppendOutcome, Change as Step, ConfChange, Config, Entry, EntryId, HardState, MemoryStorage,
    Message, MessageBody, Payload, RawNode, ReadId, Role as Part, Snapshot, Status, VoteOutcome,
};
use trace::Writer;

fn number(bytes: &[u8]) -> String {
    format!("command {bytes:?}")
}

/// Returns the text of a trace with a header and the events from `write_events`.
fn trace_text(write_events: impl FnOnce(&mut Writer<Vec<u8>>) -> std::io::Result<()>) -> String {
    let heading = [("title", "Some nodes"), ("unit", "steps")];
    let mut trace = Writer::begin(Vec::new(), number, &heading).expect("the heading is written");
    write_events(&mut trace).expect("the events are written");
    String::from_utf8(trace.into_inner()).expect("a trace is text")
}

/// Writes these events, and parses them back.
#[track_caller]
fn events(write_events: impl FnOnce(&mut Writer<Vec<u8>>) -> std::io::Result<()>) -> Vec<Event> {
    let text = trace_text(write_events);
    let trace = Trace::parse(&text).unwrap_or_else(|error| panic!("{error} in\n{text}"));
    trace.events().to_vec()
}

/// Returns how each event changes the lane of its node, and the text of the event.
#[track_caller]
fn changes(
    write_events: impl FnOnce(&mut Writer<Vec<u8>>) -> std::io::Result<()>,
) -> Vec<(Change, String)> {
    let events = events(write_events).into_iter();
    let changes = events.map(|event| match event.what {
        What::Node { change, words, .. } => (change, words),
        other => panic!("not an event on a node: {other}"),
    });
    changes.collect()
}

fn message(body: MessageBody) -> Message {
    Message {
        from: 1,
        to: 2,
        term: 3,
        body,
    }
}

fn entry(index: u64, payload: Payload) -> Entry {
    Entry {
        term: 3,
        index,
        payload,
    }
}

fn change(steps: &[Step]) -> Payload {
    let change = ConfChange {
        changes: steps.to_vec(),
        ..ConfChange::default()
    };
    Payload::ConfChange(change.into())
}

/// The status of a node with this role, term and commit index.
fn status(role: Part, term: u64, commit: u64) -> Status {
    let node = RawNode::new(&Config::new(1), MemoryStorage::new()).expect("a new node");
    let mut status = node.status();
    status.soft_state.role = role;
    status.hard_state = HardState {
        term,
        vote: None,
        commit,
    };
    status
}

#[test]
fn a_trace_begins_with_its_header() {
    let text = trace_text(|trace| trace.cluster("nothing happens"));
    assert_eq!(
        text,
        "# trace 1\n# title: Some nodes\n# unit: steps\n       0 *: nothing happens\n"
    );
    let trace = Trace::parse(&text).expect("the trace is valid");
    assert_eq!(
        (trace.title().as_str(), trace.unit()),
        ("Some nodes", "steps")
    );
}

#[test]
fn a_time_is_an_integer_or_has_two_decimals() {
    let events = events(|trace| {
        trace.set_time(7);
        trace.node(1, "waits")?;
        trace.set_time("12.40");
        trace.node(1, "waits")
    });
    let times: Vec<Time> = events.iter().map(|event| event.time).collect();
    assert_eq!(times, [700, 1240].map(Time::from_hundredths));
}

/// Checks that these messages are parsed correctly, and that each begins with its name.
#[track_caller]
fn are_parsed<const N: usize>(bodies: [(MessageBody, &str); N]) {
    for (body, expected) in bodies {
        let (name, message) = (body.name(), message(body));
        let events = events(|trace| trace.lost(&message));
        let What::Message {
            from, to, words, ..
        } = &events[0].what
        else {
            panic!("not a message: {events:?}");
        };
        assert_eq!((*from, *to, words.as_str()), (1, 2, expected));
        assert_eq!(words.split(' ').next(), Some(name));
    }
}

#[test]
fn the_messages_of_an_election_are_parsed() {
    are_parsed([
        (
            MessageBody::RequestVote {
                last_index: 5,
                last_term: 2,
                committed: EntryId { index: 4, term: 2 },
                transfer: false,
            },
            "RequestVote term 3, log ends at 5 of term 2, commit 4",
        ),
        (
            MessageBody::RequestPreVote {
                last_index: 5,
                last_term: 2,
                committed: EntryId { index: 4, term: 2 },
            },
            "RequestPreVote term 3, log ends at 5 of term 2, commit 4",
        ),
        (
            MessageBody::RequestVoteResponse(VoteOutcome::Granted),
            "RequestVoteResponse term 3, granted",
        ),
        (
            MessageBody::RequestPreVoteResponse(VoteOutcome::Refused {
                committed: EntryId { index: 4, term: 2 },
            }),
            "RequestPreVoteResponse term 3, refused, commit 4",
        ),
    ]);
}

#[test]
fn the_messages_of_log_replication_are_parsed() {
    let snapshot = Snapshot {
        index: 4,
        term: 2,
        ..Snapshot::default()
    };
    let entries = [
        entry(5, Payload::Empty),
        entry(6, change(&[Step::AddVoter(2)])),
    ];
    are_parsed([
        (
            MessageBody::AppendEntries {
                prev_index: 4,
                prev_term: 2,
                commit: 3,
                entries: entries.into_iter().collect(),
            },
            "AppendEntries term 3, after 4 of term 2: \
             [5 of term 3 no-op, 6 of term 3 n2 becomes a voter], commit 3",
        ),
        (
            MessageBody::AppendEntriesResponse(AppendOutcome::Accepted { match_index: 6 }),
            "AppendEntriesResponse term 3, accepted up to 6",
        ),
        (
            MessageBody::AppendEntriesResponse(AppendOutcome::Rejected {
                prev_index: 4,
                hint_index: 2,
                hint_term: 1,
            }),
            "AppendEntriesResponse term 3, rejected at 4, try 2 of term 1",
        ),
        (
            MessageBody::InstallSnapshot {
                snapshot: Box::new(snapshot),
            },
            "InstallSnapshot term 3, up to 4 of term 2",
        ),
    ]);
}

#[test]
fn all_other_messages_are_parsed() {
    are_parsed([
        (
            MessageBody::Heartbeat {
                commit: 3,
                read: None,
            },
            "Heartbeat term 3, commit 3",
        ),
        (
            MessageBody::Heartbeat {
                commit: 3,
                read: Some(ReadId(1)),
            },
            "Heartbeat term 3, commit 3, for a read",
        ),
        (
            MessageBody::HeartbeatResponse { read: None },
            "HeartbeatResponse term 3",
        ),
        (MessageBody::TimeoutNow, "TimeoutNow term 3"),
        (
            MessageBody::Propose {
                payloads: vec![Payload::Command(vec![9].into()), change(&[])],
            },
            "Propose [command [9], leave joint]",
        ),
        (
            MessageBody::TransferLeader { transferee: 3 },
            "TransferLeader to n3",
        ),
        (MessageBody::ReadIndex { read: ReadId(1) }, "ReadIndex"),
        (
            MessageBody::ReadIndexResponse {
                read: ReadId(1),
                index: 8,
            },
            "ReadIndexResponse index 8",
        ),
    ]);
}

#[test]
fn a_message_is_handled_ignored_or_lost() {
    let message = message(MessageBody::TimeoutNow);
    let events = events(|trace| {
        trace.set_time(9);
        trace.arrives(8, &message)?;
        trace.unheard("8.50", &message, "n2 is down")?;
        trace.lost(&message)
    });
    let fates = events.into_iter().map(|event| match event.what {
        What::Message { fate, .. } => fate,
        other => panic!("not a message: {other}"),
    });
    let sent = Time::from_hundredths;
    let unhandled = Fate::Unhandled {
        sent: sent(850),
        why: "n2 is down".to_owned(),
    };
    assert_eq!(
        fates.collect::<Vec<_>>(),
        [Fate::Arrived { sent: sent(800) }, unhandled, Fate::Lost]
    );
}

#[test]
fn the_state_of_a_node_is_written_only_when_it_changes() {
    let events = changes(|trace| {
        trace.starts(1, 1)?;
        trace.stands(&status(Part::Follower, 1, 0), (1, 0))?;
        for _ in 0..3 {
            trace.stands(&status(Part::Candidate, 2, 0), (1, 0))?;
        }
        trace.stands(&status(Part::Candidate, 2, 0), (1, 2))?;
        trace.stands(&status(Part::Candidate, 2, 1), (1, 2))?;
        trace.stands(&status(Part::Leader, 2, 2), (1, 2))
    });
    let log = |entries, commit| Change::Log(Log { entries, commit });
    let became = |role, term| Change::Became { role, term };
    let changes: Vec<Change> = events.into_iter().map(|(change, _)| change).collect();
    assert_eq!(
        changes,
        [
            Change::Started { term: 1 },
            log(None, 0),
            became(Role::Candidate, 2),
            log(Some((1, 2)), 0),
            log(Some((1, 2)), 1),
            became(Role::Leader, 2),
            log(Some((1, 2)), 2),
        ]
    );
}

#[test]
fn the_first_state_of_a_node_is_not_written_as_a_change() {
    let events = changes(|trace| {
        trace.stands(&status(Part::Leader, 2, 1), (1, 1))?;
        trace.stands(&status(Part::Follower, 3, 1), (1, 1))
    });
    let words: Vec<&str> = events.iter().map(|(_, words)| words.as_str()).collect();
    assert_eq!(
        words,
        [
            "is leader at term 2",
            "log 1..1, commit 1",
            "became follower at term 3"
        ]
    );
    let leads = Change::Became {
        role: Role::Leader,
        term: 2,
    };
    assert_eq!(events[0].0, leads);
}

#[test]
fn after_a_restart_the_whole_state_is_written_again() {
    let events = changes(|trace| {
        let stands = status(Part::Follower, 2, 1);
        trace.stands(&stands, (1, 1))?;
        trace.stops(1)?;
        trace.starts(1, 2)?;
        trace.stands(&stands, (1, 1))
    });
    let words: Vec<&str> = events.iter().map(|(_, words)| words.as_str()).collect();
    assert_eq!(
        words[2..],
        ["stops", "starts in term 2", "log 1..1, commit 1"]
    );
    assert_eq!(events[2].0, Change::Down);
}

#[test]
fn an_assumed_state_is_written_only_when_it_changes() {
    let events = changes(|trace| {
        trace.assumes(&status(Part::Follower, 2, 1), (1, 1));
        trace.stands(&status(Part::Follower, 2, 1), (1, 1))?;
        trace.stands(&status(Part::Leader, 2, 1), (1, 1))
    });
    let words: Vec<&str> = events.iter().map(|(_, words)| words.as_str()).collect();
    assert_eq!(words, ["became leader at term 2"]);
}

#[test]
fn a_crashed_node_is_down_and_a_violation_ends_the_trace() {
    let events = events(|trace| {
        trace.stands(&status(Part::Leader, 2, 1), (1, 1))?;
        trace.crashes(1, "")?;
        trace.stands(&status(Part::Follower, 2, 1), (1, 1))?;
        trace.crashes(1, "its write is lost")?;
        trace.breaks("two leaders in term 2")
    });
    let words: Vec<String> = events.iter().map(|event| event.what.to_string()).collect();
    assert_eq!(words[2], "n1: crashes");
    assert_eq!(words[5], "n1: crashes; its write is lost");
    let down =
        |event: &Event| matches!(&event.what, What::Node { change, .. } if *change == Change::Down);
    assert!(down(&events[2]) && down(&events[5]));
    let end = What::Broken("two leaders in term 2".to_owned());
    assert_eq!(events.last().map(|event| &event.what), Some(&end));
}

#[test]
fn written_and_applied_entries_are_described_in_order() {
    let entries = [
        entry(4, Payload::Empty),
        entry(5, Payload::Command(vec![7].into())),
        entry(
            6,
            change(&[Step::AddLearner(2), Step::Remove(3), Step::Update(4)]),
        ),
    ];
    let promises = HardState {
        term: 3,
        vote: Some(2),
        commit: 4,
    };
    let events = changes(|trace| {
        trace.written(1, &[], None)?;
        trace.written(1, &entries[..1], Some(promises))?;
        let vote = None;
        trace.written(1, &[], Some(HardState { vote, ..promises }))?;
        trace.applies(1, &entries[1..])
    });
    let words: Vec<&str> = events.iter().map(|(_, words)| words.as_str()).collect();
    assert_eq!(
        words,
        [
            "has written entry 4 of term 3: no-op; term 3, vote for n2, commit 4",
            "has written term 3, commit 4",
            "applies entry 5 of term 3: command [7]",
            "applies entry 6 of term 3: n2 becomes a learner and n3 is removed and n4 is updated",
        ]
    );
}
