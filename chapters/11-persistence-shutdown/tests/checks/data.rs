//! A temporary folder for the directories of nodes.
#![allow(dead_code, reason = "each chapter needs only a part")]

use std::hash::{BuildHasher, RandomState};
use std::path::{Path, PathBuf};
use std::{fs, io};

pub(crate) struct Data(pub(crate) PathBuf);

impl Data {
    pub(crate) fn new() -> io::Result<Self> {
        let name = format!("{:x}", RandomState::new().hash_one(()));
        let folder = Path::new(env!("CARGO_TARGET_TMPDIR")).join(name);
        fs::create_dir_all(&folder)?;
        Ok(Data(folder))
    }
}

impl Drop for Data {
    fn drop(&mut self) {
        _ = fs::remove_dir_all(&self.0);
    }
}
