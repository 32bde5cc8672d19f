//! Ensures that only one process uses a node's directory.

use std::fs::File;
use std::io::{self, Read, Write};
use std::path::Path;

use fs4::TryLockError;

pub(super) const NAME: &str = "lock";

/// A lock on a node's directory. No node can start there while it is held. The operating system
/// releases it when the process ends.
#[derive(Debug)]
pub(crate) struct Lock(File);

impl Drop for Lock {
    fn drop(&mut self) {
        // Closing is not enough: a child process that another thread is just starting has a copy of
        // the descriptor, which would hold the lock for a moment longer.
        let _ = fs4::FileExt::unlock(&self.0);
    }
}

impl Lock {
    /// Locks the directory for a node.
    pub(crate) fn take(directory: &Path) -> Result<Lock, String> {
        let file = super::private_file().open(directory.join(NAME));
        let mut file = file.map_err(|error| cannot_lock(directory, &error))?;
        let locked = fs4::FileExt::try_lock(&file);
        check(
            locked,
            &file,
            directory,
            "each node needs its own directory",
        )?;
        // Store the process id so that `check` can include it in its error message.
        let _ = file
            .set_len(0)
            .and_then(|()| writeln!(file, "{}", std::process::id()));
        Ok(Lock(file))
    }

    /// Prevents nodes from using the directory, without changing any file. Returns `None` if no
    /// node has ever used the directory.
    pub(crate) fn share(directory: &Path) -> Result<Option<Lock>, String> {
        let file = match File::open(directory.join(NAME)) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(None),
            file => file.map_err(|error| cannot_lock(directory, &error))?,
        };
        let locked = fs4::FileExt::try_lock_shared(&file);
        check(locked, &file, directory, "stop the node first")?;
        Ok(Some(Lock(file)))
    }
}

fn cannot_lock(directory: &Path, error: &io::Error) -> String {
    format!("cannot lock {}: {error}", directory.join(NAME).display())
}

fn check(
    locked: Result<(), TryLockError>,
    file: &File,
    directory: &Path,
    advice: &str,
) -> Result<(), String> {
    match locked {
        Ok(()) => Ok(()),
        Err(TryLockError::WouldBlock) => {
            let mut process = String::new();
            // Ignore errors: some systems do not allow others to read a locked file.
            let _ = file.take(20).read_to_string(&mut process);
            let by = match process.trim().parse::<u32>() {
                Ok(process) => format!("process {process}"),
                Err(_) => "another process".to_owned(),
            };
            Err(format!(
                "{} is in use by {by}; {advice}",
                directory.display()
            ))
        }
        Err(TryLockError::Error(error)) => Err(cannot_lock(directory, &error)),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_copy_of_the_descriptor_does_not_keep_the_directory_locked() {
        let directory = tempfile::tempdir().unwrap();
        let lock = Lock::take(directory.path()).unwrap();
        let _inherited = lock.0.try_clone().unwrap();
        assert!(Lock::take(directory.path()).is_err());
        drop(lock);
        Lock::take(directory.path()).unwrap();
    }
}
