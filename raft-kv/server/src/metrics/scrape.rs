//! Collects the values for one request of `/metrics`.

use std::fmt::Write;

use prometheus::core::Collector;
use prometheus::proto::{Bucket, Histogram, LabelPair, Metric as Sample, MetricFamily, MetricType};
use prometheus::{CounterVec, GaugeVec, TextEncoder};
use raft_node::{Counters, SyncTimes};

use super::VALID;
use super::catalog::{self, Metric};

/// The values of the metrics at one moment.
#[derive(Debug, Default)]
pub struct Scrape(pub(super) Vec<MetricFamily>);

impl Scrape {
    /// Adds the value of a counter or a gauge without labels.
    pub fn set(&mut self, metric: Metric, value: impl Into<i128>) {
        self.add(metric, &[], value);
    }

    /// Adds a value of a counter or a gauge.
    ///
    /// # Panics
    /// Panics unless there is one of `labels` for each label of the metric.
    #[expect(clippy::cast_precision_loss, reason = "Prometheus stores only floats")]
    pub fn add(&mut self, metric: Metric, labels: &[&str], value: impl Into<i128>) {
        self.add_float(metric, labels, value.into() as f64);
    }

    fn add_float(&mut self, metric: Metric, labels: &[&str], value: f64) {
        let families = if metric.kind == "counter" {
            let counter = CounterVec::new(metric.options(), metric.labels).expect(VALID);
            counter.with_label_values(labels).inc_by(value);
            counter.collect()
        } else {
            let gauge = GaugeVec::new(metric.options(), metric.labels).expect(VALID);
            gauge.with_label_values(labels).set(value);
            gauge.collect()
        };
        for family in families {
            self.merge(family);
        }
    }

    fn merge(&mut self, mut family: MetricFamily) {
        match self.0.iter_mut().find(|it| it.name() == family.name()) {
            Some(known) => known.mut_metric().extend(family.take_metric()),
            None => self.0.push(family),
        }
    }

    /// Adds those of the node's counters that etcd has too.
    pub(crate) fn add_counters(&mut self, counters: &Counters) {
        self.set(catalog::LEADER_CHANGES, counters.leader_changes);
        self.set(catalog::PROPOSALS_PENDING, counters.proposals_pending);
        self.set(catalog::PROPOSALS_FAILED, counters.proposals_failed);
    }

    /// Adds one of the node's histograms, whose buckets are already counted.
    pub(crate) fn add_times(&mut self, metric: Metric, labels: &[&str], times: &SyncTimes) {
        let buckets = times.up_to().into_iter().map(|(limit, count)| {
            let mut bucket = Bucket::default();
            bucket.set_upper_bound(limit.as_secs_f64());
            bucket.set_cumulative_count(count);
            bucket
        });
        let mut histogram = Histogram::default();
        histogram.set_bucket(buckets.collect());
        histogram.set_sample_count(times.count());
        histogram.set_sample_sum(times.total().as_secs_f64());
        let mut sample = Sample::default();
        sample.set_histogram(histogram);
        let pairs = metric.labels.iter().zip(labels).map(|(name, value)| {
            let mut pair = LabelPair::default();
            pair.set_name((*name).to_owned());
            pair.set_value((*value).to_owned());
            pair
        });
        sample.set_label(pairs.collect());
        let mut family = MetricFamily::default();
        family.set_name(metric.name.to_owned());
        family.set_help(metric.help.to_owned());
        family.set_field_type(MetricType::HISTOGRAM);
        family.set_metric(vec![sample]);
        self.merge(family);
    }

    /// Adds how much memory this process uses, if the operating system is Linux. `etcdctl check
    /// datascale` needs this metric.
    pub(crate) fn add_memory(&mut self) {
        let status = std::fs::read_to_string("/proc/self/status").unwrap_or_default();
        if let Some(bytes) = resident_bytes(&status) {
            self.set(catalog::MEMORY, bytes);
        }
    }

    /// On Linux, adds the processor time, the start time and the limit on open files.
    pub(crate) fn add_process(&mut self) {
        let read = |name| std::fs::read_to_string(name).unwrap_or_default();
        let stat = read("/proc/self/stat");
        if let Some((user, system)) = seconds(&stat, 14).zip(seconds(&stat, 15)) {
            self.add_float(catalog::PROCESSOR_TIME, &[], user + system);
        }
        let boot = number_after::<f64>("btime", &read("/proc/stat"));
        if let Some((boot, since)) = boot.zip(seconds(&stat, 22)) {
            self.add_float(catalog::START_TIME, &[], boot + since);
        }
        if let Some(limit) = number_after::<u64>("Max open files", &read("/proc/self/limits")) {
            self.set(catalog::MAX_OPEN_FILES, limit);
        }
    }

    /// Returns the values in Prometheus' text format.
    pub(super) fn encode(&self) -> String {
        TextEncoder::new().encode_to_string(&self.0).expect(VALID)
    }

    /// Returns the values, and also describes the metrics that have none yet.
    pub(crate) fn into_page(self) -> String {
        let mut page = self.encode();
        for Metric {
            name, kind, help, ..
        } in catalog::ALL
        {
            if !self.0.iter().any(|family| family.name() == *name) {
                let _ = writeln!(page, "# HELP {name} {help}\n# TYPE {name} {kind}");
            }
        }
        page
    }
}

/// A field that counts hundredths of a second, by its number in `proc_pid_stat(5)`. Field 2, the
/// program's name, is in parentheses, and may contain anything.
fn seconds(stat: &str, field: usize) -> Option<f64> {
    let ticks = stat.rsplit_once(')')?.1.split_whitespace().nth(field - 3)?;
    Some(ticks.parse::<f64>().ok()? / 100.0)
}

fn number_after<T: std::str::FromStr>(label: &str, text: &str) -> Option<T> {
    let (_, rest) = text.split_once(label)?;
    rest.split_whitespace().next()?.parse().ok()
}

/// The size in a line such as `VmRSS:     1024 kB`.
pub(super) fn resident_bytes(status: &str) -> Option<u64> {
    let size = status
        .lines()
        .find_map(|line| line.strip_prefix("VmRSS:"))?;
    let kibibytes: u64 = size.strip_suffix("kB")?.trim().parse().ok()?;
    kibibytes.checked_mul(1024)
}
