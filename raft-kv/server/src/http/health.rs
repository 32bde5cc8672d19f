//! Liveness and readiness checks, and etcd's `/health`.
//!
//! The rule: liveness depends only on this process. If it depended on a majority, a process
//! supervisor would restart the healthy members during every outage.

use std::time::Duration;

use axum::http::header::CONTENT_TYPE;
use axum::http::{StatusCode, Uri};
use axum::response::{IntoResponse, Response};
use serde_json::json;
use tokio::time::timeout;

use crate::member::Member;
use crate::member::watchdog::{alarms, is_corrupt};
use crate::proto::etcdserverpb::AlarmType;

/// The timeout of a check. Load balancers ask often, and expect a quick answer.
const TIMEOUT: Duration = Duration::from_secs(2);

/// What a check examines.
#[derive(Clone, Copy)]
enum Check {
    /// The node's loop still runs.
    Responds,
    /// The data can be trusted.
    Intact,
    LocalRead,
    LinearizableRead,
    Votes,
}

/// The checks of `/livez`, with etcd's names. A member with damaged data refuses reads, but it is
/// live: a restart would not repair it.
const LIVENESS: &[(&str, Check)] = &[("serializable_read", Check::Responds)];

/// The checks of `/readyz`, with etcd's names.
const READINESS: &[(&str, Check)] = &[
    ("data_corruption", Check::Intact),
    ("serializable_read", Check::LocalRead),
    ("linearizable_read", Check::LinearizableRead),
    ("non_learner", Check::Votes),
];

impl Check {
    async fn run(self, member: &Member) -> Result<(), &'static str> {
        let status = async || {
            let status = timeout(TIMEOUT, member.node().status()).await;
            status.ok().flatten().ok_or("the node does not respond")
        };
        let (holds, why) = match self {
            Check::Responds => return status().await.map(drop),
            Check::Intact => (
                member.reader().damage().is_none()
                    && member.watchdog().fault().is_none()
                    && !is_corrupt(&member.records()),
                "alarm activated: CORRUPT",
            ),
            Check::LocalRead => (
                member.local_view().is_ok(),
                "the member cannot read its data",
            ),
            Check::LinearizableRead if member.leader().borrow().is_none() => {
                return Err("the member has no leader");
            }
            Check::LinearizableRead => (
                matches!(timeout(TIMEOUT, member.view()).await, Ok(Ok(_))),
                "the member has not caught up with a majority",
            ),
            Check::Votes => (
                status().await?.voters.contains(&member.id()),
                "not supported for learner",
            ),
        };
        if holds { Ok(()) } else { Err(why) }
    }
}

/// A request for `/livez` or `/readyz`, or for one check below them.
pub(super) struct Probe {
    pub(super) is_liveness: bool,
    checks: Vec<(&'static str, Check)>,
    is_verbose: bool,
}

impl Probe {
    /// Returns `None` if the path names no check. In the query, `exclude=NAME` leaves out a check,
    /// and `verbose` lists the checks even if all succeed.
    pub(super) fn parse(uri: &Uri) -> Option<Self> {
        let path = uri.path().strip_prefix('/')?;
        let (group, only) = match path.split_once('/') {
            Some((group, name)) => (group, Some(name)),
            None => (path, None),
        };
        let (is_liveness, all) = match group {
            "livez" => (true, LIVENESS),
            "readyz" => (false, READINESS),
            _ => return None,
        };
        let options = || uri.query().unwrap_or_default().split('&');
        let mut checks = all.to_vec();
        checks.retain(|(name, _)| match only {
            Some(only) => *name == only,
            None => options().all(|option| option.strip_prefix("exclude=") != Some(*name)),
        });
        (only.is_none() || !checks.is_empty()).then(|| Probe {
            is_liveness,
            checks,
            is_verbose: options().any(|option| option.split('=').next() == Some("verbose")),
        })
    }

    /// Runs the checks, and reports them in etcd's format.
    pub(super) async fn answer(&self, member: &Member) -> Response {
        let (mut lines, mut has_failed) = (Vec::new(), false);
        for (name, check) in &self.checks {
            let result = check.run(member).await;
            has_failed |= result.is_err();
            lines.push(match result {
                Ok(()) => format!("[+]{name} ok\n"),
                Err(why) => format!("[-]{name} failed: {why}\n"),
            });
        }
        if has_failed {
            (StatusCode::SERVICE_UNAVAILABLE, lines.concat()).into_response()
        } else if self.is_verbose {
            (lines.concat() + "ok\n").into_response()
        } else {
            report(Ok(()))
        }
    }
}

/// Turns the result of a check into status 200 or 503, with one line of text.
pub(super) fn report(result: Result<(), &str>) -> Response {
    match result {
        Ok(()) => "ok\n".into_response(),
        Err(why) => (StatusCode::SERVICE_UNAVAILABLE, format!("{why}\n")).into_response(),
    }
}

/// Whether the query of `/health` asks about this member alone.
pub(super) fn is_local(query: &str) -> bool {
    query.split('&').any(|it| it == "serializable=true")
}

/// Reports whether this member can serve clients. With `exclude=NOSPACE` in the query, the
/// `NOSPACE` alarm is ignored. With `serializable=true`, the check needs no leader and no
/// quorum.
pub(super) async fn health(member: &Member, query: &str) -> Response {
    let has = |option: &str| query.split('&').any(|given| given == option);
    let alarms = alarms(&member.records());
    let alarm = alarms
        .iter()
        .map(|alarm| {
            AlarmType::try_from(alarm.alarm).map_or("UNKNOWN", |alarm| alarm.as_str_name())
        })
        .find(|alarm| !has(&format!("exclude={alarm}")));
    let is_local = is_local(query);
    let why = if let Some(fault) = member.watchdog().fault() {
        format!("ALARM CORRUPT: {fault}")
    } else if let Some(alarm) = alarm {
        format!("ALARM {alarm}")
    } else if !is_local && member.leader().borrow().is_none() {
        "RAFT NO LEADER".to_owned()
    } else {
        let reading = async {
            if is_local {
                member.local_view().map(drop)
            } else {
                member.catch_up().await
            }
        };
        match timeout(TIMEOUT, reading).await {
            Ok(Ok(())) => String::new(),
            Ok(Err(status)) => format!("RANGE ERROR:{}", status.message()),
            Err(_) => "RANGE ERROR:etcdserver: request timed out".to_owned(),
        }
    };
    verdict(&why)
}

/// The answer of `/health`. `why` is empty if the member is healthy.
pub(super) fn verdict(why: &str) -> Response {
    let is_healthy = why.is_empty();
    let health = json!({ "health": is_healthy.to_string(), "reason": why });
    let status = if is_healthy {
        StatusCode::OK
    } else {
        StatusCode::SERVICE_UNAVAILABLE
    };
    (
        status,
        [(CONTENT_TYPE, "application/json")],
        health.to_string(),
    )
        .into_response()
}
