//! The HTTP interface. It is the same on every node.

use std::fmt::Display;

use axum::Router;
use axum::extract::{Path, State};
use axum::http::{HeaderMap, StatusCode};
use axum::routing::{get, post};
use raft_node::once::{Key, Keyed, Once};
use raft_node::{Error, Node};

use crate::calculator::{Calculator, Command};

type CalculatorNode = Node<Once<Calculator>>;
type Problem = (StatusCode, String);
type Answer = Result<String, Problem>;

pub(crate) fn routes(node: CalculatorNode) -> Router {
    let add = async |State(node), Path(number), headers| {
        change(node, Command::Add { number }, headers).await
    };
    let subtract = async |State(node), Path(number), headers| {
        change(node, Command::Subtract { number }, headers).await
    };
    Router::new()
        .route("/", get(value))
        .route("/add/{number}", post(add))
        .route("/subtract/{number}", post(subtract))
        .with_state(node)
}

async fn value(State(node): State<CalculatorNode>) -> Answer {
    match node.read(|once| once.machine().value()).await {
        Ok(value) => Ok(format!("{value}\n")),
        Err(error) => Err(problem(StatusCode::SERVICE_UNAVAILABLE, error)),
    }
}

async fn change(node: CalculatorNode, command: Command, headers: HeaderMap) -> Answer {
    let key = headers.get("idempotency-key").map(Key::new).transpose();
    let key = key.map_err(|error| problem(StatusCode::BAD_REQUEST, error))?;
    let has_key = key.is_some();
    let output = match node.propose(Keyed::new(command, key)).await {
        Ok(Ok(output)) => output,
        Ok(Err(error)) => return Err(problem(StatusCode::UNPROCESSABLE_ENTITY, error)),
        Err(Error::NotDone(why)) if !has_key => {
            return Err(problem(StatusCode::SERVICE_UNAVAILABLE, why));
        }
        Err(Error::NotDone(why) | Error::Unknown(why)) => {
            let why = format!("the outcome is unknown: {why}");
            return Err(problem(StatusCode::GATEWAY_TIMEOUT, why));
        }
    };
    let value = output.map_err(|overflow| problem(StatusCode::CONFLICT, overflow))?;
    Ok(format!("{value}\n"))
}

fn problem(status: StatusCode, why: impl Display) -> Problem {
    (status, format!("{status}: {why}\n"))
}
