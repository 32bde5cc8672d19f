//! etcd's flags for the quota and for the comparison of hashes.

use std::time::Duration;

use raft_kv_server::member::watchdog::Config;

use super::values::interval;

/// The options for the quota and the watchdog. The default values are those of the flags.
#[derive(Clone, Debug, Default, clap::Args)]
#[command(next_help_heading = "Space and integrity")]
#[group(id = "maintenance")]
#[non_exhaustive]
pub struct MaintenanceOptions {
    /// Raise the NOSPACE alarm when the data and its history exceed this. 0 selects the default of 2 GiB,
    /// and a negative number disables the quota
    #[arg(long, value_name = "BYTES", env = "ETCD_QUOTA_BACKEND_BYTES")]
    #[arg(default_value_t = 0, allow_negative_numbers = true)]
    pub quota_backend_bytes: i64,

    /// How often the members compare hashes of their data, for example 5m. By default, the interval
    /// is between a minute and an hour, depending on the size of the store and on the writes
    #[arg(long, value_name = "TIME", env = "ETCD_CORRUPT_CHECK_TIME", value_parser = interval)]
    pub corrupt_check_time: Option<Duration>,

    #[arg(long, hide = true, value_parser = interval)]
    #[arg(env = "ETCD_EXPERIMENTAL_CORRUPT_CHECK_TIME")]
    experimental_corrupt_check_time: Option<Duration>,

    #[arg(long, hide = true, value_parser = interval)]
    #[arg(env = "ETCD_COMPACT_HASH_CHECK_TIME")]
    compact_hash_check_time: Option<Duration>,

    #[arg(long, hide = true, value_parser = interval)]
    #[arg(env = "ETCD_EXPERIMENTAL_COMPACT_HASH_CHECK_TIME")]
    experimental_compact_hash_check_time: Option<Duration>,

    // The next two flags switch on what is always on here.
    #[arg(long, hide = true, num_args = 0..=1, require_equals = true)]
    #[arg(env = "ETCD_EXPERIMENTAL_INITIAL_CORRUPT_CHECK")]
    experimental_initial_corrupt_check: Option<String>,

    #[arg(long, hide = true, num_args = 0..=1, require_equals = true)]
    #[arg(env = "ETCD_EXPERIMENTAL_COMPACT_HASH_CHECK_ENABLED")]
    experimental_compact_hash_check_enabled: Option<String>,
}

impl MaintenanceOptions {
    /// The interval between comparisons, if a flag sets one. etcd's default is 0.
    fn check_interval(&self) -> Option<Duration> {
        let given = [
            self.corrupt_check_time,
            self.experimental_corrupt_check_time,
            self.compact_hash_check_time,
            self.experimental_compact_hash_check_time,
        ];
        given.into_iter().flatten().find(|time| !time.is_zero())
    }
}

impl From<&MaintenanceOptions> for Config {
    fn from(options: &MaintenanceOptions) -> Self {
        let mut config = Config::default();
        config.quota_bytes = options.quota_backend_bytes;
        config.check_interval = options.check_interval();
        config
    }
}

#[cfg(test)]
mod tests {
    use clap::Parser;

    use super::*;

    #[derive(Parser)]
    struct Cli {
        #[command(flatten)]
        options: MaintenanceOptions,
    }

    fn parse(line: &str) -> Result<MaintenanceOptions, clap::Error> {
        let words = std::iter::once("raft-kv").chain(line.split_whitespace());
        Cli::try_parse_from(words).map(|cli| cli.options)
    }

    #[test]
    fn the_flags_of_etcd_are_accepted() {
        for (line, milliseconds) in [
            ("--experimental-initial-corrupt-check=true", None),
            ("--experimental-compact-hash-check-enabled", None),
            ("--corrupt-check-time 0s --quota-backend-bytes -1", None),
            ("--experimental-corrupt-check-time 1m30s", Some(90_000)),
            ("--compact-hash-check-time=500ms", Some(500)),
        ] {
            let interval = parse(line).expect(line).check_interval();
            assert_eq!(interval, milliseconds.map(Duration::from_millis), "{line}");
        }
        assert!(parse("--corrupt-check-time 5").is_err());
    }
}
