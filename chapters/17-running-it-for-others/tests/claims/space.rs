//! The quota, backups and defragmentation, measured on the disk.
