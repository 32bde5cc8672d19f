//! Collects the settings from the command line, the environment and the configuration file.
//!
//! As in etcd, the last of repeated flags counts, an empty value is as good as none, and a
//! configuration file replaces all of etcd's flags and variables. Unlike in etcd, a flag may
//! override a variable, and the [`LISTS`] add up.

use std::collections::BTreeMap;
use std::ffi::OsString;
use std::path::Path;

use clap::{Arg, Command};

use super::{Kind, SETTINGS, Setting, Support, file, is_one_of};
use crate::options::OptionsError;

const UNKNOWN: &str = "this program has no such setting";
const CONFIG_FILE: &str = "config-file";

/// The flags whose values are joined if they are repeated. Command lines for `raft-kv` rely on
/// that, and dropping members from `--initial-cluster` could create a separate cluster.
const LISTS: [&str; 4] = [
    "initial-cluster",
    "listen-client-urls",
    "advertise-client-urls",
    "listen-metrics-urls",
];

/// What a command line asks for.
pub(crate) enum Request {
    /// The help. The value is `-h` or `--help`.
    Help(&'static str),
    Version,
    /// The arguments for `clap`. Log the findings once there is a log.
    Parse(Vec<OsString>, Findings),
}

/// The settings that do not take effect, and the sources of those that do.
#[derive(Default)]
pub(crate) struct Findings {
    ignored: Vec<String>,
    refused: Vec<String>,
    used: Vec<Given>,
}

impl Findings {
    pub(super) fn ignore(&mut self, source: &str, why: &str) {
        self.ignored.push(format!("ignoring {source}: {why}"));
    }

    pub(super) fn refuse(&mut self, source: &str, why: &str) {
        self.refused
            .push(format!("cannot start with {source}: {why}"));
    }

    /// An error names a flag or quotes a value, even if it came from a file or a variable. Returns a
    /// line for each such source, with a line break before it.
    pub(crate) fn sources_of(&self, error: &str) -> String {
        let words = error.split_whitespace();
        let words: Vec<_> = words
            .flat_map(|it| it.split(['\'', '[', '=', ',']))
            .collect();
        let has = |word: &str| {
            words
                .iter()
                .any(|it| it.trim_end_matches([':', '.']) == word)
        };
        let lines = self.used.iter().filter_map(|given| {
            let flag = format!("--{}", given.setting.canonical().name);
            let value = given.value.to_string_lossy();
            // Only paths and URLs are distinctive enough.
            let is_quoted = value
                .split([',', '='])
                .any(|it| it.contains('/') && error.contains(it));
            ((has(&flag) || is_quoted) && !given.source.starts_with("--"))
                .then(|| format!("\n{flag} comes from {}", given.source))
        });
        lines.collect()
    }

    /// Logs a warning for each setting that is ignored.
    pub(crate) fn log(&self) {
        for line in &self.ignored {
            tracing::warn!("{line}");
        }
    }

    fn check(&self) -> Result<(), OptionsError> {
        if self.refused.is_empty() {
            return Ok(());
        }
        Err(OptionsError::Environment(self.refused.clone()))
    }
}

/// A value for one of etcd's settings.
pub(super) struct Given {
    pub(super) setting: &'static Setting,
    pub(super) value: OsString,
    /// The flag, variable or key, for messages.
    pub(super) source: String,
}

/// The settings from one source.
#[derive(Default)]
struct Collected {
    etcd: Vec<Given>,
    /// The arguments for all other options.
    own: Vec<OsString>,
}

impl Collected {
    /// Adds one of etcd's flags.
    fn add(&mut self, setting: &'static Setting, value: OsString) {
        let source = format!("--{}", setting.name);
        let list = self.etcd.iter_mut().find(|it| it.source == source);
        match list.filter(|it| LISTS.contains(&setting.name) && !it.value.is_empty()) {
            Some(list) if value.is_empty() || list.value == value => {}
            Some(list) => list.value.extend([",".into(), value]),
            None => {
                self.etcd
                    .retain(|it| it.source != source || !it.value.is_empty());
                self.etcd.push(Given {
                    setting,
                    value,
                    source,
                });
            }
        }
    }
}

/// Translates the `arguments` of a member, without the program's name, and all its `variables`.
/// `command` must not read any variables when it parses the result.
///
/// # Errors
/// Names each setting that the member must not start with, or says why the configuration file
/// cannot be used.
pub(crate) fn translate(
    command: &Command,
    arguments: impl Iterator<Item = OsString>,
    variables: impl Iterator<Item = (OsString, OsString)>,
) -> Result<Request, OptionsError> {
    let mut findings = Findings::default();
    let flags = read_flags(command, arguments);
    let has = |word: &str| flags.own.iter().any(|other| other == word);
    if let Some(help) = ["--help", "-h"].into_iter().find(|word| has(word)) {
        return Ok(Request::Help(help));
    }
    if has("--version") || has("--version=true") {
        return Ok(Request::Version);
    }
    let mut environment = read_variables(command, variables, &mut findings);
    let flag_of = |word: &OsString| word.to_string_lossy().split('=').next().map(String::from);
    environment
        .own
        .retain(|word| flags.own.iter().all(|flag| flag_of(flag) != flag_of(word)));

    let mut chosen = last_of_each(
        environment.etcd.into_iter().chain(flags.etcd),
        &mut findings,
    );
    if let Some(path) = chosen.remove(CONFIG_FILE).filter(|it| !it.value.is_empty()) {
        for given in chosen.values() {
            let why = "a configuration file replaces etcd's flags and variables";
            findings.ignore(&given.source, why);
        }
        let path = Path::new(&path.value);
        let keys = file::read(path, &mut findings)
            .map_err(|why| OptionsError::ConfigFile(path.to_owned(), why))?;
        chosen = last_of_each(keys.into_iter(), &mut findings);
    }
    let mut words = environment.own;
    for given in chosen.into_values() {
        if judge(command, &given, &mut findings) {
            let name = given.setting.canonical().name;
            let list = option(command, name).and_then(Arg::get_value_delimiter);
            let items = list.and_then(|_| without_empty_items(&given.value));
            words.push(argument(name, items.as_ref().unwrap_or(&given.value)));
            findings.used.push(given);
        }
    }
    findings.check()?;
    words.extend(flags.own);
    Ok(Request::Parse(words, findings))
}

/// Checks the variables for a program whose `command` reads them itself.
pub(in crate::options) fn check_variables(command: &Command) -> Result<(), OptionsError> {
    let mut findings = Findings::default();
    for given in read_variables(command, std::env::vars_os(), &mut findings).etcd {
        let is_read = option_for_variable(command, &given.source).is_some();
        if !is_read && judge(command, &given, &mut findings) {
            findings.ignore(&given.source, "this program reads only the flag");
        }
    }
    findings.log();
    findings.check()
}

fn option<'c>(command: &'c Command, name: &str) -> Option<&'c Arg> {
    let mut options = command.get_arguments();
    options.find(|option| option.get_long() == Some(name))
}

fn option_for_variable<'c>(command: &'c Command, variable: &str) -> Option<&'c Arg> {
    let mut options = command.get_arguments();
    options.find(|option| option.get_env().is_some_and(|name| name == variable))
}

fn argument(name: &str, value: &OsString) -> OsString {
    let mut word = OsString::from(format!("--{name}="));
    word.push(value);
    word
}

/// Drops the extra commas that a template's loop leaves in a list. Returns `None` if no item is
/// left: a list of only commas must not turn a restriction off.
fn without_empty_items(list: &OsString) -> Option<OsString> {
    let items = list.to_str()?.split(',');
    let items: Vec<_> = items.filter(|item| !item.trim().is_empty()).collect();
    (!items.is_empty()).then(|| items.join(",").into())
}

/// Splits a flag with one or two dashes into its name and the value after `=`.
fn split_flag(word: &OsString) -> Option<(&str, Option<&str>)> {
    let flag = word.to_str()?.strip_prefix('-')?;
    let flag = flag.strip_prefix('-').unwrap_or(flag);
    let parts = flag.split_once('=');
    Some(parts.map_or((flag, None), |(name, value)| (name, Some(value))))
}

/// Leaves all errors to `clap`, which explains them best.
fn read_flags(command: &Command, mut words: impl Iterator<Item = OsString>) -> Collected {
    let mut flags = Collected::default();
    while let Some(word) = words.next() {
        let Some((name, value)) = split_flag(&word) else {
            flags.own.push(word);
            continue;
        };
        let mut value = value.map(OsString::from);
        let setting = Setting::named(name);
        let takes_value = |it: &Arg| it.get_action().takes_values() && !it.is_require_equals_set();
        value = match setting {
            Some(setting) if setting.kind == Kind::Switch => value.or(Some("true".into())),
            None if !option(command, name).is_some_and(takes_value) => value,
            _ => value.or_else(|| words.next()),
        };
        match (setting, value) {
            (Some(setting), Some(value)) => flags.add(setting, value),
            (_, Some(value)) => flags.own.push(argument(name, &value)),
            (_, None) if name.len() > 1 => flags.own.push(format!("--{name}").into()),
            (_, None) => flags.own.push(word),
        }
    }
    flags
}

fn read_variables(
    command: &Command,
    variables: impl Iterator<Item = (OsString, OsString)>,
    findings: &mut Findings,
) -> Collected {
    let variables: BTreeMap<_, _> = variables
        .map(|(name, value)| (name.to_string_lossy().into_owned(), value))
        .collect();
    // The scripts of Bitnami's image enable authentication with this password themselves.
    let is_bitnami = variables.contains_key("BITNAMI_ROOT_DIR");
    let mut found = Collected::default();
    for (name, value) in variables {
        let visible = name.trim_start_matches('\u{feff}').trim();
        let own = option_for_variable(command, visible).and_then(Arg::get_long);
        if own.is_none() && !visible.starts_with("ETCD_") || value.is_empty() {
            continue;
        }
        let source = name.escape_default().to_string();
        let setting = SETTINGS.iter().find(|it| it.variable() == name);
        let text = value.to_string_lossy();
        if visible != name {
            findings.refuse(
                &source,
                "its name has a blank or a byte order mark. If it comes from a file, save the file \
                 as UTF-8 without a byte order mark, and write NAME=VALUE",
            );
        } else if own.is_some() && text.trim() != text {
            // A member whose name or directory has an invisible character would start without its
            // data.
            findings.refuse(
                &source,
                "its value begins or ends with a blank or a line break. If it comes from a file, \
                 save the file with Unix line endings and without trailing blanks",
            );
        } else if let Some(setting) = setting {
            found.etcd.push(Given {
                setting,
                value,
                source,
            });
        } else if let Some(flag) = own {
            found.own.push(argument(flag, &value));
        } else if name == "ETCD_ROOT_PASSWORD" && !is_bitnami {
            findings.refuse(
                &source,
                "it does not turn on authentication. Run `etcdctl user add root` and `etcdctl auth \
                 enable`",
            );
        } else {
            findings.ignore(&source, UNKNOWN);
        }
    }
    found
}

fn last_of_each(
    all: impl Iterator<Item = Given>,
    findings: &mut Findings,
) -> BTreeMap<&'static str, Given> {
    let mut chosen = BTreeMap::new();
    for given in all {
        let name = given.setting.canonical().name;
        let earlier: Option<&Given> = chosen.get(name);
        if let Some(earlier) = earlier.filter(|it| it.value != given.value) {
            let why = format!("the value of a later {} counts", given.source);
            findings.ignore(&earlier.source, &why);
        }
        chosen.insert(name, given);
    }
    chosen
}

/// Returns whether `command` is to get the value. If not, notes the reason.
fn judge(command: &Command, given: &Given, findings: &mut Findings) -> bool {
    let (setting, source) = (given.setting.canonical(), &given.source);
    let value = given.value.to_string_lossy();
    let value = value.trim();
    match setting.support {
        // In etcd, this flag with an empty value turns tokens off.
        _ if value.is_empty() && source != "--auth-token" => {}
        Support::Works | Support::Essential(_) if option(command, setting.name).is_some() => {
            return true;
        }
        Support::Works | Support::Alias(_) => findings.ignore(source, UNKNOWN),
        Support::Ignored(why) => findings.ignore(source, why),
        Support::Essential(harmless) | Support::Refused(_, harmless)
            if is_one_of(value, harmless) =>
        {
            findings.ignore(source, "it is not supported, but this value is harmless");
        }
        Support::Essential(_) => findings.refuse(
            source,
            "this program has no such setting, and ignoring it would be unsafe. Use raft-kv",
        ),
        Support::Refused(why, _) => findings.refuse(source, why),
    }
    false
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns the translated arguments and the warnings.
    fn run(line: &str, variables: &[(&str, &str)]) -> Result<(String, String), String> {
        let words = line.split_whitespace().map(OsString::from);
        let variables = variables.iter().map(|(a, b)| (a.into(), b.into()));
        match translate(&crate::cli::command(), words, variables) {
            Ok(Request::Parse(words, findings)) => {
                let words = words.join(std::ffi::OsStr::new(" ")).display().to_string();
                Ok((words, findings.ignored.join("\n")))
            }
            Ok(_) => Ok(Default::default()),
            Err(error) => Err(error.to_string()),
        }
    }

    #[test]
    fn flags_are_read_as_in_go() {
        for (line, expected) in [
            ("-name a -data-dir=b=c", "--data-dir=b=c --name=a"),
            ("--name a --name b", "--name=b"),
            (
                "-initial-cluster= --initial-cluster a=x -initial-cluster a=x --initial-cluster b=y",
                "--initial-cluster=a=x,b=y",
            ),
            (
                "--initial-cluster ,a=x,,b=y, --name a,",
                "--initial-cluster=a=x,b=y --name=a,",
            ),
            ("--peer-cert-allowed-cn ,", "--peer-cert-allowed-cn=,"),
            ("--name --help", "--name=--help"),
            ("--quota-backend-bytes -1", "--quota-backend-bytes=-1"),
            ("--cert-file= -enable-v2 -max-wals 5 -v", ""),
            ("-force-new-cluster", "--force-new-cluster=true"),
            (
                "--experimental-watch-progress-notify-interval 5s",
                "--watch-progress-notify-interval=5s",
            ),
            (
                "-discover a -discover b -allow-plaintext -typo -V",
                "--discover=a --discover=b --allow-plaintext --typo -V",
            ),
        ] {
            assert_eq!(run(line, &[]).expect(line).0, expected);
        }
    }

    #[test]
    fn a_flag_overrides_a_variable() {
        let variables = [
            ("ETCD_NAME", "a"),
            ("ETCD_DATA_DIR", "b"),
            ("ETCD_KEY_FILE", ""),
            ("RAFT_KV_ALLOW_PLAINTEXT", "1"),
            ("RAFT_KV_MAX_CLUSTER_VERSION", "5"),
        ];
        let (words, log) = run("--name c --max-cluster-version 6", &variables).expect("valid");
        let expected = "--allow-plaintext=1 --data-dir=b --name=c --max-cluster-version=6";
        assert_eq!(words, expected);
        assert_eq!(
            log,
            "ignoring ETCD_NAME: the value of a later --name counts"
        );
    }

    #[test]
    fn each_setting_has_the_same_outcome_from_each_source() {
        let file = tempfile::NamedTempFile::new().expect("a file can be created");
        for setting in SETTINGS.iter().filter(|it| it.name != CONFIG_FILE) {
            let sections = setting.key.split('.');
            let yaml = if setting.name.contains('.') {
                format!("{}: hush", setting.key)
            } else {
                sections.rfold("hush".to_owned(), |rest, key| format!("{{{key}: {rest}}}"))
            };
            std::fs::write(&file, yaml).expect("the file can be written");
            for outcome in [
                run(&format!("-{}=hush", setting.name), &[]),
                run("", &[(&setting.variable(), "hush")]),
                run(&format!("--config-file {}", file.path().display()), &[]),
            ] {
                let setting = setting.canonical();
                let is_reason = |text: &str, why| {
                    text.ends_with(why) && text.lines().count() == 1 && !text.contains("hush")
                };
                let is_right = match (setting.support, &outcome) {
                    (Support::Works | Support::Essential(_), Ok((words, log))) => {
                        *words == format!("--{}=hush", setting.name) && log.is_empty()
                    }
                    (Support::Ignored(why), Ok((words, log))) => {
                        words.is_empty() && is_reason(log, why)
                    }
                    (Support::Refused(why, _), Err(error)) => is_reason(error, why),
                    _ => false,
                };
                assert!(is_right, "{}: {outcome:?}", setting.name);
            }
        }
    }
}
