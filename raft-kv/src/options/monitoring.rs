//! The options for logs and metrics.

use std::time::Duration;

use raft_kv_server::server::ServeOptions;
use tracing::level_filters::{LevelFilter, ParseLevelFilterError};

use super::values::{Endpoint, Switch, by_kind, interval, with_both_schemes};
use super::{OptionsError, TlsOptions};
use crate::logs::{self, Format, Rotation};
use crate::tls::Port;

#[derive(Debug, clap::Args)]
#[command(next_help_heading = "Monitoring")]
pub(crate) struct MonitoringOptions {
    /// Also serve /metrics, /livez, /readyz and /health at these URLs. An https URL uses the
    /// certificates of the client port
    #[arg(long, value_name = "URLS", env = "ETCD_LISTEN_METRICS_URLS")]
    #[arg(value_delimiter = ',')]
    listen_metrics_urls: Vec<Endpoint>,

    /// The level of detail of the metrics. Both values give the same metrics
    #[arg(long, value_name = "LEVEL", env = "ETCD_METRICS")]
    #[arg(value_parser = ["basic", "extensive"])]
    metrics: Option<String>,

    /// The format of log messages. etcd's `console` means text. The default is text, or json if the
    /// program is started under the name etcd
    #[arg(long, value_name = "FORMAT", env = "ETCD_LOG_FORMAT")]
    log_format: Option<Format>,

    /// The lowest level to log: error, warn, info or debug. etcd's higher levels mean error
    #[arg(long, value_name = "LEVEL", env = "ETCD_LOG_LEVEL")]
    #[arg(default_value = "info", value_parser = level)]
    log_level: LevelFilter,

    /// Where to write the log: stderr, stdout, or files to append to. etcd's `default` and
    /// `systemd/journal` mean stderr
    #[arg(long, value_name = "OUTPUTS", env = "ETCD_LOG_OUTPUTS")]
    #[arg(value_delimiter = ',', default_value = "stderr")]
    log_outputs: Vec<String>,

    /// Rotate the files of --log-outputs
    #[arg(long, env = "ETCD_ENABLE_LOG_ROTATION", switch = false)]
    enable_log_rotation: bool,

    /// How to rotate them, as in {"maxsize": 100, "maxage": 14, "maxbackups": 5, "compress": true}
    #[arg(long, value_name = "JSON", env = "ETCD_LOG_ROTATION_CONFIG_JSON")]
    log_rotation_config_json: Option<String>,

    /// Log the steps of each key-value request that takes at least this many milliseconds
    #[arg(long, value_name = "MS", default_value_t = 100)]
    slow_request_ms: u64,

    /// Overrides --slow-request-ms with a duration such as 300ms
    #[arg(long, value_name = "TIME", env = "ETCD_WARNING_UNARY_REQUEST_DURATION")]
    #[arg(value_parser = interval)]
    warning_unary_request_duration: Option<Duration>,
}

impl MonitoringOptions {
    pub(crate) fn start_log(&self) -> Result<(), logs::OutputError> {
        let format = self.log_format.unwrap_or_else(Format::for_program_name);
        let settings = self.log_rotation_config_json.as_deref().unwrap_or("{}");
        let rotation = self.enable_log_rotation.then(|| Rotation::parse(settings));
        let rotation = rotation.transpose().map_err(logs::OutputError::Rotation)?;
        logs::start_with(format, self.log_level, &self.log_outputs, rotation.as_ref())
    }

    pub(super) fn apply(
        &self,
        tls: &TlsOptions,
        serve: &mut ServeOptions,
    ) -> Result<(), OptionsError> {
        let (urls, sockets) = by_kind(&self.listen_metrics_urls);
        if let Some(address) = with_both_schemes(&urls).pop() {
            return Err(OptionsError::BothSchemes("--listen-metrics-urls", address));
        }
        serve.metrics_sockets = sockets;
        for url in urls {
            if url.is_https == Some(true) {
                tls.check_scheme(&Port::Client, &url)?;
                serve.secure_metrics.push(url.address.clone());
            }
            serve.metrics.push(url.address);
        }
        let slow = self.warning_unary_request_duration;
        let slow = slow.filter(|time| !time.is_zero());
        serve.slow_request = slow.or(Some(Duration::from_millis(self.slow_request_ms)));
        Ok(())
    }
}

fn level(text: &str) -> Result<LevelFilter, ParseLevelFilterError> {
    match &*text.to_ascii_lowercase() {
        "dpanic" | "panic" | "fatal" => Ok(LevelFilter::ERROR),
        other => other.parse(),
    }
}
