//! What the program promises, tested with real processes. The tests send signals, so they need Unix.
#![cfg(unix)]

mod access;
mod admission;
mod backups;
mod certificates;
mod connections;
mod damage;
mod directory;
mod distance;
mod files;
mod fixed_settings;
mod forks;
mod identity;
mod inputs;
#[cfg(target_os = "linux")]
mod late_addresses;
mod limits;
mod lost_directory;
#[cfg(target_os = "linux")]
mod memory;
mod monitoring;
mod peer_pages;
mod peer_urls;
mod permissions;
mod previous_values;
mod reference;
mod restarts;
#[cfg(target_os = "linux")]
mod silent_addresses;
#[cfg(target_os = "linux")]
mod slow_lookups;
mod snapshots;
mod space;
mod spawning;
mod starting;
mod support;
mod tokens;
mod transactions;
mod upgrades;
mod versions;
