//! Parses the values of flags: URLs, durations and switches.

use std::path::PathBuf;
use std::str::FromStr;
use std::time::Duration;

use raft_node::address::{AddressError, host_and_port};

use super::etcd::{FALSE, TRUE, is_one_of};

/// The cluster version of the previous release, 61b1efdc, which is the only one to roll back to.
const LOWEST_HOLD: u32 = 5;

/// The units of Go's durations, in nanoseconds.
const UNITS: [(&str, u64); 8] = [
    ("ns", 1),
    ("us", 1000),
    ("\u{b5}s", 1000),
    ("\u{3bc}s", 1000),
    ("ms", 1_000_000),
    ("s", 1_000_000_000),
    ("m", 60_000_000_000),
    ("h", 3_600_000_000_000),
];

/// Why a value is refused.
#[derive(Debug, PartialEq, Eq, thiserror::Error)]
pub(super) enum ValueError {
    #[error(transparent)]
    Address(#[from] AddressError),
    #[error("expected NAME=URL")]
    Member,
    #[error("only clients and metrics can use a Unix socket")]
    NotTcp,
    #[error("expected unix://PATH. A Unix socket has no TLS: its permissions protect it")]
    Socket,
    #[error("expected a number, or a duration such as 30m or 1h30m")]
    Retention,
    #[error("expected a duration such as 30s, 5m or 1h30m")]
    Interval,
    #[error("expected a number of bytes, or a size such as 64MiB or 2GiB")]
    Size,
    #[error("expected at least 4MiB. A number without a unit counts bytes")]
    SmallCache,
    #[error("expected true or false")]
    Switch,
    #[error(
        "expected {LOWEST_HOLD} or more. Remove the option: no program that needs a lower version \
         can run in a cluster with this one"
    )]
    ClusterVersion,
}

/// An address, and the scheme that it was written with.
#[derive(Clone, Debug)]
pub(super) struct Url {
    /// `HOST:PORT`.
    pub(super) address: String,
    /// `None` without a scheme.
    pub(super) is_https: Option<bool>,
}

impl FromStr for Url {
    type Err = ValueError;

    fn from_str(text: &str) -> Result<Self, ValueError> {
        let text = text.trim();
        if text.starts_with("unix://") || text.starts_with("unixs://") {
            return Err(ValueError::NotTcp);
        }
        Ok(Url {
            address: host_and_port(text)?,
            is_https: text.split_once("://").map(|(scheme, _)| scheme == "https"),
        })
    }
}

/// Where clients connect.
#[derive(Clone, Debug)]
pub(super) enum Endpoint {
    Tcp(Url),
    Unix(PathBuf),
}

impl FromStr for Endpoint {
    type Err = ValueError;

    fn from_str(text: &str) -> Result<Self, ValueError> {
        match text.trim().split_once(':') {
            Some(("unix", path)) => match path.strip_prefix("//").unwrap_or(path) {
                "" => Err(ValueError::Socket),
                path => Ok(Endpoint::Unix(path.into())),
            },
            Some(("unixs", _)) => Err(ValueError::Socket),
            _ => text.parse().map(Endpoint::Tcp),
        }
    }
}

/// Separates the TCP addresses from the Unix sockets, and drops repetitions.
pub(super) fn by_kind(endpoints: &[Endpoint]) -> (Vec<Url>, Vec<PathBuf>) {
    let (mut urls, mut sockets) = (Vec::<Url>::new(), Vec::new());
    for endpoint in endpoints {
        let is_same = |a: &Url, b: &Url| a.address == b.address && a.is_https == b.is_https;
        match endpoint {
            // Port 0 stands for another port each time.
            Endpoint::Tcp(url)
                if url.address.ends_with(":0") || !urls.iter().any(|it| is_same(it, url)) =>
            {
                urls.push(url.clone());
            }
            Endpoint::Unix(path) if !sockets.contains(path) => sockets.push(path.clone()),
            _ => {}
        }
    }
    (urls, sockets)
}

/// The addresses that are listed with both `http://` and `https://`.
pub(super) fn with_both_schemes(urls: &[Url]) -> Vec<String> {
    let with = |is_https| {
        urls.iter()
            .filter(move |url| url.is_https == Some(is_https))
    };
    let both = with(true).filter(|url| with(false).any(|plain| plain.address == url.address));
    both.map(|url| url.address.clone()).collect()
}

/// Parses a member of `--initial-cluster`.
pub(super) fn named_url(text: &str) -> Result<(String, Url), ValueError> {
    let (name, url) = text.split_once('=').ok_or(ValueError::Member)?;
    Ok((name.trim().to_owned(), url.parse()?))
}

/// Parses `true` or `false`, in any of etcd's spellings.
pub(super) fn switch(text: &str) -> Result<bool, ValueError> {
    let is_on = is_one_of(text, TRUE);
    (is_on || is_one_of(text, FALSE))
        .then_some(is_on)
        .ok_or(ValueError::Switch)
}

/// Makes a `bool` option take `--flag`, `--flag=true` and `--flag=false`.
pub(super) trait Switch {
    fn switch(self, default: bool) -> Self;
}

impl Switch for clap::Arg {
    fn switch(self, default: bool) -> Self {
        self.action(clap::ArgAction::Set)
            .required(false)
            .num_args(0..=1)
            .require_equals(true)
            .value_name("BOOL")
            .value_parser(switch)
            .default_missing_value("true")
            .default_value(if default { "true" } else { "false" })
    }
}

/// Parses the version at which to hold the cluster.
pub(super) fn cluster_version(text: &str) -> Result<u32, ValueError> {
    let version = text.parse().ok().filter(|it| *it >= LOWEST_HOLD);
    version.ok_or(ValueError::ClusterVersion)
}

/// Parses the size of the caches. The units are those of Kubernetes, with an optional `B`.
pub(super) fn cache_size(text: &str) -> Result<usize, ValueError> {
    let is_numeric = |c: char| c.is_ascii_digit() || c == '.';
    let (number, unit) = text.split_at(text.find(|c| !is_numeric(c)).unwrap_or(text.len()));
    let unit = unit.trim_start().to_ascii_lowercase();
    let unit = match unit.strip_suffix('b').unwrap_or(&unit) {
        "" => 1,
        "k" => 1000,
        "m" => 1_000_000,
        "g" => 1_000_000_000,
        "ki" => 1 << 10,
        "mi" => 1 << 20,
        "gi" => 1 << 30,
        _ => return Err(ValueError::Size),
    };
    let bytes = multiply(number, unit).and_then(|bytes| usize::try_from(bytes).ok());
    match bytes.ok_or(ValueError::Size)? {
        bytes if bytes < 4 << 20 => Err(ValueError::SmallCache),
        bytes => Ok(bytes),
    }
}

/// Parses a duration as Go writes it, such as `500ms`, `0.5h` or `1h30m`.
pub(super) fn interval(text: &str) -> Result<Duration, ValueError> {
    if text == "0" {
        return Ok(Duration::ZERO);
    }
    let is_numeric = |c: char| c.is_ascii_digit() || c == '.';
    let (mut total, mut rest) = (0_u64, text);
    loop {
        let (number, tail) = rest.split_at(rest.find(|c| !is_numeric(c)).unwrap_or(rest.len()));
        let (unit, tail) = tail.split_at(tail.find(is_numeric).unwrap_or(tail.len()));
        let sum = nanoseconds(number, unit).and_then(|more| total.checked_add(more));
        (total, rest) = (sum.ok_or(ValueError::Interval)?, tail);
        if rest.is_empty() {
            return Ok(Duration::from_nanos(total));
        }
    }
}

fn nanoseconds(number: &str, unit: &str) -> Option<u64> {
    let (_, unit) = UNITS.iter().find(|(name, _)| *name == unit)?;
    multiply(number, *unit)
}

/// Multiplies a decimal `number` by `unit`, and rounds down.
fn multiply(number: &str, unit: u64) -> Option<u64> {
    let (whole, fraction) = number.split_once('.').unwrap_or((number, ""));
    let digits: u128 = format!("{whole}{fraction}").parse().ok()?;
    let scale = 10_u128.checked_pow(fraction.len().try_into().ok()?)?;
    u64::try_from(digits.checked_mul(unit.into())? / scale).ok()
}

/// The value of `--auto-compaction-retention`, whose meaning depends on the mode.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Retention {
    Number(u64),
    Time(Duration),
}

impl Retention {
    /// The period. A number means hours.
    pub(super) fn period(self) -> Duration {
        match self {
            // The limit is thousands of years, and keeps deadlines from overflowing.
            Retention::Number(hours) => Duration::from_secs(hours.min(1 << 28) * 3600),
            Retention::Time(time) => time,
        }
    }
}

impl FromStr for Retention {
    type Err = ValueError;

    fn from_str(text: &str) -> Result<Self, ValueError> {
        let time = |_| interval(text).map(Retention::Time);
        let retention = text.parse().map(Retention::Number).or_else(time);
        retention.map_err(|_| ValueError::Retention)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_cache_size_has_any_usual_unit() {
        for (text, bytes) in [
            ("67108864", 64 << 20),
            ("64MiB", 64 << 20),
            ("64Mi", 64 << 20),
            ("64 mib", 64 << 20),
            ("1.5GiB", 3 << 29),
            ("100MB", 100_000_000),
            ("2G", 2_000_000_000),
        ] {
            assert_eq!(cache_size(text), Ok(bytes), "{text}");
        }
        for wrong in ["", "MiB", "-1", "64x", "1.2.3G", "99999999999G", "5é"] {
            assert_eq!(cache_size(wrong), Err(ValueError::Size), "{wrong}");
        }
        assert_eq!(cache_size("64"), Err(ValueError::SmallCache));
    }

    #[test]
    fn a_retention_is_in_hours_or_has_units() {
        for (text, seconds) in [
            ("1", 3600),
            ("0", 0),
            ("30m", 1800),
            ("0.5h", 1800),
            (".5m1.s", 31),
            ("1h30m", 5400),
            ("5s", 5),
            ("1m2000ms", 62),
            ("5000000000ns", 5),
        ] {
            let period = text.parse().map(Retention::period);
            assert_eq!(period, Ok(Duration::from_secs(seconds)), "{text}");
        }
        for wrong in [
            "",
            "x",
            "1d",
            "h",
            ".h",
            "1h5",
            "0.5",
            "1.2.3h",
            "-1",
            "99999999999999999999",
            "9999999999999999h",
            "5é",
        ] {
            assert!(wrong.parse::<Retention>().is_err(), "{wrong}");
        }
    }
}
