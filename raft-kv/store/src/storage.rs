//! The file: its disk, its tables, and what may be deleted from them.

pub(crate) mod counts;
pub(crate) mod disk;
pub(crate) mod file;
pub(crate) mod garbage;
pub(crate) mod path;
pub(crate) mod pins;
pub(crate) mod repair;
pub(crate) mod summary;
pub(crate) mod tables;
