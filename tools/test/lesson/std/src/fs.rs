//! Real files, whose syncs are recorded instead of carried out.
#![allow(missing_docs, reason = "the standard library documents these items")]

pub use std::fs::*;
use std::io::{Read, Result, Seek, SeekFrom, Write};
use std::path::Path;

use crate::power::{self, FileId};

pub fn rename(from: impl AsRef<Path>, to: impl AsRef<Path>) -> Result<()> {
    power::rename(from.as_ref(), to.as_ref())
}

pub fn remove_file(path: impl AsRef<Path>) -> Result<()> {
    power::remove(path.as_ref())
}

#[derive(Debug)]
pub struct File(std::fs::File, FileId);

impl File {
    pub fn open(path: impl AsRef<Path>) -> Result<File> {
        File::options().read(true).open(path)
    }

    pub fn create(path: impl AsRef<Path>) -> Result<File> {
        File::options()
            .write(true)
            .create(true)
            .truncate(true)
            .open(path)
    }

    pub fn create_new(path: impl AsRef<Path>) -> Result<File> {
        File::options()
            .read(true)
            .write(true)
            .create_new(true)
            .open(path)
    }

    pub fn options() -> OpenOptions {
        OpenOptions::new()
    }

    pub fn try_clone(&self) -> Result<File> {
        Ok(File(self.0.try_clone()?, self.1))
    }

    pub fn sync_all(&self) -> Result<()> {
        power::sync(self.1)
    }

    pub fn sync_data(&self) -> Result<()> {
        power::sync(self.1)
    }
}

impl std::ops::Deref for File {
    type Target = std::fs::File;

    fn deref(&self) -> &Self::Target {
        &self.0
    }
}

macro_rules! implement_io {
    ($($file:ty),*) => {$(
        impl Write for $file {
            fn write(&mut self, bytes: &[u8]) -> Result<usize> {
                power::may_fail("write")?;
                // A write may be short, which a program notices only with `write_all`.
                let length = if bytes.len() > 1 { bytes.len() - 1 } else { bytes.len() };
                (&self.0).write(&bytes[..length])
            }

            fn flush(&mut self) -> Result<()> {
                Ok(())
            }
        }

        impl Read for $file {
            fn read(&mut self, buffer: &mut [u8]) -> Result<usize> {
                (&self.0).read(buffer)
            }
        }

        impl Seek for $file {
            fn seek(&mut self, position: SeekFrom) -> Result<u64> {
                (&self.0).seek(position)
            }
        }
    )*};
}

implement_io!(File, &File);

#[derive(Clone, Debug)]
pub struct OpenOptions(std::fs::OpenOptions);

macro_rules! options {
    ($($name:ident),*) => {$(
        pub fn $name(&mut self, value: bool) -> &mut Self {
            self.0.$name(value);
            self
        }
    )*};
}

impl OpenOptions {
    #[allow(clippy::new_without_default, reason = "the wrapped type has none")]
    pub fn new() -> Self {
        OpenOptions(std::fs::OpenOptions::new())
    }

    options!(read, write, append, truncate, create, create_new);

    pub fn open(&self, path: impl AsRef<Path>) -> Result<File> {
        Ok(File(self.0.open(&path)?, power::identify(path.as_ref())?))
    }
}
