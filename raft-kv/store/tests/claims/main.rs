//! What the store promises.

mod files;
#[cfg(target_os = "linux")]
mod full_disk;
mod histories;
mod model;
mod readers;
mod rules;
mod searches;
mod sizes;
mod space;
