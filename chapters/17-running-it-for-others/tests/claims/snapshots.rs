//! Snapshots for followers, and the log, on disks that run out of space.
