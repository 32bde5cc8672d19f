//! Generates the figures of the page "Limits": the text in each `<span data-limit="NAME">`.

use std::time::Duration;

use raft_kv_server::limits;

use super::check_page;

const START: &str = "<span data-limit=\"";

fn figure(name: &str) -> String {
    match name {
        "ANSWER_MEMORY" => size(limits::ANSWER_MEMORY),
        "DEFAULT_CACHE_BYTES" => size(limits::DEFAULT_CACHE_BYTES),
        "DEFAULT_QUOTA_BYTES" => size(limits::DEFAULT_QUOTA_BYTES),
        "GRPC_OVERHEAD" => size(limits::MAX_GRPC_MESSAGE - limits::MAX_REQUEST),
        "KEPT_ENTRIES" => count(limits::KEPT_ENTRIES),
        "LARGE_SHARE" => size(limits::LARGE_SHARE),
        "MAX_ACCESS" => size(limits::MAX_ACCESS),
        "MAX_ANNOUNCED" => count(limits::MAX_ANNOUNCED),
        "MAX_ANSWER" => size(limits::MAX_ANSWER),
        "MAX_ANSWER_STALL" => time(limits::MAX_ANSWER_STALL),
        "MAX_BACKUPS" => count(limits::MAX_BACKUPS),
        "MAX_BACKUP_STALL" => time(limits::MAX_BACKUP_STALL),
        "MAX_CONNECTIONS" => count(limits::MAX_CONNECTIONS),
        "MAX_HTTP1_HEADERS" => size(limits::MAX_HTTP1_HEADERS),
        "MAX_LEASES" => count(limits::MAX_LEASES),
        "MAX_OPERATIONS" => count(limits::MAX_OPERATIONS),
        "MAX_OPERATIONS_CEILING" => count(limits::MAX_OPERATIONS_CEILING),
        "MAX_PEER_PAGE_CONNECTIONS" => count(limits::MAX_PEER_PAGE_CONNECTIONS),
        "MAX_RANGE" => size(limits::MAX_RANGE),
        "MAX_RECORD" => size(limits::MAX_RECORD),
        "MAX_REMOVED" => count(limits::MAX_REMOVED),
        "MAX_REQUEST" => size(limits::MAX_REQUEST),
        "MAX_REQUEST_CEILING" => size(limits::MAX_REQUEST_CEILING),
        "MAX_SCANS" => count(limits::MAX_SCANS),
        "MAX_STREAMS" => count(limits::MAX_STREAMS),
        "MAX_STREAM_WATCHES" => count(limits::MAX_STREAM_WATCHES),
        "MAX_TTL" => count(limits::MAX_TTL),
        "MAX_WAITING_LOGINS" => count(limits::MAX_WAITING_LOGINS),
        "MAX_WATCHES" => count(limits::MAX_WATCHES),
        "MAX_WATCH_BACKLOG" => size(limits::MAX_WATCH_BACKLOG),
        "MAX_WORK" => size(limits::MAX_WORK),
        "MEDIUM_ANSWER" => size(limits::MEDIUM_ANSWER),
        "MEDIUM_SHARE" => size(limits::MEDIUM_SHARE),
        "MIN_ANSWER_RATE" => size(limits::MIN_ANSWER_RATE),
        "MIN_BACKUP_RATE" => size(limits::MIN_BACKUP_RATE),
        "MIN_TTL" => count(limits::MIN_TTL),
        "OWN_MEMORY" => size(limits::OWN_MEMORY),
        "PAGE_ANSWER" => size(limits::PAGE_ANSWER),
        "PAGE_KEYS" => count(limits::PAGE_KEYS),
        "PEER_PAGE_TIME" => time(limits::PEER_PAGE_TIME),
        "QUEUED_WRITES" => size(limits::QUEUED_WRITES),
        "RUNNING_WRITES" => size(limits::RUNNING_WRITES),
        "SMALL_WRITE" => size(limits::SMALL_WRITE),
        "QUEUE_TIMEOUT" => time(limits::QUEUE_TIMEOUT),
        "REQUEST_TIMEOUT" => time(limits::REQUEST_TIMEOUT),
        "SAVED_BYTES" => size(limits::SAVED_BYTES),
        "SMALL_ANSWER" => size(limits::SMALL_ANSWER),
        "TOKEN_LIFETIME" => time(limits::TOKEN_LIFETIME),
        _ => panic!("add the limit {name} to this list"),
    }
}

/// Groups the digits of a number that has more than four.
fn count(number: impl TryInto<u64>) -> String {
    let mut digits = number.try_into().ok().unwrap().to_string();
    if digits.len() > 4 {
        for at in (1..=digits.len() - 3).rev().step_by(3) {
            digits.insert(at, ' ');
        }
    }
    digits
}

/// Uses the largest unit in which the size is at least 1, and a multiple of a half.
fn size(bytes: impl TryInto<u64>) -> String {
    let bytes = bytes.try_into().ok().unwrap();
    for (unit, name) in [(1 << 30, "GiB"), (1 << 20, "MiB"), (1 << 10, "KiB")] {
        match (bytes / unit, bytes % unit) {
            (whole @ 1.., 0) => return format!("{whole} {name}"),
            (whole @ 1.., rest) if rest == unit / 2 => return format!("{whole}.5 {name}"),
            _ => {}
        }
    }
    format!("{} bytes", count(bytes))
}

fn time(duration: Duration) -> String {
    match duration.as_secs() {
        seconds @ 7200.. if seconds.is_multiple_of(3600) => format!("{} hours", seconds / 3600),
        _ => format!("{} seconds", duration.as_secs_f64()),
    }
}

#[test]
fn the_page_has_the_limits_of_the_code() {
    check_page("limits.md", |text| {
        let (introduction, spans) = text.split_once(START).unwrap();
        let mut page = introduction.to_owned();
        for span in spans.split(START) {
            let (name, rest) = span.split_once("\">").unwrap();
            let (_, rest) = rest.split_once("</span>").unwrap();
            page.extend([START, name, "\">", &figure(name), "</span>", rest]);
        }
        page
    });
}
