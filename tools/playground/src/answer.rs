//! Handles requests from the page.

use std::collections::BTreeSet;

use serde::Serialize;
use sim::{End, Exchange, FollowerView, Moment, NodeView, RequestView, Told};

use crate::message::{self, Message};
use crate::picture::{Part, Picture, Subject};
use crate::request::Request;
use crate::{Game, Session, network, problems, summary};

/// The state that the page shows.
#[derive(Serialize)]
struct State {
    now: Moment,
    link: Option<String>,
    undo: bool,
    nodes: Vec<NodeView>,
    messages: Vec<Message>,
    followers: Vec<FollowerView>,
    groups: network::Groups,
    told: Vec<Told>,
    summary: Option<String>,
    requests: Vec<RequestView>,
    exchanges: Vec<Exchange>,
    violation: Option<Broken>,
    picture: Picture,
}

#[derive(Serialize)]
struct Broken {
    property: &'static str,
    text: String,
    at: Moment,
}

#[derive(Serialize)]
struct Refusal {
    error: String,
}

/// Answers a request, which may start the session. On error, the session is unchanged.
pub fn answer(session: &mut Option<Session>, request: &[u8]) -> String {
    if let Ok(request) = serde_json::from_slice::<problems::Request>(request) {
        let refusal = |error| serde_json::json!(Refusal { error });
        return request.answer().unwrap_or_else(refusal).to_string();
    }
    let handled =
        Request::parse(request).and_then(|(request, hides)| Ok((handle(session, request)?, hides)));
    let answer = match handled {
        Ok((Some(game), hides)) => Some(serde_json::to_string(&game.draw(&hides))),
        Ok((None, hides)) => session
            .as_mut()
            .map(|session| serde_json::to_string(&state(session, &hides))),
        Err(error) => Some(serde_json::to_string(&Refusal { error })),
    };
    // Serializing strings and numbers cannot fail.
    answer.and_then(Result::ok).unwrap_or_default()
}

fn handle(session: &mut Option<Session>, request: Request) -> Result<Option<Game>, String> {
    match request {
        Request::New { nodes, seed } => {
            *session = Some(Session::new(nodes, seed)?);
            return Ok(None);
        }
        Request::Lesson(it) => {
            *session = Some(Session::lesson(it.nodes, it.seed, it.spread.into()));
            return Ok(None);
        }
        Request::Open(link) => {
            *session = Some(Session::open(&link)?);
            return Ok(None);
        }
        Request::Play(it) if it.names_a_missing_node() => {
            return Err("A move names a node that does not exist, so the link is damaged.".into());
        }
        Request::Play(it) => return it.board.play(&it.moves, it.flaw.as_ref()).map(Some),
        _ => {}
    }
    let session = session.as_mut().ok_or("There is no cluster yet.")?;
    match request {
        Request::New { .. } | Request::Lesson(_) | Request::Open(_) | Request::Play(_) => {}
        Request::Advance(by) => session.advance(by),
        Request::Step => session.step(),
        Request::Seek(to) => session.seek(to),
        Request::Undo => session.undo()?,
        Request::Act(act) => session.act(&act)?,
    }
    Ok(None)
}

fn state(session: &mut Session, hides: &[Part]) -> State {
    let live = &session.live;
    let mut state = State {
        now: live.now(),
        link: (session.spread.is_none()).then(|| session.link().to_string()),
        undo: session.can_undo(),
        nodes: live.nodes(),
        messages: message::in_flight(live, &[]),
        followers: live.followers(),
        groups: network::groups(live),
        told: std::mem::take(&mut session.told),
        summary: session.spread.map(|_| summary::of(live)),
        requests: live.requests(),
        exchanges: live.exchanges(),
        violation: match live.end() {
            Some(End::Violation(violation)) => Some(Broken {
                property: violation.property.name(),
                text: violation.what.clone(),
                at: live.now(),
            }),
            _ => None,
        },
        picture: Picture::default(),
    };
    let subject = Subject {
        nodes: &state.nodes,
        messages: &state.messages,
        followers: &state.followers,
        groups: &state.groups,
        exchanges: &state.exchanges,
        ballots: &BTreeSet::new(),
        is_answer_wrong: false,
        hides,
    };
    state.picture = subject.picture();
    state
}
