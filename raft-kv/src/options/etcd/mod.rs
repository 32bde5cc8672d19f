//! Accepts etcd's flags, environment variables and configuration file.
//!
//! The rule: no setting is ignored in silence. [`SETTINGS`] says for each one whether it works, is
//! ignored with a line in the log, or stops the start because ignoring it would be unsafe. All three
//! sources are translated to one command line, which `clap` then parses. Values are never shown,
//! because some are secrets.

mod file;
mod sources;
mod table;
mod yaml;

pub use file::FileError;
pub(super) use sources::check_variables;
pub(crate) use sources::{Findings, Request, translate};
pub use table::SETTINGS;

/// The ways to write "false" and "true" in etcd, apart from case.
pub(super) const FALSE: &[&str] = &["false", "f", "0"];
pub(super) const TRUE: &[&str] = &["true", "t", "1"];

/// One of etcd's settings.
#[derive(Clone, Copy, Debug)]
#[non_exhaustive]
pub struct Setting {
    /// The flag, without dashes.
    pub name: &'static str,
    /// The key in the configuration file. A dot follows the name of a section.
    pub key: &'static str,
    /// What this program does with it.
    pub support: Support,
    kind: Kind,
}

/// What this program does with a [`Setting`].
#[derive(Clone, Copy, Debug)]
#[non_exhaustive]
pub enum Support {
    /// It works. A program without this option ignores it.
    Works,
    /// It works. A program without this option refuses all values except the listed ones.
    Essential(&'static [&'static str]),
    /// It is another name for this flag.
    Alias(&'static str),
    /// It is ignored for this reason, with a line in the log.
    Ignored(&'static str),
    /// It stops the start for this reason, unless it has one of the listed values.
    Refused(&'static str, &'static [&'static str]),
}

/// The types of values that need special treatment.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Kind {
    Other,
    /// As a flag, it needs no value.
    Switch,
    /// In the configuration file, it may be any number of YAML.
    Number,
    /// In the configuration file, a number means nanoseconds.
    Time,
}

impl Setting {
    /// The name of the environment variable.
    pub fn variable(&self) -> String {
        format!("ETCD_{}", self.name.to_uppercase().replace('-', "_"))
    }

    fn named(name: &str) -> Option<&'static Setting> {
        SETTINGS.iter().find(|setting| setting.name == name)
    }

    /// The setting that this one is an alias for, or else this one.
    fn canonical(&'static self) -> &'static Setting {
        match self.support {
            Support::Alias(name) => Setting::named(name).unwrap_or(self),
            _ => self,
        }
    }
}

pub(super) fn is_one_of(value: &str, values: &[&str]) -> bool {
    values.iter().any(|other| other.eq_ignore_ascii_case(value))
}
